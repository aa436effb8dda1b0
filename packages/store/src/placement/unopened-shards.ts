import { type GroupName, groupNameText } from '@flotilla/base';
import type { ShardStatus } from '@flotilla/kv';
import type { ClusterConfig, ConfigSummary } from '@flotilla/wire';
import { isSuperseded } from '../moves/cleanup.ts';

/** Reads the controller's summaries from this config on. The list is empty if the controller is unavailable. */
export type ReadHistory = (from: number, done: (summaries: readonly ConfigSummary[]) => void) => void;

export type HeldShards = readonly Pick<ShardStatus, 'shard' | 'epoch'>[] | 'unknown' | 'pending';

interface Listing {
  readonly config: ClusterConfig;
  /** Whether the controller's history contains that config. */
  history: 'unneeded' | 'needed' | 'same' | 'different';
}

/** Derives the shards of a replica that cannot be opened from the last config that listed its group (docs/internals/placement.md). */
export class UnopenedShards {
  readonly #listings = new Map<string, Listing>();

  listed(group: GroupName, config: ClusterConfig): void {
    this.#listings.set(groupNameText(group), { config, history: 'unneeded' });
  }

  removed(group: GroupName): void {
    this.#listings.delete(groupNameText(group));
  }

  /** `newest` omits the group. After `pending`, `checkHistory` finds the answer. */
  of(group: GroupName, newest: ClusterConfig): HeldShards {
    const listing = this.#listings.get(groupNameText(group));
    if (listing === undefined) return 'unknown';
    const { shards } = listing.config;
    const owned = shards.flatMap(({ owner, epoch }, shard) => (owner === group.gid ? { shard, epoch } : []));
    // A move activates its shard before the config shows the new owner.
    const incoming = shards.flatMap(({ intent, epoch }, shard) =>
      intent?.target === group.gid ? { shard, epoch: epoch + 1 } : [],
    );
    // A cancelled move leaves no later epoch. A controller that knew the move has ended it before it removed the group.
    if (listing.history === 'same' || incoming.every((shard) => isSuperseded(shard, newest))) return owned;
    if (listing.history === 'different') return [...owned, ...incoming];
    listing.history = 'needed';
    return 'pending';
  }

  /** Asks the controller about one pending replica, if there is one. */
  checkHistory(read: ReadHistory, done: (isAnswered: boolean) => void): void {
    const listing = [...this.#listings.values()].find(({ history }) => history === 'needed');
    if (listing === undefined) {
      done(false);
      return;
    }
    const { number, atMs, cause } = listing.config;
    read(number, ([found]) => {
      if (found?.number === number)
        listing.history = found.atMs === atMs && found.cause === cause ? 'same' : 'different';
      done(listing.history !== 'needed');
    });
  }
}
