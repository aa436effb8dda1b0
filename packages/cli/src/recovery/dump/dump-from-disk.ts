import { startsWithBytes } from '@flotilla/base';
import { exportRecords, withColdValues, withOfflineDirectory } from '@flotilla/server/recovery';
import { resolveDataPath } from '@flotilla/server/texts';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import { ReceiptSummary } from '../../data/transfer/receipt-summary.ts';
import { withItsReceipts } from '../../data/transfer/receipts.ts';
import { ExitCode, QuietExit } from '../../framework/failure.ts';
import { warnOfOtherDirectories } from '../../framework/other-directories.ts';
import type { Output } from '../../framework/output.ts';
import { printDump } from './print-dump.ts';

/** Prints the records of a stopped store as `dump` does. Exits with 2 if corruption or the object store withheld any. */
export async function dumpFromDisk(
  directory: string,
  prefix: Uint8Array,
  includeStale: boolean,
  output: Output,
): Promise<void> {
  let isCorrupt = false;
  const note = (message: string): void => output.warn(message);
  const damage = (message: string): void => {
    isCorrupt = true;
    note(message);
  };
  const nowMs = Date.now();
  function* selected(
    store: Parameters<typeof exportRecords>[0],
    prefixes: readonly Uint8Array[],
    report: Parameters<typeof exportRecords>[1],
    onRevision: (revision: number) => void,
  ): ReturnType<typeof exportRecords> {
    for (const record of exportRecords(store, report, { includeStale, onRevision })) {
      const isLive = record.expiresAt === 0 || record.expiresAt > nowMs;
      if (isLive && prefixes.some((each) => startsWithBytes(record.key, each))) yield record;
    }
  }
  const summary = new ReceiptSummary(prefix);
  // An export replays the log into the state in memory, so each pass opens the directory. The second reports the problems.
  await withOfflineDirectory(resolveDataPath(directory), async ({ store }) => {
    const ignore = (): void => {};
    const receipts = selected(store, [RECEIPT_PREFIX], { note: ignore, damage: ignore }, ignore);
    for await (const { key, value } of withColdValues(receipts, store, ignore)) summary.add(key, value);
  });
  await withOfflineDirectory(resolveDataPath(directory), async ({ path, store, identity }) => {
    warnOfOtherDirectories(path, output);
    await printDump(output, prefix, summary, async (print, setSource) => {
      const records = selected(store, withItsReceipts(prefix), { note, damage }, (revision) =>
        setSource({ id: identity.clusterId, revision }),
      );
      for await (const record of withColdValues(records, store, damage)) {
        if (output.closed) break;
        await print(record);
      }
    });
  });
  if (isCorrupt) throw new QuietExit(ExitCode.degraded);
}
