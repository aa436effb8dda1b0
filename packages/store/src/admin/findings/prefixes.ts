import { formatList, quote, shell } from '@flotilla/base';
import { prefixViolations, violationText } from '@flotilla/controller/internal/prefix-check';
import type { ClusterConfig, PrefixPlacement, StatusProblem } from '@flotilla/wire';
import { hasUnplacedLocks, lockObstacle, lockRemedies } from '@flotilla/wire/internal/placed-locks';
import { prefixPlacementsOf } from '@flotilla/wire/internal/pools';
import type { FindingContext } from './context.ts';

const SHARDS_LISTED_MAX = 4;

function placeCommand({ prefix, regions }: PrefixPlacement): string {
  return shell`flotilla placement --prefix ${prefix} --regions ${regions.join(',')}`;
}

function unplacedLocks(config: ClusterConfig, rule: PrefixPlacement): StatusProblem {
  const obstacle = lockObstacle(config, rule.prefix);
  return {
    severity: 'advice',
    what: `the locks and elections of prefix ${quote(rule.prefix)} are not confined to ${formatList(rule.regions)}`,
    evidence:
      'its rule covers only keys and request IDs, so the names of locks and the values of elections can be stored in any region',
    next:
      obstacle === undefined
        ? 'place the prefix again; held locks and their waiters are kept'
        : lockRemedies[obstacle],
    command: obstacle === undefined ? placeCommand(rule) : '',
  };
}

/** Finds placed prefixes whose shards are outside their pools, or whose rules omit their locks and elections. */
export function findInPlacedPrefixes({ config, addProblem }: FindingContext): void {
  for (const rule of prefixPlacementsOf(config)) {
    const { prefix, regions } = rule;
    if (hasUnplacedLocks(config, rule)) addProblem(unplacedLocks(config, rule));
    const violations = prefixViolations(config, [rule]);
    if (violations.length === 0) continue;
    const evidence = violations.slice(0, SHARDS_LISTED_MAX).map(violationText).join('; ');
    if (violations.some(({ isHome }) => isHome)) {
      addProblem({
        severity: 'warning',
        what: `prefix ${quote(prefix)} is not confined to ${formatList(regions)}`,
        evidence,
        next: 'stop writing to it, start stores in its regions, and place it again',
        command: placeCommand(rule),
      });
    } else {
      addProblem({
        severity: 'advice',
        what: `prefix ${quote(prefix)} is still moving to ${formatList(regions)}`,
        evidence,
        next: 'wait for the move before you write data that must stay there; a drain or replica change of its former group may also wait for it',
        command: 'flotilla moves',
      });
    }
  }
}
