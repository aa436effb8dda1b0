import { FlotillaError } from '@flotilla/base';
import type { Db, SavedRecord } from '@flotilla/client';
import type { ReceiptSummary } from '../../data/transfer/receipt-summary.ts';
import { withItsReceipts } from '../../data/transfer/receipts.ts';
import { CommandFailure, failureOf } from '../../framework/failure.ts';
import { endOf, savedRecords } from './scanned-records.ts';

const WITHOUT_SNAPSHOT =
  '--read follower needs no snapshot, but can miss or repeat records that change meanwhile';
const FROM_BACKUP = 'run "flotilla backup create DIR", and add --from-backup DIR';

/** Adds what the user of `dump` can do to an error that only a snapshot has. */
function withAdvice(error: unknown, isOpen: boolean): unknown {
  if (!(error instanceof FlotillaError)) return error;
  const { code, details } = error;
  let advice: string;
  if (code === 'FLOTILLA_SNAPSHOT_LOST')
    advice =
      details.reason === 'memory' || details.reason === 'age'
        ? `To export any amount as of one instant, ${FROM_BACKUP}`
        : 'Run the dump again';
  else if (details.reason === 'too-many-snapshots') advice = 'Each dump opens one, so run fewer at once';
  else if (!isOpen && error.retry === 'backoff') advice = 'A snapshot needs every group, whatever the prefix';
  else return error;
  const { report, exitCode } = failureOf(error);
  return new CommandFailure(`${report.message}. ${advice}. ${WITHOUT_SNAPSHOT}`, exitCode, code, report);
}

/** Reads the receipts and the records of a prefix as they were at one instant. It fills the summary first. */
export async function* snapshotRecords(
  database: Db,
  dumped: Uint8Array,
  summary: ReceiptSummary,
  signal: AbortSignal,
  onRevision: (revision: number) => void,
): AsyncGenerator<SavedRecord[]> {
  let isOpen = false;
  try {
    const scope = await summary.readableScope(database, { signal });
    const openedAt = Date.now();
    await using snapshot = await database.snapshot({ prefixes: withItsReceipts(dumped, scope), signal });
    isOpen = true;
    onRevision(snapshot.revision);
    // The command may be waiting for its output, and must not keep the stores' memory meanwhile.
    signal.addEventListener('abort', () => void snapshot.close());
    await summary.read(scope, (range) => snapshot.scan({ ...range, signal }));
    // A TTL in a snapshot counts from its instant, however late it is read.
    for (const prefix of withItsReceipts(dumped))
      yield* savedRecords(
        snapshot.scan({ prefix, withTtl: true, signal }),
        async ({ keyBytes: key, value, ttl }) => ({
          key,
          value,
          expiresAt: (await snapshot.expiry(key))?.at ?? endOf(ttl, openedAt),
        }),
      );
  } catch (error) {
    throw withAdvice(error, isOpen);
  }
}
