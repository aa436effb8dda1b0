import { compareBytes, type GroupName, sameGroup } from '@flotilla/base';
import type { LogStore, LogWrite } from '@flotilla/ports';
import type { ConsensusChecker } from '../checkers/consensus.ts';
import type { ContentLedger } from '../checkers/content-ledger.ts';
import type { ReplicaWatch } from '../checkers/replica-watch.ts';
import { DiskLosses } from './disk-losses.ts';
import type { Generation, StateDigests } from './state-digests.ts';
import { hostRecordKey } from './state-keys.ts';

interface Watched {
  readonly group: GroupName;
  readonly watch: ReplicaWatch;
  /** The generation that the log points at. */
  generation: number;
  /**
   * The generation that the log would point at after a crash. Undefined before the replica is durable and
   * after its tombstone is.
   */
  durable: number | undefined;
  /** Pointers that are not durable yet. */
  readonly moved: { readonly commit: number; readonly to: number | undefined }[];
}

/** Reports the activity of one process run of a store to the global checker. */
export class StoreWatch {
  readonly #checker: ConsensusChecker;
  readonly #contents: ContentLedger;
  readonly #store: string;
  readonly #replicas: Watched[] = [];
  readonly #losses: DiskLosses;
  #digests: StateDigests | undefined;

  constructor(
    checker: ConsensusChecker,
    contents: ContentLedger,
    store: string,
    losses: DiskLosses = new DiskLosses(),
  ) {
    this.#checker = checker;
    this.#contents = contents;
    this.#store = store;
    this.#losses = losses;
  }

  find(group: GroupName): ReplicaWatch | undefined {
    return this.#find(group)?.watch;
  }

  /** Checks the log state that survived the crash. Called before the store starts. */
  opens(logStore: LogStore): void {
    const corrupt = logStore.damaged();
    for (const record of logStore.replicas()) {
      // A replica with a corrupt log no longer participates.
      if (corrupt.some((group) => sameGroup(group, record.group))) continue;
      const { group, raftId, start, generation, removed } = record;
      const watch = removed
        ? this.#findTombstoned(group, raftId)
        : this.#checker.replica(this.#store, group, raftId);
      if (watch === undefined) continue;
      const { first, last } = logStore.span(group);
      const entries = last < first ? [] : logStore.entries(group, first, last + 1, Number.MAX_SAFE_INTEGER);
      watch.reopened({ start, hardState: logStore.hardState(group), entries, removed });
      this.#replicas.push({ group, watch, generation, durable: removed ? undefined : generation, moved: [] });
    }
    const present = new Set(this.#replicas.map((replica) => replica.watch));
    for (const watch of this.#checker.replicasOn(this.#store)) {
      if (present.has(watch) || (watch.isBuried && this.#hasSuccessor(watch))) continue;
      if (this.#losses.hasLost(watch.group.group, watch.raftId)) watch.isLost();
      else watch.isGone();
    }
  }

  /** Checks the surviving applied state. Called after {@link opens}. */
  stateOpened(digests: StateDigests): void {
    this.#digests = digests;
    for (const { group, watch, durable } of this.#replicas) {
      // A tombstoned replica may have state that is awaiting deletion.
      const state = durable === undefined ? undefined : digests.find(group.gid, group.incarnation, durable);
      if (this.#losses.hasLost(group, watch.raftId)) watch.stateIsLost();
      watch.restartsFrom(state?.appliedIndex ?? 0);
      if (state !== undefined) this.#compare(watch, state);
    }
    digests.takeDirty();
  }

  logWrites(writes: readonly LogWrite[], commit: number): void {
    for (const write of writes) {
      let found = this.#find(write.group);
      if (write.replica !== undefined) {
        const { raftId, removed } = write.replica;
        if (found !== undefined && !removed && found.watch.raftId !== raftId) {
          this.#replicas.splice(this.#replicas.indexOf(found), 1);
          found = undefined;
        }
        if (found === undefined) {
          const watch = this.#checker.replica(this.#store, write.group, raftId);
          const { generation } = write.replica;
          found = { group: write.group, watch, generation, durable: undefined, moved: [] };
          this.#replicas.push(found);
        }
        found.generation = write.replica.generation;
        found.moved.push({ commit, to: write.replica.removed ? undefined : found.generation });
      }
      found?.watch.writes(write, commit);
      if (found !== undefined && write.replica !== undefined) this.#compareInstalled(found);
    }
  }

  logSynced(commit: number): void {
    for (const found of this.#replicas) {
      found.watch.synced(commit);
      while (found.moved[0] !== undefined && found.moved[0].commit <= commit) {
        found.durable = found.moved.shift()?.to;
      }
    }
  }

  /** Checks that no durable log points into a state range that the store releases. */
  stateReleases(from: Uint8Array, to: Uint8Array): void {
    for (const { group, watch, durable } of this.#replicas) {
      if (durable === undefined) continue;
      const record = hostRecordKey(group, durable);
      if (compareBytes(record, from) < 0 || compareBytes(record, to) >= 0) continue;
      this.#checker
        .group(group)
        .fail('durability', `${watch.name} discards its state of generation ${durable}, which its log needs`);
    }
  }

  /** Compares the transaction's state with other replicas. Call the returned function once it is durable. */
  stateCommits(digests: StateDigests): () => void {
    const applied: [ReplicaWatch, number][] = [];
    for (const state of digests.takeDirty()) {
      const found = this.#find(state);
      if (found === undefined || found.generation !== state.generation || state.appliedIndex === undefined)
        continue;
      this.#compare(found.watch, state);
      applied.push([found.watch, state.appliedIndex]);
    }
    return () => {
      for (const [watch, index] of applied) watch.stateSynced(index);
    };
  }

  /** Checks that newly installed state matches that of other replicas at the same index. */
  #compareInstalled({ group, watch, generation }: Watched): void {
    const state = this.#digests?.find(group.gid, group.incarnation, generation);
    if (state !== undefined) this.#compare(watch, state);
  }

  #compare(watch: ReplicaWatch, state: Generation): void {
    if (state.appliedIndex === undefined || state.appliedIndex === 0 || state.isBroken) return;
    const { high, low } = state.digest();
    watch.group.isAt(watch, state.appliedIndex, high, low);
    for (const { shard, names, sum } of state.takeContents()) {
      this.#contents.isAt(watch.name, shard, names.revision, sum.high, sum.low);
    }
  }

  /**
   * Finds the replica that a tombstone belongs to. The tombstone's ID may be higher if the replica's was
   * unreadable.
   */
  #findTombstoned(group: GroupName, raftId: number): ReplicaWatch | undefined {
    const own = this.#checker.replicasOn(this.#store).filter((watch) => sameGroup(watch.group.group, group));
    const below = own.filter((watch) => watch.raftId <= raftId);
    return below.sort((left, right) => left.raftId - right.raftId).at(-1);
  }

  /** Returns true if a newer replica of the group has replaced the tombstone. */
  #hasSuccessor({ group, raftId }: ReplicaWatch): boolean {
    return this.#replicas.some(
      ({ watch }) => sameGroup(watch.group.group, group.group) && watch.raftId > raftId,
    );
  }

  #find(group: GroupName): Watched | undefined {
    for (const replica of this.#replicas) if (sameGroup(replica.group, group)) return replica;
    return undefined;
  }
}
