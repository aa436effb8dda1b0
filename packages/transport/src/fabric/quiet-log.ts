import type { Clock, LogFields, LogLevel, LogSink } from '@flotilla/ports';

const KEYS_MAX = 256;

/** Limits repeated log events to one per subject and interval. */
export class QuietLog {
  readonly #sink: LogSink;
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #saidAt = new Map<string, number>();

  constructor(sink: LogSink, clock: Clock, intervalMs = 10_000) {
    this.#sink = sink;
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  log(level: LogLevel, event: string, fields: LogFields): void {
    this.#sink.log(level, event, fields);
  }

  /** Each combination of `event` and `about` is rate-limited separately. */
  seldom(about: string, level: LogLevel, event: string, fields: LogFields): void {
    const now = this.#clock.monoMs();
    const key = `${event} ${about}`;
    const said = this.#saidAt.get(key);
    if (said !== undefined && now - said < this.#intervalMs) return;
    this.#saidAt.delete(key);
    // Unauthenticated peers control the keys, so the map is bounded. The oldest key is evicted.
    if (this.#saidAt.size >= KEYS_MAX) this.#saidAt.delete(this.#saidAt.keys().next().value as string);
    this.#saidAt.set(key, now);
    this.#sink.log(level, event, fields);
  }
}
