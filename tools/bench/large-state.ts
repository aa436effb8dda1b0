// Measures random overwrites and uncached reads at the level of the state store, in one process. Linux only.
//
//   npm run bench -- large-state --data DIR [--keys 1000000] [--puts 2000000] [--memory 2GB]

import { existsSync, readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import type { StateStore } from '../../packages/ports/src/index.ts';
import { STORAGE_FORMAT_VERSION } from '../../packages/storage/src/datadir/identity.ts';
import { LmdbEnvironment } from '../../packages/storage/src/lmdb/environment.ts';
import { DiskStateStore } from '../../packages/storage/src/lsm/disk/disk-state-store.ts';
import { initializeCatalog } from '../../packages/storage/src/lsm/disk/lmdb-catalog.ts';
import { stateSizesOf } from '../../packages/storage/src/memory-budget.ts';
import { NodeTimers } from '../../packages/transport/src/index.ts';
import { bytesOf, positiveOption, printLine, readOptions, refuse } from './lib/program.ts';
import { allocatedBytes, evictFromPageCache } from './lib/vitals.ts';

const PUTS_PER_TURN = 256;
const GETS = 200_000;
const SCANS = 300;
const SEEKS_PER_SCAN = 64;
const UNCACHED_GETS = 200;
const UNCACHED_PUTS = 1_000;

const options = readOptions('Reads and overwrites random records of one state store, as apply does.', {
  data: { fallback: '', help: 'directory for the state; loaded if it does not exist (required)' },
  keys: { fallback: '1000000', help: 'stored records, with 46-byte keys and 150-byte values' },
  puts: { fallback: '2000000', help: 'overwrites to measure, including their flushes' },
  memory: { fallback: '2048MiB', help: 'memory budget' },
  uncached: { fallback: false, help: 'instead, measure the bytes read from disk with an empty page cache' },
});
if (options.data === '') refuse('--data must name a directory');
const keyCount = positiveOption(options, 'keys');
const timers = new NodeTimers();
const key = Buffer.alloc(46, 1);
const VALUE_BYTES = 150;

function keyOf(number: number): Uint8Array {
  key.writeUInt32BE(number, key.length - 4);
  return key;
}

const randomKey = (): Uint8Array => keyOf(Math.floor(Math.random() * keyCount));

function counter(file: 'io' | 'status', name: string): number {
  return Number(
    new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(readFileSync(`/proc/self/${file}`, 'latin1'))?.[1],
  );
}

async function withStore(use: (store: StateStore) => Promise<void>): Promise<void> {
  const environment = new LmdbEnvironment(options.data);
  await initializeCatalog(environment);
  const store = new DiskStateStore(environment, {
    storageFormat: () => STORAGE_FORMAT_VERSION,
    timers,
    log: { log: (_level, event, fields) => refuse(`${event}: ${JSON.stringify(fields)}`) },
    sizes: stateSizesOf(bytesOf(options.memory)),
  });
  await use(store);
  await store.close();
}

function microsecondsEach(count: number, work: () => void): number {
  const startedAt = performance.now();
  for (let left = count; left > 0; left--) work();
  return (1_000 * (performance.now() - startedAt)) / count;
}

/** As a short scan does in every shard. */
function seekInShards(store: StateStore): void {
  for (let seek = 0; seek < SEEKS_PER_SCAN; seek++) {
    let left = 2;
    store.scan(randomKey(), undefined, () => --left > 0);
  }
}

function flush(store: StateStore): Promise<void> {
  return new Promise((resolve) =>
    store.commit((failure) => (failure ? refuse(failure.message) : resolve()), 'soon'),
  );
}

/** Commits and yields like the host. Returns the longest write stall in ms. */
async function write(store: StateStore, count: number, put: (number: number) => void): Promise<number> {
  let longestMs = 0;
  for (let done = 0; done < count;) {
    for (const end = Math.min(count, done + PUTS_PER_TURN); done < end; done++) put(done);
    store.commit(() => {});
    const since = performance.now();
    await turn();
    while (store.isCongested) await sleep(1);
    longestMs = Math.max(longestMs, performance.now() - since);
  }
  await flush(store);
  return longestMs;
}

function overwrite(store: StateStore): void {
  const chosen = randomKey();
  if (store.get(chosen) === undefined) refuse(`${options.data} holds fewer than ${keyCount} records`);
  store.put(chosen, randomValue(VALUE_BYTES));
}

async function measurePuts(store: StateStore): Promise<void> {
  const puts = positiveOption(options, 'puts');
  const delays = monitorEventLoopDelay({ resolution: 1 });
  let anonymousKib = 0;
  let peakBytes = 0;
  const sampler = setInterval(() => {
    anonymousKib = Math.max(anonymousKib, counter('status', 'RssAnon'));
    peakBytes = Math.max(peakBytes, allocatedBytes(options.data));
  }, 100);
  const [startedAt, written, cpu] = [performance.now(), counter('io', 'wchar'), process.cpuUsage()];
  const read = counter('io', 'read_bytes');
  delays.enable();
  const writeStallMs = await write(store, puts, () => overwrite(store));
  delays.disable();
  clearInterval(sampler);
  const { user, system } = process.cpuUsage(cpu);
  report({
    putsPerSecond: (1_000 * puts) / (performance.now() - startedAt),
    cpuUsPerPut: (user + system) / puts,
    bytesPerPut: (counter('io', 'wchar') - written) / puts,
    diskReadMib: (counter('io', 'read_bytes') - read) / 2 ** 20,
    loopStallMs: delays.max / 1e6,
    writeStallMs,
    anonymousMib: anonymousKib / 1_024,
    peakDiskMib: peakBytes / 2 ** 20,
    usPerGet: microsecondsEach(GETS, () => store.get(randomKey())),
    usPer64Seeks: microsecondsEach(SCANS, () => seekInShards(store)),
  });
}

/** Returns the KiB read from disk, and the duration. */
async function uncached(use: (store: StateStore) => unknown): Promise<{ kib: number; ms: number }> {
  const result = { kib: 0, ms: 0 };
  evictFromPageCache(options.data);
  await withStore(async (store) => {
    const [startedAt, before] = [performance.now(), counter('io', 'read_bytes')];
    await use(store);
    result.kib = (counter('io', 'read_bytes') - before) / 1_024;
    result.ms = performance.now() - startedAt;
  });
  return result;
}

async function measureUncachedReads(): Promise<void> {
  const gets = await uncached((store) => {
    for (let left = UNCACHED_GETS; left > 0; left--) store.get(randomKey());
  });
  const puts = await uncached((store) => write(store, UNCACHED_PUTS, () => overwrite(store)));
  const scan = await uncached((store) => store.scan(keyOf(0), undefined, () => true));
  report({
    kibPerGet: gets.kib / UNCACHED_GETS,
    kibPerPut: puts.kib / UNCACHED_PUTS,
    scanMib: scan.kib / 1_024,
    scanMs: scan.ms,
  });
}

function report(figures: Readonly<Record<string, number>>): void {
  const rounded = Object.entries(figures).map(([name, figure]) => [name, Number(figure.toFixed(1))]);
  printLine(
    JSON.stringify({
      bench: 'large-state',
      keys: keyCount,
      ...Object.fromEntries(rounded),
    }),
  );
}

if (!existsSync(options.data)) {
  printLine(`loading ${keyCount} records`);
  await withStore(
    async (store) =>
      void (await write(store, keyCount, (number) => store.put(keyOf(number), randomValue(VALUE_BYTES)))),
  );
}
await (options.uncached ? measureUncachedReads() : withStore(measurePuts));
timers.stop();
