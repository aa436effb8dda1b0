import type { TimerId } from '@flotilla/ports';
import { ReadKind } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import type { ClientFailure } from '../failure.ts';
import { ReadOperation } from '../operations/operation.ts';
import type { ShardId } from '../routing/routes.ts';

const TIMEOUT_MS = 2_000;

/**
 * Finds the leader that serves a shard by scanning an empty range there. The dispatcher follows redirects, elections
 * and moves for it as for any read, so polls need no routing of their own.
 */
export class LeaderSearch extends ReadOperation {
  readonly #core: ClientCore;
  readonly #timer: TimerId;
  #done: ((failure: ClientFailure | undefined) => void) | undefined;

  constructor(
    core: ClientCore,
    { shard, depth }: ShardId,
    delayMs: number,
    done: (failure: ClientFailure | undefined) => void,
  ) {
    super();
    this.kind = ReadKind.scan;
    this.shard = shard;
    this.depth = depth;
    this.hasEnd = true;
    this.#core = core;
    this.#done = done;
    this.#timer = core.ports.timers.set(delayMs, () => {
      this.deadlineMs = core.deadlineMs(TIMEOUT_MS);
      core.submit(this);
    });
  }

  cancel(): void {
    this.#done = undefined;
    this.#core.ports.timers.clear(this.#timer);
    this.#core.giveUp(this, 'aborted', 'the watch has ended');
  }

  settled(): void {
    this.#done?.(this.failure);
  }
}
