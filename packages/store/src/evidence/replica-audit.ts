import { equalBytes, type RaftId, type StoreId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import type { ChainStatement, ReplicaPlace, SignedBatch, Statement } from '@flotilla/wire';
import type { ChainHistory } from './chain-history.ts';
import { type AuditContext, Disputes, isFromMember, otherMembers } from './disputes.ts';

/** A store that leaves this many requests unanswered withholds its statements. */
export const UNANSWERED_MAX = 5;
/** A voter that has restarted no longer knows its vote, so the requests must end. */
const VOTE_REQUESTS_MAX = 60;
/** A follower that lags by more than this is catching up. */
const BEHIND_MS = 2_000;

/** How far another member has signed one kind of chain. */
interface Progress {
  /** The last index at which its chain was compared, or can no longer be. */
  signedTo: number;
  /** The index of the first unanswered request. Signing only earlier entries is no answer. */
  owedTo: number;
  /** Requests since it last signed what it owed, counted only when it had the entries. */
  unanswered: number;
}

/** A vote that a member has granted to this replica, or to itself as the leader. */
interface ExpectedVote {
  readonly term: number;
  readonly candidate: RaftId;
  isSigned: boolean;
  unanswered: number;
}

interface Peer {
  readonly applied: Progress;
  /** As the leader of `logTerm`. */
  log: Progress;
  logTerm: number;
  /** The last index at which its applied chain was equal to this replica's. */
  agreedTo: number;
  vote: ExpectedVote | undefined;
}

function noProgress(): Progress {
  return { signedTo: 0, owedTo: 0, unanswered: 0 };
}

/** Obtains the statements of one replica's peers, and compares them with its own chain. */
export class ReplicaAudit {
  readonly replica: Replica;
  readonly history: ChainHistory;
  readonly #context: AuditContext;
  readonly #disputes: Disputes;
  readonly #peers = new Map<RaftId, Peer>();
  /** The applied index in the last three rounds, the earliest first. */
  #requestedTo: readonly number[] = [0, 0, 0];

  constructor(replica: Replica, history: ChainHistory, context: AuditContext) {
    this.replica = replica;
    this.history = history;
    this.#context = context;
    this.#disputes = new Disputes(replica, history, context);
  }

  applied(): void {
    this.history.update();
    this.#disputes.noteLeader();
  }

  /** Whether the member has signed what was requested two rounds ago. */
  isUpToDate(raftId: RaftId): boolean {
    return this.#peer(raftId).applied.signedTo >= (this.#requestedTo[0] ?? 0);
  }

  /** Notes that the member has voted in the current term. Learning that again does not restart the count of requests. */
  expectVote(voter: RaftId, candidate: RaftId): void {
    const peer = this.#peer(voter);
    const { term } = this.replica.raft;
    if (peer.vote?.term !== term) peer.vote = { term, candidate, isSigned: false, unanswered: 0 };
  }

  /**
   * Resets the counts of a store's unanswered requests. The store may return as a new process, which has the full
   * number of rounds to answer.
   */
  disconnected(storeId: StoreId): void {
    for (const [raftId, peer] of this.#peers) {
      if (this.replica.storeOf(raftId) !== storeId) continue;
      peer.applied.unanswered = 0;
      peer.log.unanswered = 0;
      if (peer.vote?.isSigned === false) peer.vote = undefined;
    }
  }

  /** Takes a verified statement about this group. `isNew` is false if the window had it already. */
  receive(statement: Statement, batch: SignedBatch, isNew: boolean): void {
    const { replica } = this;
    if (statement.raftId === replica.raftId || !isFromMember(replica, statement.raftId, batch)) return;
    const peer = this.#peer(statement.raftId);
    if (statement.kind !== 'vote') this.#receiveChain(peer, statement, batch, isNew);
    else {
      const { term, candidate } = statement;
      if (peer.vote?.term === term && peer.vote.candidate === candidate) peer.vote.isSigned = true;
      if (isNew && candidate === replica.raftId)
        for (const { storeId } of otherMembers(replica)) this.#context.outbox.forward(storeId, batch);
    }
  }

  /** Asks the responsive stores for what they have not signed, and adds those that keep ignoring it to `withholding`. */
  round(responsive: ReadonlySet<StoreId>, withholding: Map<StoreId, string>): void {
    const { replica } = this;
    this.#requestedTo = [...this.#requestedTo.slice(1), replica.applied.index];
    for (const raftId of this.#peers.keys())
      if (replica.storeOf(raftId) === undefined) this.#peers.delete(raftId);
    const places = otherMembers(replica).filter(({ storeId }) => responsive.has(storeId));
    for (const place of places) {
      const isLeader = place.raftId === replica.raft.leaderId && replica.broken === undefined;
      if (isLeader) this.expectVote(place.raftId, place.raftId);
      const withheld = [
        this.#requestChain('applied', place),
        isLeader ? this.#requestChain('log', place) : undefined,
        this.#requestVote(place),
      ].find((what) => what !== undefined);
      if (withheld !== undefined)
        withholding.set(place.storeId, `in group ${replica.group.gid}, it does not sign ${withheld}`);
    }
    const agreed = places.map(({ raftId }) => this.#peer(raftId).agreedTo);
    this.#disputes.round(agreed.length === 0 ? 0 : Math.min(...agreed));
  }

  #receiveChain(peer: Peer, statement: ChainStatement, batch: SignedBatch, isNew: boolean): void {
    const { replica, history } = this;
    const { kind, index } = statement;
    if (statement.epoch !== history.epoch) return;
    if (
      kind === 'log' &&
      (statement.raftId !== replica.raft.leaderId || statement.term !== replica.raft.term)
    )
      return;
    const progress = this.#progressOf(peer, kind);
    if (index <= progress.signedTo && !isNew) return;
    const own = history.at(kind, index);
    // Chains cannot be compared while one replica is far behind the other. The later ones cover these entries too.
    const isPassed = own !== undefined || history.isForgotten(index);
    const isAnswer = isPassed || this.#isCatchingUpTo(index);
    if (isAnswer && index >= progress.owedTo) progress.unanswered = 0;
    // A forgotten index counts too, or the member would answer every request with the same fixed index.
    if (isPassed) progress.signedTo = Math.max(progress.signedTo, index);
    if (own === undefined) return;
    const isEqual = equalBytes(own.chain, statement.chain);
    if (isEqual && kind === 'applied') peer.agreedTo = Math.max(peer.agreedTo, index);
    this.#disputes.compared(statement, own.chain, batch);
  }

  #isCatchingUpTo(index: number): boolean {
    const { replica } = this;
    if (index <= replica.applied.index || replica.isLeader || replica.quiet.isQuiesced) return false;
    return replica.stalenessMs(this.#context.now()) > BEHIND_MS;
  }

  /** Like the next method, returns a description of what the member withholds. */
  #requestVote({ raftId, storeId }: ReplicaPlace): string | undefined {
    const { group, raft } = this.replica;
    const { vote } = this.#peer(raftId);
    if (vote?.term !== raft.term || vote.isSigned || vote.unanswered >= VOTE_REQUESTS_MAX) return undefined;
    this.#context.outbox.request(storeId, { kind: 'vote', group, first: 0, last: 0 });
    return vote.unanswered++ >= UNANSWERED_MAX ? `its vote in term ${raft.term}` : undefined;
  }

  #requestChain(kind: ChainStatement['kind'], { raftId, storeId }: ReplicaPlace): string | undefined {
    const { group, raft, isLeader, broken } = this.replica;
    const progress = this.#progressOf(this.#peer(raftId), kind);
    const last = this.history.lastIndex(kind);
    if (progress.signedTo >= last || broken !== undefined) return undefined;
    this.#context.outbox.request(storeId, { kind, group, first: progress.signedTo + 1, last });
    if (progress.unanswered === 0) progress.owedTo = last;
    const hasEntries = isLeader ? raft.matchOf(raftId) >= progress.owedTo : raft.leaderId === raftId;
    // The first request always counts, which fixes what is owed until the member has it.
    if (!hasEntries) progress.unanswered = 1;
    if (!hasEntries || progress.unanswered++ < UNANSWERED_MAX) return undefined;
    return `${kind === 'log' ? 'its log' : 'the entries'} up to index ${progress.owedTo}`;
  }

  #progressOf(peer: Peer, kind: ChainStatement['kind']): Progress {
    const { term } = this.replica.raft;
    if (peer.logTerm !== term) Object.assign(peer, { log: noProgress(), logTerm: term });
    return peer[kind];
  }

  #peer(raftId: RaftId): Peer {
    let peer = this.#peers.get(raftId);
    if (peer === undefined) {
      peer = { applied: noProgress(), log: noProgress(), logTerm: 0, agreedTo: 0, vote: undefined };
      this.#peers.set(raftId, peer);
    }
    return peer;
  }
}
