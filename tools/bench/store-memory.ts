// Measures the CPU time of a store's start, and its anonymous memory at rest. Needs Linux.
//
//   npm run bench -- store-memory [--records 100000] [--seconds 150] [--package DIR]
import { randomBytes } from 'node:crypto';
import { connect } from '../../packages/client/src/index.ts';
import { bundledCommand } from '../../test/support/process/bundled-command.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { type Binary, Running } from '../../test/support/process/running.ts';
import { pause } from '../../test/support/process/waits.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { median, positiveOption, printLine, readOptions } from './lib/program.ts';
import { memoryMiB, processorMs } from './lib/vitals.ts';

const options = readOptions('Prints the cost of a restart, and the memory of three stores at rest.', {
  records: { fallback: '100000', help: 'records of 1,000 random bytes to load' },
  seconds: { fallback: '150', help: 'rest before each measurement; it must outlast the worker thread' },
  package: { fallback: '', help: 'an installed package to run instead of the working tree' },
});
const VALUE_BYTES = 1_000;
const LOADERS = 256;
const RESTARTS = 7;

async function printRestarts(cluster: Cluster): Promise<void> {
  const costs: { readonly ms: number; readonly mebibytes: number }[] = [];
  while (costs.length < RESTARTS) {
    await cluster.kill('s3');
    await cluster.revive('s3');
    const store = cluster.store('s3');
    costs.push({ ms: processorMs(store.pid), mebibytes: memoryMiB(store) });
  }
  const ms = median(costs.map((cost) => cost.ms));
  printLine(`restart after a kill: ${ms} ms of CPU, ${median(costs.map((cost) => cost.mebibytes))} MiB`);
}

async function printRest(cluster: Cluster, name: string): Promise<void> {
  await pause(1_000 * positiveOption(options, 'seconds'));
  printLine(`${name}: ${cluster.stores.map(memoryMiB).join(', ')} MiB`);
}

async function load({ endpoints }: Cluster): Promise<void> {
  await using db = await connect({ endpoints, timeoutMs: 60_000 });
  const records = positiveOption(options, 'records');
  let next = 0;
  const loader = async (): Promise<void> => {
    while (next < records) await db.put(`record/${next++}`, randomBytes(VALUE_BYTES));
  };
  await Promise.all(Array.from({ length: LOADERS }, loader));
}

await withCleanUp(async () => {
  const command = await bundledCommand(options.package);
  const binary: Binary = {
    name: 'bundle',
    spawn: (args, env = {}) => new Running([command, ...args], { file: process.execPath, env }),
  };
  const cluster = await Cluster.bootstrap({ binary });
  await cluster.json(['join', '1', '2', '3', '--wait']);
  await printRestarts(cluster);
  await printRest(cluster, 'empty, at rest');
  await load(cluster);
  await printRest(cluster, 'loaded, at rest');
});
