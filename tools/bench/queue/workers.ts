import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import {
  ConflictError,
  connect,
  type Db,
  OPERATION_CHANNEL,
  type OperationMessage,
  type QueueWorker,
} from '../../../packages/client/src/index.ts';
import type { Cluster } from '../../../test/support/process/cluster.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { TIMEOUT_MS } from '../compare/flotilla.ts';

const JOBS_PER_TRANSACTION = 100;
const DATA = { to: 'alice@example.com', template: 'order-confirmed' };

export interface Clients {
  readonly producer: Db;
  /** One for each worker. */
  readonly workers: readonly Db[];
}

export async function connectClients(
  { endpoints }: Cluster,
  workers: number,
  running: AsyncDisposableStack,
): Promise<Clients> {
  const open = async (): Promise<Db> => running.use(await connect({ endpoints, timeoutMs: TIMEOUT_MS }));
  return { producer: await open(), workers: await Array.fromAsync({ length: workers }, open) };
}

let queues = 0;

/** A new queue and its workers, each of which runs one job at a time. */
export class MeasuredQueue implements AsyncDisposable {
  readonly #name = `bench-${++queues}`;
  readonly #clients: Clients;
  readonly #failure = Promise.withResolvers<never>();
  #workers: QueueWorker[] = [];
  #added = 0;
  #completed = 0;
  #onDrained = (): void => {};

  constructor(clients: Clients) {
    this.#clients = clients;
    // `drained` reports the error.
    this.#failure.promise.catch(() => {});
  }

  get completed(): number {
    return this.#completed;
  }

  async add(jobs: number): Promise<void> {
    const { producer } = this.#clients;
    const queue = producer.queue(this.#name);
    this.#added += jobs;
    for (let left = jobs; left > 0; left -= JOBS_PER_TRANSACTION)
      await producer.transaction(async (tx) => {
        for (let at = 0; at < Math.min(left, JOBS_PER_TRANSACTION); at++) queue.in(tx).add(DATA);
      });
  }

  start(workers: number, jobMs: number): void {
    this.#workers = this.#clients.workers.slice(0, workers).map((db) =>
      db.queue(this.#name).work(
        async (job) => {
          if (jobMs > 0) await pause(jobMs);
          await job.complete();
          if (++this.#completed === this.#added) this.#onDrained();
        },
        { onError: this.#failure.reject },
      ),
    );
  }

  /** Resolves when every added job has been completed. Rejects after any error of a worker. */
  drained(): Promise<void> {
    const drained = new Promise<void>((resolve) => {
      this.#onDrained = resolve;
      if (this.#completed === this.#added) resolve();
    });
    return Promise.race([this.#failure.promise, drained]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.close()));
  }
}

/** Runs `work`, which completes `jobs` jobs. A claim is a call of `atomic`, and a lost one ends with a conflict. */
export async function lostClaimsPerJob(jobs: number, work: () => Promise<void>): Promise<number> {
  let [won, lost] = [0, 0];
  const count = (message: unknown): void => {
    const { operation, error } = message as OperationMessage;
    if (operation !== 'atomic') return;
    if (error instanceof ConflictError) lost++;
    else won++;
  };
  subscribe(OPERATION_CHANNEL, count);
  await work().finally(() => unsubscribe(OPERATION_CHANNEL, count));
  if (won < jobs) throw new Error(`the operation channel reported only ${won} claims for ${jobs} jobs`);
  return lost / jobs;
}
