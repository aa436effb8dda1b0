import { startsWithBytes } from '@flotilla/base';
import { exportRecords, withColdValues, withOfflineDirectory } from '@flotilla/server/recovery';
import { resolveDataPath } from '@flotilla/server/texts';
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
  await withOfflineDirectory(resolveDataPath(directory), async ({ path, store, identity }) => {
    warnOfOtherDirectories(path, output);
    const prefixes = withItsReceipts(prefix);
    const nowMs = Date.now();
    function* selected(onRevision: (revision: number) => void): ReturnType<typeof exportRecords> {
      for (const record of exportRecords(store, { note, damage }, { includeStale, onRevision })) {
        const isLive = record.expiresAt === 0 || record.expiresAt > nowMs;
        if (isLive && prefixes.some((each) => startsWithBytes(record.key, each))) yield record;
      }
    }
    await printDump(output, prefix, async (print, setSource) => {
      const records = selected((revision) => setSource({ id: identity.clusterId, revision }));
      for await (const record of withColdValues(records, store, damage)) {
        if (output.closed) break;
        await print(record);
      }
    });
  });
  if (isCorrupt) throw new QuietExit(ExitCode.degraded);
}
