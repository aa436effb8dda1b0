import { FlotillaError, type Prng } from '@flotilla/base';
import { PermissionDeniedError } from '@flotilla/client';
import { CheckFailure } from '../checkers/failure.ts';
import type { ApiCluster } from './api-cluster.ts';

/** Below the second after which the stores abort a commit, so that a deadlock exceeds it. */
const CALL_MS_MAX = 900;

/** One step of a client's work, repeated for the whole run. */
export type Step = (traffic: Traffic, random: Prng) => Promise<void>;

interface Call {
  readonly what: string;
  readonly startMs: number;
}

/** Repeats the clients' steps, and limits the duration of their calls until faults begin. */
export class Traffic {
  calls = 0;
  longestMs = 0;
  /** Once set, calls may be slow or fail, which ends their step. Their results must still be right. */
  #hasFaults = false;
  readonly #open = new Set<Call>();
  readonly #cluster: ApiCluster;
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;

  constructor(cluster: ApiCluster) {
    this.#cluster = cluster;
  }

  start(name: string, step: Step): void {
    const loop = this.#repeat(step, this.#cluster.random(name));
    this.#loops.push(loop.catch((error: Error) => this.#cluster.programs.end(error)));
  }

  get hasFaults(): boolean {
    return this.#hasFaults;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /**
   * Notes that faults begin. It also checks the calls that are still open, because the faults would excuse one that
   * is already stuck.
   */
  beginFaults(): void {
    for (const call of this.#open) this.#checkDuration(call);
    this.#hasFaults = true;
  }

  async call<T>(what: string, work: () => Promise<T>): Promise<T> {
    const call = { what, startMs: this.#cluster.nowMs };
    this.#open.add(call);
    try {
      const result = await work();
      this.calls++;
      if (!this.#hasFaults) this.#checkDuration(call);
      return result;
    } finally {
      this.#open.delete(call);
    }
  }

  #checkDuration({ what, startMs }: Call): void {
    const tookMs = Math.round(this.#cluster.nowMs - startMs);
    this.longestMs = Math.max(this.longestMs, tookMs);
    if (tookMs <= CALL_MS_MAX) return;
    throw new CheckFailure(
      'progress',
      `${what} took ${tookMs} ms without any fault; the limit is ${CALL_MS_MAX} ms`,
    );
  }

  async #repeat(step: Step, random: Prng): Promise<void> {
    while (!this.#isStopped) {
      try {
        await step(this, random);
      } catch (error) {
        if (!(error instanceof FlotillaError)) throw error;
        if (error instanceof PermissionDeniedError)
          throw new CheckFailure('access control', `a permitted call was denied: ${error.message}`);
        if (!this.#hasFaults)
          throw new CheckFailure('progress', `a call failed without any fault: ${error.message}`);
      }
      await this.#cluster.sleep(50 + random.below(200));
    }
  }
}
