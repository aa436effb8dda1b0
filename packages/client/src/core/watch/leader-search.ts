import { shardField } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import type { ClientFailure } from '../failure.ts';
import type { ShardId } from '../routing/routes.ts';
import { ShardProbe } from '../routing/shard-probe.ts';

const TIMEOUT_MS = 2_000;

type Done = (failure: ClientFailure | undefined) => void;

/**
 * Finds the leaders that serve shards, so that polls need no routing of their own. The searches for one shard share a probe,
 * because thousands of watches lose their leader at the same time.
 */
export class LeaderSearches {
  readonly #core: ClientCore;
  readonly #waiting = new Map<number, Set<Done>>();

  constructor(core: ClientCore) {
    this.#core = core;
  }

  /** Starts a search after a delay. Returns a function that cancels it. */
  start(id: ShardId, delayMs: number, done: Done): () => void {
    const { timers } = this.#core.ports;
    let waiting: Set<Done> | undefined;
    const timer = timers.set(delayMs, () => {
      const running = this.#waiting.get(shardField(id));
      waiting = (running ?? new Set<Done>()).add(done);
      if (running === undefined) this.#probe(id, waiting);
    });
    return () => {
      timers.clear(timer);
      waiting?.delete(done);
    };
  }

  #probe(id: ShardId, waiting: Set<Done>): void {
    this.#waiting.set(shardField(id), waiting);
    const probe = new ShardProbe(id, (failure) => {
      this.#waiting.delete(shardField(id));
      // The leader of a closed shard has responded, and may have further events.
      for (const done of waiting) done(failure?.code === 'cluster-closed' ? undefined : failure);
    });
    probe.waitsWhileClosed = false;
    probe.deadlineMs = this.#core.deadlineMs(TIMEOUT_MS);
    this.#core.submit(probe);
  }
}
