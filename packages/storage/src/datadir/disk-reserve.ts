import { randomBytes } from 'node:crypto';
import { statfsSync, statSync, truncateSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reserveLimits, storageTuning } from '../limits.ts';
import type { TableSpace } from '../lsm/ports.ts';
import { isOutOfSpace } from '../out-of-space.ts';
import { availableBytesOf, SampledDiskSpace } from './disk-space.ts';

export const RESERVE_FILE = 'reserve';
const RESIZE_MS = 1_000;
const RETRY_MS = 100;
/** A writer that has not run out of space again for this long no longer counts as waiting for it. */
const WAIT_MS = 5_000;

/** Lets a write outlast a full disk. */
export interface SpaceRetry {
  /**
   * After a write of `bytes` has failed with `cause`, calls `again` when another attempt is due. Returns false instead if
   * the failure is final.
   */
  retry(writer: object, cause: unknown, bytes: number, again: () => void): boolean;
  /** Called when the write has succeeded. */
  resumed(writer: object): void;
}

/**
 * The free space of an open data directory, part of which is held in a file so that no other program can take it
 * (docs/internals/storage.md). When the disk is full, the file is shortened by as much as each write needs.
 */
export class DiskReserve extends SampledDiskSpace implements SpaceRetry, TableSpace {
  readonly #path: string;
  /** When each waiting writer last ran out of space. */
  readonly #waiting = new Map<object, number>();
  #bytes: number;
  #timer: NodeJS.Timeout | undefined;
  #resizing: Promise<void> | undefined;
  #isClosed = false;

  constructor(directory: string) {
    super(directory);
    this.#path = join(directory, RESERVE_FILE);
    this.#bytes = sizeOf(this.#path);
  }

  /** Keeps the file in proportion to the state from now on, and calls `onShort` periodically while space is short. */
  start(stateBytes: () => number, onShort: () => void): void {
    this.#timer = setInterval(() => {
      if (this.isShort) onShort();
      this.#resizing ??= this.#resize(stateBytes()).finally(() => {
        this.#resizing = undefined;
      });
    }, RESIZE_MS).unref();
  }

  override freeBytes(): number {
    // A file system that is out of inodes still reports free blocks.
    return this.#isAwaited ? 0 : super.freeBytes();
  }

  isExhausted(): boolean {
    return this.#isAwaited || this.usableBytes < reserveLimits.lastBytes;
  }

  get isShort(): boolean {
    return this.freeBytes() < storageTuning.snapshotVacantBytesMin;
  }

  provide(bytes: number): boolean {
    if (!this.isShort) return true;
    const missing = bytes + reserveLimits.slackBytes - this.sample();
    return missing <= 0 || this.#release(missing, reserveLimits.lastBytes) === missing;
  }

  retry(writer: object, cause: unknown, bytes: number, again: () => void): boolean {
    if (!isOutOfSpace(cause)) return false;
    if (this.#release(bytes + reserveLimits.slackBytes, 0) > 0) setImmediate(again);
    else if (this.#isClosed) return false;
    else {
      this.waits(writer);
      // Not a store timer, because those have stopped during a shutdown.
      setTimeout(again, RETRY_MS);
    }
    return true;
  }

  waits(writer: object): void {
    this.#waiting.set(writer, performance.now());
  }

  resumed(writer: object): void {
    if (this.#waiting.delete(writer)) this.sample();
  }

  /** Stops maintaining the reserve. From now on, a write that the reserve cannot cover fails. */
  override close(): void {
    super.close();
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  /** Resolves when the file is not being written. */
  async settled(): Promise<void> {
    await this.#resizing;
  }

  protected override get usableBytes(): number {
    return super.usableBytes + this.#bytes;
  }

  get #isAwaited(): boolean {
    if (this.#waiting.size === 0) return false;
    for (const [writer, atMs] of this.#waiting)
      if (performance.now() - atMs > WAIT_MS) this.#waiting.delete(writer);
    return this.#waiting.size > 0;
  }

  #release(bytes: number, keptBytes: number): number {
    const released = shorten(this.#path, bytes, keptBytes);
    this.#refresh();
    return released;
  }

  /** Measures the reserve and the free space. Both counts change together, so that their sum stays right. */
  #refresh(): void {
    this.#bytes = sizeOf(this.#path);
    this.sample();
  }

  async #resize(stateBytes: number): Promise<void> {
    const { bytesMin, bytesMax, stepBytes, lastBytes } = reserveLimits;
    // A merge needs a copy of what it rewrites, and the deletes that cause it need space too.
    const target = Math.min(bytesMax, bytesMin * (1 + Math.floor((2 * stateBytes) / bytesMin)));
    this.#refresh();
    const size = this.#bytes;
    if (size > 2 * target) this.#release(size - target, 0);
    // On a nearly full disk, only the last bytes are restored. The rest would soon be released again.
    const bytes = Math.min(stepBytes, (this.freeBytes() > stepBytes ? target : lastBytes) - size);
    if (bytes <= 0 || this.#isAwaited || this.sample() < 2 * bytes) return;
    // Zeros would take no space on a file system that compresses. The sync keeps the backlog of a large file from
    // delaying the log. After a failure the next interval tries again.
    const options = { mode: 0o600, flush: target > stepBytes };
    await appendFile(this.#path, randomBytes(bytes), options).catch(() => undefined);
    this.#refresh();
  }
}

/** On a full disk, frees space for the lock and the small files that a store writes when it starts. */
export function makeRoomToStart(directory: string): void {
  const missing = reserveLimits.startBytes - availableBytesOf(statfsSync(directory));
  if (missing > 0) shorten(join(directory, RESERVE_FILE), missing, 0);
}

/** Returns the bytes that were cut off. */
function shorten(path: string, bytes: number, keptBytes: number): number {
  const size = sizeOf(path);
  const cut = Math.min(bytes, size - keptBytes);
  if (cut <= 0) return 0;
  try {
    truncateSync(path, size - cut);
    return cut;
  } catch {
    // The write then waits for space, as it does without a reserve.
    return 0;
  }
}

function sizeOf(path: string): number {
  try {
    return statSync(path).size;
  } catch {
    return 0;
  }
}
