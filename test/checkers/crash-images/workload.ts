import { openSync } from 'node:fs';
import process from 'node:process';
import { must, Prng } from '@flotilla/base';
import type { Timers } from '@flotilla/ports';
import { type DataDirectory, openDataDirectory, STORAGE_FORMAT_VERSION } from '@flotilla/storage';
import { NodeTimers } from '@flotilla/transport';
import { rewriteAsLmdb } from '../../../packages/storage/src/testing/lmdb/directory.ts';
import { PART_BYTES } from './guarantees.ts';
import { MirroredStores } from './mirrored-stores.ts';
import { Replica } from './replica.ts';

/**
 * The process whose writes are recorded: both stores of one data directory under the load of many groups.
 * Arguments: data directory, file for notes, seed, turns.
 */

const GROUPS = 12;
/** Maximum number of pending log commits. */
const OPEN_COMMITS = 3;
/** Divides all timer delays, so that a short run includes many background steps. */
const SPEEDUP = 50;
/** Small, so that a short run frees and recycles segments. */
const SEGMENT_BYTES = 64 * 1024;
/** Small, so that a flush writes several tables and a merge takes several steps. */
const stateTuning = {
  blockBytes: 512,
  sectionBlocks: 4,
  tableBytes: 48 * 1024,
  ownerPrefixBytes: PART_BYTES,
  mergeWidth: 2,
  smallRunBytes: 8 * 1024,
  runsSlowdown: 2,
  runsMax: 5,
};

const [path, notes, seed, turns] = process.argv.slice(2).map((text) => must(text, 'four arguments'));
const random = new Prng(Number(seed)).fork('workload');
const clock = new NodeTimers();
const timers: Timers = {
  set: (ms, call) => clock.set(ms / SPEEDUP, call),
  clear: (id) => clock.clear(id),
  soon: (call) => clock.soon(call),
};
const stores = new MirroredStores(openSync(notes as string, 'a'), timers);
const replicas = Array.from({ length: GROUPS }, (_, at) => new Replica(at + 1, stores, random));

function commitLog(): Promise<void> {
  const written = replicas.flatMap((replica) => replica.write() ?? []);
  if (written.length === 0) return Promise.resolve();
  return stores.commitLog(written.map(({ write }) => write)).then(() => {
    for (const { stored } of written) stored();
  });
}

function commitState(): Promise<void> {
  const applied = replicas.map((replica) => replica.apply());
  return stores.commitState(random.chance(0.3) ? 'soon' : 'relaxed').then(() => {
    for (const kept of applied) kept();
  });
}

/** Runs the store from startup to a clean shutdown. */
async function runStore(count: number, isConverting = false): Promise<void> {
  const directory = await openDataDirectory(
    path as string,
    { storeId: 's1' },
    { timers, segmentBytes: SEGMENT_BYTES, stateTuning },
  );
  if (directory.identity === undefined) {
    await directory.establish('c1');
    stores.note({ kind: 'established' });
  }
  if (isConverting) stores.note({ kind: 'conversion' });
  stores.use(directory);
  const open: Promise<void>[] = [];
  const others: Promise<void>[] = [];
  for (let turn = 0; turn < count; turn++) {
    // The rest of the run writes tables of the newest format beside the older ones.
    if (isConverting && turn === 5) await directory.raiseFormat(STORAGE_FORMAT_VERSION);
    open.push(commitLog());
    if (random.chance(0.3)) others.push(commitState());
    const replica = replicas[random.below(GROUPS)] as Replica;
    if (random.chance(0.05)) others.push(replica.install(random.below(2_000)));
    if (random.chance(0.02)) others.push(replica.remove());
    // An open snapshot delays the removal of tables.
    if (random.chance(0.05)) timers.set(random.below(5_000), closing(directory.stateStore.snapshot()));
    if (random.chance(0.02)) others.push(commitState().then(() => mergeAll(directory)));
    if (open.length > OPEN_COMMITS) await open.shift();
    else await new Promise(setImmediate);
  }
  await Promise.all([...open, ...others]);
  await directory.close();
}

function mergeAll({ stateStore }: DataDirectory): Promise<void> {
  return new Promise((resolve) => stateStore.mergeAll(resolve));
}

function closing(snapshot: { close(): void } | undefined): () => void {
  return () => snapshot?.close();
}

await runStore(Number(turns) / 3);
await runStore(Number(turns) / 3);
await rewriteAsLmdb(path as string);
stores.note({ kind: 'conversion' });
await runStore(Number(turns) / 3, true);
clock.stop();
