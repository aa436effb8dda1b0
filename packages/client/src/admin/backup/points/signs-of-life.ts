import { FlotillaError } from '@flotilla/base';
import { sleep } from '../../../calls/timer.ts';
import { type ClientCore, Journals } from '../../../core/index.ts';
import { writeSign } from '../succession/sign-file.ts';
import type { FollowOptions } from './follow-options.ts';
import { finished } from './journal-calls.ts';

const INTERVAL_MS_MAX = 10_000;
const INTERVAL_MS_MIN = 2_000;
/** The pause after an attempt that gave no sign. It is short, so that a cluster that returns is soon seen. */
const RETRY_MS = 1_000;

/**
 * Shows in the destination that the cluster serves (docs/internals/standby.md#succession-records). It runs beside the archiver's steps, which can be long, rare
 * or failing.
 */
export class SignsOfLife {
  readonly #core: ClientCore;
  readonly #options: FollowOptions;
  readonly #journals: Journals;
  readonly #intervalMs: number;
  readonly #stop = new AbortController();
  #running: Promise<void> | undefined;
  #isFailing = false;

  constructor(core: ClientCore, options: FollowOptions) {
    const { heartbeat = INTERVAL_MS_MAX } = options;
    this.#core = core;
    this.#options = options;
    this.#journals = new Journals(core);
    this.#intervalMs = Math.ceil(Math.min(INTERVAL_MS_MAX, Math.max(INTERVAL_MS_MIN, heartbeat)));
  }

  /** Further calls have no effect. */
  start(): void {
    this.#running ??= this.#run();
  }

  /** Waits for a sign that is being written. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#journals.close();
    await this.#running;
  }

  get #isStopped(): boolean {
    return this.#stop.signal.aborted || this.#core.isEnded;
  }

  async #run(): Promise<void> {
    const { clock } = this.#core.ports;
    while (!this.#isStopped) {
      const dueMs = clock.monoMs() + this.#intervalMs;
      const pauseMs = (await this.#give()) ? Math.max(0, dueMs - clock.monoMs()) : RETRY_MS;
      await sleep(this.#core, pauseMs, this.#stop.signal);
    }
  }

  /** Returns whether a sign was stored. */
  async #give(): Promise<boolean> {
    const { to, signal, onSuccession } = this.#options;
    const time = await finished(this.#journals.probe());
    if (time === undefined || this.#isStopped) return false;
    try {
      await writeSign(to, this.#core.clusterId, { intervalMs: this.#intervalMs, time: Math.floor(time) });
      this.#isFailing = false;
    } catch (error) {
      if (!(error instanceof FlotillaError)) throw error;
      const message = `a sign of life cannot be stored, so a takeover may not see that this cluster serves: ${error.message}`;
      if (!this.#isFailing && !this.#isStopped && signal?.aborted !== true)
        onSuccession?.({ event: 'warning', message });
      this.#isFailing = true;
    }
    return !this.#isFailing;
  }
}
