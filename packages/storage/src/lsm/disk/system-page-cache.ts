import { closeSync, openSync, read } from 'node:fs';
import process from 'node:process';
import type { BlockPlace, PageCache } from '../ports.ts';
import { tablePath } from './directory-files.ts';

const SAMPLE_MS = 20;
/** Lookups count as cold while the process reads this fast from the disk: one block per millisecond. */
const COLD_BYTES_PER_MS = 4_096;
/**
 * It must also read this much per lookup, which means that about one lookup in eight misses. A prefetch costs much more
 * than a lookup that hits, so rarer misses are cheaper to wait for.
 */
const COLD_BYTES_PER_LOOKUP = 1_024;
/** So that the disk need not be read at every moment. */
const COLD_MS = 500;
/** Threads of Node's pool that stay free for the log and the catalog. */
const RESERVED_THREADS = 2;
const DISCARD_BYTES = 256 * 1024;

/** The operating system's page cache, loaded by asynchronous reads whose bytes are discarded. */
export class SystemPageCache implements PageCache {
  readonly parallelLoadsMax: number = Math.max(
    1,
    (Number(process.env.UV_THREADPOOL_SIZE) || 4) - RESERVED_THREADS,
  );
  readonly #directory: string;
  readonly #discarded = new Uint8Array(DISCARD_BYTES);
  #sampledAtMs = performance.now();
  #readBytes = diskReadBytes();
  #lookups = 0;
  /** Nothing is known before the first lookups, and a store often starts with an empty page cache. */
  #coldUntilMs: number | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  isCold(lookups: number): boolean {
    const now = performance.now();
    this.#coldUntilMs ??= now + COLD_MS;
    if (now - this.#sampledAtMs >= SAMPLE_MS) {
      const readBytes = diskReadBytes();
      // After a pause, the bytes belong to the batch before it.
      const ms = Math.min(now - this.#sampledAtMs, COLD_MS);
      const coldBytes = Math.max(COLD_BYTES_PER_MS * ms, COLD_BYTES_PER_LOOKUP * (lookups - this.#lookups));
      if (readBytes - this.#readBytes >= coldBytes) this.#coldUntilMs = now + COLD_MS;
      this.#lookups = lookups;
      this.#sampledAtMs = now;
      this.#readBytes = readBytes;
    }
    return now < this.#coldUntilMs;
  }

  load({ number, offset, bytes }: BlockPlace, done: () => void): void {
    let fd: number;
    try {
      // A reader's descriptor could be closed, and its number reused, during the read.
      fd = openSync(tablePath(this.#directory, number), 'r');
    } catch {
      setImmediate(done);
      return;
    }
    const readFrom = (at: number): void =>
      read(fd, this.#discarded, 0, Math.min(bytes - at, DISCARD_BYTES), offset + at, (error) => {
        if (error === null && at + DISCARD_BYTES < bytes) return readFrom(at + DISCARD_BYTES);
        closeSync(fd);
        done();
      });
    readFrom(0);
  }
}

function diskReadBytes(): number {
  return 512 * process.resourceUsage().fsRead;
}
