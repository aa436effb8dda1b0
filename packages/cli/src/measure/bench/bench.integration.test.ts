import { brotliCompressSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { type Distribution, keyChoice } from './key-choice.ts';
import { Latencies } from './latencies.ts';
import { type LoadPlan, type LoadResult, runLoad } from './load.ts';
import { type BenchTarget, benchKey, Operations } from './operations.ts';
import { seededRandom } from './random.ts';
import { compareRows, parseBenchFile, resultOf } from './result.ts';
import { actionTable, type WorkloadName, workloads } from './workloads.ts';

/** A fake target that counts calls and has a configurable response. */
class Target implements BenchTarget {
  readonly calls = { put: 0, get: 0, append: 0, scan: 0, transfer: 0, watchedPut: 0 };
  readonly keys = new Set<string>();
  inFlight = 0;
  inFlightMax = 0;
  respond: () => Promise<void> = () => Promise.resolve();

  async #take(what: keyof Target['calls'], key: Uint8Array): Promise<void> {
    this.calls[what]++;
    this.keys.add(new TextDecoder().decode(key));
    this.inFlightMax = Math.max(this.inFlightMax, ++this.inFlight);
    try {
      await this.respond();
    } finally {
      this.inFlight--;
    }
  }

  put = (key: Uint8Array): Promise<void> => this.#take('put', key);
  get = (key: Uint8Array): Promise<void> => this.#take('get', key);
  append = (key: Uint8Array): Promise<void> => this.#take('append', key);
  scan = (prefix: Uint8Array): Promise<void> => this.#take('scan', prefix);
  transfer = (from: Uint8Array, _to: Uint8Array): Promise<void> => this.#take('transfer', from);
  watchedPut = (key: Uint8Array): Promise<void> => this.#take('watchedPut', key);
}

function operationsOf(name: WorkloadName, keys = 100): Operations {
  const workload = workloads[name];
  return new Operations({ workload, distribution: workload.distribution, keys, valueBytes: 10 });
}

const immediate = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('keys', () => {
  const drawn = (distribution: Distribution, count: number): number[] => {
    const choose = keyChoice(distribution);
    const random = seededRandom(5);
    const found = new Array<number>(count).fill(0);
    for (let draw = 0; draw < 50_000; draw++) (found[choose(count, random)] as number)++;
    return found;
  };

  test('are equally likely in a uniform distribution', () => {
    const found = drawn('uniform', 50);
    expect(Math.min(...found)).toBeGreaterThan(800);
    expect(Math.max(...found)).toBeLessThan(1_200);
  });

  test("follow Zipf's law, with popular keys spread apart", () => {
    const found = drawn('zipfian', 1_000);
    const popular = found
      .map((count, key) => ({ count, key }))
      .sort((left, right) => right.count - left.count);
    const [first, second] = popular as [{ count: number; key: number }, { count: number; key: number }];
    // 1 / (1 + 1/2^0.99 + 1/3^0.99 + ...) of 1,000 ranks is 0.13.
    expect(first.count / 50_000).toBeCloseTo(0.13, 1);
    expect(first.count / second.count).toBeGreaterThan(1.7);
    expect(Math.abs(first.key - second.key)).toBeGreaterThan(1);
  });

  test.each([1, 2, 3, 10, 64, 100])('are all chosen in a Zipfian distribution over %i keys', (count) => {
    expect(drawn('zipfian', count)).not.toContain(0);
  });

  test('stay popular while more are added', () => {
    const choose = keyChoice('zipfian');
    const random = seededRandom(5);
    const found = new Array<number>(51_000).fill(0);
    for (let count = 1_000; count < 51_000; count++) (found[choose(count, random)] as number)++;
    const popular = (counts: number[]): number[] =>
      [...counts.keys()]
        .sort((left, right) => (counts[right] as number) - (counts[left] as number))
        .slice(0, 3);
    expect(popular(found)).toEqual(popular(drawn('zipfian', 1_000)));
    expect(found.slice(1_000).some((count) => count > 0)).toBe(true);
  });

  test('favour the newest in the latest distribution, as keys are added', () => {
    expect(drawn('latest', 100).at(-1)).toBeGreaterThan(5_000);
    const choose = keyChoice('latest');
    const random = seededRandom(1);
    for (let count = 1; count < 2_000; count++) {
      const key = choose(count, random);
      expect(key >= 0 && key < count).toBe(true);
    }
  });
});

