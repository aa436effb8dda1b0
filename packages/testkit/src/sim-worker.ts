import { parentPort, workerData } from 'node:worker_threads';
import type { SimOptions } from './sim-options.ts';
import { runSeed } from './sim-seeds.ts';

/** A worker thread of `npm run sim`. Runs each requested seed and posts the result. */
const options = workerData as SimOptions;
parentPort?.on('message', (at: number) => {
  void runSeed(at, options).then((run) => parentPort?.postMessage(run));
});
