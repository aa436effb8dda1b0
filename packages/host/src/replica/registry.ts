import {
  CorruptionError,
  type GroupName,
  groupNameText,
  must,
  prefixEnd,
  type RaftId,
  sameGroup,
  utf8Decode,
  utf8Encode,
} from '@flotilla/base';
import { noFailpoints, type ReplicaRecord, type StateStore, UnreadableStateError } from '@flotilla/ports';
import type { ReplicaPlace } from '@flotilla/wire';
import type { OtherCommits } from '../disk/pending-commits.ts';
import type { HostOptions, HostPorts } from '../host-ports.ts';
import type { HostTuning } from '../tuning.ts';
import { isNewerFormat, isReplicaFault, waitingReason } from './faults.ts';
import {
  brokenKey,
  decodeMeta,
  generationOf,
  generationPrefix,
  groupPrefix,
  MetaEncoder,
  metaKey,
} from './layout.ts';
import { initialMembership } from './membership.ts';
import { hasUsedState, removeOrphanedState } from './orphaned-state.ts';
import { ReplicaRemoval } from './removal.ts';
import { Replica, type ReplicaOptions } from './replica.ts';

const FIRST_GENERATION = 1;
/** More snapshots than any replica is ever sent. */
const UNREADABLE_GENERATIONS = 1_000_000;
const REASON_LENGTH_MAX = 500;

/** The flow control of each Raft core. */
type Gates = Pick<ReplicaOptions, 'gateOf' | 'mayApplyUnstable'>;

/** A replica that is recorded in the log store but could not be opened. */
export interface UnopenedReplica {
  readonly group: GroupName;
  /** 0 if its record is unreadable. */
  readonly raftId: RaftId;
  readonly why: string;
  /** Whether the replica's data has a newer format, and is intact. */
  readonly awaitsUpgrade: boolean;
}

/**
 * Returns the replicas that have been awake since the previous call. The role, log and state of the others
 * are unchanged, so a polling driver can skip them.
 */
export type ReplicaWatch = () => readonly Replica[];

/**
 * Opens, creates, quarantines and removes the replicas of one store. It holds at most one incarnation per
 * gid.
 */
export class ReplicaRegistry {
  readonly budget: { bytes: number } = { bytes: 0 };
  /** Called when a replica wakes or is opened. */
  onAwake: (() => void) | undefined;
  readonly #ports: HostPorts;
  readonly #options: HostOptions;
  readonly #tuning: HostTuning;
  readonly #gates: Gates;
  readonly #commits: OtherCommits;
  readonly #failed: (what: string, cause: Error) => void;
  readonly #replicas = new Map<number, Replica>();
  /** Cached; undefined after a change. */
  #awake: readonly Replica[] | undefined;
  /** For each watch, the replicas that have quiesced since its last call. */
  readonly #unseen: Set<Replica>[] = [];
  readonly #creating = new Map<number, GroupName>();
  readonly #removal: ReplicaRemoval;
  /** Groups whose replica could not be opened, and why. */
  readonly #unopened = new Map<number, UnopenedReplica>();
  #stopped = false;

  constructor(
    ports: HostPorts,
    options: HostOptions,
    tuning: HostTuning,
    gates: Gates,
    commits: OtherCommits,
    failed: (what: string, cause: Error) => void,
  ) {
    this.#gates = gates;
    this.#commits = commits;
    this.#failed = failed;
    this.#ports = ports;
    this.#options = options;
    this.#tuning = tuning;
    this.#removal = new ReplicaRemoval(ports, options, commits.log, failed);
  }

  /** Prevents further writes. */
  stop(): void {
    this.#stopped = true;
    this.#removal.stop();
  }

  all(): Iterable<Replica> {
    return this.#replicas.values();
  }

  /**
   * The replicas that have not quiesced, in the order of `all`. Cached, so that a tick costs nothing per idle
   * group.
   */
  awake(): readonly Replica[] {
    this.#awake ??= [...this.all()].filter(({ quiet }) => !quiet.isQuiesced);
    return this.#awake;
  }

