import { assert, type ConfState, must, type RaftId, Reader, type StoreId, Writer } from '@flotilla/base';
import { type ConfChange, membersOf } from '@flotilla/raft';
import { type ReplicaPlace, readReplicas, sameReplicas, writeReplicas } from '@flotilla/wire';

/**
 * What an entry that changes the members of a group says besides the raft ids: it is written into the change's
 * context, so that all replicas learn it at the same index.
 */
export interface ChangeNote {
  /** Where those run that come in. */
  readonly places: readonly ReplicaPlace[];
  /** Number of the ordered change that is over with this entry; 0 for none. */
  readonly settles: number;
}

export function encodeChangeNote({ places, settles }: ChangeNote): Uint8Array {
  const out = new Writer(64);
  out.u53(settles);
  writeReplicas(out, places);
  return out.finish();
}

/** Leaders leave a joint configuration by themselves, and write nothing into that. */
function decodeChangeNote(context: Uint8Array): ChangeNote {
  if (context.length === 0) return { places: [], settles: 0 };
  const from = new Reader(context);
  const settles = from.u53();
  return { settles, places: readReplicas(from) };
}

/** Part of the replicated state: equal on all replicas that have applied the same. */
export interface MembershipState {
  readonly confState: ConfState;
  /** Where each member of the configuration runs; ascending raft ids. */
  readonly members: readonly ReplicaPlace[];
  /** Number of the newest ordered change that is over, however it ended: nothing is done for it any more. */
  readonly settledChange: number;
}

/** The state of a group before its first entry, on every replica that it ever has. */
export function foundingState(founders: readonly ReplicaPlace[]): MembershipState {
  const members = [...founders].sort((left, right) => left.raftId - right.raftId);
  const voters = members.map((place) => place.raftId);
  const confState = { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return { confState, members, settledChange: 0 };
}

/** Who belongs to the group of one replica, as of what that has applied. */
export class Membership {
  #state: MembershipState;
  #places: ReadonlyMap<RaftId, ReplicaPlace> = new Map();
  #told: readonly ReplicaPlace[];
  /** From which index on each configuration holds; the first one covers what is durable. */
  readonly #confs: { readonly from: number; readonly confState: ConfState }[];

  constructor(state: MembershipState, appliedIndex: number, told: readonly ReplicaPlace[] = []) {
    const { confState, members, settledChange } = state;
    this.#state = { confState, members, settledChange };
    this.#told = told;
    this.#confs = [{ from: appliedIndex, confState: state.confState }];
    this.#index();
  }

  get state(): MembershipState {
    return this.#state;
  }

  /** The same group after a snapshot brought another state. */
  switchedTo(state: MembershipState, appliedIndex: number): Membership {
    return new Membership(state, appliedIndex, this.#told);
  }

  /**
   * Takes the places that the newest config names. A replica that is new, or was away for long, knows only members
   * that may all be gone, and would hear nobody who could tell it more. A raft id has one place for ever, so the two
   * sources cannot contradict each other.
   */
  learn(places: readonly ReplicaPlace[]): void {
    if (sameReplicas(places, this.#told)) return;
    this.#told = places;
    this.#index();
  }

  placeOf(raftId: RaftId): ReplicaPlace | undefined {
    return this.#places.get(raftId);
  }

  /** The newest if there are several: the others are what a lost disk or damaged data left behind. */
  raftIdOn(storeId: StoreId): RaftId | undefined {
    return this.#state.members.findLast((place) => place.storeId === storeId)?.raftId;
  }

  /** The entry at `index` was applied, and made this configuration. */
  apply(index: number, change: ConfChange, confState: ConfState): void {
    const { places, settles } = decodeChangeNote(change.context);
    const known = new Map([...this.#state.members, ...places].map((place) => [place.raftId, place]));
    const members = membersOf(confState).map((id) => must(known.get(id), () => `member ${id} has a place`));
    const { settledChange } = this.#state;
    assert(settles === 0 || settles > settledChange, () => `change ${settles} after ${settledChange}`);
    this.#state = { confState, members, settledChange: Math.max(settles, settledChange) };
    this.#confs.push({ from: index, confState });
    this.#index();
  }

  /** The configuration as of an index that is applied, and not below one that was asked for before. */
  confAt(index: number): ConfState {
    while ((this.#confs[1]?.from ?? Number.POSITIVE_INFINITY) <= index) this.#confs.shift();
    return must(this.#confs[0], 'there is always a configuration').confState;
  }

  /** Whether the configuration has changed after this index. */
  isNewerThan(index: number): boolean {
    return must(this.#confs.at(-1), 'there is always a configuration').from > index;
  }

  #index(): void {
    this.#places = new Map([...this.#told, ...this.#state.members].map((place) => [place.raftId, place]));
  }
}

/** An entry without an operation: it only tells that an ordered change is over. */
export function settlingChange(settles: number): ConfChange {
  // Id 0 stands for an operation that was crossed out; no operation at all would leave a joint configuration.
  const changes = [{ kind: 'update' as const, id: 0 }];
  return { transition: 'auto', changes, context: encodeChangeNote({ places: [], settles }) };
}
