// Measures scale-out against its targets.
// Each operation runs on a new copy of a loaded cluster, and its records are counted afterwards. A slow operation of the
// release is extrapolated from its progress; see `--window`.
//
//   npm run bench -- scale [--only join,double] [--rounds 3] [--records 5000000] [--bytes 1GB] [--window 30] [--data DIR]
//   npm run bench -- scale --only cpu,control [--stores 3,6,9] [--simulated 25,50,100]
import { resolve } from 'node:path';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { bytesOf, countsOption, positiveOption, readOptions, refuse } from '../lib/program.ts';
import { RELEASE } from '../lib/release.ts';
import { printControlCosts } from './control.ts';
import { printStoreCpu } from './cpu.ts';
import { DataStore } from './data-sets.ts';
import { printTargets, targetIds } from './targets.ts';

const STORES_MIN = 3;
const SMALL_VALUE_BYTES = 128;
const LARGE_VALUE_BYTES = 4_096;
const KEYS_MAX = 100_000;
const parts: readonly string[] = [...targetIds, 'cpu', 'control'];

const options = readOptions(
  `Times moves, doublings, repairs and loading against version ${RELEASE}, and measures what more groups and stores cost.`,
  {
    only: { fallback: targetIds.join(), help: 'rows to measure; cpu and control are further tables' },
    records: { fallback: '5000000', help: `records of the data set with ${SMALL_VALUE_BYTES}-byte values` },
    bytes: { fallback: '1GB', help: 'size of the data set with 4 KiB values' },
    window: {
      fallback: '30',
      help: `seconds after which an operation of ${RELEASE} is extrapolated, or off`,
    },
    data: { fallback: '', help: 'directory that keeps the loaded data sets for later runs' },
    stores: { fallback: '3,6,9', help: 'sizes of the real clusters, for cpu' },
    rounds: { fallback: '3', help: 'measurements of each row' },
    seconds: { fallback: '3', help: 'duration of a measurement under load; up to 3 times that' },
    warmup: { fallback: '4', help: 'seconds of load before it; up to 4 times that' },
    simulated: { fallback: '25,50,100', help: 'sizes of the simulated clusters, for control' },
  },
);
const wanted = options.only.split(',');
const unknown = wanted.find((name) => !parts.includes(name));
if (unknown !== undefined)
  refuse(`--only: there is no row or table "${unknown}": choose from ${parts.join(', ')}`);
const [real, simulated] = [countsOption(options, 'stores'), countsOption(options, 'simulated')];
if (Math.min(...real, ...simulated) < STORES_MIN) refuse(`a cluster needs at least ${STORES_MIN} stores`);
const timing = {
  seconds: positiveOption(options, 'seconds'),
  warmupSeconds: positiveOption(options, 'warmup'),
};
const roundCount = Math.ceil(positiveOption(options, 'rounds'));

const records = Math.ceil(positiveOption(options, 'records'));
const windowMs =
  options.window === 'off' ? Number.POSITIVE_INFINITY : 1_000 * positiveOption(options, 'window');

function largeRecords(): number {
  try {
    return Math.max(1, Math.round(bytesOf(options.bytes) / LARGE_VALUE_BYTES));
  } catch (error) {
    return refuse(`--bytes: ${(error as Error).message}`);
  }
}

if (targetIds.some((id) => wanted.includes(id))) {
  const small = { records, valueBytes: SMALL_VALUE_BYTES };
  const large = { records: largeRecords(), valueBytes: LARGE_VALUE_BYTES };
  const store = new DataStore(options.data === '' ? temporaryDirectory() : resolve(options.data));
  const settings = { small, large, keys: Math.min(records, KEYS_MAX), store, windowMs, timing };
  await withCleanUp(() => printTargets(wanted, settings, roundCount));
}
if (wanted.includes('cpu')) await withCleanUp(() => printStoreCpu(real, timing, roundCount));
if (wanted.includes('control')) printControlCosts(simulated);