  /**
   * Returns a watch over the replicas that are awake or have not been seen since they quiesced. A watch cannot be
   * closed. Its first call returns all replicas.
   */
  watch(): ReplicaWatch {
    const unseen = new Set([...this.all()].filter(({ quiet }) => quiet.isQuiesced));
    this.#unseen.push(unseen);
    return () => {
      if (unseen.size === 0) return this.awake();
      const replicas = [...this.awake(), ...unseen];
      unseen.clear();
      return replicas;
    };
  }

  #quietChanged(replica: Replica): void {
    this.#awake = undefined;
    for (const unseen of this.#unseen) {
      if (replica.quiet.isQuiesced) unseen.add(replica);
      else unseen.delete(replica);
    }
    if (!replica.quiet.isQuiesced) this.onAwake?.();
  }

  get(gid: number): Replica | undefined {
    return this.#replicas.get(gid);
  }

  find(group: GroupName): Replica | undefined {
    const replica = this.#replicas.get(group.gid);
    return replica !== undefined && sameGroup(replica.group, group) ? replica : undefined;
  }

  unopened(): Iterable<UnopenedReplica> {
    return this.#unopened.values();
  }

  /** Opens all replicas in the log store. Those that fail are logged and listed by `unopened`. */
  openAll(holdBackUntil: number): Replica[] {
    const opened: Replica[] = [];
    const { logStore } = this.#ports;
    const records = logStore.replicas();
    if (removeOrphanedState(this.#ports.stateStore, (group) => this.#nextGeneration(group))) {
      this.#ports.stateStore.commit((failure) => {
        if (failure !== undefined && !this.#stopped) this.#failed('a commit of the state failed', failure);
      });
    }
    for (const group of logStore.damaged()) {
      // If the record is readable, opening the replica fails below with a more specific reason.
      if (records.some((record) => sameGroup(record.group, group))) continue;
      this.#cannotOpen(group, 0, new CorruptionError('its record in the log is corrupt'));
    }
    for (const record of records) {
      if (record.removed) {
        this.#removal.releaseState(record.group, record.generation);
        continue;
      }
      try {
        opened.push(this.#open(record, holdBackUntil));
      } catch (cause) {
        if (!isReplicaFault(cause, this.#options.isReplicaFault)) throw cause;
        this.#cannotOpen(record.group, record.raftId, cause as Error);
      }
    }
    return opened;
  }

  #cannotOpen(group: GroupName, raftId: RaftId, cause: Error): void {
    const why = reasonOf(cause);
    const awaitsUpgrade = isNewerFormat(cause);
    this.#unopened.set(group.gid, { group, raftId, why, awaitsUpgrade });
    const event = awaitsUpgrade ? 'replica-needs-upgrade' : 'replica-quarantined';
    this.#ports.log.log('error', event, { group: groupNameText(group), why });
  }

  #open(record: ReplicaRecord, holdBackUntil: number): Replica {
    const { stateStore, logStore, random } = this.#ports;
    const { group, generation } = record;
    const stored = stateStore.get(metaKey(group, generation));
    if (stored === undefined) {
      throw new CorruptionError(
        `group ${groupNameText(group)}: the state of generation ${generation} is missing`,
      );
    }
    const meta = decodeMeta(stored);
    const broken = stateStore.get(brokenKey(group, generation));
    if (broken !== undefined) throw new CorruptionError(utf8Decode(broken));
    const generationsUsed = highestGeneration(stateStore, group, generation);
    const replica: Replica = new Replica({
      record,
      meta,
      logStore,
      stateStore,
      machines: this.#options.machines,
      annotate: this.#options.annotate,
      random: random.fork(`replica ${groupNameText(group)}`),
      tuning: this.#tuning,
      holdBackUntil,
      generationsUsed,
      budget: this.budget,
      ...this.#gates,
      quietChanged: () => this.#quietChanged(replica),
      failpoints: this.#ports.failpoints ?? noFailpoints,
    });
    this.#releaseStale(replica, generationsUsed);
    this.#replicas.set(group.gid, replica);
    this.#quietChanged(replica);
    return replica;
  }

  /** The highest generation that may hold data of an unopened replica. */
  #generationsOf(group: GroupName): number {
    const { logStore, stateStore } = this.#ports;
    const record = logStore.replicas().find((each) => sameGroup(each.group, group));
    try {
      return highestGeneration(stateStore, group, record?.generation ?? FIRST_GENERATION);
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
      // Corruption hides the real value, so use one that is certainly higher.
      return (record?.generation ?? FIRST_GENERATION) + UNREADABLE_GENERATIONS;
    }
  }

  /** Releases the other generations of a replica, once its current one has been loaded. */
  #releaseStale(replica: Replica, highest: number): void {
    const { group, generation } = replica;
    this.#removal.releaseState(group, generation - 1, replica);
    // Stops at the highest generation: deletion is asynchronous, and a new one may be staged by then.
    const after = prefixEnd(generationPrefix(group, generation));
    const beyond = prefixEnd(generationPrefix(group, highest));
    if (after !== undefined && beyond !== undefined && highest > generation)
      this.#ports.stateStore.release(after, beyond);
  }

  releaseReplacedState(): void {
    this.#removal.releaseKept((group) => this.find(group));
  }

  create(
    group: GroupName,
    raftId: RaftId,
    initialMembers: readonly ReplicaPlace[],
    done: (replica: Replica | undefined, refused: string | undefined) => void,
  ): void {
    const { logStore, stateStore } = this.#ports;
    const name = groupNameText(group);
    const refused = this.#refusal(group, raftId);
    if (refused !== undefined) {
      done(undefined, refused);
      return;
    }
    const generation = this.#nextGeneration(group) ?? FIRST_GENERATION;
    if (hasUsedState(stateStore, group, generation)) {
      const why = `group ${name} has a state but no log: the log may be an older copy`;
      this.#cannotOpen(group, raftId, new CorruptionError(why));
      done(undefined, why);
      return;
    }
    this.#creating.set(group.gid, group);
    const state = initialMembership(initialMembers);
    const start = { index: 0, term: 0, confState: state.confState };
    const record: ReplicaRecord = { group, raftId, generation, start, removed: false };
    // The state comes first: a log without a state looks like data loss, while an orphaned state is harmless.
    stateStore.put(metaKey(group, generation), new MetaEncoder().encode(0, 0, state));
    const onState = (stateFailure: Error | undefined): void => {
      if (this.#stopped) return;
      if (stateFailure !== undefined) {
        this.#failed(`the state of group ${name} could not be created`, stateFailure);
        return;
      }
      const onLog = (logFailure: Error | undefined): void => {
        if (this.#stopped) return;
        if (logFailure !== undefined) {
          this.#failed(`the log of group ${name} could not be created`, logFailure);
          return;
        }
        this.#creating.delete(group.gid);
        let replica: Replica;
        try {
          // A new Raft ID has given no promise, so it may vote immediately.
          replica = this.#open(record, Number.NEGATIVE_INFINITY);
        } catch (cause) {
          if (!isReplicaFault(cause, this.#options.isReplicaFault)) throw cause;
          this.#cannotOpen(group, raftId, cause as Error);
          done(
            undefined,
            `the replica of group ${name} was corrupt immediately after creation: ${reasonOf(cause as Error)}`,
          );
          return;
        }
        done(replica, undefined);
      };
      logStore.commit([{ group, replica: record }], this.#commits.log.track(onLog));
    };
    stateStore.commit(this.#commits.state.track(onState), 'soon');
  }

  /**
   * The first generation of the group's next replica; undefined while a replica exists. It is above those of
   * a removed replica, whose state is deleted asynchronously.
   */
  #nextGeneration(group: GroupName): number | undefined {
    const { logStore } = this.#ports;
    if (logStore.damaged().some((each) => sameGroup(each, group))) return undefined;
    const record = logStore.replicas().find((each) => sameGroup(each.group, group));
    if (record === undefined) return FIRST_GENERATION;
    return record.removed ? record.generation + 1 : undefined;
  }

  /** Returns why a replica with this Raft ID cannot be created here, if it cannot. */
  #refusal(group: GroupName, raftId: RaftId): string | undefined {
    const { logStore } = this.#ports;
    const name = groupNameText(group);
    const former = logStore.replicas().find((record) => sameGroup(record.group, group));
    // A corrupt log counts as an existing replica, even without a readable record.
    if (this.#nextGeneration(group) === undefined || (former !== undefined && former.raftId >= raftId)) {
      return `a replica of group ${name} exists or existed on this store: its raft ids are never used again`;
    }
    const other = (this.#replicas.get(group.gid) ?? this.#unopened.get(group.gid))?.group;
    if (other !== undefined) {
      return `group ${groupNameText(other)} is still here: it must be removed before ${name}`;
    }
    if (this.#removal.has(group.gid)) return `the former group ${group.gid} is being removed`;
    return this.#creating.has(group.gid) ? `a replica of group ${group.gid} is being created` : undefined;
  }

  /**
   * Permanently removes the group's replica, whether opened or not. `lastRaftId` is the highest ID that it
   * may have had, used if its own is unreadable.
   */
  remove(group: GroupName, lastRaftId: RaftId, done: (refused: string | undefined) => void): void {
    const { gid } = group;
    const creating = this.#creating.get(gid);
    if (creating !== undefined && sameGroup(creating, group)) {
      done(`the replica of group ${groupNameText(group)} is being created: retry later`);
      return;
    }
    const replica = this.find(group);
    const unopened = this.#unopened.get(gid);
    if (replica !== undefined) {
      this.#replicas.delete(gid);
      this.#awake = undefined;
      for (const unseen of this.#unseen) unseen.delete(replica);
      replica.broken ??= 'this replica was removed';
      this.#removal.begin(group, replica.raftId, replica.staging.generationsUsed);
    } else if (unopened !== undefined && sameGroup(unopened.group, group)) {
      this.#unopened.delete(gid);
      this.#removal.begin(group, unopened.raftId || lastRaftId, this.#generationsOf(group));
    }
    this.#removal.whenDone(group, () => done(undefined));
  }

  /** Stops a replica without a mark on disk, so that it continues from here after a restart. */
  suspend(replica: Replica, cause: Error): void {
    replica.broken = reasonOf(cause);
    replica.awaitsUpgrade = isNewerFormat(cause);
    const event = replica.awaitsUpgrade ? 'replica-needs-upgrade' : 'replica-suspended';
    this.#ports.log.log('error', event, { group: replica.name, why: replica.broken });
  }

  /**
   * Stops a corrupt replica, in which an entry may be partly applied. If the cause is an unreadable block, the replica returns to
   * its last commit, so that a restart can try again. Otherwise a marker is written in the same transaction, and a restart
   * cannot mistake the state for valid.
   */
  quarantine(replica: Replica, cause: Error): void {
    replica.broken = reasonOf(cause);
    replica.awaitsUpgrade = isNewerFormat(cause);
    const { stateStore } = this.#ports;
    if (cause instanceof UnreadableStateError && stateStore.rollBack !== undefined) {
      const prefix = generationPrefix(replica.group, replica.generation);
      stateStore.rollBack(prefix, must(prefixEnd(prefix), 'no group has the highest id'));
    } else stateStore.put(brokenKey(replica.group, replica.generation), utf8Encode(replica.broken));
    stateStore.commit((failure) => {
      if (failure !== undefined)
        this.#failed(`group ${replica.name} could not be marked as quarantined`, failure);
    }, 'soon');
    this.#ports.log.log('error', 'replica-quarantined', { group: replica.name, why: replica.broken });
  }
}

/** The highest generation under which anything is stored, and at least `lowest`. */
function highestGeneration(stateStore: StateStore, group: GroupName, lowest: number): number {
  let highest = lowest;
  const take = (key: Uint8Array): boolean => {
    highest = Math.max(highest, generationOf(key));
    return false;
  };
  stateStore.scan(generationPrefix(group, lowest), prefixEnd(groupPrefix(group)), take, { reverse: true });
  return highest;
}

/** The reason text, truncated for use in reports. */
function reasonOf(cause: Error): string {
  return (isNewerFormat(cause) ? waitingReason(cause) : cause.message).slice(0, REASON_LENGTH_MAX);
}
