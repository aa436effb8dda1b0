import { close, fdatasync, fstatSync, ftruncate, openSync, write } from 'node:fs';
import { join } from 'node:path';

const mebibyte = 1024 * 1024;
/** Target for the preallocated space after the last used page. */
const TARGET_BYTES = 8 * mebibyte;
/**
 * Growth per check. Small, because a commit may wait for this step and for those of other files on the disk.
 */
const STEP_BYTES = mebibyte / 4;
/** Below this much preallocated space, larger steps run consecutively and delay commits. */
const URGENT_BYTES = 4 * mebibyte;
const URGENT_STEP_BYTES = mebibyte;
/** Far above any real file, and below the offsets that Node.js rejects. */
const FILE_BYTES_MAX = 2 ** 50;
/** Minimum interval between size checks, which cost two native calls. */
const CHECK_INTERVAL_MS = 50;

/**
 * Linux caches a file in folios as large as the write that created them, and visits every block of a folio
 * when one is written or synced. With 1 MiB writes, a small commit needs nearly twice the CPU time.
 */
const zeros = new Uint8Array(32 * 1024);

/**
 * Written zeros make syncs fast, but each new page is written twice. A sparse hole suffices if sync latency
 * does not matter or space is low. The hole covers pages that LMDB allocated and freed without writing; a
 * file that ends before them appears truncated.
 */
export type PreallocationKind = 'written' | 'hole';

/**
 * Preallocates space after the used part of an LMDB file, which LMDB would otherwise extend at every commit.
 * A sync that extends a file waits for the file system's journal, including unrelated writes; a sync within
 * the file does not.
 *
 * Steps run only between transactions, so the zeros cannot overwrite pages.
 */
export class Preallocator {
  readonly #fd: number;
  readonly #kind: () => PreallocationKind;
  readonly #usedBytes: () => number;
  readonly #isReady: () => boolean;
  #need: 'none' | 'soon' | 'now' = 'none';
  #checkedAt = Number.NEGATIVE_INFINITY;
  #disabled = false;
  #closed = false;

  constructor(path: string, kind: () => PreallocationKind, usedBytes: () => number, isReady: () => boolean) {
    this.#fd = openSync(join(path, 'data.mdb'), 'r+');
    this.#kind = kind;
    this.#usedBytes = usedBytes;
    this.#isReady = isReady;
  }

  /** `soon`: when the writer is idle. `now`: before the next transaction. */
  need(): 'none' | 'soon' | 'now' {
    if (this.#disabled || this.#closed) return 'none';
    const now = performance.now();
    if (now - this.#checkedAt >= CHECK_INTERVAL_MS) {
      this.#checkedAt = now;
      this.#need = this.#check();
    }
    return this.#need;
  }

  #check(): 'none' | 'soon' | 'now' {
    const ahead = fstatSync(this.#fd).size - this.#usedBytes();
    // Only a corrupt meta page gives such a size; the next transaction fails on it.
    if (ahead < -FILE_BYTES_MAX) return 'none';
    if (ahead >= TARGET_BYTES || !this.#isReady()) return 'none';
    if (ahead < URGENT_BYTES) return 'now';
    // Randomized, because replicas run low at the same time and would otherwise slow down a whole quorum.
    const shortfall = (TARGET_BYTES - ahead) / (TARGET_BYTES - URGENT_BYTES);
    return this.#kind() === 'hole' || Math.random() < shortfall ? 'soon' : 'none';
  }

  /**
   * Extends the file by one step and syncs written zeros. A failure disables preallocation; LMDB then grows
   * the file.
   */
  grow(done: () => void): void {
    const from = Math.max(fstatSync(this.#fd).size, this.#usedBytes());
    const isUrgent = this.#need === 'now';
    const end = (failure: Error | null): void => {
      this.#need = 'none';
      if (isUrgent) this.#checkedAt = Number.NEGATIVE_INFINITY;
      if (failure !== null) this.#disabled = true;
      done();
    };
    if (this.#kind() === 'hole') {
      ftruncate(this.#fd, from + TARGET_BYTES, end);
      return;
    }
    this.#writeZeros(from, isUrgent ? URGENT_STEP_BYTES : STEP_BYTES, (failure) => {
      if (failure === null) fdatasync(this.#fd, end);
      else end(failure);
    });
  }

  /**
   * Waits for all writes even after a failure, because a late write could overwrite the next transaction's
   * pages.
   */
  #writeZeros(from: number, bytes: number, done: (failure: Error | null) => void): void {
    let open = bytes / zeros.length;
    let first: Error | null = null;
    for (let at = from; at < from + bytes; at += zeros.length) {
      write(this.#fd, zeros, 0, zeros.length, at, (failure) => {
        first ??= failure;
        if (--open === 0) done(first);
      });
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    close(this.#fd);
  }
}
