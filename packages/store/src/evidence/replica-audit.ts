import type { RaftId, StoreId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { LAST_VOTES, type ReplicaPlace, type SignedBatch, type Statement } from '@flotilla/wire';
import { type AuditContext, Disputes, isFromMember, otherMembers } from './disputes.ts';
import type { EntryDigests } from './entry-digests.ts';

/** A store that leaves this many requests unanswered withholds its statements. */
const UNANSWERED_MAX = 5;
/** A voter that has restarted no longer knows its vote, so the requests must end. */
const VOTE_REQUESTS_MAX = 60;

/** What another member has signed, and still has to. */
interface Peer {
  /** Its statements cover the entries up to this index. */
  coveredTo: number;
  /** The entries that it had at the first unanswered request end here. Signing only a part of them is no answer. */
  owedTo: number;
  /** Requests since it last signed what it owed, counted only when it had the entries. */
  unanswered: number;
  /** A vote that it has granted to this replica and not signed. */
  vote: { readonly term: number; unanswered: number } | undefined;
}

/** Obtains the statements of one replica's peers, and compares them with the entries that it applied. */
export class ReplicaAudit {
  readonly replica: Replica;
  readonly digests: EntryDigests;
  readonly #context: AuditContext;
  readonly #disputes: Disputes;
  readonly #peers = new Map<RaftId, Peer>();
  /** The last applied index in the last two rounds, the earlier one first. */
  #requestedTo: readonly [number, number] = [0, 0];

  constructor(replica: Replica, digests: EntryDigests, context: AuditContext) {
    this.replica = replica;
    this.digests = digests;
    this.#context = context;
    this.#disputes = new Disputes(replica, digests, context);
  }

  /** Whether the member has signed what the last round but one asked for. */
  isUpToDate(raftId: RaftId): boolean {
    return (this.#peers.get(raftId)?.coveredTo ?? 0) >= this.#requestedTo[0];
  }

  expectVote(voter: RaftId, term: number): void {
    this.#peer(voter).vote = { term, unanswered: 0 };
  }

  /** The store may return as a new process, which has the full number of rounds to answer. */
  disconnected(storeId: StoreId): void {
    for (const [raftId, peer] of this.#peers) {
      if (this.replica.storeOf(raftId) !== storeId) continue;
      peer.unanswered = 0;
      peer.vote = undefined;
    }
  }

  /** Takes a verified statement about this group. `isNew` is false if the window had it already. */
  receive(statement: Statement, batch: SignedBatch, isNew: boolean): void {
    const { replica } = this;
    if (statement.raftId === replica.raftId || !isFromMember(replica, statement.raftId, batch)) return;
    const peer = this.#peer(statement.raftId);
    if (statement.kind === 'vote') {
      if (statement.candidate !== replica.raftId) return;
      if (peer.vote?.term === statement.term) peer.vote = undefined;
      if (isNew)
        for (const { storeId } of otherMembers(replica)) this.#context.outbox.forward(storeId, batch);
      return;
    }
    const { first, last } = statement;
    const isNext = first <= peer.coveredTo + 1 && last > peer.coveredTo && last <= this.digests.last;
    if (statement.kind === 'skipped') {
      if (isNext) peer.coveredTo = last;
      return;
    }
    const ownChain = isNext || isNew ? this.digests.chainOf(statement) : undefined;
    if (ownChain === undefined) return;
    if (isNext) {
      peer.coveredTo = last;
      if (last >= peer.owedTo) peer.unanswered = 0;
    }
    this.#disputes.compare(statement, ownChain, batch);
  }

  /** Asks the responsive stores for what they have not signed, and adds those that keep ignoring it to `withholding`. */
  round(responsive: ReadonlySet<StoreId>, withholding: Map<StoreId, string>): void {
    const { replica, digests } = this;
    digests.continueAfter(replica.applied.index);
    this.#requestedTo = [this.#requestedTo[1], digests.last];
    for (const raftId of this.#peers.keys())
      if (replica.storeOf(raftId) === undefined) this.#peers.delete(raftId);
    for (const place of otherMembers(replica)) {
      if (!responsive.has(place.storeId)) continue;
      const vote = this.#requestVote(place);
      const withheld = this.#requestChains(place) ?? vote;
      if (withheld !== undefined)
        withholding.set(place.storeId, `it does not sign ${withheld} of group ${replica.group.gid}`);
    }
    this.#disputes.round();
  }

  /** Like the next method, returns a description of what the member withholds. */
  #requestVote({ raftId, storeId }: ReplicaPlace): string | undefined {
    const { group, raft } = this.replica;
    const peer = this.#peer(raftId);
    if (peer.vote?.term !== raft.term || peer.vote.unanswered >= VOTE_REQUESTS_MAX) return undefined;
    this.#context.outbox.request(storeId, { group, ...LAST_VOTES });
    return peer.vote.unanswered++ >= UNANSWERED_MAX ? `its vote in term ${raft.term}` : undefined;
  }

  #requestChains({ raftId, storeId }: ReplicaPlace): string | undefined {
    const { group, raft, isLeader, broken } = this.replica;
    const peer = this.#peer(raftId);
    const first = Math.max(peer.coveredTo + 1, this.digests.first);
    const { last } = this.digests;
    peer.coveredTo = first - 1;
    if (first > last || broken !== undefined) return undefined;
    this.#context.outbox.request(storeId, { group, first, last });
    const hasEntries = isLeader ? raft.matchOf(raftId) >= first : raft.leaderId === raftId;
    if (peer.unanswered === 0 || peer.owedTo < first)
      peer.owedTo = isLeader ? Math.min(last, raft.matchOf(raftId)) : last;
    return hasEntries && peer.unanswered++ >= UNANSWERED_MAX ? `entries ${first} to ${last}` : undefined;
  }

  #peer(raftId: RaftId): Peer {
    const peer = this.#peers.get(raftId) ?? { coveredTo: 0, owedTo: 0, unanswered: 0, vote: undefined };
    this.#peers.set(raftId, peer);
    return peer;
  }
}
