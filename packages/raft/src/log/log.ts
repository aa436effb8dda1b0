import { assert, type Entry, EntryKind, type SnapshotMeta } from '@flotilla/base';
import type { RaftLogger } from '../logger.ts';
import { countWithin, entriesBytes, type RaftStorage } from './storage.ts';
import { UnstableLog } from './unstable.ts';

/**
 * A node's log: stable storage followed by the unstable entries. Its indexes satisfy
 *
 *     applied ≤ applying ≤ committed ≤ last
 *
 * `applying` is the last index passed to the host for apply, and `applied` the last it acknowledged.
 */
export class RaftLog {
  readonly storage: RaftStorage;
  readonly unstable: UnstableLog;
  readonly #logger: RaftLogger | undefined;
  readonly #applyingBytesMax: number;
  #committed: number;
  #applying: number;
  #applied: number;
  #confIndexMax: number;
  #applyingBytes = 0;
  #applyingPaused = false;

  constructor(
    storage: RaftStorage,
    committed: number,
    applied: number,
    applyingBytesMax: number,
    logger: RaftLogger | undefined,
  ) {
    this.storage = storage;
    this.unstable = new UnstableLog(storage.lastIndex() + 1, logger);
    this.#logger = logger;
    this.#applyingBytesMax = applyingBytesMax;
    this.#committed = committed;
    this.#applying = applied;
    this.#applied = applied;
    this.#confIndexMax = storage.lastIndex();
    assert(
      applied <= committed && committed <= storage.lastIndex(),
      'a log must start with applied <= committed <= last',
    );
  }

  get committed(): number {
    return this.#committed;
  }

  get applying(): number {
    return this.#applying;
  }

  get applied(): number {
    return this.#applied;
  }

  /** No conf change follows this index. Any entry stored before startup is assumed to be one. */
  get confIndexMax(): number {
    return this.#confIndexMax;
  }

  get firstIndex(): number {
    const snapshot = this.unstable.snapshot;
    return snapshot !== undefined ? snapshot.index + 1 : this.storage.firstIndex();
  }

  get lastIndex(): number {
    if (this.unstable.count > 0) return this.unstable.end - 1;
    const snapshot = this.unstable.snapshot;
    return snapshot !== undefined ? snapshot.index : this.storage.lastIndex();
  }

  get lastTerm(): number {
    const term = this.term(this.lastIndex);
    assert(term !== undefined, 'the term of the last entry is known');
    return term;
  }

  /** Returns undefined if the entry is compacted or does not exist. */
  term(index: number): number | undefined {
    const term = this.unstable.term(index);
    if (term !== undefined) return term;
    if (index + 1 < this.firstIndex || index > this.lastIndex) return undefined;
    return this.storage.term(index);
  }

  matches(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /** True if a log ending at (index, term) is at least as up to date as this one (paper 5.4.1). */
  isUpToDate(index: number, term: number): boolean {
    const lastTerm = this.lastTerm;
    return term > lastTerm || (term === lastTerm && index >= this.lastIndex);
  }

  /** Returns entries in [lo, hi) up to `bytesMax`, always including the first; undefined if compacted. */
  slice(lo: number, hi: number, bytesMax: number): readonly Entry[] | undefined {
    assert(
      lo <= hi && hi <= this.lastIndex + 1,
      () => `slice ${lo}-${hi} of a log that ends at ${this.lastIndex}`,
    );
    if (lo < this.firstIndex) return undefined;
    if (lo === hi) return [];
    const offset = this.unstable.offset;
    if (lo >= offset) return this.unstable.slice(lo, hi, bytesMax);
    const cut = Math.min(hi, offset);
    let stable = this.storage.entries(lo, cut, bytesMax);
    assert(
      stable.length > 0 && stable.length <= cut - lo,
      'storage must return at least one entry and no more than requested',
    );
    assert(
      (stable[0] as Entry).index === lo,
      () => `storage returned entry ${stable[0]?.index} for index ${lo}`,
    );
    const fitting = countWithin(stable, 0, stable.length, bytesMax);
    if (fitting < stable.length) stable = stable.slice(0, fitting);
    // A short result means that the byte limit or a storage limit was reached.
    if (hi <= offset || stable.length < cut - lo) return stable;
    const bytesLeft = bytesMax - entriesBytes(stable);
    if (bytesLeft <= 0) return stable;
    const rest = this.unstable.slice(offset, hi, bytesLeft);
    if (rest.length === 1 && entriesBytes(rest) > bytesLeft) return stable;
    return stable.concat(rest);
  }

  /** Entries from `index` to the end; undefined if compacted. */
  entriesFrom(index: number, bytesMax: number): readonly Entry[] | undefined {
    return this.slice(index, this.lastIndex + 1, bytesMax);
  }

  // ---- appending

  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const from = (entries[0] as Entry).index;
    assert(from > this.#committed, () => `appending at ${from} would overwrite committed ${this.#committed}`);
    this.unstable.append(entries);
    // The append truncated any later entries, so the index may decrease.
    for (const { kind, index } of entries) if (kind !== EntryKind.normal) this.#confIndexMax = index;
  }

  /**
   * Returns the index of the first missing or conflicting entry, or 0 if all are present. A delayed append of
   * existing entries must not truncate later ones, which may already be acknowledged (paper 5.3).
   */
  findConflict(entries: readonly Entry[]): number {
    for (const entry of entries) {
      const index = entry.index;
      const own = this.term(index);
      if (own === entry.term) continue;
      if (index <= this.lastIndex) {
        this.#logger?.log(
          'info',
          () =>
            `found conflict at index ${index} [existing term: ${own ?? 0}, conflicting term: ${entry.term}]`,
        );
      }
      return index;
    }
    return 0;
  }

