import { UsageError } from '@flotilla/base';
import type { ScanRange } from '../../api.ts';

const BOUNDS: readonly string[] = ['prefix', 'start', 'end'];
const OPTIONS: readonly string[] = [...BOUNDS, 'reverse', 'limit'];
/** The options of other stores, and variants of ours. The outcome of commands depends on this, so it is part of format 2. */
const MISTAKEN = /^(gte?|lte?|after|before|from|to|begin|stop|offset|cursor)$|^(pref|start|end|rever|lim)/i;

/**
 * Refuses a range that would select other keys than its author meant. Unrelated properties may accompany a bound,
 * because machines pass whole commands as ranges.
 */
export function checkRange(range: ScanRange): void {
  if (Object.prototype.toString.call(range) !== '[object Object]')
    throw new UsageError("the range of a scan must be an object, such as { prefix: 'users/' }");
  const hasBound = BOUNDS.some((name) => name in range);
  for (const name of Object.keys(range)) {
    if (!OPTIONS.includes(name) && (!hasBound || MISTAKEN.test(name)))
      throw new UsageError(`a scan has no option ${name}: use ${OPTIONS.join(', ')}`);
  }
  if (range.reverse && range.reverse !== true) throw new UsageError('reverse must be true or false');
}
