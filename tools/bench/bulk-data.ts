// Measures the CPU time per record of one replica's part in a restore, a move, a split and a snapshot. It runs in one
// process, on real tables, without log or network. Each figure includes the flushes and merges that follow. Linux only.
//
//   npm run bench -- bulk-data [--keys 1000000] [--value 128] [--memory 2GB]

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { EMPTY_BYTES, must, plainBytes, prefixEnd, Writer } from '../../packages/base/src/index.ts';
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import { PendingCommits } from '../../packages/host/src/disk/pending-commits.ts';
import { BackgroundScheduler } from '../../packages/host/src/index.ts';
import { generationPrefix, machinePrefix } from '../../packages/host/src/replica/layout.ts';
import type { Replica } from '../../packages/host/src/replica/replica.ts';
import { addToDigest, scanItems } from '../../packages/host/src/snapshot/chunks.ts';
import { SnapshotReceiver } from '../../packages/host/src/snapshot/receiver.ts';
import { SnapshotStaging } from '../../packages/host/src/snapshot/staging.ts';
import { hostTuning } from '../../packages/host/src/tuning.ts';
import { DataGroup, moveEntry, ShardState, splitEntry, upgradeEntry } from '../../packages/kv/src/index.ts';
import { batchOf, command, sessionOf } from '../../packages/kv/src/testing/rig.ts';
import type { DiskSpace, PeerLinks } from '../../packages/ports/src/index.ts';
import { collectLessOften } from '../../packages/server/src/memory/v8-flag.ts';
import { STORAGE_FORMAT_VERSION } from '../../packages/storage/src/datadir/identity.ts';
import { LmdbEnvironment } from '../../packages/storage/src/lmdb/environment.ts';
import { DiskStateStore } from '../../packages/storage/src/lsm/disk/disk-state-store.ts';
import { initializeCatalog } from '../../packages/storage/src/lsm/disk/lmdb-catalog.ts';
import { stateSizesOf } from '../../packages/storage/src/memory-budget.ts';
import { createWasmHasher, NodeTimers } from '../../packages/transport/src/index.ts';
import * as wire from '../../packages/wire/src/index.ts';
import { bytesOf, positiveOption, printTable, readOptions, refuse } from './lib/program.ts';

const SHARDS = 16;
const CHUNK_BYTES = 262_144;
const GROUP = { gid: 1, incarnation: 1 };
const { CopyRequestKind, MoveReplyStatus, MoveStep, RestoreStep } = wire;

const options = readOptions('Restores, moves, splits and copies records between state stores.', {
  keys: { fallback: '1000000', help: 'records, with 16-byte keys' },
  value: { fallback: '128', help: 'bytes per value' },
  memory: { fallback: '2048MiB', help: 'memory budget of each store' },
});
const keyCount = positiveOption(options, 'keys');
const valueBytes = positiveOption(options, 'value');
const directory = mkdtempSync(join(tmpdir(), 'flotilla-bulk-'));
const hasher = await createWasmHasher();
const timers = new NodeTimers();
const log = { log: (level: string, event: string) => level === 'info' || refuse(event) };
const rows: string[][] = [];
/** The CPU time, in microseconds, of the source's reads and of generating records. */
const spent = { source: 0, input: 0 };

class Store {
  readonly state: DiskStateStore;
  readonly group: DataGroup;
  #index = 0;

  constructor(environment: LmdbEnvironment) {
    const sizes = stateSizesOf(bytesOf(options.memory));
    const store = new DiskStateStore(environment, {
      storageFormat: () => STORAGE_FORMAT_VERSION,
      timers,
      log,
      sizes,
    });
    this.state = store;
    this.group = new DataGroup({
      gid: 1,
      store,
      prefix: machinePrefix(GROUP, 1),
      hasher,
      shardCount: SHARDS,
    });
    this.group.load();
    store.beforeCommit(() => this.group.flush());
    this.group.apply(++this.#index, upgradeEntry(2), undefined);
  }

  static async open(name: string): Promise<Store> {
    const environment = new LmdbEnvironment(join(directory, name));
    await initializeCatalog(environment);
    const store = new Store(environment);
    // The start of the worker thread is not measured.
    await store.settle();
    return store;
  }

  /** Commits and yields like the host. */
  async apply(entry: Uint8Array): Promise<void> {
    const index = ++this.#index;
    this.group.apply(index, entry, undefined);
    this.state.commit(() => this.group.durable(index));
    await this.pause();
  }

  step(step: wire.MoveEntry): Promise<void> {
    return this.apply(moveEntry(step, 1));
  }

  async pause(): Promise<void> {
    await turn();
    while (this.state.isCongested) await sleep(2);
  }

  async settle(): Promise<void> {
    await new Promise((resolve) => this.state.commit(resolve, 'soon'));
    do await sleep(50);
    while (this.state.compactor.stats?.().debtBytes !== 0);
  }
}

function timed<T>(part: keyof typeof spent, work: () => T): T {
  const before = process.threadCpuUsage();
  const result = work();
  const { user, system } = process.threadCpuUsage(before);
  spent[part] += user + system;
  return result;
}

function counter(file: 'io' | 'status', name: string): number {
  const text = readFileSync(`/proc/self/${file}`, 'latin1');
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1]);
}

