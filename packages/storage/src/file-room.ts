import { close, fdatasync, fstatSync, ftruncate, openSync, write } from 'node:fs';
import { join } from 'node:path';

const mebibyte = 1024 * 1024;
/** So much should lie ready behind the last used page. */
const ROOM_BYTES = 8 * mebibyte;
/** One such step for a look at most: a commit may have to wait for it, and for the steps of all other files on the disk. */
const STEP_BYTES = mebibyte / 4;
/** With less room than this, larger steps follow each other, and commits wait for them. */
const URGENT_BYTES = 4 * mebibyte;
const URGENT_STEP_BYTES = mebibyte;
/** Far above any real file, and below the offsets that Node.js rejects. */
const FILE_BYTES_MAX = 2 ** 50;
/** Looking costs two calls into the system; no file uses up its room in this time. */
const LOOK_MS = 50;

/**
 * Linux caches a file in pieces (folios) as large as the write that made them, and goes through all blocks of a piece whenever
 * one of them is written or synced. In room that was written by the mebibyte, a small commit takes nearly twice the processor time.
 */
const zeros = new Uint8Array(32 * 1024);

/**
 * Written room makes syncs quick, and has each new page written twice. Where nobody waits for them, or space is short, a hole
 * will do. It is needed because LMDB counts pages as used that it has freed without writing them: a file that ends before
 * them looks cut.
 */
export type RoomKind = 'written' | 'hole';

/**
 * Keeps room behind the used part of an LMDB file. A sync that makes a file longer has to wait for the
 * journal of the file system, and that one for whatever else it holds; a sync inside the file does not. LMDB
 * itself grows its file page by page, at every commit.
 *
 * Steps run only while no transaction does: nobody else writes to the file then, so zeros cannot meet pages.
 */
export class FileRoom {
  readonly #fd: number;
  readonly #kind: () => RoomKind;
  readonly #usedBytes: () => number;
  readonly #isReady: () => boolean;
  #need: 'none' | 'soon' | 'now' = 'none';
  #lookedAt = Number.NEGATIVE_INFINITY;
  #disabled = false;
  #closed = false;

  constructor(path: string, kind: () => RoomKind, usedBytes: () => number, isReady: () => boolean) {
    this.#fd = openSync(join(path, 'data.mdb'), 'r+');
    this.#kind = kind;
    this.#usedBytes = usedBytes;
    this.#isReady = isReady;
  }

  /** `soon`: at the next quiet moment. `now`: before the next transaction. */
  need(): 'none' | 'soon' | 'now' {
    if (this.#disabled || this.#closed) return 'none';
    const now = performance.now();
    if (now - this.#lookedAt >= LOOK_MS) {
      this.#lookedAt = now;
      this.#need = this.#look();
    }
    return this.#need;
  }

  #look(): 'none' | 'soon' | 'now' {
    const ahead = fstatSync(this.#fd).size - this.#usedBytes();
    // Only a corrupt meta page gives such a size; the next transaction fails on it.
    if (ahead < -FILE_BYTES_MAX) return 'none';
    if (ahead >= ROOM_BYTES || !this.#isReady()) return 'none';
    if (ahead < URGENT_BYTES) return 'now';
    // Replicas use up their room at the same moment: if all made more right then, no majority would be quick.
    const lack = (ROOM_BYTES - ahead) / (ROOM_BYTES - URGENT_BYTES);
    return this.#kind() === 'hole' || Math.random() < lack ? 'soon' : 'none';
  }

  /** Adds one step and brings it to the disk, so that no commit has to. Room is a comfort: if it cannot be had, LMDB grows its file as ever. */
  grow(done: () => void): void {
    const from = Math.max(fstatSync(this.#fd).size, this.#usedBytes());
    const isUrgent = this.#need === 'now';
    const end = (failure: Error | null): void => {
      this.#need = 'none';
      if (isUrgent) this.#lookedAt = Number.NEGATIVE_INFINITY;
      if (failure !== null) this.#disabled = true;
      done();
    };
    if (this.#kind() === 'hole') {
      ftruncate(this.#fd, from + ROOM_BYTES, end);
      return;
    }
    this.#writeZeros(from, isUrgent ? URGENT_STEP_BYTES : STEP_BYTES, (failure) => {
      if (failure === null) fdatasync(this.#fd, end);
      else end(failure);
    });
  }

  /** `done` waits for all writes, also after one has failed: a late one could meet the pages of the next transaction. */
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
