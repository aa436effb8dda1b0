import type { Clock, LogFields, LogLevel, LogSink } from '@flotilla/ports';

const KEYS_MAX = 256;

/** Limits repeated log events to one per subject and interval. */
export class RateLimitedLog {
  readonly #sink: LogSink;
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #loggedAtMs = new Map<string, number>();

  constructor(sink: LogSink, clock: Clock, intervalMs = 10_000) {
    this.#sink = sink;
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  log(level: LogLevel, event: string, fields: LogFields): void {
    this.#sink.log(level, event, fields);
  }

  /** Logs an event unless it was logged recently. Each combination of `event` and `about` is rate-limited separately. */
  logLimited(about: string, level: LogLevel, event: string, fields: LogFields): void {
    const now = this.#clock.monoMs();
    const key = `${event} ${about}`;
    const loggedAtMs = this.#loggedAtMs.get(key);
    if (loggedAtMs !== undefined && now - loggedAtMs < this.#intervalMs) return;
    this.#loggedAtMs.delete(key);
    // Unauthenticated peers control the keys, so the map is bounded. The oldest key is evicted.
    if (this.#loggedAtMs.size >= KEYS_MAX)
      this.#loggedAtMs.delete(this.#loggedAtMs.keys().next().value as string);
    this.#loggedAtMs.set(key, now);
    this.#sink.log(level, event, fields);
  }
}
