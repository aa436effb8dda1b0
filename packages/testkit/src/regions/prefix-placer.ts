import { namedReplicas } from '@flotilla/wire';
import { keyRule } from '@flotilla/wire/internal/extent';
import { missingBounds } from '@flotilla/wire/internal/placed-ranges';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { Decision, OperatorRequest } from '../workload/operator.ts';

const PREFIXES = ['{a}/', '{b}/', '{c}/'];
/** The registers of the workload, whose shards keep splitting. Each further prefix would first need four splits. */
const RANGE_PREFIX = 'reg/';

/** Confines a group to the regions that it is in, and places a prefix there. Sometimes removes a rule instead. */
export const prefixPlacer: Decision = ({ random, config }) => {
  const map = shardMapOf(config);
  const prefix = map.layout === 'range' ? RANGE_PREFIX : (PREFIXES[random.below(PREFIXES.length)] as string);
  const group = config.groups[random.below(Math.max(1, config.groups.length))];
  if (group === undefined) return undefined;
  // A rule without its locks is extended later, as one of an earlier version is.
  const isPlaced = config.extensions?.prefixPlacements?.some((rule) => rule.prefix === prefix) === true;
  const coversLocks = map.layout === 'range' && isPlaced;
  const [bound] = missingBounds(config, { prefix, coversLocks });
  if (bound !== undefined) {
    const params = { shard: bound.shard, depth: map.depthOf(bound.shard), rule: keyRule(bound.key) };
    return {
      method: 'splitShard',
      params,
      words: `split shard ${bound.shard} at a bound of ${prefix}`,
      soonThen: prefixPlacer,
    };
  }
  const place = (regions: readonly string[] | undefined): OperatorRequest => ({
    method: 'placePrefix',
    params: { plan: false, prefix, regions, ...(coversLocks && { coversLocks }) },
    words: `placement of ${prefix}: ${regions?.join(', ') ?? 'removed'}`,
  });
  if (random.chance(0.25)) return place(undefined);
  const regions = namedReplicas(group).flatMap(
    (replica) => config.stores.find(({ storeId }) => storeId === replica.storeId)?.region ?? [],
  );
  if (regions.length === 0) return undefined;
  return {
    method: 'setPlacement',
    params: { plan: false, scope: group.gid, policy: { regions } },
    words: `placement ${group.gid}: only in ${regions.join(', ')}`,
    soonThen: () => place(regions),
  };
};
