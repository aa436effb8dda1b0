import { formatList, shell } from '@flotilla/base';
import { prefixViolations, violationText } from '@flotilla/controller/internal/prefix-check';
import { prefixPlacementsOf } from '@flotilla/wire/internal/pools';
import type { FindingContext } from './context.ts';

const SHARDS_LISTED_MAX = 4;

/** Finds placed prefixes whose shards are outside their pools. */
export function findInPlacedPrefixes({ config, addProblem }: FindingContext): void {
  for (const rule of prefixPlacementsOf(config)) {
    const { prefix, regions } = rule;
    const violations = prefixViolations(config, [rule]);
    if (violations.length === 0) continue;
    const evidence = violations.slice(0, SHARDS_LISTED_MAX).map(violationText).join('; ');
    if (violations.some(({ isHome }) => isHome)) {
      addProblem({
        severity: 'warning',
        what: `prefix "${prefix}" is not confined to ${formatList(regions)}`,
        evidence,
        next: 'stop writing to it, start stores in its regions, and place it again',
        command: shell`flotilla placement --prefix ${prefix} --regions ${regions.join(',')}`,
      });
    } else {
      addProblem({
        severity: 'advice',
        what: `prefix "${prefix}" is still moving to ${formatList(regions)}`,
        evidence,
        next: 'wait for the move before you write data that must stay there; a drain or replica change of its former group may also wait for it',
        command: 'flotilla moves',
      });
    }
  }
}
