import { FlotillaError } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { CheckFailure } from '../checkers/failure.ts';
import type { WorkCosts } from '../world/sim-processor.ts';
import { type ApiCluster, pick } from './api-cluster.ts';

/** A store does 100,000 small writes, 400,000 scanned records or 125 MB per second. */
export const workCosts: WorkCosts = {
  frame: 0.02,
  byte: 0.000_001,
  seek: 0.004,
  step: 0.002_5,
  write: 0.005,
  writtenByte: 0.000_007,
};

const RETRY_MS = 200;

/** Gives the stores' work a duration, or none again. A message leaves when the work before it is done. */
export function modelCosts({ sim }: ApiCluster, costs: WorkCosts | undefined): void {
  sim.world.costs = costs;
  sim.world.links.weather = (from) => sim.stores.find(({ id }) => id === from)?.clock.busyMs ?? 0;
}

/** Callers that each repeat a call as fast as they can. */
export class GreedyCallers {
  completed = 0;
  readonly errors: FlotillaError[] = [];
  readonly #loops: Promise<void>[];
  #isStopped = false;

  constructor(cluster: ApiCluster, count: number, call: (caller: number) => Promise<unknown>) {
    this.#loops = Array.from({ length: count }, async (_, caller) => {
      while (!this.#isStopped) {
        try {
          await call(caller);
          this.completed++;
        } catch (error) {
          if (!(error instanceof FlotillaError)) throw error;
          this.errors.push(error);
          await cluster.sleep(RETRY_MS);
        }
      }
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }
}

/** Returns the median duration of a put and a get, by one caller that pauses between them. */
export async function lightMedianMs(
  cluster: ApiCluster,
  db: Db,
  key: string,
  samples: number,
): Promise<number> {
  const durations: number[] = [];
  while (durations.length < samples) {
    const startMs = cluster.nowMs;
    await db.put(key, 'light');
    await db.get(key);
    durations.push(cluster.nowMs - startMs);
    await cluster.sleep(2);
  }
  return durations.sort((left, right) => left - right)[samples >> 1] as number;
}

/** Slower stores are saturated by less work, which makes a run cheaper. */
export function slowerCosts(factor: number): WorkCosts {
  const { frame, byte, seek, step, write, writtenByte } = workCosts;
  return {
    frame,
    byte,
    seek: factor * seek,
    step: factor * step,
    write: factor * write,
    writtenByte: factor * writtenByte,
  };
}

/** The longest median of a light client beside a greedy one: 8 times that alone, or 20 ms at the speed of `workCosts`. */
export function lightMsMax(aloneMs: number, slowdown = 1): number {
  return Math.max(8 * aloneMs, 20 * slowdown);
}

const SLOWDOWN = 16;
const LARGE_VALUE = new Uint8Array(20_000);

const greedyLoads: readonly (readonly [
  name: string,
  callers: number,
  (db: Db, caller: number) => Promise<unknown>,
])[] = [
  ['puts', 1_000, (db, caller) => db.put(`app/greedy/${caller}`, 'x')],
  ['large puts', 75, (db, caller) => db.put(`app/greedy/${caller}`, LARGE_VALUE)],
  ['counts', 200, (db) => db.count({ prefix: 'app/' })],
];

/** Checks that a light client stays fast beside a greedy one, of the same user or another, and that neither fails. */
export async function checkFairShares(cluster: ApiCluster): Promise<void> {
  const random = cluster.random('greedy');
  const [name, count, call] = pick(random, greedyLoads);
  const greedy = cluster.client('greedy', 'app').db;
  const light = cluster.client('light', pick(random, ['app', 'root'])).db;
  const medianMs = (samples: number): Promise<number> => lightMedianMs(cluster, light, 'app/light', samples);
  modelCosts(cluster, slowerCosts(SLOWDOWN));
  const aloneMs = await medianMs(7);
  const callers = new GreedyCallers(cluster, count, (caller) => call(greedy, caller));
  // The stores admit the first burst before they have measured the load.
  await cluster.sleep(100);
  await medianMs(3);
  const besideMs = await medianMs(9);
  await callers.stop();
  modelCosts(cluster, undefined);
  const result = `a put and a get took ${besideMs.toFixed(1)} ms beside greedy ${name}, and ${aloneMs.toFixed(1)} ms alone`;
  cluster.tell(result);
  if (besideMs > lightMsMax(aloneMs, SLOWDOWN)) throw new CheckFailure('progress', result);
  const [error] = callers.errors;
  if (error !== undefined)
    throw new CheckFailure('progress', `greedy ${name} failed without any fault: ${error.message}`);
}
