import {
  assert,
  type ConfState,
  type HardState,
  type Message,
  MessageKind,
  type RaftId,
} from '@flotilla/base';
import { confStateProblem } from './confchange/membership.ts';
import { checkConfig, type RaftConfig, RaftStateError } from './config.ts';
import type { Role } from './describe.ts';
import { describeConfState, hex } from './describe.ts';
import { RaftLog } from './log/log.ts';
import type { RaftLogger } from './logger.ts';
import { type Draft, waitsForDurability } from './messages.ts';
import { ReadOnlyQueue } from './read/read-only.ts';
import { Tracker } from './tracker/tracker.ts';

/** A read that may proceed once `index` is applied. */
export interface ReadState {
  readonly index: number;
  readonly context: Uint8Array;
}

/** A read request that waits for the first commit of the term. */
export interface WaitingRead {
  readonly from: RaftId;
  readonly context: Uint8Array;
}

/**
 * The state of one node, shared by the protocol handlers. The role changes only through `becomeFollower`,
 * `becomePreCandidate`, `becomeCandidate` and `becomeLeader` (roles.ts).
 */
export class Core {
  readonly id: RaftId;
  config: RaftConfig;
  readonly logger: RaftLogger | undefined;
  readonly log: RaftLog;
  readonly tracker: Tracker;
  readonly reads: ReadOnlyQueue = new ReadOnlyQueue();

  role: Role = 'follower';
  term = 0;
  /** The candidate this node voted for in `term`; 0 if none. */
  vote: RaftId = 0;
  /** 0 while unknown. */
  leaderId: RaftId = 0;

  /** The target of the current leadership transfer; 0 if none. Proposals are rejected during a transfer. */
  transferee: RaftId = 0;
  /** While a snapshot is pending: the configuration at the host's applied index. */
  confBeforeSnapshot: ConfState | undefined = undefined;
  /** Index of the latest possibly unapplied conf change. No other is accepted until it is applied. */
  pendingConfIndex = 0;
  /** Entries up to this index are committed and contain no unapplied conf change. Avoids rescanning them. */
  scannedIndex = 0;
  /** Leader: index of the empty entry with which its term began. */
  termFirstIndex = 0;
  /** Leader: payload bytes proposed in this term and not applied. */
  uncommittedBytes = 0;

  electionElapsed = 0;
  heartbeatElapsed = 0;
  randomizedElectionTicks = 0;

  /** Reads that may proceed, for the next Ready. */
  readStates: ReadState[] = [];
  /** Leader: reads that arrived before it committed an entry of its term. */
  waitingReads: WaitingRead[] = [];

  /** Messages that may be sent immediately. */
  outbox: Message[] = [];
  /** Messages, including self-addressed ones, that must wait until the current unstable state is durable. */
  outboxAfterAppend: Message[] = [];

  constructor(config: RaftConfig) {
    checkConfig(config);
    const { storage, applied, logger } = config;
    const { hardState, confState } = storage.initialState();
    const first = storage.firstIndex();
    const last = storage.lastIndex();
    checkStored(config, hardState, first, last);
    const problem = confStateProblem(confState);
    if (problem !== undefined)
      throw new RaftStateError(`stored configuration: ${problem}`, { id: config.id });

    this.id = config.id;
    this.config = config;
    this.logger = logger;
    // The stored commit index may lag the applied index because it is persisted less often.
    const committed = Math.max(hardState?.commit ?? 0, applied);
    this.log = new RaftLog(storage, committed, applied, config.committedBytesPerReadyMax, logger);
    this.tracker = new Tracker(config.inflightMessagesMax, config.inflightBytesMax);
    this.tracker.configure(confState, [], last);
    logger?.log('info', () => `${hex(this.id)} switched to configuration ${describeConfState(confState)}`);
    if (hardState !== undefined) {
      this.term = hardState.term;
      this.vote = hardState.vote;
      if (config.readOnly === 'lease-based') this.reads.lease.promise(config.electionTicks);
    }
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /** True if this node may campaign: it is a voter and has no pending snapshot. */
  get promotable(): boolean {
    const self = this.tracker.get(this.id);
    return self !== undefined && !self.isLearner && this.log.unstable.snapshot === undefined;
  }

  /**
   * True if this node is the leader and has committed an entry of its term, so its commit index is current.
   */
  get firstCommitOfTermDone(): boolean {
    return this.role === 'leader' && this.log.committed >= this.termFirstIndex;
  }

  get pastElectionTimeout(): boolean {
    return this.electionElapsed >= this.randomizedElectionTicks;
  }

  randomizeElectionTicks(): void {
    const { electionTicks, random } = this.config;
    const extra = random(electionTicks);
    assert(extra >= 0 && extra < electionTicks, () => `random(${electionTicks}) returned ${extra}`);
    this.randomizedElectionTicks = electionTicks + extra;
  }

  /**
   * Queues a message. The caller sets the term of vote messages. Forwarded proposals and reads have no term
   * because they are valid in any term. All other messages get the current term.
   */
  send(message: Draft): void {
    const { kind } = message;
    if (message.from === 0) message.from = this.id;
    const isVote =
      kind === MessageKind.vote ||
      kind === MessageKind.voteResp ||
      kind === MessageKind.preVote ||
      kind === MessageKind.preVoteResp;
    if (!isVote) {
      assert(message.term === 0, 'the term must be unset when sending a non-vote message');
      if (kind !== MessageKind.prop && kind !== MessageKind.readIndex) message.term = this.term;
    }
    if (waitsForDurability(kind)) {
      this.outboxAfterAppend.push(message);
      return;
    }
    if (kind === MessageKind.timeoutNow) this.reads.lease.giveUp();
    assert(message.to !== this.id, 'only votes and acknowledgements may be self-addressed');
    this.outbox.push(message);
  }
}

function checkStored(
  config: RaftConfig,
  hardState: HardState | undefined,
  first: number,
  last: number,
): void {
  const { id, applied, storage } = config;
  const details = { id, applied, first, last, hardState };
  if (last < first - 1)
    throw new RaftStateError(`the log ends at ${last}, before its first index ${first}`, details);
  if (applied < first - 1) {
    throw new RaftStateError(`applied ${applied}, but the log was compacted up to ${first - 1}`, details);
  }
  if (applied > last) throw new RaftStateError(`applied ${applied}, but the log ends at ${last}`, details);
  if (
    hardState !== undefined &&
    !(Number.isSafeInteger(hardState.term) && Number.isSafeInteger(hardState.commit))
  ) {
    throw new RaftStateError('term and commit index must be safe integers', details);
  }
  if (hardState !== undefined && hardState.commit > last) {
    throw new RaftStateError(`committed ${hardState.commit}, but the log ends at ${last}`, details);
  }
  // A term is persisted before or with its first entry, so a lost term implies a possibly lost vote. An empty
  // log is exempt: a replica just created from a snapshot may have no term yet.
  const term = last < first ? 0 : (storage.term(last) ?? 0);
  if (term > (hardState?.term ?? 0)) {
    throw new RaftStateError(`entry ${last} has term ${term}, but the hard state is older`, details);
  }
}
