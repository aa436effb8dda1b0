import { must, utf8Decode } from '@flotilla/base';
import { type Db, isBackupId, openBackup, openRestorePoint, type RestoreSource } from '@flotilla/client';
import { vi } from 'vitest';
import type { Destination } from '../../../packages/cli/src/recovery/destination/destination.ts';
import { runInSteps } from './archiver-rig.ts';
import { memoryDestination } from './choose-source.ts';
import { ClusterFixture } from './cluster.ts';
import { memoryFile } from './memory-backup-store.ts';
import { StoreFixture } from './store.ts';

export function openById(store: Destination, id: string): Promise<RestoreSource> {
  return isBackupId(id) ? openBackup(store, id) : openRestorePoint(store, id, { temporaryFile: memoryFile });
}

export async function keysOf(source: RestoreSource): Promise<Set<string>> {
  const batches = await Promise.all(source.shards.map(({ shard }) => Array.fromAsync(source.records(shard))));
  return new Set(batches.flat(2).map(({ key }) => utf8Decode(key)));
}

/** A cluster of one store, and its archiver. */
export class Site {
  readonly cluster: ClusterFixture;
  readonly #to: Destination;
  #stopArchiver: (() => Promise<void>) | undefined;

  constructor(cluster: ClusterFixture, to: Destination) {
    this.cluster = cluster;
    this.#to = to;
  }

  /** Each call has its own client, because a rollback loses sessions. */
  async use<T>(work: (db: Db) => Promise<T>): Promise<T> {
    await using db = await this.cluster.connect();
    return await work(db);
  }

  /** Writes keys of all shards, each `times` times. */
  write(prefix: string, times = 1): Promise<void> {
    const keys = [0, 1].flatMap((shard) => this.cluster.keys(shard, 1, prefix));
    return this.use(async (db) => {
      await Promise.all(keys.flatMap((key) => Array.from({ length: times }, () => db.increment(key))));
    });
  }

  async backUp(to: Destination = this.#to): Promise<string> {
    return (await this.use((db) => db.admin.backup({ to }))).id;
  }

  async follow(): Promise<void> {
    await this.stopArchiver();
    const stop = new AbortController();
    const db = await this.cluster.connect();
    const ended = db.admin.follow({ to: this.#to, every: 300, fullEvery: 8_000, signal: stop.signal });
    const settled = ended.catch((error: { reason?: string }) => {
      if (error.reason !== 'archiver-replaced' && error.reason !== 'already-followed') throw error;
    });
    this.#stopArchiver = () => {
      stop.abort();
      return settled.finally(() => db.close());
    };
  }

  async stopArchiver(): Promise<void> {
    await this.#stopArchiver?.();
    this.#stopArchiver = undefined;
  }

  /** Copies the disk, and returns a function that restarts the store on that copy. */
  snapshot(): () => void {
    const [store, copy] = [this.cluster.store('s1'), new StoreFixture(this.cluster, 's1')];
    copy.copyFrom(store);
    return () => {
      store.copyFrom(copy);
      store.start();
    };
  }
}

/** Clusters that back up to one destination, and whose clocks advance together. The test must restore its mocks. */
export class SharedDestination {
  readonly files: Map<string, Uint8Array> = new Map();
  readonly store: Destination = memoryDestination(this.files);
  readonly #clusters: ClusterFixture[] = [];

  constructor() {
    vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(this.#clusters[0]?.time.wallMs() ?? 0));
  }

  addSite(shardCount = 2): Site {
    const cluster = new ClusterFixture({ count: 1, shardCount });
    cluster.run(this.#clusters[0]?.time.monoMs() ?? 0);
    // Each start draws other random numbers, and so another cluster ID.
    for (const _ of this.#clusters) {
      cluster.store('s1').start();
      cluster.store('s1').wipe();
    }
    cluster.serving();
    for (const other of this.#clusters) other.run(Math.max(0, cluster.time.monoMs() - other.time.monoMs()));
    this.#clusters.push(cluster);
    return new Site(cluster, this.store);
  }

  run(program: () => Promise<void>): Promise<void> {
    return runInSteps(program, (ms) => this.skip(ms));
  }

  /** Advances time without running any archiver. */
  skip(ms: number): void {
    for (const cluster of this.#clusters) cluster.run(ms);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => must(this.#clusters[0], 'a cluster').time.set(ms, resolve));
  }
}
