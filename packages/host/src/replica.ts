import {
  assert,
  type ConfState,
  type Entry,
  EntryKind,
  Fifo,
  type GroupName,
  groupNameText,
  type Message,
  MessageKind,
  type RaftId,
  type SnapshotMeta,
  type StoreId,
} from '@flotilla/base';
import type { LogStore, Random, RareBranches, ReplicaRecord, StateStore } from '@flotilla/ports';
import { type AppendGate, decodeConfChange, RaftNode, type RaftStorage } from '@flotilla/raft';
import type { ReplicaPlace } from '@flotilla/wire';
import { BeatAge, BeatAnswers } from './beat-age.ts';
import { CommitTrail } from './commit-trail.ts';
import { MetaEncoder, machinePrefix, metaKey, type ReplicaMeta } from './layout.ts';
import { LeaderLease, VotePromise } from './lease.ts';
import type { GroupMachine, MachineFactory, Proposal, Refusal } from './machine.ts';
import { Membership } from './membership.ts';
import { Quiet } from './quiescence.ts';
import { ReadQueue } from './read-queue.ts';
import type { HostTuning } from './tuning.ts';
import { Sighting } from './witness.ts';

/** A proposal that is in the log and waits to be applied. */
interface Pending {
  readonly index: number;
  readonly term: number;
  readonly proposal: Proposal;
}

/** Where an append began, whether the one before began there too, when it left, and how long the same one waits. */
interface LastAppend {
  readonly term: number;
  readonly index: number;
  readonly isRepeat: boolean;
  readonly at: number;
  readonly restMs: number;
}

/** What a core is short of that takes no proposals. */
const shortageOf = { overloaded: 'group-uncommitted', transferring: 'leader-transfer' } as const;

/** A snapshot whose content lies complete and durable under a generation that nothing points at yet. */
export interface StagedSnapshot {
  readonly meta: SnapshotMeta;
  readonly generation: number;
}

export interface ReplicaParts {
  readonly record: ReplicaRecord;
  readonly meta: ReplicaMeta;
  readonly logStore: LogStore;
  readonly stateStore: StateStore;
  readonly machines: MachineFactory;
  readonly random: Random;
  readonly tuning: HostTuning;
  readonly holdBackUntil: number;
  readonly generationsUsed: number;
  /** Bytes proposed and not applied, all groups of the store together. */
  readonly budget: { bytes: number };
  readonly gateOf: (replica: Replica) => AppendGate;
  readonly quietChanged: () => void;
  readonly rare: RareBranches;
}

/**
 * One replica of one group: its Raft core, its state machine, and what waits for either. The host calls it;
 * it sends nothing and commits nothing by itself.
 */
export class Replica {
  readonly group: GroupName;
  readonly raftId: RaftId;
  readonly raft: RaftNode;
  readonly promise: VotePromise;
  readonly lease: LeaderLease = new LeaderLease();
  readonly trail: CommitTrail;
  readonly reads: ReadQueue;
  readonly seen: Sighting = new Sighting();
  readonly quiet: Quiet;
  /** Storage work of kind apply, in order. */
  readonly applyQueue: Message[] = [];
  /** Proposals that no core has taken yet. */
  readonly waiting: Proposal[] = [];
  waitingBytes = 0;

  machine: GroupMachine;
  generation: number;
  generationsUsed: number;
  staged: StagedSnapshot | undefined;
  /** The core took the staged snapshot; its log commit is under way. */
  installing = false;
  /** The machine answers for all that is applied; a crash takes what lies behind `durableIndex`. */
  applied: { index: number; term: number };
  durableIndex: number;
  /** Time spent on applying since the replica was opened, ms; for load reports. */
  applyMs = 0;
  membership: Membership;
  /** Why this replica takes part in nothing any more. */
  broken: string | undefined;
  /** The last beat that this replica promised for: its round is echoed to that leader of that term only. */
  echo = { to: 0, term: 0, round: 0 };
  readonly beatAge: BeatAge = new BeatAge();
  /** The leader wants this replica to lead; it has to apply something first. `lastIndex`: of its log as the order came. */
  takeover: { readonly order: Message; readonly lastIndex: number } | undefined;
  /** The last attempt to hand the leadership of a term to each follower: how long no other follows, and until when. */
  readonly handOverRests: Map<RaftId, { term: number; restMs: number; until: number }> = new Map();
  /** When each follower was last sent an append without entries. */
  readonly notifiedAt: Map<RaftId, number> = new Map();
  /** The last append with entries to each follower. */
  readonly appendedAt: Map<RaftId, LastAppend> = new Map();
  /** Members that this leader sent a snapshot, and its bytes so far, until they have what came after it. */
  readonly catchingUp: Map<RaftId, number> = new Map();
  /** Members whose snapshot was refused or in vain: how long each is left alone, and until when. */
  readonly snapshotRests: Map<RaftId, { readonly restMs: number; readonly until: number }> = new Map();
  /** When to pre-campaign because the leader's store went away; undefined when it did not. */
  campaignAt: number | undefined;
  /** When to forget that leader; its promise must have ended. */
  forgetAt: number | undefined;
  refusalsLeft = 2;
  /** Until when the own pre-campaign stands back behind that of another voter. */
  yieldsUntil = 0;
  wasLeader = false;
  ledTerm = 0;
  /** A commit index that is worth writing with the next commit, not a commit of its own. */
  lazyHardState: { term: number; vote: RaftId; commit: number } | undefined;

