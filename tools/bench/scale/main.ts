// Measures what more stores gain and cost. docs/reference/performance.md describes the method.
//
//   npm run bench:scale -- [--only cpu,control] [--stores 3,6,9] [--simulated 25,50,100] [--rounds 3]
import { withCleanUp } from '../clean-up.ts';
import { countsOption, positiveOption, readOptions, refuse } from '../program.ts';
import { printControlCosts } from './control.ts';
import { printStoreCpu } from './cpu.ts';

const STORES_MIN = 3;
const parts = ['cpu', 'control'];

const options = readOptions(
  "Prints the busiest store's CPU time per operation by cluster size, and the cost of controlling a large cluster.",
  {
    only: { fallback: parts.join(), help: 'tables to print' },
    stores: { fallback: '3,6,9', help: 'sizes of the real clusters, for cpu' },
    rounds: { fallback: '3', help: 'runs of each real cluster' },
    seconds: { fallback: '3', help: 'duration of a measurement; times 1.5 for puts' },
    warmup: { fallback: '4', help: 'seconds of load before it; times 4 after a cluster has started' },
    simulated: { fallback: '25,50,100', help: 'sizes of the simulated clusters, for control' },
  },
);
const wanted = options.only.split(',');
const unknown = wanted.find((name) => !parts.includes(name));
if (unknown !== undefined) refuse(`--only: there is no table "${unknown}": choose from ${parts.join(', ')}`);
const [real, simulated] = [countsOption(options, 'stores'), countsOption(options, 'simulated')];
if (Math.min(...real, ...simulated) < STORES_MIN) refuse(`a cluster needs at least ${STORES_MIN} stores`);
const timing = {
  seconds: positiveOption(options, 'seconds'),
  warmupSeconds: positiveOption(options, 'warmup'),
};
const roundCount = Math.ceil(positiveOption(options, 'rounds'));

if (wanted.includes('cpu')) await withCleanUp(() => printStoreCpu(real, timing, roundCount));
if (wanted.includes('control')) printControlCosts(simulated);
