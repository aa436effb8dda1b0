import { assert, type ConfState, must, type RaftId, Reader, type StoreId, Writer } from '@flotilla/base';
import { type ConfChange, membersOf } from '@flotilla/raft';
import { type ReplicaPlace, readReplicas, sameReplicas, writeReplicas } from '@flotilla/wire';

/**
 * Metadata of a membership change. It is stored in the entry's context, so all replicas learn it at the same
 * index.
 */
export interface ChangeNote {
  /** Locations of the added members. */
  readonly places: readonly ReplicaPlace[];
  /** ID of the controller's change that this entry completes; 0 for none. */
  readonly settles: number;
}

export function encodeChangeNote({ places, settles }: ChangeNote): Uint8Array {
  const out = new Writer(64);
  out.u53(settles);
  writeReplicas(out, places);
  return out.finish();
}

/** The entry that automatically leaves a joint configuration has an empty context. */
function decodeChangeNote(context: Uint8Array): ChangeNote {
  if (context.length === 0) return { places: [], settles: 0 };
  const from = new Reader(context);
  const settles = from.u53();
  return { settles, places: readReplicas(from) };
}

/** Replicated state: identical on all replicas at the same applied index. */
export interface MembershipState {
  readonly confState: ConfState;
  /** The location of each member, in ascending order of Raft ID. */
  readonly members: readonly ReplicaPlace[];
  /** ID of the controller's latest change that has completed or been cancelled. */
  readonly settledChange: number;
}

/** The membership before a group's first entry. Replicas that are added later start from it too. */
export function initialMembership(initialMembers: readonly ReplicaPlace[]): MembershipState {
  const members = [...initialMembers].sort((left, right) => left.raftId - right.raftId);
  const voters = members.map((place) => place.raftId);
  const confState = { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return { confState, members, settledChange: 0 };
}

/** The members of a group as of one replica's applied index. */
export class Membership {
  #state: MembershipState;
  #places: ReadonlyMap<RaftId, ReplicaPlace> = new Map();
  #fromConfig: readonly ReplicaPlace[];
  #readReplicas: readonly ReplicaPlace[] = [];
  /** Each configuration with its starting index. The first one covers the durable index. */
  readonly #confs: { readonly from: number; readonly confState: ConfState }[];

  constructor(state: MembershipState, appliedIndex: number, fromConfig: readonly ReplicaPlace[] = []) {
    const { confState, members, settledChange } = state;
    this.#state = { confState, members, settledChange };
    this.#fromConfig = fromConfig;
    this.#confs = [{ from: appliedIndex, confState: state.confState }];
    this.#index();
  }

  get state(): MembershipState {
    return this.#state;
  }

  /** Returns the membership after a snapshot was installed. */
  switchedTo(state: MembershipState, appliedIndex: number): Membership {
    const next = new Membership(state, appliedIndex, this.#fromConfig);
    next.#readReplicas = this.#readReplicas;
    return next;
  }

  /**
   * Adds the locations from the newest config. A new or long-disconnected replica may know only former
   * members, and would otherwise reject every current one. The location of a Raft ID never changes, so the
   * two sources cannot conflict.
   */
  learn(places: readonly ReplicaPlace[], readReplicas: readonly ReplicaPlace[] = []): void {
    this.#readReplicas = readReplicas;
    if (sameReplicas(places, this.#fromConfig)) return;
    this.#fromConfig = places;
    this.#index();
  }

  /**
   * Whether the newest config lists the member as a read replica. The log does not distinguish them from learners
   * that are about to vote.
   */
  isReadReplica(raftId: RaftId): boolean {
    return this.#readReplicas.some((place) => place.raftId === raftId);
  }

  placeOf(raftId: RaftId): ReplicaPlace | undefined {
    return this.#places.get(raftId);
  }

  /** Returns the newest member on the store. Older ones remain after disk loss or corruption. */
  raftIdOn(storeId: StoreId): RaftId | undefined {
    return this.#state.members.findLast((place) => place.storeId === storeId)?.raftId;
  }

  /** Records the configuration that the entry at `index` produced. */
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

  /** Returns the configuration at an applied index. The index must not decrease between calls. */
  confAt(index: number): ConfState {
    while ((this.#confs[1]?.from ?? Number.POSITIVE_INFINITY) <= index) this.#confs.shift();
    return must(this.#confs[0], 'there is always a configuration').confState;
  }

  /** Whether the configuration has changed after this index. */
  isNewerThan(index: number): boolean {
    return must(this.#confs.at(-1), 'there is always a configuration').from > index;
  }

  #index(): void {
    this.#places = new Map(
      [...this.#fromConfig, ...this.#state.members].map((place) => [place.raftId, place]),
    );
  }
}

/** A no-op membership change that marks one of the controller's changes as finished. */
export function settlingChange(settles: number): ConfChange {
  // ID 0 makes the operation a no-op. An empty list would mean leaving the joint configuration.
  const changes = [{ kind: 'update' as const, id: 0 }];
  return { transition: 'auto', changes, context: encodeChangeNote({ places: [], settles }) };
}