test('the shares of every workload sum to 100', () => {
  for (const workload of Object.values(workloads)) expect(actionTable(workload)).toHaveLength(100);
});

test('a workload follows its shares and inserts new keys', async () => {
  const target = new Target();
  const operations = operationsOf('ycsb-d', 100);
  const random = seededRandom(3);
  for (let at = 0; at < 2_000; at++) await operations.run(target, random);
  expect(target.calls.get + target.calls.put).toBe(2_000);
  expect(target.calls.put / 2_000).toBeCloseTo(0.05, 1);
  expect(target.keys.has(new TextDecoder().decode(benchKey(100)))).toBe(true);
  const both = new Target();
  const pairs = operationsOf('ycsb-f');
  for (let at = 0; at < 500; at++) await pairs.run(both, random);
  expect(both.calls.get).toBe(500);
  expect(both.calls.put).toBeGreaterThan(150);
});

test('a transfer uses two different preloaded accounts', async () => {
  const target = new Target();
  const pairs = new Set<string>();
  target.transfer = async (...keys) =>
    void pairs.add(keys.map((key) => new TextDecoder().decode(key)).join());
  const operations = operationsOf('txn', 2);
  const random = seededRandom(3);
  await operations.preload(target);
  for (let at = 0; at < 50; at++) await operations.run(target, random);
  const accounts = ['bench-t000000000', 'bench-t000000001'];
  expect([...target.keys]).toEqual(accounts);
  expect(pairs).toEqual(new Set([accounts.join(), accounts.toReversed().join()]));
});

test('a new key is read only after its insert and all earlier ones have settled', async () => {
  const target = new Target();
  const inserts: PromiseWithResolvers<void>[] = [];
  target.put = () => {
    const insert = Promise.withResolvers<void>();
    inserts.push(insert);
    return insert.promise;
  };
  const operations = operationsOf('ycsb-d', 100);
  const random = seededRandom(3);
  const newestRead = async (): Promise<string | undefined> => {
    await immediate();
    for (let at = 0; at < 500; at++) operations.run(target, random).catch(() => {});
    return [...target.keys].sort().at(-1);
  };
  expect(await newestRead()).toBe('bench-0000000099');
  inserts[1]?.resolve();
  expect(await newestRead()).toBe('bench-0000000099');
  inserts[0]?.reject(new Error('no'));
  expect(await newestRead()).toBe('bench-0000000101');
});

test.each([
  [0, 512],
  [1_048_576, 32],
])('a preload of %i-byte values runs %i writes concurrently', async (valueBytes, writers) => {
  const target = new Target();
  const operations = new Operations({
    workload: workloads.get,
    distribution: 'uniform',
    keys: 600,
    valueBytes,
  });
  await operations.preload(target);
  expect([target.inFlightMax, target.keys.size]).toEqual([writers, 600]);
});

test.each([
  [128, 300],
  [70_000, 2],
])('the %i-byte values of a preload and of puts do not compress together', async (valueBytes, keys) => {
  const values: Uint8Array[] = [];
  const target: BenchTarget = new Target();
  target.put = (_, value) => Promise.resolve(values.push(value));
  const operations = new Operations({ workload: workloads.put, distribution: 'uniform', keys, valueBytes });
  await operations.preload(target);
  const random = seededRandom(1);
  for (let count = 0; count < keys; count++) await operations.run(target, random);
  const all = Buffer.concat(values);
  expect(all.length).toBe(2 * keys * valueBytes);
  expect(brotliCompressSync(all).length).toBeGreaterThan(0.99 * all.length);
});

const plan: LoadPlan = { callers: 4, rate: undefined, seconds: 0.15, warmupSeconds: 0 };

test('a closed loop keeps every caller busy and counts errors separately', async () => {
  const target = new Target();
  let refused = 0;
  target.respond = async () => {
    await immediate();
    if (target.calls.put % 50 === 0) {
      refused++;
      throw new Error('no');
    }
  };
  const loaded = await runLoad(plan, operationsOf('put'), [target]);
  expect(target.inFlightMax).toBe(4);
  expect(loaded.errors).toBe(refused);
  expect(loaded.operations + loaded.errors).toBe(target.calls.put);
});

