import type { GroupName, Prng } from '@flotilla/base';
import type { Host, Proposal } from '@flotilla/host';
import type { SimWorld } from '../world/sim-world.ts';

export interface StepReplayOptions {
  readonly world: SimWorld;
  readonly random: Prng;
  /** Returns the host that leads this incarnation of the group, if any. */
  readonly leaderOf: (group: GroupName) => Host | undefined;
}

/** Fraction of steps that are replayed. */
const CHANCE = 0.05;
const DELAY_MS_MAX = 12_000;

/**
 * Proposes applied steps of moves, splits and tiering again later, as a delayed driver with stale state
 * would. A step whose precondition no longer holds must be a no-op.
 */
export class StepReplay {
  readonly #options: StepReplayOptions;
  #stopped = false;

  constructor(parts: StepReplayOptions) {
    this.#options = parts;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Called when a step is first applied. */
  applied(group: GroupName, entry: Uint8Array): void {
    const { random, world } = this.#options;
    if (this.#stopped || !random.chance(CHANCE)) return;
    const copy = entry.slice();
    world.time.set(random.unit() ** 2 * DELAY_MS_MAX, () => this.#propose(group, copy));
  }

  #propose(group: GroupName, data: Uint8Array): void {
    if (this.#stopped) return;
    const host = this.#options.leaderOf(group);
    const replica = host?.replica(group.gid);
    if (host !== undefined && replica !== undefined) host.propose(replica, new LateStep(data));
  }
}

/** A proposal that ignores its result and keeps its original timestamp. */
class LateStep implements Proposal {
  readonly data: Uint8Array;

  constructor(data: Uint8Array) {
    this.data = data;
  }

  spares(): boolean {
    return true;
  }

  prepare(): void {}

  out(): undefined {}

  applied(): void {}

  refused(): void {}

  lost(): void {}
}
