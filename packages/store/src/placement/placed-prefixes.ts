import { formatList, type StoreId } from '@flotilla/base';
import { prefixViolations, violationText } from '@flotilla/controller/internal/prefix-check';
import { ShardState, type ShardStatus } from '@flotilla/kv';
import { type ClusterConfig, controlFields, type PlacedPrefix, type PrefixPlacement } from '@flotilla/wire';
import { holdsPlacedKeys, placedShards } from '@flotilla/wire/internal/placed-ranges';
import { prefixPlacementsOf } from '@flotilla/wire/internal/pools';
import { prefixPlacementLimits } from '@flotilla/wire/internal/prefix-placements';
import { initialShardCount, publishedShard, shardMapOf } from '@flotilla/wire/internal/shard-map';
import { success } from '../admin/replies.ts';
import { controlReport } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';
import { isDataReplica } from '../node/data-replicas.ts';

/** The placed prefixes of which a store has no copy. A store that lacks a rule thus confirms nothing about it. */
type Report = {
  readonly absent: readonly string[];
  /** Those of `absent` whose rule covers locks and elections in the store's config. */
  readonly absentWithLocks?: readonly string[] | undefined;
};

/** For all rules together, so that the reply fits in a control message. */
const SHARDS_LISTED_MAX = 1_024;

const { listOf, optionalOf, resultOf, text } = controlFields;
const prefixList = listOf(prefixPlacementLimits.rules, text);
const readReport = resultOf<Report>({ absent: prefixList, absentWithLocks: optionalOf(prefixList) });

/** Serves the state of the placed prefixes. The config does not show whether a former owner still has its copy. */
export function servePlacedPrefixes(context: FeatureContext): void {
  const { admin, surveys, codec } = context;
  const survey = surveys.define('placedPrefixes', controlReport(codec, readReport), () => reportOf(context));
  admin.serve('placedPrefixes', ({ reply }) => {
    // The reports must be newer than the config that shows the end of the moves.
    const config = context.config();
    survey({}, (reports) => {
      const prefixes = prefixPlacementsOf(config).map((rule, _, rules): PlacedPrefix => {
        const shards = placedShards(config, rule);
        const groups = [...new Set(shards.flatMap((shard) => config.shards[shard]?.owner || []))];
        const listed = shards.slice(0, SHARDS_LISTED_MAX / rules.length);
        return { ...rule, shards: listed, groups, obstacle: obstacleOf(config, rule, reports) };
      });
      reply(success({ configNumber: config.number, prefixes }));
    });
  });
}

function reportOf({ host, config }: FeatureContext): Report {
  // A replica that cannot be opened may hold any shard.
  if ([...host.unopened()].some(({ group }) => group.gid !== 0)) return { absent: [] };
  const copies = [...host.replicas()]
    .filter(isDataReplica)
    .flatMap(({ machine }) => [...machine.shards()])
    .filter(({ state }) => state !== ShardState.absent);
  const rules = prefixPlacementsOf(config()).filter(
    (rule) => !copies.some((copy) => mayHold(config(), copy, rule)),
  );
  return {
    absent: rules.map(({ prefix }) => prefix),
    absentWithLocks: rules.flatMap(({ prefix, coversLocks }) => (coversLocks ? prefix : [])),
  };
}

function confirms(
  { absent, absentWithLocks = [] }: Report,
  { prefix, coversLocks }: PrefixPlacement,
): boolean {
  return (coversLocks ? absentWithLocks : absent).includes(prefix);
}

/** A copy from before a split has the keys under another shard number. Only a serving shard reports its depth. */
function mayHold(
  config: ClusterConfig,
  { shard, state, depth = 0, extent }: ShardStatus,
  rule: PrefixPlacement,
): boolean {
  const map = shardMapOf(config);
  const keys = extent ?? (map.has({ shard, depth }) ? map.extent(shard, depth) : undefined);
  if (state === ShardState.serving && keys !== undefined) return holdsPlacedKeys(keys, rule);
  return placedShards(config, rule).some((placed) =>
    map.lineage(placed, initialShardCount(config)).includes(publishedShard(config, shard)),
  );
}

function obstacleOf(
  config: ClusterConfig,
  rule: PrefixPlacement,
  reports: ReadonlyMap<StoreId, Report>,
): string | undefined {
  const [violation] = prefixViolations(config, [rule]);
  if (violation !== undefined) return violationText(violation);
  const outside = config.stores
    .filter(({ region = '' }) => !rule.regions.includes(region))
    .map(({ storeId }) => storeId);
  const holders = outside.filter((storeId) => {
    const report = reports.get(storeId);
    return report !== undefined && !confirms(report, rule);
  });
  if (holders.length > 0)
    return `a former copy may remain on ${formatList(holders)}: see flotilla doctor if this persists`;
  const silent = outside.find((storeId) => !reports.has(storeId));
  return (
    silent &&
    `store ${silent} is down, and cannot confirm that it has no copy: start it, or drain and forget it`
  );
}
