// Compares the CPU time per put of the busiest process, for three machines with different values of --processes.
//
//   npm run bench -- processes
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import { connect } from '../../packages/client/src/index.ts';
import { processId } from '../../packages/server/src/config/texts.ts';
import { freePorts, temporaryDirectory } from '../../test/support/process/resources.ts';
import { endAll, Running } from '../../test/support/process/running.ts';
import { readyPid } from '../../test/support/process/supervised.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { type Step, warmUp } from './lib/closed-loop.ts';
import { countsOption, median, positiveOption, printTable, progress, readOptions } from './lib/program.ts';
import { processorMs } from './lib/vitals.ts';

const options = readOptions('Measures the CPU time per put of the busiest process of three machines.', {
  processes: { fallback: '1,2', help: 'processes per machine; the first is the baseline' },
  callers: { fallback: '256', help: 'concurrent callers per store' },
  puts: { fallback: '150000', help: 'puts in each of three rounds; the warm-up has this many per process' },
});
const MACHINES = ['s1', 's2', 's3'];
const ROUNDS = 3;
const KEYS = 100_000;
const VALUE_BYTES = 128;
const puts = positiveOption(options, 'puts');

/** Medians, in microseconds per put. */
interface Row {
  readonly count: number;
  readonly busiest: number;
  readonly total: number;
}

async function startMachines(count: number): Promise<{ endpoints: string[]; pids: number[] }> {
  const port = await freePorts(MACHINES.length * count);
  const endpoints = MACHINES.map((_, at) => `127.0.0.1:${port + at * count}`);
  const pids = MACHINES.flatMap((id, at) => {
    const own = [`--id=${id}`, `--listen=${endpoints[at]}`, `--data=${temporaryDirectory()}`];
    const shared = [`--join=${endpoints.join()}`, `--bootstrap=${MACHINES.join()}`, '--drain-timeout=100ms'];
    const running = new Running(['store', ...own, ...shared, `--processes=${count}`, '--json']);
    return Array.from({ length: count }, (_, index) => readyPid(running, processId(id, index + 1)));
  });
  return { endpoints, pids: await Promise.all(pids) };
}

async function measure(count: number): Promise<Row> {
  const { endpoints, pids } = await startMachines(count);
  await using db = await connect({ endpoints, timeoutMs: 60_000 });
  await db.admin.scale();
  const callers = pids.length * positiveOption(options, 'callers');
  let next = 0;
  const put: Step = () => db.put(`key/${next++ % KEYS}`, randomValue(VALUE_BYTES));
  await warmUp(callers, count * puts, put);
  const rounds: number[][] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const before = pids.map(processorMs);
    await warmUp(callers, puts, put);
    const costs = pids.map((pid, at) => (1_000 * (processorMs(pid) - (before[at] as number))) / puts);
    progress(`--processes ${count}: ${costs.map((cost) => cost.toFixed(1)).join(', ')} µs per put`);
    rounds.push(costs);
  }
  return {
    count,
    busiest: median(rounds.map((costs) => Math.max(...costs))),
    total: median(rounds.map((costs) => costs.reduce((sum, cost) => sum + cost))),
  };
}

await withCleanUp(async () => {
  const rows: Row[] = [];
  for (const count of countsOption(options, 'processes')) {
    rows.push(await measure(count));
    await endAll();
  }
  printTable(
    ['Processes', 'CPU of the busiest per put', 'Ratio', 'CPU of all stores per put'],
    rows.map(({ count, busiest, total }) => [
      `${count}`,
      `${busiest.toFixed(1)} µs`,
      (busiest / (rows[0] as Row).busiest).toFixed(2),
      `${total.toFixed(1)} µs`,
    ]),
  );
});
