/** Bytes of lines that may wait; beyond it the oldest are dropped, so that the last words of a process are kept. */
const WAITING_BYTES_MAX = 1024 * 1024;
const RETRY_MS = 50;
/** A store that broke has a second to end. */
const FLUSH_WAIT_MS = 500;
/** What is left for a reader that has not caught up in half of that time. */
const LAST_WORDS_BYTES = 8 * 1024;

/** Takes as many bytes as it can without waiting and says how many; throws like `writeSync` if it takes none. */
export type WriteSome = (bytes: Uint8Array) => number;

/**
 * Lines on their way to a destination that may be slow, full or gone. None of that may hold or end a store. They are
 * written at once while that works, so a crash loses none; else they wait in order, and one that was begun is finished.
 *
 * Pino's own destination does not do: when synchronous it sleeps until a pipe has room, and otherwise it does that at
 * the exit. Node's stream cannot be flushed at an exit, and tears lines on a disk that fills.
 */
export class LineQueue {
  readonly #writeSome: WriteSome;
  readonly #onDropped: (lines: number) => void;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** What is left of the line whose turn it is. */
  #rest: Uint8Array | undefined;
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

  /** For the end of the process: holds the thread for a moment, if a reader is behind. */
  flush(): void {
    const pause = new Int32Array(new SharedArrayBuffer(4));
    for (let ms = 0; this.#advance() === 'EAGAIN' && ms < FLUSH_WAIT_MS; ms += 10) {
      if (ms === FLUSH_WAIT_MS / 2) this.#dropBeyond(LAST_WORDS_BYTES);
      Atomics.wait(pause, 0, 0, 10);
    }
  }

  /** The newest line stays, however long it is. */
  #dropBeyond(bytes: number): void {
    while (this.#waitingBytes > bytes && this.#waiting.length > 1) {
      this.#takeOldest();
      this.#dropped++;
    }
  }

  /** Writes what is taken now; returns the code of the error that kept the rest. */
  #advance(): string | undefined {
    for (;;) {
      this.#rest ??= this.#takeOldest();
      if (this.#rest !== undefined) {
        try {
          const written = this.#writeSome(this.#rest);
          this.#rest = written < this.#rest.length ? this.#rest.subarray(written) : undefined;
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
