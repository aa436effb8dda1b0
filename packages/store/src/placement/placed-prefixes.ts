import { formatList, type StoreId, utf8Encode } from '@flotilla/base';
import { prefixViolations, violationText } from '@flotilla/controller/internal/prefix-check';
import { ShardState } from '@flotilla/kv';
import { type ClusterConfig, controlFields, type PlacedPrefix, type PrefixPlacement } from '@flotilla/wire';
import { placedShards, prefixPlacementsOf } from '@flotilla/wire/internal/pools';
import { prefixPlacementLimits } from '@flotilla/wire/internal/prefix-placements';
import { initialShardCount, isInExtent } from '@flotilla/wire/internal/shard-map';
import { success } from '../admin/replies.ts';
import { controlReport } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';
import { isDataReplica } from '../node/data-replicas.ts';

/** The placed prefixes of which a store has no copy. A store that lacks a rule thus confirms nothing about it. */
type Report = { readonly absent: readonly string[] };

const { listOf, resultOf, text } = controlFields;
const readReport = resultOf<Report>({ absent: listOf(prefixPlacementLimits.rules, text) });

/** Serves the state of the placed prefixes. The config does not show whether a former owner still has its copy. */
export function servePlacedPrefixes(context: FeatureContext): void {
  const { admin, surveys, codec } = context;
  const survey = surveys.define('placedPrefixes', controlReport(codec, readReport), () => reportOf(context));
  admin.serve('placedPrefixes', ({ reply }) => {
    // The reports must be newer than the config that shows the end of the moves.
    const config = context.config();
    survey({}, (reports) => {
      const prefixes = prefixPlacementsOf(config).map((rule): PlacedPrefix => {
        const shards = placedShards(config, rule.prefix);
        const groups = [...new Set(shards.flatMap((shard) => config.shards[shard]?.owner || []))];
        return { ...rule, shards, groups, obstacle: obstacleOf(config, rule, reports) };
      });
      reply(success({ configNumber: config.number, prefixes }));
    });
  });
}

function reportOf({ host, config, hasher }: FeatureContext): Report {
  // A replica that cannot be opened may hold any shard.
  if ([...host.unopened()].some(({ group }) => group.gid !== 0)) return { absent: [] };
  const initialCount = initialShardCount(config());
  const copies = [...host.replicas()]
    .filter(isDataReplica)
    .flatMap(({ machine }) => [...machine.shards()])
    .filter(({ state }) => state !== ShardState.absent);
  // A copy from before a doubling has the keys under another shard number. Only a serving shard reports its depth.
  const allDepths = Array.from({ length: (config().depth ?? 0) + 1 }, (_, depth) => depth);
  const isHeld = (prefix: Uint8Array): boolean =>
    copies.some(({ shard, state, depth = 0 }) =>
      (state === ShardState.serving ? [depth] : allDepths).some((each) =>
        isInExtent(initialCount, shard, each, prefix, hasher),
      ),
    );
  return {
    absent: prefixPlacementsOf(config()).flatMap(({ prefix }) => (isHeld(utf8Encode(prefix)) ? [] : prefix)),
  };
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
  const holders = outside.filter((storeId) => reports.get(storeId)?.absent.includes(rule.prefix) === false);
  if (holders.length > 0)
    return `a former copy may remain on ${formatList(holders)}: see flotilla doctor if this persists`;
  const silent = outside.find((storeId) => !reports.has(storeId));
  return (
    silent &&
    `store ${silent} is down, and cannot confirm that it has no copy: start it, or drain and forget it`
  );
}
