import type { Db } from '@flotilla/client';
import { CommandFailure } from '../../framework/failure.ts';
import { printable } from '../../framework/text/bytes.ts';
import { levelsOf, ReceiptSummary } from './receipt-summary.ts';

/**
 * The rule that `load` and `restore --prefix` apply before their first write. A receipt does not name the keys of its request, so
 * if source and target differ in the requests that can concern the prefix, only the operator can decide.
 */

export interface Copy {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  /** Those of the source's `ReceiptSummary`. */
  readonly digests: readonly string[];
  /** Whether the command replaces the keys and the receipts of `to`. */
  readonly resets: boolean;
  /** How to make the keys and the receipts of the prefix match. */
  readonly advice: string;
}

function refusal(prefix: Uint8Array, advice: string, effect: string): CommandFailure {
  return new CommandFailure(
    `the source and the cluster differ in the request IDs of "${printable(prefix, false)}", so the keys could disagree with them. ` +
      `${advice}To continue an interrupted run, or to accept that ${effect}, add --keep-request-ids`,
  );
}

export async function checkReceipts(database: Db, copy: Copy, signal: AbortSignal): Promise<void> {
  const { from, to, digests } = copy;
  const live = new ReceiptSummary(to);
  await live.read(await live.readableScope(database, { signal }), (range) =>
    database.scan({ ...range, signal }),
  );
  const liveDigests = live.digests;
  const level = (digests.length > liveDigests.length ? digests : liveDigests).findLastIndex(
    (_, at) => (digests[at] ?? '') !== (liveDigests[at] ?? ''),
  );
  if (level > 0) {
    // The receipts of an enclosing prefix are never written, because their requests can have changed other keys too.
    const source = levelsOf(from)[level];
    throw refusal(
      levelsOf(to)[level] ?? source ?? to,
      source ? `To include those IDs, copy the whole prefix "${printable(source, false)}". ` : '',
      'a request can be applied twice, or count as applied without its effects',
    );
  }
  if (level === -1 || copy.resets) return;
  // An unused prefix receives the keys together with their receipts.
  if (live.hasOwn || (await database.count({ prefix: to, limit: 1, signal })) > 0)
    throw refusal(
      to,
      `${copy.advice}. `,
      'requests count as applied although the keys may lack their effects',
    );
}
