import { Prng, VirtualTime, Writer } from '@flotilla/base';
import { type LogSink, type StateView, type Timers, writeRecord } from '@flotilla/ports';
import type { StateSizes } from '../memory-budget.ts';
import { LsmStateStore } from './lsm-state-store.ts';
import { MemoryDisk } from './memory-disk.ts';
import type { BlockLoader, TableSpace } from './ports.ts';
import { defaultLsmTuning, type LsmTuning } from './tuning.ts';

/** Helpers of the engine's tests. Not exported by the package. */

/** A few hundred records fill several runs of many tables. */
export const tinyTuning: LsmTuning = {
  ...defaultLsmTuning,
  blockBytes: 96,
  blockEntriesMax: 5,
  sectionBlocks: 3,
  tableBytes: 1_024,
  ownerPrefixBytes: 1,
  mergeWidth: 3,
  smallRunBytes: 128,
  runsSlowdown: 4,
  runsMax: 7,
  idleExcessMax: 1 / 32,
  idleMs: 1_000,
  retryMs: 10,
  flushKeysPerTurn: 16,
  openFilesMax: 3,
};

export const tinySizes: StateSizes = {
  memtableBytes: 16_384,
  cacheBytes: 2_048,
  indexCacheBytes: 4_096,
  leafCacheBytes: 4_096,
};

export function bytes(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

export function textOf(value: Uint8Array): string {
  return Buffer.from(value).toString('latin1');
}

/** Text that depends on the seed and cannot be compressed. */
export function noise(seed: number, length: number): string {
  const random = new Prng(seed + 1);
  return textOf(new Uint8Array(length).map(() => random.u32()));
}

export function recordsOf(
  view: StateView,
  {
    from = '',
    to,
    reverse = false,
    limit,
  }: { from?: string; to?: string; reverse?: boolean; limit?: number } = {},
): [string, string][] {
  const found: [string, string][] = [];
  const visit = (key: Uint8Array, value: Uint8Array): boolean =>
    found.push([textOf(key), textOf(value)]) !== limit;
  view.scan(bytes(from), to === undefined ? undefined : bytes(to), visit, { reverse });
  return found;
}

/** A store on a simulated disk, in virtual time. */
export class LsmRig {
  readonly time: VirtualTime = new VirtualTime();
  readonly disk: MemoryDisk;
  readonly events: string[] = [];
  store: LsmStateStore;
  /** Read at each start. */
  loader: BlockLoader | undefined;
  storageFormat = 4;
  readonly #random: Prng;
  readonly #tuning: LsmTuning;
  readonly #sizes: StateSizes;
  readonly #paceMs: number;
  readonly #space: TableSpace | undefined;
  #start = 0;

  constructor(
    seed = 1,
    tuning: Partial<LsmTuning> = {},
    sizes: Partial<StateSizes> = {},
    paceMs = 20,
    space?: TableSpace,
  ) {
    this.#space = space;
    this.#paceMs = paceMs;
    this.#random = new Prng(seed);
    this.#tuning = { ...tinyTuning, ...tuning };
    this.#sizes = { ...tinySizes, ...sizes };
    this.disk = new MemoryDisk(this.time, this.#random.fork('disk'));
    this.store = this.#open();
  }

  /** Runs until the callback is called, and throws what it is given. */
  wait(start: (done: (failure?: Error) => void) => void): void {
    const results: (Error | undefined)[] = [];
    start((failure) => results.push(failure));
    const deadline = this.time.monoMs() + 60_000;
    while (results.length === 0) {
      if (!this.time.runNext() || this.time.monoMs() > deadline)
        throw new Error('the store makes no progress');
    }
    if (results[0] !== undefined) throw results[0];
  }

  /** Writes records. Undefined deletes a key. Returns when the records are durable. */
  write(records: Iterable<readonly [string, string | undefined]>): void {
    for (const [key, value] of records) {
      if (value === undefined) this.store.delete(bytes(key));
      else this.store.put(bytes(key), bytes(value));
    }
    this.wait((done) => this.store.commit(done, 'soon'));
  }

  /** Adds records to the open transaction. Their keys begin with `prefix`. */
  ingest(from: string, to: string, records: Iterable<readonly [string, string]>, prefix = ''): void {
    const out = new Writer();
    for (const [key, value] of records) writeRecord(out, bytes(key.slice(prefix.length)), bytes(value));
    this.store.ingest({ prefix: bytes(prefix), from: bytes(from), to: bytes(to), records: out.finish() });
  }

  get(key: string): string | undefined {
    const value = this.store.get(bytes(key));
    return value && textOf(value);
  }

  mergeAll(): void {
    this.wait((done) => this.store.mergeAll(done));
    this.time.advance(50);
  }

  /** Restarts the store. `meanwhile` runs while the store is stopped. */
  reopen(meanwhile?: () => void): void {
    this.wait((done) => this.store.stop(done));
    meanwhile?.();
    this.store = this.#open();
  }

  crash(): void {
    this.disk.losePower();
    this.store = this.#open();
  }

  #open(): LsmStateStore {
    const { time, disk } = this;
    const start = ++this.#start;
    const unlessStopped = (callback: () => void) => (): void => void (start === this.#start && callback());
    const timers: Timers = {
      set: (delayMs, callback) => time.set(delayMs, unlessStopped(callback)),
      clear: (id) => time.clear(id),
      soon: (callback) => time.soon(unlessStopped(callback)),
    };
    const log: LogSink = { log: (_level, event) => void this.events.push(event) };
    const world = {
      files: disk,
      catalog: disk.openCatalog(),
      runner: disk,
      loader: this.loader,
      storageFormat: () => this.storageFormat,
      timers,
      random: this.#random,
      log,
      space: this.#space,
    };
    return new LsmStateStore({ ...world, tuning: this.#tuning, sizes: this.#sizes, paceMs: this.#paceMs });
  }
}
