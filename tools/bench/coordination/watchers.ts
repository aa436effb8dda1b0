import { Latencies } from '../../../packages/cli/src/measure/bench/latencies.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { closedLoop } from '../lib/closed-loop.ts';
import type { Load, Timing } from '../lib/load.ts';
import { ratesDuring } from '../lib/rates.ts';
import { processorMs } from '../lib/vitals.ts';
import type { Found, Subject } from './flotilla.ts';

/** Measures by the rules of etcd/watch.go. */

const PREFIX = 'watched/';
const OPENERS = 16;

interface Delivery {
  readonly sentAt: number;
  readonly done: () => void;
  left: number;
}

/** Opens watches of one prefix, each with a client of its own. */
export async function openWatchers(
  { connect }: Pick<Subject, 'connect'>,
  count: number,
  onEvent: (key: string) => void,
): Promise<AsyncDisposable> {
  const clients: Db[] = [];
  let [left, isClosing] = [count, false];
  const follow = async (events: AsyncIterable<{ readonly key: string }>): Promise<void> => {
    try {
      for await (const { key } of events) onEvent(key);
    } catch (error) {
      if (!isClosing) throw error;
    }
  };
  const opener = async (): Promise<void> => {
    while (left-- > 0) {
      const db = await connect();
      clients.push(db);
      const watch = db.watch({ prefix: PREFIX });
      await watch.ready;
      void follow(watch);
    }
  };
  await Promise.all(Array.from({ length: OPENERS }, opener));
  return {
    async [Symbol.asyncDispose]() {
      isClosing = true;
      await Promise.all(clients.map((db) => db.close()));
    },
  };
}

/** Each caller puts a key, and waits until every watcher has its event. A delivery lasts from the start of the put. */
export async function measureWatchers(
  subject: Subject,
  watchers: number,
  { callers, valueBytes }: Load,
  timing: Timing,
): Promise<Found> {
  const pending = new Map<string, Delivery>();
  const latencies = new Latencies();
  let [delivered, puts, from] = [0, 0, Number.POSITIVE_INFINITY];
  await using _ = await openWatchers(subject, watchers, (key) => {
    const delivery = pending.get(key) as Delivery;
    const now = performance.now();
    delivered++;
    if (now > from && now < from + 1000 * timing.seconds) latencies.add(now - delivery.sentAt);
    if (--delivery.left === 0) delivery.done();
  });
  const value = new Uint8Array(valueBytes);
  const put = async (): Promise<void> => {
    const key = `${PREFIX}${puts++}`;
    const { promise, resolve } = Promise.withResolvers<void>();
    pending.set(key, { sentAt: performance.now(), left: watchers, done: resolve });
    await Promise.all([subject.db.put(key, value), promise]);
    pending.delete(key);
  };
  const usedMs = (): number => subject.stores.reduce((sum, { pid }) => sum + processorMs(pid), 0);
  from = performance.now() + 1000 * timing.warmupSeconds;
  const [found, [events = 0, ms = 0]] = await Promise.all([
    closedLoop(callers, timing, put),
    ratesDuring(timing, () => [delivered, usedMs()]),
  ]);
  return {
    ...found,
    p50Ms: latencies.percentileMs(50),
    p99Ms: latencies.percentileMs(99),
    eventUs: (1000 * ms) / events,
  };
}
