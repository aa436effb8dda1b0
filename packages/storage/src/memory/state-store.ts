import { assert, CorruptionError } from '@flotilla/base';
import {
  assertSorted,
  putRecords,
  type SortedRecords,
  type StateSnapshot,
  type StateStore,
  type StateView,
  type TimerId,
  type Timers,
  ViewUnavailableError,
} from '@flotilla/ports';
import { Arena } from '../arena.ts';
import { keyBytesMax, storageTuning } from '../limits.ts';
import { MemoryCommits, type MemoryWorld, takeFailpoint } from './commits.ts';
import { keyText } from './key-text.ts';
import { type SortedTree, sortedTree } from './sorted-tree.ts';

export interface Item {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly isCorrupt: boolean;
}

type Items = SortedTree<Item>;

/** The state of a disk at some moment. */
export interface StateCopy {
  readonly items: Items;
}

interface Change {
  readonly from: string;
  /** Set for a range, which is removed; else the item at `from` becomes `item`. */
  readonly to: string | undefined;
  readonly item: Item | undefined;
}

/** Avoids allocating a buffer for each value that `get` returns. */
const readBuffers = new Arena();

/** State store for simulations: an applied and a durable tree, and the changes that wait between them. */
export class MemoryStateStore implements StateStore {
  readonly #world: MemoryWorld;
  readonly #commits: MemoryCommits;
  #applied: Items = sortedTree<Item>();
  #durable: Items = sortedTree<Item>();
  #open: Change[] = [];
  #openBytes = 0;
  #sealed = 0;
  #sealedBytes = 0;
  #synced = 0;
  readonly #snapshots = new Set<MemorySnapshot>();
  readonly #releases: { readonly from: string; readonly to: string; readonly after: number }[] = [];
  #releasing = false;
  #visiting = false;
  /**
   * The last result of `get`. The next call overwrites it, so that a caller that retains it fails as it would
   * in production.
   */
  #lastRead: Uint8Array | undefined;
  #writeBack: (() => void) | undefined;
  #beforeFlush = (proceed: () => void): void => proceed();
  /** A view for observers that ignores corruption. */
  readonly raw: StateView = {
    get: (key) => this.#applied.get(keyText(key))?.value,
    scan: (from, to, visit, options) =>
      walk(this.#applied, from, to, visit, options?.reverse === true, (item) => item),
  };

  constructor(world: MemoryWorld) {
    this.#world = world;
    this.#commits = new MemoryCommits(world);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#enter();
    const value = read(this.#applied, key);
    if (value === undefined) return undefined;
    this.#lastRead = readBuffers.take(value.length);
    this.#lastRead.set(value);
    return this.#lastRead;
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
    options?: { readonly reverse?: boolean },
  ): void {
    this.#enter();
    this.#visiting = true;
    try {
      walk(this.#applied, from, to, visit, options?.reverse === true);
    } finally {
      this.#visiting = false;
    }
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#enter();
    const text = keyText(key);
    const item = { key: new Uint8Array(key), value: new Uint8Array(value), isCorrupt: false };
    this.#applied.set(text, item);
    this.#open.push({ from: text, to: undefined, item });
    this.#openBytes += key.length + value.length;
  }

  ingest(sorted: SortedRecords): void {
    assertSorted(sorted, keyBytesMax);
    this.raw.scan(sorted.from, sorted.to, () => {
      assert(false, 'an ingested range must be empty');
    });
    putRecords(this, sorted);
  }

  delete(key: Uint8Array): void {
    this.#enter();
    const text = keyText(key);
    this.#applied.delete(text);
    this.#open.push({ from: text, to: undefined, item: undefined });
  }

  deleteRange(from: Uint8Array, to: Uint8Array): void {
    this.#enter();
    const change = { from: keyText(from), to: keyText(to), item: undefined };
    this.#applied.deleteRange(change.from, change.to, false);
    this.#open.push(change);
  }

  beforeCommit(writeBack: () => void): void {
    this.#writeBack = writeBack;
  }

  beforeFlush(wait: (proceed: () => void) => void): void {
    this.#beforeFlush = wait;
  }

  commit(done: (failure: Error | undefined) => void): void {
    this.#writeBack?.();
    const changes = this.#open;
    const bytes = this.#openBytes;
    this.#open = [];
    this.#openBytes = 0;
    this.#sealedBytes += bytes;
    this.#sealed++;
    const makeDurable = (): void => {
      this.#synced++;
      this.#sealedBytes -= bytes;
      for (const change of changes) applyChange(this.#durable, change);
    };
    this.#beforeFlush(() => this.#commits.push(makeDurable, done));
  }

  get pendingBytes(): number {
    return this.#openBytes + this.#sealedBytes;
  }

  snapshot(): StateSnapshot | undefined {
    this.#commits.assertAlive();
    if (this.#snapshots.size >= storageTuning.snapshotsMax) return undefined;
    const { timers } = this.#world;
    const snapshot = new MemorySnapshot(this.#durable.clone(), timers, () =>
      this.#snapshots.delete(snapshot),
    );
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  release(from: Uint8Array, to: Uint8Array): void {
    this.#commits.assertAlive();
    // The open transaction may write to the range, so it must become durable first.
    const after = this.#open.length > 0 ? this.#sealed + 1 : this.#sealed;
    this.#releases.push({ from: keyText(from), to: keyText(to), after });
    this.#releaseLater();
  }

  // Simulator controls.

  get pendingCommits(): number {
    return this.#commits.pendingCount;
  }

  /** Keys in the durable state; tests of range removal watch it shrink. */
  get durableCount(): number {
    return this.#durable.size;
  }

  /** Simulates a process crash: all commits survive, and the open transaction is lost. */
  crash(): MemoryStateStore {
    return this.powerCut((pending) => pending);
  }

  /** Simulates a power cut: only the first `keep(count)` pending commits survive. */
  powerCut(keep: (pendingCount: number) => number): MemoryStateStore {
    this.#commits.crash(keep(this.#commits.pendingCount));
    for (const snapshot of this.#snapshots) snapshot.close();
    const next = new MemoryStateStore(this.#world);
    next.#applied = this.#durable.clone();
    next.#durable = this.#durable;
    return next;
  }

  /** An independent store on another disk, with what is durable now. */
  copyTo(world: MemoryWorld): MemoryStateStore {
    const copy = new MemoryStateStore(world);
    copy.#applied = this.#durable.clone();
    copy.#durable = this.#durable.clone();
    return copy;
  }

  failNextCommit(failure: Error = new Error('injected: input/output error')): void {
    this.#commits.failNext(failure);
  }

  stall(): void {
    this.#commits.stall();
  }

  resume(): void {
    this.#commits.resume();
  }

  /** Corrupts the key's value until it is overwritten. */
  corrupt(key: Uint8Array): void {
    const text = keyText(key);
    for (const items of [this.#applied, this.#durable]) {
      const item = items.get(text);
      if (item !== undefined) items.set(text, { ...item, isCorrupt: true });
    }
  }

  /** A copy of the durable state, for {@link rolledBackTo}. */
  copy(): StateCopy {
    return { items: this.#durable.clone() };
  }

  /** Returns a store whose disk was restored from the copy. */
  rolledBackTo({ items }: StateCopy): MemoryStateStore {
    const next = new MemoryStateStore(this.#world);
    next.#durable = items.clone();
    next.#applied = items.clone();
    return next;
  }

  #enter(): void {
    this.#lastRead?.fill(0xee);
    this.#lastRead = undefined;
    this.#commits.assertAlive();
    assert(!this.#visiting, 'the visitor of a scan must not use the store');
  }

  #releaseLater(): void {
    if (this.#releasing || this.#releases.length === 0) return;
    this.#releasing = true;
    this.#world.timers.set(storageTuning.releaseDelayMs, () => {
      this.#releasing = false;
      if (this.#commits.dead) return;
      this.#releaseSlice();
      this.#releaseLater();
    });
  }

  #releaseSlice(): void {
    const isOne = takeFailpoint(this.#world, 'release-of-one');
    for (let left = isOne ? 1 : storageTuning.releaseKeysMax; left > 0;) {
      const release = this.#releases[0];
      if (release === undefined || this.#synced < release.after) return;
      const texts: string[] = [];
      this.#durable.forRange(release.from, release.to, false, (text: string) => {
        texts.push(text);
        return texts.length < left ? undefined : { break: true };
      });
      for (const text of texts) {
        this.#applied.delete(text);
        this.#durable.delete(text);
      }
      if (texts.length < left) this.#releases.shift();
      // An empty range also uses up budget.
      left -= texts.length + 1;
    }
  }
}

class MemorySnapshot implements StateSnapshot {
  #items: Items | undefined;
  readonly #timers: Timers;
  readonly #closed: () => void;
  #idleTimer: TimerId;

  constructor(items: Items, timers: Timers, closed: () => void) {
    this.#items = items;
    this.#timers = timers;
    this.#closed = closed;
    this.#idleTimer = this.#watchIdle();
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return read(this.#live(), key);
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
    options?: { readonly reverse?: boolean },
  ): void {
    walk(this.#live(), from, to, visit, options?.reverse === true);
  }

  close(): void {
    if (this.#items === undefined) return;
    this.#items = undefined;
    this.#timers.clear(this.#idleTimer);
    this.#closed();
  }

  #watchIdle(): TimerId {
    return this.#timers.set(storageTuning.snapshotIdleMsMax, () => this.close());
  }

  #live(): Items {
    if (this.#items === undefined)
      throw new ViewUnavailableError('this snapshot of the state is closed, or was not read for too long');
    this.#timers.clear(this.#idleTimer);
    this.#idleTimer = this.#watchIdle();
    return this.#items;
  }
}

function applyChange(items: Items, change: Change): void {
  if (change.to !== undefined) items.deleteRange(change.from, change.to, false);
  else if (change.item === undefined) items.delete(change.from);
  else items.set(change.from, change.item);
}

function verified(item: Item): Item {
  if (!item.isCorrupt) return item;
  throw new CorruptionError('state: the checksum of a value does not match (injected)', {
    key: item.key.toHex(),
  });
}

function read(items: Items, key: Uint8Array): Uint8Array | undefined {
  const item = items.get(keyText(key));
  return item === undefined ? undefined : verified(item).value;
}

function walk(
  items: Items,
  from: Uint8Array,
  to: Uint8Array | undefined,
  visit: (key: Uint8Array, value: Uint8Array) => boolean,
  reverse: boolean,
  checked: (item: Item) => Item = verified,
): void {
  const low = keyText(from);
  const high = to === undefined ? undefined : keyText(to);
  assert(high === undefined || low <= high, 'the start of a scan must not be above its end');
  if (items.size === 0) return;
  if (reverse) {
    for (const [text, item] of items.entriesReversed(high, undefined, true)) {
      if (text < low) return;
      if (!visit(checked(item).key, item.value)) return;
    }
    return;
  }
  const stop = { break: true };
  const each = (_text: string, item: Item): { break: boolean } | undefined =>
    visit(checked(item).key, item.value) ? undefined : stop;
  const max = high ?? items.maxKey();
  if (max !== undefined) items.forRange(low, max, high === undefined, each);
}
