import { plural } from '@flotilla/base';
import type { SavedRecord } from '@flotilla/client';
import type { DumpMarks, SourceCluster } from '../../data/transfer/dump-marks.ts';
import type { Fields } from '../../data/transfer/fields.ts';
import type { ReceiptSummary } from '../../data/transfer/receipt-summary.ts';
import { dumpFields } from '../../data/transfer/record.ts';
import { CommandFailure, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';

type Print = (record: SavedRecord) => Promise<void>;

/**
 * Runs an export, and marks its first and last records, so that `load` refuses an incomplete dump. If it fails, the output
 * ends with a line that `load` refuses, because a pipeline can hide the exit code. Before `work` prints, it names the source
 * and fills the summary.
 */
export async function printDump(
  output: Output,
  prefix: Uint8Array,
  receipts: ReceiptSummary,
  work: (print: Print, setSource: (source: SourceCluster) => void) => Promise<void>,
): Promise<void> {
  let printed = 0;
  let source: SourceCluster = { id: '', revision: 0 };
  /** The latest record waits until it is known whether another follows. */
  let held: Fields | undefined;
  const release = async (isLast: boolean): Promise<void> => {
    const fields = held;
    held = undefined;
    if (fields === undefined) return;
    let marks: DumpMarks | undefined = isLast ? { dump: `last of ${printed + 1}` } : undefined;
    if (printed++ === 0) {
      const dumpOf = { prefixHex: prefix.toHex(), cluster: source.id, requests: receipts.digests };
      const sourceCluster = prefix.length === 0 ? source : undefined;
      marks = { dump: isLast ? undefined : 'first', sourceCluster, dumpOf };
    }
    await output.value(marks === undefined ? fields : { ...fields, ...marks });
  };
  try {
    await work(
      (record) => {
        const written = release(false);
        held = dumpFields(record);
        return written;
      },
      (named) => {
        source = named;
      },
    );
    await release(true);
  } catch (error) {
    await release(false);
    const { report, exitCode } = failureOf(error);
    const message = `the dump is incomplete after ${plural(printed, 'record')}: ${report.message}`;
    if (output.terminal === undefined) await output.line(`error: ${JSON.stringify(message)}`);
    throw printed === 0 ? error : new CommandFailure(message, exitCode, report.code, report);
  }
}
