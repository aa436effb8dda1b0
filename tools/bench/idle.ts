// Measures what idle clusters cost: a small one beside etcd and the last release, and one with many groups.
//
//   npm run bench -- idle [--rows small,groups] [--groups 2,1000] [--seconds 30] [--rounds 3]
import { compareIdleClusters } from './idle/comparison.ts';
import { measureIdleGroups } from './idle/groups.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { positiveOption, readOptions, refuse } from './lib/program.ts';

const ROWS = ['small', 'groups'];

const options = readOptions('Prints the CPU time and memory of idle stores.', {
  rows: { fallback: ROWS.join(), help: 'small compares with etcd and the last release; groups adds groups' },
  groups: { fallback: '2,1000', help: 'data group counts, ascending' },
  seconds: { fallback: '30', help: 'settling time after each change, and measurement duration' },
  rounds: { fallback: '3', help: 'runs of the small clusters' },
});
const rows = options.rows.split(',');
const unknownRow = rows.find((row) => !ROWS.includes(row));
if (unknownRow !== undefined) refuse(`--rows: "${unknownRow}" is unknown: use ${ROWS.join(', ')}`);
const periodMs = 1_000 * positiveOption(options, 'seconds');
const roundCount = Math.ceil(positiveOption(options, 'rounds'));

await withCleanUp(async () => {
  if (rows.includes('small')) await compareIdleClusters(roundCount, periodMs);
  if (rows.includes('groups')) await measureIdleGroups(options.groups.split(',').map(Number), periodMs);
});
