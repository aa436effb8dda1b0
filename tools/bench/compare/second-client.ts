import { once } from 'node:events';
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { Checkout } from '../../../test/support/process/checkout.ts';
import { closedLoop } from '../lib/closed-loop.ts';
import type { Load, Measurement, Timing } from '../lib/load.ts';
import { type LocalCluster, stepOf, TIMEOUT_MS } from './flotilla.ts';

interface Task {
  /** The checkout of the client. */
  readonly root: string;
  readonly endpoints: string[];
  readonly load: Load;
  readonly timing: Timing;
}

/** Runs `load` during `run`. Its client has its own thread, so that it does not delay the replies of the measured client. */
export async function withSecondClient<T>(
  { stores, checkout }: LocalCluster,
  load: Load,
  timing: Timing,
  run: () => Promise<T>,
): Promise<[T, Measurement]> {
  const task: Task = { root: checkout.root, endpoints: stores.map(({ address }) => address), load, timing };
  await using worker = new Worker(import.meta.filename, { workerData: task });
  await once(worker, 'message');
  const [result, [second]] = await Promise.all([run(), once(worker, 'message')]);
  return [result, second];
}

if (import.meta.main) {
  const { root, endpoints, load, timing }: Task = workerData;
  const { connect } = await new Checkout(root, root).import('@flotilla/client');
  await using db = await connect({ endpoints, timeoutMs: TIMEOUT_MS });
  parentPort?.postMessage('connected');
  parentPort?.postMessage(await closedLoop(load.callers, timing, stepOf(db, load)));
}
