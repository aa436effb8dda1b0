// Measures puts, gets and scans against their targets. docs/reference/performance.md describes the method.
//
//   npm run bench:compare -- [--rows put1,scan64] [--rounds 3] [--seconds 3] [--warmup 4] [--keys 100000]
//                            [--large 1000000,5000000] [--data DIR]
import { resolve } from 'node:path';
import { temporaryDirectory } from '../../../test/process/harness/resources.ts';
import { withCleanUp } from '../clean-up.ts';
import { countsOption, positiveOption, progress, readOptions, refuse } from '../program.ts';
import { SCAN_RECORDS } from './flotilla.ts';
import { printRows, type Round } from './report.ts';
import { planOf, select } from './rows.ts';
import { Runner } from './runner.ts';

const rowIds = [...new Set(planOf(SCAN_RECORDS, [SCAN_RECORDS]).rows.map(({ id }) => id))];

const options = readOptions(
  'Compares Flotilla with etcd, with version 0.2.0, and with itself at other sizes. Prints a Markdown table.',
  {
    rows: { fallback: rowIds.join(), help: 'rows to measure' },
    rounds: { fallback: '3', help: 'measurements of each row' },
    seconds: { fallback: '3', help: 'duration of a measurement; times 7 for large, and 1.5 for cpu' },
    warmup: { fallback: '4', help: 'seconds of load before it; times 6 for large, and 4 for cpu' },
    keys: { fallback: '100000', help: `stored keys, a multiple of ${SCAN_RECORDS}` },
    large: { fallback: '5000000', help: 'stored keys in the rows large' },
    data: { fallback: '', help: 'directory that keeps the data sets of the rows large for later runs' },
  },
);
const ids = options.rows.split(',');
const unknown = ids.find((id) => !rowIds.includes(id));
if (unknown !== undefined) refuse(`--rows: there is no row "${unknown}": choose from ${rowIds.join(', ')}`);
const keys = positiveOption(options, 'keys');
if (keys % SCAN_RECORDS !== 0) refuse(`--keys: ${keys} is not a multiple of ${SCAN_RECORDS}`);
const { cases, rows } = select(planOf(keys, countsOption(options, 'large')), ids);
const timing = {
  seconds: positiveOption(options, 'seconds'),
  warmupSeconds: positiveOption(options, 'warmup'),
};
const roundCount = Math.ceil(positiveOption(options, 'rounds'));

await withCleanUp(async () => {
  const runner = new Runner(
    cases,
    timing,
    options.data === '' ? temporaryDirectory() : resolve(options.data),
  );
  await runner.prepare();
  const rounds: Round[] = [];
  while (rounds.length < roundCount) {
    progress(`round ${rounds.length + 1} of ${roundCount}`);
    rounds.push(await runner.round());
  }
  printRows(rows, rounds);
});
