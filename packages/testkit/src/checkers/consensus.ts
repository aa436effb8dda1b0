import { type GroupName, groupNameText } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { GroupWatch } from './group-watch.ts';
import { ReplicaWatch } from './replica-watch.ts';

/**
 * Checks Raft safety across all groups and replicas. Store observers report what each store writes, syncs,
 * sends and applies. The first event that a correct Raft cannot produce throws a `CheckFailure`.
 */
export class ConsensusChecker {
  readonly #hasher: Hasher;
  readonly #groups = new Map<string, GroupWatch<ReplicaWatch>>();

  constructor(hasher: Hasher) {
    this.#hasher = hasher;
  }

  group(name: GroupName): GroupWatch<ReplicaWatch> {
    const text = groupNameText(name);
    return this.#groups.getOrInsertComputed(text, () => new GroupWatch(name, this.#hasher));
  }

  /** Returns the replica with this Raft ID. An ID is permanently bound to one store. */
  replica(store: string, name: GroupName, raftId: number): ReplicaWatch {
    const group = this.group(name);
    const replica = group.replicas.getOrInsertComputed(raftId, () => new ReplicaWatch(group, store, raftId));
    if (replica.store !== store) {
      group.fail('replica identity', `raft id ${raftId} lives on ${replica.store} and on ${store}`);
    }
    return replica;
  }

  /** All replicas that were ever seen on that store. */
  replicasOn(store: string): readonly ReplicaWatch[] {
    return this.groups().flatMap((group) =>
      [...group.replicas.values()].filter((each) => each.store === store),
    );
  }

  groups(): readonly GroupWatch<ReplicaWatch>[] {
    return [...this.#groups.values()];
  }
}
