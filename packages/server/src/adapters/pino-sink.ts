import { writeSync } from 'node:fs';
import type { LogFields, LogLevel, LogSink } from '@flotilla/ports';
import { AUDIT_EVENT } from '@flotilla/store';
import { type Logger, pino, stdTimeFunctions } from 'pino';
import { LineQueue, type WriteSome } from './line-queue.ts';

/** Lines per event and second. Further ones are only counted. */
const REPEATS_MAX = 20;
const REPEAT_WINDOW_MS = 1_000;

interface Window {
  endsAt: number;
  written: number;
  dropped: number;
}

export interface PinoSinkOptions {
  readonly level: LogLevel;
  readonly storeId: string;
  /** Default: standard error. */
  readonly write?: WriteSome;
  readonly nowMs?: () => number;
}

/**
 * Writes JSON lines to stderr: time, level, event, store and the event's fields. Repeated events, such as a
 * peer in a reconnect loop, are rate-limited.
 */
export class PinoSink implements LogSink {
  readonly #logger: Logger;
  readonly #audit: Logger;
  readonly #lines: LineQueue;
  readonly #nowMs: () => number;
  readonly #windows = new Map<string, Window>();

  constructor(options: PinoSinkOptions) {
    // Logged as an error so that no log level hides it.
    this.#lines = new LineQueue(options.write ?? writeStandardError, (lines) =>
      this.log('error', 'log-lines-dropped', { lines }),
    );
    this.#logger = pino(
      {
        level: options.level,
        base: { store: options.storeId },
        messageKey: 'event',
        timestamp: stdTimeFunctions.isoTime,
        formatters: { level: (label) => ({ level: label }) },
      },
      this.#lines,
    );
    this.#audit = this.#logger.child({}, { level: 'info' });
    this.#nowMs = options.nowMs ?? (() => performance.now());
  }

  log(level: LogLevel, event: string, fields: LogFields): void {
    if (event === AUDIT_EVENT) {
      // No log level hides audit records, and the store bounds their rate itself.
      this.#audit[level](fields, event);
      return;
    }
    if (!this.#logger.isLevelEnabled(level)) return;
    const dropped = level === 'error' ? 0 : this.#admit(event);
    if (dropped === undefined) return;
    const rest = plain(fields);
    this.#logger[level](dropped === 0 ? rest : { ...rest, repeatsDropped: dropped }, event);
  }

  /** Call at exit to write the queued lines. */
  flush(): void {
    this.#lines.flush();
  }

  /** Returns the number of suppressed lines to report, or undefined to suppress this one. */
  #admit(event: string): number | undefined {
    const now = this.#nowMs();
    let window = this.#windows.get(event);
    if (window === undefined || now >= window.endsAt) {
      const dropped = window?.dropped ?? 0;
      window = { endsAt: now + REPEAT_WINDOW_MS, written: 1, dropped: 0 };
      this.#windows.set(event, window);
      return dropped;
    }
    if (window.written < REPEATS_MAX) {
      window.written += 1;
      return 0;
    }
    window.dropped += 1;
    return undefined;
  }
}

function writeStandardError(bytes: Uint8Array): number {
  // Accessing `process.stderr`, rather than using fd 2, makes Node set a pipe or socket to non-blocking.
  return writeSync(process.stderr.fd, bytes);
}

/** Joins the messages of an error and its causes, without stack traces. */
export function errorText(error: unknown): string {
  const texts: string[] = [];
  let at: unknown = error;
  while (at instanceof Error && texts.length < 5) {
    texts.push(at.message === '' ? at.name : at.message);
    at = at.cause;
  }
  if (texts.length === 0) texts.push(String(error));
  return texts.join(': because ');
}

function plain(fields: LogFields): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(fields)) {
    // `event` is reserved for the event name.
    const key = name === 'event' ? 'eventField' : name;
    result[key] = value instanceof Error ? errorText(value) : value;
  }
  return result;
}
