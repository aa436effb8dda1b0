import { type Entry, EntryKind, type GroupName, groupNameText, sameGroup } from '@flotilla/base';
import { ControllerGroup } from '@flotilla/controller';
import { hostTuning, type Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { ENTRY_HEAD_BYTES, EntryBody, MoveStep } from '@flotilla/wire';
import { CheckFailure } from './checkers/failure.ts';
import type { StubChange } from './tiering/stub-changes.ts';
import { marksOf, stateOf } from './world/applied-state.ts';
import type { RecordChange } from './world/record-changes.ts';
import type { SimStore } from './world/sim-store.ts';
import type { SimWorld } from './world/sim-world.ts';

const NOTHING = new Uint8Array(0);

/**
 * Observes every applied entry. The first replica to apply an index defines the log content there, and no
 * other replica may then hold a valid lease with a lower commit index.
 */
export class EntryWatch {
  readonly #world: SimWorld;
  readonly #stores: () => readonly SimStore[];
  /** The highest applied index of each group. */
  readonly #furthest = new Map<string, number>();
  /** Called for each move step or membership change, on every replica that applies it. */
  onStep: (store: SimStore, step: MoveStep | 'members', asLeader: boolean) => void = () => {};
  /** Called once for each entry that contains a step of a move, a split or tiering. */
  onFirst: (group: GroupName, entry: Uint8Array) => void = () => {};

  constructor(world: SimWorld, stores: () => readonly SimStore[]) {
    this.#world = world;
    this.#stores = stores;
  }

  applied(
    store: SimStore,
    replica: Replica,
    entry: Entry,
    records: readonly RecordChange[],
    stubs: readonly StubChange[],
  ): void {
    const data = entry.kind === EntryKind.normal ? entry.data : NOTHING;
    const { machine, group } = replica;
    if (entry.kind !== EntryKind.normal) this.onStep(store, 'members', replica.isLeader);
    if (machine instanceof DataGroup) {
      const isFirst = this.#world.moves.applied(group, entry.index, data, stateOf(machine));
      if (isFirst) this.#checkReferences(group, machine, data, stubs);
      // The faults that wait for a freeze also hit the steps of a range's split.
      if (data[1] === EntryBody.split && this.#world.configs.newest?.extensions?.split !== undefined)
        this.onStep(store, MoveStep.freeze, replica.isLeader);
      if (data[1] === EntryBody.move) {
        this.onStep(store, stepOf(data), replica.isLeader);
        if (isFirst) this.onFirst(group, data);
      } else if (isFirst && (data[1] === EntryBody.split || data[1] === EntryBody.tier)) {
        this.onFirst(group, data);
      } else if (isFirst) {
        // The others are repetitions in the halves of an open split.
        const served = records.filter(
          ({ shard, generation }) => machine.shard(shard)?.generation === generation,
        );
        for (const listener of this.#world.recordListeners) for (const change of served) listener(change);
      }
    }
    const name = groupNameText(group);
    if (entry.index <= (this.#furthest.get(name) ?? 0)) return;
    this.#furthest.set(name, entry.index);
    if (machine instanceof ControllerGroup) this.#world.configs.decided(machine.config);
    this.#checkLeases(store, replica, entry.index);
  }

  #checkReferences(
    group: GroupName,
    machine: DataGroup,
    data: Uint8Array,
    stubs: readonly StubChange[],
  ): void {
    const { references } = this.#world;
    if (stubs.length > 0 || references.hasImages) {
      references.applied(group, stubs, marksOf(machine));
      references.expectInTime(stubs, machine.lastStamp);
    }
    const isActivation = data[1] === EntryBody.move && stepOf(data) === MoveStep.activate;
    if (isActivation || data[1] === EntryBody.split) references.switched();
  }

  /**
   * Checks the lease holders of a group. A lease holder serves reads locally, so its commit index must cover every
   * entry applied anywhere.
   */
  #checkLeases(store: SimStore, replica: Replica, index: number): void {
    for (const other of this.#stores()) {
      const rival = other === store ? undefined : other.node?.host.replica(replica.group.gid);
      if (rival === undefined || !sameGroup(rival.group, replica.group) || !rival.isServing) continue;
      const now = other.clock.monoMs();
      const stamp = rival.lease.quorumStamp(rival.raftId, now, rival.voterSets());
      if (now - stamp >= hostTuning.leaseMs || rival.raft.commitIndex >= index) continue;
      // A suspended clock under-reports elapsed time. The host must detect that; otherwise the history shows
      // stale reads.
      if (other.clock.standsStill || stamp <= other.clock.wokeMs) continue;
      throw new CheckFailure(
        'leases',
        `group ${replica.name}: ${other.id} holds a leader lease at commit index ${rival.raft.commitIndex}, ` +
          `while ${store.id} has applied entry ${index}`,
      );
    }
  }
}

/** The first byte of an entry's body, which has no refusal bits before it. */
function stepOf(entry: Uint8Array): MoveStep {
  return entry[ENTRY_HEAD_BYTES] as MoveStep;
}