async function measure(name: string, stores: readonly Store[], work: () => Promise<void>): Promise<void> {
  Object.assign(spent, { source: 0, input: 0 });
  let anonymousKib = 0;
  const sampler = setInterval(() => {
    anonymousKib = Math.max(anonymousKib, counter('status', 'RssAnon'));
  }, 100);
  const [all, main, written] = [process.cpuUsage(), process.threadCpuUsage(), counter('io', 'wchar')];
  await work();
  for (const store of stores) await store.settle();
  clearInterval(sampler);
  const [allUs = 0, mainUs = 0] = [process.cpuUsage(all), process.threadCpuUsage(main)].map(
    ({ user, system }) => user + system - spent.input,
  );
  const parts = [spent.source, mainUs - spent.source, allUs - mainUs, allUs];
  rows.push([
    name,
    ...parts.map((us) => (us / keyCount).toFixed(2)),
    ((counter('io', 'wchar') - written) / keyCount).toFixed(0),
    (anonymousKib / 1_024).toFixed(0),
  ]);
}

function keyOf(number: number): Uint8Array {
  return plainBytes(Buffer.from(`key:${String(number).padStart(12, '0')}`));
}

function restoreEntry(shard: number, request: wire.RestoreRequest): Uint8Array {
  const body = wire.encodeRestoreCommand({ ...request, backupId: 'bench' }, CHUNK_BYTES);
  return batchOf([command({ op: wire.Op.restore, shard, value: body })], sessionOf(1), 0, 2);
}

function* loadEntries(shard: number, shardOfKey: Uint8Array): Generator<Uint8Array> {
  const count = Math.min(2_048, Math.ceil(CHUNK_BYTES / (16 + valueBytes)));
  for (let number = 0, position = 0; number < keyCount; position += count) {
    const records: wire.BackupRecord[] = [];
    for (; number < keyCount && records.length < count; number++) {
      if (shardOfKey[number] === shard)
        records.push({
          key: keyOf(number),
          version: 1,
          createVersion: 1,
          expiresAt: 0,
          value: randomValue(valueBytes),
        });
    }
    yield restoreEntry(shard, { step: RestoreStep.load, position, records });
  }
}

async function restore(store: Store): Promise<void> {
  const shardOfKey = timed('input', () =>
    new Uint8Array(keyCount).map((_, number) => wire.shardOf(keyOf(number), SHARDS, hasher)),
  );
  for (let shard = 0; shard < SHARDS; shard++) {
    const send = (request: wire.RestoreRequest): Promise<void> => store.apply(restoreEntry(shard, request));
    await store.step({ step: MoveStep.activateEmpty, moveId: 1, shard, epoch: 1 });
    await send({ step: RestoreStep.begin, ifRevision: 0, revisionFloor: 1, timeFloor: 0 });
    const entries = loadEntries(shard, shardOfKey);
    const next = (): Uint8Array | undefined => timed('input', () => entries.next().value);
    for (let entry = next(); entry !== undefined; entry = next()) await store.apply(entry);
    await send({ step: RestoreStep.seal, digest: must(store.group.digest(shard), 'a digest').records });
    await send({ step: RestoreStep.finish });
  }
}

