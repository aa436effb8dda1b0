import { writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { escapeControls, utf8Decode } from '@flotilla/base';

/** Trades system call overhead against output latency. */
const CHUNK_BYTES = 32 * 1024;

export interface OutputOptions {
  readonly json: boolean;
  readonly stdout: Writable & {
    readonly isTTY?: boolean;
    readonly columns?: number;
    readonly rows?: number;
  };
  readonly stderr: Writable & { readonly isTTY?: boolean; readonly columns?: number };
}

export interface Terminal {
  /** The current size, which changes when the window is resized. */
  readonly columns: number;
  readonly rows: number;
  write(text: string): void;
}

/**
 * Wraps stdout so that short writes are detected. Node's file stream ignores the number of bytes written, so
 * a full disk would truncate output silently. Terminals and pipes need no wrapper.
 */
export function withCompleteWrites(stdout: Writable & { readonly fd: number }): OutputOptions['stdout'] {
  if (stdout instanceof Socket) return stdout;
  return new Writable({
    write(chunk: Buffer, _encoding, done) {
      try {
        // Retries after a short write, which surfaces the error.
        writeFileSync(stdout.fd, chunk);
      } catch (error) {
        return done(error as Error);
      }
      done();
    },
  });
}

/** Escapes the control characters that a terminal would obey, except tabs and line ends. JSON keeps its meaning. */
export function forTerminal(text: string): string {
  return text.replace(/[^\t\r\n]+|\r(?!\n)/g, escapeControls);
}

/**
 * A command's stdout and stderr. Results are buffered into chunks, and awaiting each write applies
 * backpressure, so a scan of any length uses bounded memory. A closed pipe (`| head`) only sets {@link
 * closed}. Any other error, such as a full disk, also sets {@link failure}. A terminal receives control
 * characters as escapes, and a pipe or a file receives the exact bytes.
 */
export class Output {
  readonly json: boolean;
  readonly #stdout: OutputOptions['stdout'];
  readonly #stderr: OutputOptions['stderr'];
  readonly #onStdoutError = (error: Error): void => this.#end(error);
  readonly #onStderrError = (): void => {};
  #parts: (string | Uint8Array)[] = [];
  #pendingBytes = 0;
  #closed = false;
  #failure: Error | undefined;
  #interruption: Error | undefined;
  #lastNote: Promise<void> = Promise.resolve();

  constructor(options: OutputOptions) {
    this.json = options.json;
    this.#stdout = options.stdout;
    this.#stderr = options.stderr;
    this.#stdout.on('error', this.#onStdoutError);
    this.#stderr.on('error', this.#onStderrError);
  }

  /** Removes the listeners from streams that another `Output` continues to use. */
  detach(): void {
    this.#stdout.off('error', this.#onStdoutError);
    this.#stderr.off('error', this.#onStderrError);
  }

  /** Whether further output is discarded. */
  get closed(): boolean {
    return this.#closed;
  }

  /** The write error that truncated the output, other than EPIPE. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** Whether stderr is a terminal. */
  get showsProgress(): boolean {
    return this.#stderr.isTTY === true;
  }

  get progressColumns(): number {
    // Some terminals report a width of 0.
    return this.#stderr.columns || 80;
  }

  /** Stdout as a redrawable screen; undefined with --json or when redirected. */
  get terminal(): Terminal | undefined {
    const stdout = this.#stdout;
    if (this.json || stdout.isTTY !== true) return undefined;
    return {
      get columns() {
        return stdout.columns || 80;
      },
      get rows() {
        return stdout.rows || 24;
      },
      write: (text) => void stdout.write(text),
    };
  }

  write(part: string | Uint8Array): Promise<void> {
    if (this.#stdout.isTTY !== true) return this.writeRaw(part);
    return this.writeRaw(forTerminal(typeof part === 'string' ? part : utf8Decode(part)));
  }

  /** Writes the exact bytes, even to a terminal. */
  async writeRaw(part: string | Uint8Array): Promise<void> {
    if (this.#closed) return;
    this.#parts.push(part);
    this.#pendingBytes += part.length;
    if (this.#pendingBytes < CHUNK_BYTES) return;
    await this.flush();
    // Writes to a terminal are synchronous, and signal handlers run only between turns of the event loop.
    if (this.#stdout.isTTY === true) await new Promise((resolve) => setImmediate(resolve));
    if (this.#interruption !== undefined) throw this.#interruption;
  }

  /** Ends a long output: the write that completes the next chunk throws this error. */
  interrupt(error: Error): void {
    this.#interruption = error;
  }

  line(text: string): Promise<void> {
    return this.write(`${text}\n`);
  }

  /** One JSON value on a line of its own. */
  value(value: unknown): Promise<void> {
    return this.write(`${JSON.stringify(value)}\n`);
  }

  /** Resolves when the buffered output is written or the stream has failed. */
  async flush(): Promise<void> {
    if (this.#parts.length === 0 || this.#closed) return;
    const whole = Buffer.concat(
      this.#parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)),
    );
    this.#parts = [];
    this.#pendingBytes = 0;
    await new Promise<void>((resolve) => {
      this.#stdout.write(whole, (error) => {
        if (error) this.#end(error);
        resolve();
      });
    });
  }

  #end(error: NodeJS.ErrnoException): void {
    if (!this.#closed && error.code !== 'EPIPE') this.#failure = error;
    this.#closed = true;
  }

  /** Writes a progress note or summary to stderr. */
  note(text: string): void {
    this.draw(`${this.#stderr.isTTY === true ? forTerminal(text) : text}\n`);
  }

  /** Writes a warning to stderr, as an event with --json. `file` is the input that it concerns. */
  warn(message: string, file?: string): void {
    const text = file === undefined ? message : `${file}: ${message}`;
    this.note(this.json ? JSON.stringify({ event: 'warning', file, message }) : `warning: ${text}`);
  }

  /** Writes raw text to stderr. */
  draw(text: string): void {
    this.#lastNote = new Promise((resolve) => this.#stderr.write(text, () => resolve()));
  }

  /** Resolves when pending stderr output is written or the stream has failed. */
  notesFlushed(): Promise<void> {
    return this.#lastNote;
  }
}
