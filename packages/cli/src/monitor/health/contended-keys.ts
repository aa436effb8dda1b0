import { formatCount, formatRoundedDuration } from '@flotilla/base';
import type { ContendedKey, StatusProblem } from '@flotilla/client';
import { printable } from '../../framework/text/bytes.ts';

/** Fewer waits in a minute are ordinary. */
const WAITS_MIN = 20;
const KEYS_SHOWN_MAX = 5;

/** Names the keys for which transactions wait most. The stores omit those that the user may not read. */
export function contentionAdvice(keys: readonly ContendedKey[]): readonly StatusProblem[] {
  const shown = keys.filter(({ waits }) => waits >= WAITS_MIN).slice(0, KEYS_SHOWN_MAX);
  if (shown.length === 0) return [];
  const counts = shown.map(
    ({ key, waits, longestWaitMs }) =>
      `${printable(key)} had ${formatCount(waits)} waits of up to ${formatRoundedDuration(longestWaitMs)}`,
  );
  return [
    {
      severity: 'advice',
      what: 'transactions queue for the same keys',
      evidence: `in the last minute, ${counts.join('; ')}`,
      next: 'spread the load over more keys; if a transaction reads a counter only to change it, increment it without the read',
      command: '',
    },
  ];
}