async function move(source: Store, target: Store, shard: number): Promise<void> {
  const name = { moveId: 2, shard };
  const { revision } = must(source.group.shard(shard), 'the shard');
  await source.step({ step: MoveStep.beginExport, ...name, epoch: 2 });
  const origin = { sourceGid: 1, sourceIncarnation: 1, base: revision };
  await target.step({ step: MoveStep.beginImport, ...name, epoch: 2, ...origin });
  for (;;) {
    const { cursor, isComplete } = must(target.group.shard(shard)?.staging, 'a staged copy');
    if (isComplete) break;
    const request = { kind: CopyRequestKind.page, ...name, cursor, minView: 0, bytesMax: CHUNK_BYTES };
    const reply = timed('source', () => source.group.answer(request));
    if (reply.verdict !== MoveReplyStatus.page) refuse(`the source of shard ${shard} sent no page`);
    await target.step({ step: MoveStep.importChunk, ...name, page: reply.page });
  }
  const digests = must(source.group.digest(shard), 'digests');
  await source.step({ step: MoveStep.freeze, ...name, epoch: 2, pos: revision, target: 2 });
  await target.step({ step: MoveStep.activate, ...name, revision, time: 1, digests });
  if (target.group.shard(shard)?.state !== ShardState.serving) refuse(`shard ${shard} did not move`);
  await source.step({ step: MoveStep.forget, ...name });
}

async function split(store: Store, shard: number): Promise<void> {
  const entry = splitEntry({ id: 3, shard, depth: 0, bytesMax: wire.limits.splitStepBytes });
  while ((store.group.shard(shard)?.depth ?? 0) === 0) await store.apply(entry);
}

function encoded<T>(write: (out: Writer, message: T) => void, message: T): Uint8Array {
  const out = new Writer();
  write(out, message);
  return out.take();
}

/** The sender's part is repeated here, because the real one needs a Raft group. */
async function copy(source: Store, target: Store): Promise<void> {
  const staging = new SnapshotStaging(1);
  const replica = { group: GROUP, generation: 1, staging, raft: { term: 1 }, applied: { index: 0 } };
  const receiver = new SnapshotReceiver({
    commits: new PendingCommits(() => 0),
    links: { send: () => true } as unknown as PeerLinks,
    stateStore: target.state,
    hasher,
    tuning: hostTuning,
    log,
    background: new BackgroundScheduler(timers, () => 0),
    find: () => replica as unknown as Replica,
    disk: { freeBytes: () => Number.POSITIVE_INFINITY } as DiskSpace,
    complete: () => {},
    guard: (_, work) => work(),
    failed: ({ message }) => refuse(message),
    now: () => 0,
  });
  const confState = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const meta = encoded(wire.writeSnapshotMeta, { index: 1, term: 1, confState, data: EMPTY_BYTES });
  const offer = { group: GROUP, from: 1, to: 2, stream: 1, term: 1, meta, hashesChunks: true as const };
  receiver.onOffer('s1', encoded(wire.writeSnapshotOffer, offer));
  const view = must(source.state.snapshot(), 'a view');
  const prefix = generationPrefix(GROUP, 1);
  let digest = 0;
  const read = (from: Uint8Array, number: number) => {
    const { items, next } = scanItems(view, from, prefixEnd(prefix), wire.limits.snapshotChunkBytes);
    digest = addToDigest(hasher, digest, items);
    const chunk = encoded(wire.writeSnapshotChunk, { stream: 1, number, last: false, digest, items });
    return { chunk, next };
  };
  let cursor: Uint8Array | undefined = prefix;
  for (let number = 0; cursor !== undefined; number++) {
    const from: Uint8Array = cursor;
    const { chunk, next } = timed('source', () => read(from, number));
    receiver.onChunk('s1', chunk);
    cursor = next;
    await target.pause();
    while (target.state.pendingBytes > hostTuning.snapshotAheadBytesMax + CHUNK_BYTES) await sleep(2);
  }
  view.close();
}

async function eachShard(work: (shard: number) => Promise<void>): Promise<void> {
  for (let shard = 0; shard < SHARDS; shard++) await work(shard);
}

// As in a store.
collectLessOften();
process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
const [first, second, third] = [await Store.open('a'), await Store.open('b'), await Store.open('c')];
await measure('restore', [first], () => restore(first));
const restored = [...first.group.shards()].reduce((sum, { recordCount }) => sum + recordCount, 0);
if (restored !== keyCount) refuse(`${restored} of ${keyCount} records were restored`);
await measure('move', [first, second], () => eachShard((shard) => move(first, second, shard)));
await measure('split', [second], () => eachShard((shard) => split(second, shard)));
await measure('snapshot', [third], () => copy(second, third));
printTable(
  ['path', 'source µs', 'apply µs', 'other threads µs', 'total µs', 'bytes written', 'peak MiB'],
  rows,
);
for (const { state } of [first, second, third]) await state.close();
timers.stop();
