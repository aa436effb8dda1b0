/** Beyond this limit the oldest lines are dropped, so that the final lines before an exit survive. */
const WAITING_BYTES_MAX = 1024 * 1024;
const RETRY_MS = 50;
/** A failed store must exit within a second. */
const FLUSH_WAIT_MS = 500;
/** The queue is trimmed to this size halfway through a flush. */
const FLUSH_TAIL_BYTES = 8 * 1024;

/** A non-blocking write. Returns the bytes written, or throws like `writeSync` if none can be. */
export type WriteSome = (bytes: Uint8Array) => number;

/**
 * Buffers log lines so that a slow, full or closed destination cannot block or crash the store. Lines are
 * written immediately when possible, so a crash loses none. Otherwise they are queued in order, and a partly
 * written line is always completed.
 *
 * Pino's destination blocks on a full pipe, on each write or at exit. Node's stream cannot be flushed at exit
 * and tears lines on a full disk.
 */
export class LineQueue {
  readonly #writeSome: WriteSome;
  readonly #onDropped: (lines: number) => void;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** The unwritten part of the current line. */
  #remainder: Uint8Array | undefined;
  #dropped = 0;
  #retry: NodeJS.Timeout | undefined;

  /** `onDropped` is called once writing works again; it may write. */
  constructor(writeSome: WriteSome, onDropped: (lines: number) => void) {
    this.#writeSome = writeSome;
    this.#onDropped = onDropped;
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    this.#advance();
    this.#dropBeyond(WAITING_BYTES_MAX);
  }

  /** Writes the queued lines synchronously, at exit. Blocks briefly if the reader is behind. */
  flush(): void {
    const pause = new Int32Array(new SharedArrayBuffer(4));
    for (let ms = 0; this.#advance() === 'EAGAIN' && ms < FLUSH_WAIT_MS; ms += 10) {
      if (ms === FLUSH_WAIT_MS / 2) this.#dropBeyond(FLUSH_TAIL_BYTES);
      Atomics.wait(pause, 0, 0, 10);
    }
  }

  /** Drops the oldest lines until the rest fit `bytes`. It always keeps the newest line, whatever its size. */
  #dropBeyond(bytes: number): void {
    while (this.#waitingBytes > bytes && this.#waiting.length > 1) {
      this.#takeOldest();
      this.#dropped++;
    }
  }

  /** Writes as much as possible. Returns the error code if data remains. */
  #advance(): string | undefined {
    for (;;) {
      this.#remainder ??= this.#takeOldest();
      if (this.#remainder !== undefined) {
        try {
          const written = this.#writeSome(this.#remainder);
          this.#remainder = written < this.#remainder.length ? this.#remainder.subarray(written) : undefined;
        } catch (error) {
          this.#retryLater();
          return (error as NodeJS.ErrnoException).code;
        }
      } else if (this.#dropped > 0) {
        const lines = this.#dropped;
        this.#dropped = 0;
        this.#onDropped(lines);
      } else return undefined;
    }
  }

  #takeOldest(): Uint8Array | undefined {
    const bytes = this.#waiting.shift();
    this.#waitingBytes -= bytes?.length ?? 0;
    return bytes;
  }

  #retryLater(): void {
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.#advance();
    }, RETRY_MS).unref();
  }
}
