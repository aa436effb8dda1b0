// Measures puts, gets and scans against their targets. tools/bench/README.md describes the method.
//
//   npm run bench -- compare [--rows put1,scan] [--rounds 3] [--seconds 3] [--warmup 4] [--keys 100000]
//                            [--large 1000000,5000000] [--records FILE] [--memory 512MiB] [--data DIR] [--prepare]
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { countsOption, positiveOption, progress, readOptions, refuse } from '../lib/program.ts';
import { SCAN_RECORDS } from './flotilla.ts';
import { type Records, repeatedRecords } from './records.ts';
import { printRows, type Round, reportRatios } from './report.ts';
import { planOf, select } from './rows.ts';
import { Runner } from './runner.ts';

const rowIds = [...new Set(planOf(SCAN_RECORDS, [SCAN_RECORDS]).rows.map(({ id }) => id))];

const options = readOptions(
  'Compares Flotilla with etcd, with earlier versions, and with itself at other sizes. Prints a Markdown table after each round.',
  {
    rows: { fallback: '', help: `rows to measure, by default all: ${rowIds.join()}` },
    rounds: { fallback: '3', help: 'measurements of each row' },
    seconds: { fallback: '3', help: 'duration of a measurement; some rows take up to 7 times as long' },
    warmup: { fallback: '4', help: 'seconds of load before it; some rows take up to 4 times as long' },
    'warmup-ops': {
      fallback: '5000',
      help: 'operations before those seconds; up to 8 times as many with more callers',
    },
    keys: { fallback: '100000', help: `stored keys, a multiple of ${SCAN_RECORDS}` },
    large: { fallback: '5000000', help: 'keys of the large data sets: rows uncached to records' },
    records: { fallback: '', help: 'JSON Lines file with "key" and "value"; the rows records need it' },
    memory: { fallback: '', help: 'memory budget of each store with a large data set' },
    data: { fallback: '', help: 'directory that keeps the release and the large data sets for later runs' },
    prepare: { fallback: false, help: 'only install the release and load the data sets into --data' },
    'references-only': { fallback: false, help: 'with --prepare: omit the data sets of the working tree' },
  },
);

function readRecords(file: string): Records {
  try {
    return repeatedRecords(readFileSync(file, 'utf8'));
  } catch (cause) {
    return refuse(`--records: ${(cause as Error).message}`);
  }
}

if (options.prepare && options.data === '') refuse('--prepare needs --data');
if (options['references-only'] && !options.prepare) refuse('--references-only needs --prepare');
const records = options.records === '' ? undefined : readRecords(options.records);
const isAvailable = (id: string): boolean => id !== 'records' || records !== undefined;
const ids = options.rows === '' ? rowIds.filter(isAvailable) : options.rows.split(',');
if (!ids.every(isAvailable)) refuse('--rows records needs --records');
const unknown = ids.find((id) => !rowIds.includes(id));
if (unknown !== undefined) refuse(`--rows: there is no row "${unknown}": choose from ${rowIds.join(', ')}`);
const keys = positiveOption(options, 'keys');
if (keys % SCAN_RECORDS !== 0) refuse(`--keys: ${keys} is not a multiple of ${SCAN_RECORDS}`);
const large = countsOption(options, 'large');
if (large.some((count) => count % SCAN_RECORDS !== 0)) refuse(`--large: use multiples of ${SCAN_RECORDS}`);
const { cases, rows } = select(planOf(keys, large, { records, memory: options.memory || undefined }), ids);
const timing = {
  seconds: positiveOption(options, 'seconds'),
  warmupSeconds: positiveOption(options, 'warmup'),
};
const warmupOperations = positiveOption(options, 'warmup-ops');
const roundCount = Math.ceil(positiveOption(options, 'rounds'));

await withCleanUp(async () => {
  const runner = new Runner(
    options['references-only'] ? cases.filter(({ subject }) => subject.system !== 'flotilla') : cases,
    timing,
    options.data === '' ? temporaryDirectory() : resolve(options.data),
    warmupOperations,
  );
  await runner.prepare();
  if (options.prepare) return;
  const rounds: Round[] = [];
  while (rounds.length < roundCount) {
    progress(`round ${rounds.length + 1} of ${roundCount}`);
    rounds.push(await runner.round((latest, round) => reportRatios(rows, latest, round)));
    printRows(rows, rounds);
  }
});
