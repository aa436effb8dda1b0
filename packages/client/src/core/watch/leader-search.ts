import type { TimerId } from '@flotilla/ports';
import type { ClientCore } from '../client-core.ts';
import type { ClientFailure } from '../failure.ts';
import type { ShardId } from '../routing/routes.ts';
import { ShardProbe } from '../routing/shard-probe.ts';

const TIMEOUT_MS = 2_000;

/** Finds the leader that serves a shard, after a delay, so that polls need no routing of their own. */
export class LeaderSearch {
  readonly #core: ClientCore;
  readonly #probe: ShardProbe;
  readonly #timer: TimerId;
  #isCancelled = false;

  constructor(
    core: ClientCore,
    id: ShardId,
    delayMs: number,
    done: (failure: ClientFailure | undefined) => void,
  ) {
    this.#core = core;
    this.#probe = new ShardProbe(id, (failure) => {
      if (!this.#isCancelled) done(failure);
    });
    this.#timer = core.ports.timers.set(delayMs, () => {
      this.#probe.deadlineMs = core.deadlineMs(TIMEOUT_MS);
      core.submit(this.#probe);
    });
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#core.ports.timers.clear(this.#timer);
    this.#core.giveUp(this.#probe, 'aborted', 'the watch has ended');
  }
}
