import { concatBytes, formatList, shell, startsWithBytes, utf8Encode } from '@flotilla/base';
import type { ClusterConfig, PrefixPlacement } from '@flotilla/wire';
import { hasLockBounds } from '@flotilla/wire/internal/placed-locks';
import { lockPrefixesOf, placedShards, prefixesOf } from '@flotilla/wire/internal/placed-ranges';
import { poolObstacle, prefixPlacementsOf } from '@flotilla/wire/internal/pools';
import { refusal } from './restore-target.ts';

/** Decides whether a cluster keeps the placed keys of a backup in their regions (docs/internals/backups.md#placement-rules). */

const SKIP_ADVICE = 'To allow these keys in any region, add --skip-placement';

/** Keys that a restore will write, and the rule that they had in the backup. */
interface PlacedKeys {
  readonly prefix: Uint8Array;
  readonly rule: PrefixPlacement;
}

/**
 * Throws `RefusedError` unless the cluster enforces each of a backup's rules, or a stricter one. A rule counts as covering
 * locks and elections if they have their own shards in `loaded`, the config that has the splits of the backup.
 */
export function checkPlacement(
  config: ClusterConfig,
  rules: readonly PrefixPlacement[] = [],
  loaded: ClusterConfig = config,
): void {
  const keys = rules.flatMap(({ prefix, regions }) => {
    const coversLocks = prefix !== '' && hasLockBounds(loaded, prefix);
    const rule = { prefix, regions, coversLocks };
    return [utf8Encode(prefix), ...(coversLocks ? lockPrefixesOf(prefix) : [])].map((each) => ({
      prefix: each,
      rule,
    }));
  });
  checkKeys(config, keys);
}

/** The same check for a restore that writes only the keys of the prefix `from`, and replaces that prefix by `to`. */
export function checkPrefixPlacement(
  config: ClusterConfig,
  rules: readonly PrefixPlacement[],
  from: Uint8Array,
  to: Uint8Array,
): void {
  const keys = rules.flatMap((rule) => {
    const placed = utf8Encode(rule.prefix);
    if (!startsWithBytes(placed, from) && !startsWithBytes(from, placed)) return [];
    return { prefix: concatBytes(to, placed.subarray(from.length)), rule };
  });
  // Setting the backup's rule would not help these keys.
  const renamed = keys.find((each) => !covers(each.rule, each) && ruleFor(config, each) === undefined);
  if (renamed !== undefined) {
    const what = `the backup keeps ${ruleText(renamed.rule)}, and no rule keeps the renamed keys there`;
    const advice = 'choose a --to-prefix under a prefix that is placed there; see flotilla placement';
    throw refusal('placement-missing', `${what}: ${advice}. ${SKIP_ADVICE}`);
  }
  checkKeys(config, keys);
}

function checkKeys(config: ClusterConfig, keys: readonly PlacedKeys[]): void {
  const missing = [
    ...new Set(keys.flatMap((each) => (ruleFor(config, each) === undefined ? each.rule : []))),
  ];
  if (missing.length > 0) {
    const what = `the backup keeps ${formatList(missing.map(ruleText))}, and this cluster does not`;
    const lines = [`${what}. ${SKIP_ADVICE}. Otherwise, first run:`, ...missing.map(commandOf)];
    throw refusal('placement-missing', lines.join('\n  '));
  }
  const pending = keys.flatMap((each) => ruleFor(config, each) ?? []).find((rule) => !isMet(config, rule));
  if (pending !== undefined) {
    const what = `this cluster does not yet keep ${ruleText(pending)}, because its shard is elsewhere`;
    throw refusal('placement-pending', `${what}. Complete the placement first:\n  ${commandOf(pending)}`);
  }
}

function covers(rule: PrefixPlacement, keys: PlacedKeys): boolean {
  return (
    prefixesOf(rule).some((prefix) => startsWithBytes(keys.prefix, prefix)) &&
    rule.regions.every((region) => keys.rule.regions.includes(region))
  );
}

function ruleFor(config: ClusterConfig, keys: PlacedKeys): PrefixPlacement | undefined {
  return prefixPlacementsOf(config).find((rule) => covers(rule, keys));
}

/** A rule is in the config before its shards have moved. */
function isMet(config: ClusterConfig, rule: PrefixPlacement): boolean {
  const holders = placedShards(config, rule).flatMap((shard) => [
    config.shards[shard]?.owner,
    config.shards[shard]?.intent?.target,
  ]);
  return config.groups.every(
    (group) => !holders.includes(group.gid) || poolObstacle(config, group, rule.regions) === undefined,
  );
}

function ruleText({ prefix, regions, coversLocks }: PrefixPlacement): string {
  return `${JSON.stringify(prefix)} in ${regions.join(',')}${coversLocks ? ' with its locks and elections' : ''}`;
}

function commandOf({ prefix, regions }: PrefixPlacement): string {
  return shell`flotilla placement --prefix ${prefix} --regions ${regions.join(',')}`;
}