describe('an open loop', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  const after = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

  async function loadOf(change: Partial<LoadPlan>, respond: () => Promise<void>): Promise<LoadResult> {
    const target = new Target();
    target.respond = respond;
    const loaded = runLoad({ ...plan, rate: 1_000, seconds: 1, ...change }, operationsOf('put'), [target]);
    await vi.runAllTimersAsync();
    return loaded;
  }

  test('counts the time that an operation waited for a free caller', async () => {
    const target = new Target();
    // Stall the first two operations, which delays everything scheduled meanwhile.
    target.respond = () => (target.calls.put <= 2 ? after(100) : Promise.resolve());
    const loaded = runLoad({ ...plan, callers: 2, rate: 1_000, seconds: 0.3 }, operationsOf('put'), [target]);
    await vi.runAllTimersAsync();
    const { latencies, operations } = await loaded;
    expect(target.inFlightMax).toBe(2);
    // The backlog was sent, and its queueing delay shows in the latencies.
    expect(operations).toBeGreaterThan(200);
    expect(latencies.percentileMs(80)).toBeGreaterThan(10);
  });

  test('records the wait of operations left unsent by a final stall', async () => {
    const stallAt = performance.now() + 700;
    const loaded = await loadOf({}, () => (performance.now() > stallAt ? after(400) : Promise.resolve()));
    expect([loaded.operations, loaded.unsent]).toEqual([704, 296]);
    expect(loaded.latencies.percentileMs(90)).toBeCloseTo(200, -1);
  });

  test('counts millions of unsent operations, but none that were due in the warm-up', async () => {
    const loaded = await loadOf({ rate: 10_000_000, seconds: 5, warmupSeconds: 2 }, () => after(8_000));
    expect([loaded.operations, loaded.unsent]).toEqual([4, 50_000_000]);
    expect(loaded.latencies.percentileMs(50)).toBeCloseTo(2_500, -1);
    expect(loaded.latencies.percentileMs(99)).toBeCloseTo(4_950, -1);
  });

  test.each([0, 0.4, 0.6, 2])('reports full seconds after a warm-up of %f s', async (warmupSeconds) => {
    const reported: number[] = [];
    const loaded = runLoad(
      { ...plan, rate: 100, seconds: 2.2, warmupSeconds },
      operationsOf('put'),
      [new Target()],
      {
        onSecond: ({ operations }) => reported.push(operations),
      },
    );
    await vi.runAllTimersAsync();
    await loaded;
    expect(reported).toEqual([100, 100]);
  });

  test('leaves nothing unsent while callers are free', async () => {
    const loaded = await loadOf({ rate: 3_000 }, () => Promise.resolve());
    expect([loaded.operations, loaded.unsent]).toEqual([3_000, 0]);
  });

  test('counts the time that an operation took to fail', async () => {
    const loaded = await loadOf({ rate: 10 }, () => after(200).then(() => Promise.reject(new Error('no'))));
    expect([loaded.operations, loaded.errors]).toEqual([0, 10]);
    expect(loaded.latencies.percentileMs(50)).toBeCloseTo(200, -1);
  });
});

test('a result file that lacks a compared field is rejected', () => {
  const file = { result: { opsPerSecond: 1 }, latencies: new Latencies().encode() };
  expect(() => parseBenchFile(JSON.stringify(file))).toThrow('the result or the latencies are missing');
});

test('no percentile exceeds the maximum latency', () => {
  const latencies = new Latencies();
  latencies.add(123.456);
  expect([latencies.percentileMs(99.9), latencies.maxMs]).toEqual([123.456, 123.456]);
});

test('a result keeps its latencies in a file, and two files can be compared', () => {
  const latencies = new Latencies();
  for (let ms = 1; ms <= 1_000; ms++) latencies.add(ms);
  const load = { seconds: 2, operations: 1_000, errors: 0, unsent: 0, latencies };
  const file = { result: resultOf('put', 8, load), latencies: latencies.encode() };
  expect(file.result).toMatchObject({ opsPerSecond: 500, callers: 8 });
  expect(file.result.p99Ms).toBeCloseTo(990, -1);
  const read = parseBenchFile(JSON.stringify(file));
  const slower = { ...file, result: { ...file.result, opsPerSecond: 250 } };
  const rows = compareRows(read, slower);
  expect(rows[0]).toEqual(['operations a second', '500', '250', 'x 0.50']);
  expect(rows.find(([name]) => name === 'p99 ms')?.at(-1)).toBe('x 1.00');
  for (const text of ['null', '{}', '{"result":{"opsPerSecond":1},"latencies":"x"}']) {
    expect(() => parseBenchFile(text)).toThrow();
  }
});