  readonly #answers = new Map<RaftId, BeatAnswers>();
  /** What was committed at some moment, until it is applied; then the state is known complete up to that moment. */
  #leaderCommit = { index: 0, at: Number.NEGATIVE_INFINITY };
  #freshAt: number = Number.NEGATIVE_INFINITY;

  readonly #parts: ReplicaParts;
  readonly #metaEncoder = new MetaEncoder();
  readonly #pending: Fifo<Pending> = new Fifo();

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
    this.quiet = new Quiet(parts.quietChanged);
    this.group = parts.record.group;
    this.raftId = parts.record.raftId;
    this.generation = parts.record.generation;
    this.generationsUsed = parts.generationsUsed;
    this.applied = { index: parts.meta.appliedIndex, term: parts.meta.appliedTerm };
    this.durableIndex = parts.meta.appliedIndex;
    this.membership = new Membership(parts.meta, this.applied.index);
    this.promise = new VotePromise(parts.holdBackUntil);
    this.reads = new ReadQueue(this.raftId, parts.random.fork('reads'));
    const tuning = parts.tuning;
    const random = parts.random.fork('election');
    this.raft = new RaftNode({
      id: this.raftId,
      storage: this.#storage(),
      applied: this.applied.index,
      electionTicks: Math.round(tuning.electionMs / tuning.heartbeatMs),
      heartbeatTicks: 1,
      asyncStorageWrites: true,
      preVote: true,
      checkQuorum: true,
      readOnly: 'safe',
      stepDownOnRemoval: true,
      disableProposalForwarding: true,
      disableConfChangeValidation: false,
      messageBytesMax: tuning.messageBytesMax,
      committedBytesPerReadyMax: tuning.applyBytesPerTurn,
      uncommittedBytesMax: tuning.groupUncommittedBytesMax,
      inflightMessagesMax: tuning.inflightMessagesMax,
      inflightBytesMax: tuning.inflightBytesMax,
      gate: parts.gateOf(this),
      random: (limit) => random.below(limit),
    });
    this.trail = new CommitTrail(this.raft, tuning);
    this.machine = this.#openMachine();
  }

  /** The configuration as of what is applied here. */
  get confState(): ConfState {
    return this.membership.state.confState;
  }

  /** Where its members run. */
  get members(): readonly ReplicaPlace[] {
    return this.membership.state.members;
  }

  /** A replica that broke leads nothing, whatever its core says: nobody asks that any more. */
  get isLeader(): boolean {
    return this.broken === undefined && this.raft.role === 'leader';
  }

  /** A leader serves once everything from before its term is applied: its stamps and reads rest on that. */
  get isServing(): boolean {
    return this.isLeader && this.raft.firstCommitOfTermDone && this.applied.term === this.raft.term;
  }

  /** Nobody else votes in this group, so there is nobody to promise anything to. */
  get isAlone(): boolean {
    const { voters, votersOutgoing } = this.confState;
    return votersOutgoing.length === 0 && voters.length === 1 && voters[0] === this.raftId;
  }

  get name(): string {
    return groupNameText(this.group);
  }

  storeOf(raftId: RaftId): StoreId | undefined {
    return this.membership.placeOf(raftId)?.storeId;
  }

  /** Undefined also for a quarantined replica, which hears of no election any more. */
  leaderStore(): StoreId | undefined {
    const isKnown = this.broken === undefined && this.raft.leaderId !== 0;
    return isKnown ? this.storeOf(this.raft.leaderId) : undefined;
  }

  /** Rank among the other voters of the leader that went away, by raft id: who asks first. */
  failoverRank(gone: RaftId): number {
    const others = this.confState.voters.filter((id) => id !== gone);
    return Math.max(0, others.indexOf(this.raftId));
  }

  voterSets(): readonly (readonly RaftId[])[] {
    return [this.confState.voters, this.confState.votersOutgoing];
  }

  noteLeaderCommit(index: number, at: number): void {
    this.#settleFreshness();
    // An older beat that is not reached yet stays: a newer one would push its own arrival out for ever.
    if (this.#leaderCommit.index <= this.applied.index) this.#leaderCommit = { index, at };
    this.#settleFreshness();
  }

  #settleFreshness(): void {
    if (this.#leaderCommit.index > this.applied.index) return;
    this.#freshAt = Math.max(this.#freshAt, this.#leaderCommit.at);
  }

  /** How old this replica's state may be at most, ms, by the own clock alone. */
  stalenessMs(now: number): number {
    this.noteOwnCommit(now);
    this.#settleFreshness();
    return Math.max(0, now - this.#freshAt);
  }

  /** A leader is no fresher than what it has applied: followers may commit, and show, what its own disk still lacks. */
  noteOwnCommit(now: number): void {
    if (!this.isServing) return;
    this.noteLeaderCommit(this.raft.commitIndex, this.heardStamp(now));
  }

  /** Of the newest round that a quorum has answered to this leader: at that moment nobody else led. */
  heardStamp(now: number): number {
    return this.lease.heardStamp(this.raftId, now, this.voterSets());
  }

  /** What this leader has heard of a follower. */
  answersOf(follower: RaftId): BeatAnswers {
    const answers = this.#answers.get(follower) ?? new BeatAnswers();
    this.#answers.set(follower, answers);
    return answers;
  }

  /** Takes a proposal into the next batch; its bytes count from here on until its fate is known. */
  enqueue(proposal: Proposal): void {
    this.waiting.push(proposal);
    this.waitingBytes += proposal.data.length;
    this.#parts.budget.bytes += proposal.data.length;
  }

  /** Puts what waits into the log of a leader that may propose. */
  proposeWaiting(): void {
    if (this.waiting.length === 0) return;
    const batch = this.waiting.splice(0, this.#parts.rare.take('propose-one') ? 1 : this.waiting.length);
    let bytes = 0;
    for (const { data } of batch) bytes += data.length;
    this.waitingBytes -= bytes;
    const outcome = this.#propose(batch, bytes);
    if (!outcome.accepted) {
      this.#parts.budget.bytes -= bytes;
      const { reason } = outcome;
      const what = `group ${this.group.gid} is ${reason}`;
      const refusal: Refusal =
        reason === 'overloaded' || reason === 'transferring'
          ? { kind: 'overloaded', shortage: shortageOf[reason], retryAfterMs: 50, what }
          : { kind: 'not-leader' };
      for (const proposal of batch) proposal.refused(refusal);
      return;
    }
    const first = outcome.index - batch.length + 1;
    batch.forEach((proposal, at) => {
      this.#pending.push({ index: first + at, term: outcome.term, proposal });
    });
  }

  #propose(batch: readonly Proposal[], bytes: number): ReturnType<RaftNode['propose']> {
    try {
      for (const proposal of batch) proposal.prepare();
      return this.raft.propose(batch.map((proposal) => proposal.data));
    } catch (cause) {
      // The core met damage as it read for a follower. The batch neither waits nor is pending: nobody else would end it.
      this.#parts.budget.bytes -= bytes;
      for (const proposal of batch) proposal.lost();
      throw cause;
    }
  }

  refuseWaiting(): void {
    if (this.waiting.length === 0) return;
    this.#parts.budget.bytes -= this.waitingBytes;
    this.waitingBytes = 0;
    for (const proposal of this.waiting.splice(0)) proposal.refused({ kind: 'not-leader' });
  }

  /** Leadership ended: what was proposed may still be committed by the next leader, nobody here can say. */
  losePending(): void {
    for (const pending of this.#pending.takeAll()) {
      this.#parts.budget.bytes -= pending.proposal.data.length;
      pending.proposal.lost();
    }
  }

  #takePending(index: number, term: number): Proposal | undefined {
    for (let head = this.#pending.peek(); head !== undefined; head = this.#pending.peek()) {
      if (head.index > index) return undefined;
      this.#pending.shift();
      this.#parts.budget.bytes -= head.proposal.data.length;
      if (head.index === index && head.term === term) return head.proposal;
      head.proposal.lost();
    }
    return undefined;
  }

  /** Applies one committed entry. */
  applyEntry(entry: Entry): void {
    assert(entry.index === this.applied.index + 1, () => {
      return `group ${this.name}: entry ${entry.index} follows applied index ${this.applied.index}`;
    });
    let proposal: Proposal | undefined;
    if (entry.kind !== EntryKind.normal) this.#applyConfChange(entry);
    else if (entry.data.length > 0) proposal = this.#applyCommand(entry);
    this.applied = { index: entry.index, term: entry.term };
    // Last: whoever hears of it may end the state transaction, and that says up to where it is applied.
    proposal?.applied(entry.index);
  }

  /** Returns the proposal that it came from, if somebody waits for it here. */
  #applyCommand(entry: Entry): Proposal | undefined {
    const proposal = this.#takePending(entry.index, entry.term);
    try {
      this.machine.apply(entry.index, entry.data, proposal?.out());
    } catch (cause) {
      // It is committed: other replicas apply it. Whoever waits here must not wait for ever.
      proposal?.lost();
      throw cause;
    }
    return proposal;
  }

  #applyConfChange(entry: Entry): void {
    const change = decodeConfChange(entry.data);
    this.membership.apply(entry.index, change, this.raft.applyConfChange(change));
  }

  /** Work waits until what is applied is durable. A snapshot shows what is durable, and must name the member that gets it. */
  get awaitsDurable(): boolean {
    return this.machine.awaitsDurable === true || this.membership.isNewerThan(this.durableIndex);
  }

  /** Writes memory and the host's record into the open transaction of the state store. */
  flush(): void {
    this.machine.flush();
    this.#parts.stateStore.put(
      metaKey(this.group, this.generation),
      this.#metaEncoder.encode(this.applied.index, this.applied.term, this.membership.state),
    );
  }

  /** The log points at the staged generation now: the old state is nobody's any more. */
  switchTo(staged: StagedSnapshot, meta: ReplicaMeta): void {
    this.losePending();
    this.generation = staged.generation;
    this.staged = undefined;
    this.installing = false;
    this.applied = { index: meta.appliedIndex, term: meta.appliedTerm };
    this.durableIndex = meta.appliedIndex;
    this.membership = this.membership.switchedTo(meta, meta.appliedIndex);
    this.machine = this.#openMachine();
  }

  /** What is opened was made durable before: by an earlier life, or as a staged snapshot. */
  #openMachine(): GroupMachine {
    const machine = this.#parts.machines(this.group, machinePrefix(this.group, this.generation));
    machine.load();
    machine.durable(this.applied.index);
    return machine;
  }

  record(generation: number, start: ReplicaRecord['start']): ReplicaRecord {
    return { group: this.group, raftId: this.raftId, generation, start, removed: false };
  }

  /** True for kinds after which a leader of the message's term has been heard. */
  isFromLeader(message: Message): boolean {
    return (
      (message.kind === MessageKind.app ||
        message.kind === MessageKind.heartbeat ||
        message.kind === MessageKind.snap) &&
      message.term === this.raft.term &&
      message.from === this.raft.leaderId
    );
  }

  #storage(): RaftStorage {
    const { logStore, rare } = this.#parts;
    const group = this.group;
    return {
      initialState: () => ({ hardState: logStore.hardState(group), confState: this.confState }),
      firstIndex: () => logStore.span(group).first,
      lastIndex: () => logStore.span(group).last,
      term: (index) => logStore.term(group, index),
      entries: (lo, hi, bytesMax) =>
        logStore.entries(group, lo, hi, rare.take('log-page-of-one') ? 0 : bytesMax),
      snapshot: () => this.#snapshotMeta(),
    };
  }

  /** Where a stream that begins now would stand: at what the state store has made durable, or later. */
  #snapshotMeta(): SnapshotMeta | undefined {
    const term = this.#parts.logStore.term(this.group, this.durableIndex);
    if (this.durableIndex === 0 || term === undefined) return undefined;
    return {
      index: this.durableIndex,
      term,
      confState: this.membership.confAt(this.durableIndex),
      data: new Uint8Array(0),
    };
  }
}
