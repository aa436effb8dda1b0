import { setImmediate } from 'node:timers/promises';
import { type BrotliCompress, createBrotliCompress, createBrotliDecompress } from 'node:zlib';
import { must, utf8Decode } from '@flotilla/base';
import {
  type ArchiveStore,
  Db,
  type FollowEvent,
  type FollowOptions,
  openRestorePoint,
} from '@flotilla/client';
import type { StoreNode } from '@flotilla/store';
import { SimCluster } from '@flotilla/testkit/internal';
import { vi } from 'vitest';
import { temporaryFile } from '../../../packages/cli/src/recovery/source/temporary-file.ts';
import { memoryStore } from './memory-backup-store.ts';

const STEP_MS = 20;
export const EVERY_MS = 1_000;

/** Advances virtual time until the program ends. */
export async function runInSteps(program: () => Promise<void>, advance: (ms: number) => void): Promise<void> {
  // Virtual time would race ahead while the thread pool compresses or decompresses.
  const streams = [createBrotliCompress(), createBrotliDecompress()].map(
    (stream) =>
      vi.spyOn(Object.getPrototypeOf(stream) as BrotliCompress, 'end').mock.contexts as BrotliCompress[],
  );
  let isOver = false;
  const running = program().finally(() => {
    isOver = true;
  });
  running.catch(() => {});
  for (await setImmediate(); !isOver; await setImmediate())
    if (streams.every((kind) => kind.every(({ destroyed }) => destroyed))) advance(STEP_MS);
  await running;
}

/** Runs archivers against a simulated cluster. The test must restore its mocks. */
export class ArchiverRig {
  readonly cluster: SimCluster;
  readonly db: Db;
  readonly files: Map<string, Uint8Array> = new Map();
  readonly store: ArchiveStore = memoryStore(this.files);
  readonly events: FollowEvent[] = [];
  /** The error of the archivers' clocks, and of `Date.now`. */
  aheadMs = 0;
  #clients = 0;

  constructor({ stores = 3, groups = 2, seed = 1 } = {}) {
    this.cluster = new SimCluster(seed, { stores, groups, shards: 4, tuning: {}, pieceBytes: 65_536 });
    this.cluster.bootstrap();
    const { core } = this.cluster.addClient('app', 20_000);
    this.db = new Db(core);
    vi.spyOn(Date, 'now').mockImplementation(() => this.trueTime + this.aheadMs);
  }

  /** The clock of the first store. Each simulated machine has its own offset. */
  get trueTime(): number {
    return Math.floor(this.cluster.store('s1').clock.wallMs());
  }

  run(program: () => Promise<void>): Promise<void> {
    return runInSteps(program, (ms) => this.cluster.world.time.advance(ms));
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.world.time.set(ms, resolve));
  }

  follow(options: Partial<FollowOptions> = {}): { ended: Promise<void>; stop(): Promise<void> } {
    const { core } = this.cluster.addClient(`archiver${++this.#clients}`, 20_000);
    const { clock } = core.ports;
    Object.assign(core.ports, {
      clock: { monoMs: () => clock.monoMs(), wallMs: () => clock.wallMs() + this.aheadMs },
    });
    const { admin } = new Db(core);
    const stop = new AbortController();
    const ended = admin.follow({
      to: this.store,
      every: EVERY_MS,
      signal: stop.signal,
      onEvent: (event) => this.events.push(event),
      ...options,
    });
    ended.catch(() => {});
    return {
      ended,
      stop: () => {
        stop.abort();
        return ended;
      },
    };
  }

  /** Waits for the next event of a kind, and returns its ID. */
  async next(kind: 'created' | 'resumed' | 'point'): Promise<string> {
    const [{ length }, since] = [this.events, Date.now()];
    for (; Date.now() < since + 30_000; await this.sleep(STEP_MS)) {
      const found = this.events.slice(length).find(({ event }) => event === kind);
      if (found !== undefined && 'id' in found) return found.id;
    }
    throw new Error(`no event "${kind}" after ${JSON.stringify(this.events)}`);
  }

  /** Writes the values, and returns the ID of a point that has them. */
  async pointAfter(values: Record<string, string>): Promise<string> {
    await this.db.putMany(values);
    await this.sleep(2 * EVERY_MS);
    return must(
      this.events.findLast((event) => event.event === 'point'),
      'a point',
    ).id;
  }

  async valuesAt(id: string): Promise<Record<string, string>> {
    const source = await openRestorePoint(this.store, id, { temporaryFile });
    const batches = await Promise.all(
      source.shards.map(({ shard }) => Array.fromAsync(source.records(shard))),
    );
    return Object.fromEntries(
      batches.flat(2).map(({ key, value }) => [utf8Decode(key), utf8Decode(must(value, 'a value'))]),
    );
  }

  stats(): ReturnType<StoreNode['stats']>[] {
    return this.cluster.stores.map(({ node }) => must(node, 'a running store').stats());
  }

  get lastPointMs(): number {
    return Math.max(...this.stats().map(({ journals }) => journals?.lastPointMs ?? 0));
  }
}
