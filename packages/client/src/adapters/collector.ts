import type { Db } from '../db.ts';
import type { CallError } from './errors.ts';
import type { Parts } from './parts.ts';

const DELAY_MS = 30_000;
/** A collection reads the key of each large value. This keeps the average below 20 reads per second. */
const DELAY_PER_VALUE_MS = 50;

/** Decides when unused parts are collected. */
export class Collector {
  readonly #db: Db;
  readonly #parts: Parts;
  #cancelTimer: (() => void) | undefined;
  #running: Promise<void> | undefined;
  #delayMs = DELAY_MS;
  #hasWritten = false;
  #isDenied = false;

  constructor(db: Db, parts: Parts) {
    this.#db = db;
    this.#parts = parts;
    // An earlier process may have left parts behind.
    this.#schedule();
  }

  /** Any write may have replaced a large value. */
  afterWrite(): void {
    this.#hasWritten = true;
    this.#schedule();
  }

  /** Processes that end before their timers would otherwise add parts without ever removing any. */
  async afterUpload(): Promise<void> {
    if (this.#running === undefined || this.#isDenied) await this.collect();
  }

  /** Never rejects, because a later collection finds the same parts. */
  collect(): Promise<void> {
    this.#running = Promise.resolve(this.#running).then(() => this.#run());
    return this.#running;
  }

  async close(): Promise<void> {
    await (this.#hasWritten && !this.#isDenied ? this.collect() : this.#running);
    this.#cancel();
  }

  async #run(): Promise<void> {
    this.#cancel();
    this.#hasWritten = false;
    this.#isDenied = false;
    try {
      const { used, leased } = await this.#parts.deleteUnused();
      this.#delayMs = DELAY_MS + (used + leased) * DELAY_PER_VALUE_MS;
      if (leased > 0) this.#schedule();
    } catch (error) {
      const { code, retry } = error as CallError;
      this.#isDenied = code === 'FLOTILLA_PERMISSION_DENIED';
      if (retry === 'backoff') this.#schedule();
    }
  }

  #schedule(): void {
    if (this.#cancelTimer !== undefined || this.#isDenied) return;
    this.#cancelTimer = this.#db.setTimer(this.#delayMs, () => void this.collect());
  }

  #cancel(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }
}
