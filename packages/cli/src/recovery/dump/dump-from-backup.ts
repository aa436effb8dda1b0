import { startsWithBytes } from '@flotilla/base';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import { IncompleteValues } from '../../data/transfer/large-values.ts';
import { ReceiptSummary } from '../../data/transfer/receipt-summary.ts';
import { withItsReceipts } from '../../data/transfer/receipts.ts';
import type { Output } from '../../framework/output.ts';
import { sourceClusterOf } from '../restore/continue-versions.ts';
import { readSource } from '../source/read-source.ts';
import { RecordSorter } from '../source/record-sorter.ts';
import type { SourceSelection } from '../source/source-flags.ts';
import { printDump } from './print-dump.ts';

/** Prints the records of a backup as `dump` would have at its instant. A corrupt backup prints nothing. */
export async function dumpFromBackup(
  dest: string,
  prefix: Uint8Array,
  options: SourceSelection,
  output: Output,
): Promise<void> {
  using receipts = new RecordSorter();
  using keys = new RecordSorter();
  const summary = new ReceiptSummary(prefix);
  const copied = withItsReceipts(prefix);
  const source = await readSource(output, dest, options, {
    prefixes: withItsReceipts(prefix, RECEIPT_PREFIX),
    take: async (records) => {
      for (const { key, value } of records) summary.add(key, value);
      const selected = records.filter(({ key }) => copied.some((each) => startsWithBytes(key, each)));
      const { inside = [], outside = [] } = Object.groupBy(selected, ({ key }) =>
        startsWithBytes(key, prefix) ? 'inside' : 'outside',
      );
      await Promise.all([keys.add(inside), receipts.add(outside)]);
    },
  });
  const incomplete = new IncompleteValues();
  await printDump(output, prefix, summary, async (print, setSource) => {
    setSource(sourceClusterOf(source));
    for (const sorter of [receipts, keys])
      for await (const batch of sorter.sorted())
        for (const record of batch) {
          if (output.closed) return;
          incomplete.add(record.key, record.value, record.expiresAt);
          await print(record);
        }
  });
  if (!output.closed) incomplete.checkDump();
}