  /**
   * Returns the largest index up to `index` whose term is at most `term`, and its term (0 if unknown). The
   * logs cannot match above it. Leader and follower both use this, so one round trip skips at least a whole
   * conflicting term (a refinement of paper 5.3).
   */
  findConflictByTerm(index: number, term: number): { readonly index: number; readonly term: number } {
    for (let at = index; at > 0; at--) {
      const own = this.term(at);
      if (own === undefined) return { index: at, term: 0 };
      if (own <= term) return { index: at, term: own };
    }
    return { index: 0, term: 0 };
  }

  // ---- committing and applying

  commitTo(index: number): void {
    if (index <= this.#committed) return; // The commit index never decreases.
    assert(index <= this.lastIndex, () => `commit ${index} exceeds last index ${this.lastIndex}`);
    this.#committed = index;
  }

  /** Commits up to `index` if that entry has `term`. Returns true if the commit index advanced. */
  maybeCommit(index: number, term: number): boolean {
    if (index <= this.#committed || !this.matches(index, term)) return false;
    this.commitTo(index);
    return true;
  }

  /** The last index that may be applied. */
  appliableIndex(allowUnstable: boolean): number {
    if (allowUnstable) return this.#committed;
    return Math.min(this.#committed, this.unstable.offset - 1);
  }

  hasNextCommitted(allowUnstable: boolean): boolean {
    if (this.#applyingPaused || this.unstable.snapshot !== undefined) return false;
    return this.#applying < this.appliableIndex(allowUnstable);
  }

  /** Returns the next entries to apply, within the apply quota. */
  nextCommitted(allowUnstable: boolean): readonly Entry[] {
    if (!this.hasNextCommitted(allowUnstable)) return NO_ENTRIES;
    const quota = this.#applyingBytesMax - this.#applyingBytes;
    assert(quota > 0, 'the apply quota is exceeded');
    const entries = this.slice(this.#applying + 1, this.appliableIndex(allowUnstable) + 1, quota);
    assert(entries !== undefined, 'an entry was compacted before it was applied');
    return entries;
  }

  acceptApplying(index: number, bytes: number, allowUnstable: boolean): void {
    assert(
      index > this.#applying && index <= this.#committed,
      'only committed entries are applied, in order',
    );
    this.#applying = index;
    this.#applyingBytes += bytes;
    // If the quota truncated this batch, wait for an acknowledgement even if some quota remains. Otherwise
    // batches would shrink to single entries.
    this.#applyingPaused =
      this.#applyingBytes >= this.#applyingBytesMax || index < this.appliableIndex(allowUnstable);
  }

  appliedTo(index: number, bytes: number): void {
    assert(index <= this.#committed, () => `applied ${index} exceeds committed ${this.#committed}`);
    assert(index >= this.#applied, () => `applied index decreased from ${this.#applied} to ${index}`);
    this.#applied = index;
    if (this.#applying < index) this.#applying = index;
    this.#applyingBytes = Math.max(0, this.#applyingBytes - bytes);
    this.#applyingPaused = this.#applyingBytes >= this.#applyingBytesMax;
  }

  restore(snapshot: SnapshotMeta): void {
    this.#logger?.log(
      'info',
      () =>
        `log [${this.describe()}] starts to restore snapshot [index: ${snapshot.index}, term: ${snapshot.term}]`,
    );
    assert(snapshot.index > this.#committed, 'a restored snapshot must be ahead of the commit index');
    this.#committed = snapshot.index;
    this.unstable.restore(snapshot);
  }

  describe(): string {
    const { offset, offsetInProgress, count } = this.unstable;
    return (
      `committed=${this.#committed}, applied=${this.#applied}, applying=${this.#applying}, ` +
      `unstable.offset=${offset}, unstable.offsetInProgress=${offsetInProgress}, len(unstable.Entries)=${count}`
    );
  }
}

export const NO_ENTRIES: readonly Entry[] = [];
