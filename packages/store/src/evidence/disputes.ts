import { equalBytes, type RaftId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { type ChainStatement, type ReplicaPlace, type SignedBatch, topicOf } from '@flotilla/wire';
import type { ChainHistory } from './chain-history.ts';
import type { Findings } from './findings.ts';
import type { EvidenceOutbox } from './outbox.ts';
import type { StatementWindow } from './statement-window.ts';

/** The rounds in which the members may answer before a dispute is decided. */
const ROUNDS = 3;
/** Per replica. A replica that keeps disagreeing is named by its first disputes. */
const DISPUTES_MAX = 4;

export interface AuditContext {
  readonly outbox: EvidenceOutbox;
  readonly window: StatementWindow;
  readonly findings: Findings;
  readonly now: () => number;
}

interface Dispute {
  readonly index: number;
  readonly ownChain: Uint8Array;
  /** This replica's term when the dispute began. */
  readonly term: number;
  roundsLeft: number;
}

export function otherMembers({ members, raftId }: Replica): readonly ReplicaPlace[] {
  return members.filter((place) => place.raftId !== raftId);
}

/** Whether the batch was signed by the store incarnation that hosts this replica of the group. */
export function isFromMember(replica: Replica, raftId: RaftId, batch: SignedBatch): boolean {
  const place = replica.membership.placeOf(raftId);
  return place?.storeId === batch.storeId && place.storeIncarnation === batch.incarnation;
}

/**
 * The indexes at which a member has signed another chain than this replica's. All members are asked for exactly that index and
 * receive each other's answers, so that a store which tells them different things contradicts itself.
 */
export class Disputes {
  readonly #replica: Replica;
  readonly #history: ChainHistory;
  readonly #context: AuditContext;
  readonly #open = new Map<number, Dispute>();
  /** The leaders that may have sent an entry on which the members have not agreed yet, each with its last index. */
  readonly #leaders = new Map<RaftId, number>();
  /** A false entry changes all later chains. Only the leaders at the time are suspected of it. */
  #hasSuspectedLeaders = false;

  constructor(replica: Replica, history: ChainHistory, context: AuditContext) {
    this.#replica = replica;
    this.#history = history;
    this.#context = context;
  }

  noteLeader(): void {
    const { raft, raftId } = this.#replica;
    if (raft.leaderId !== 0 && raft.leaderId !== raftId) this.#leaders.set(raft.leaderId, raft.lastIndex);
  }

  /** Takes a statement that is new to this replica, and this replica's chain at its index. */
  compared(statement: ChainStatement, ownChain: Uint8Array, batch: SignedBatch): void {
    const { index } = statement;
    if (this.#open.has(index)) {
      for (const { storeId } of otherMembers(this.#replica)) this.#context.outbox.forward(storeId, batch);
    } else if (equalBytes(statement.chain, ownChain)) {
      if (statement.kind === 'log' && this.#open.size === 0) this.#hasSuspectedLeaders = false;
    } else if (this.#open.size < DISPUTES_MAX) {
      const dispute = { index, ownChain, term: this.#replica.raft.term, roundsLeft: ROUNDS };
      this.#open.set(index, dispute);
      this.#share(dispute);
    }
  }

  /** Starts a round. All members that respond have signed this replica's chain at `agreedTo`. */
  round(agreedTo: number): void {
    this.noteLeader();
    for (const [raftId, last] of this.#leaders)
      if (last <= agreedTo || this.#replica.storeOf(raftId) === undefined) this.#leaders.delete(raftId);
    for (const dispute of this.#open.values()) {
      if (dispute.roundsLeft-- > 0) this.#share(dispute);
      else {
        this.#open.delete(dispute.index);
        this.#decide(dispute);
      }
    }
  }

  /** The members' statements about the index. */
  #held({ index, term, ownChain: chain }: Dispute): { statement: ChainStatement; batch: SignedBatch }[] {
    const { group, raftId } = this.#replica;
    const { epoch } = this.#history;
    return (['log', 'applied'] as const)
      .flatMap((kind) =>
        this.#context.window.about(topicOf({ kind, group, raftId, term, epoch, index, chain })),
      )
      .flatMap(({ statement, batch }) =>
        statement.kind !== 'vote' && isFromMember(this.#replica, statement.raftId, batch)
          ? { statement, batch }
          : [],
      );
  }

  #share(dispute: Dispute): void {
    const { outbox } = this.#context;
    const { group, raft } = this.#replica;
    const { index } = dispute;
    const own = this.#history.statements('applied', index, index);
    const held = this.#held(dispute);
    for (const { raftId, storeId } of otherMembers(this.#replica)) {
      outbox.request(storeId, { kind: 'applied', group, first: index, last: index });
      if (raftId === raft.leaderId)
        outbox.request(storeId, { kind: 'log', group, first: index, last: index });
      outbox.state(storeId, own);
      for (const { batch } of held) outbox.forward(storeId, batch);
    }
  }

  #decide(dispute: Dispute): void {
    const { findings } = this.#context;
    const { group, raft, confState, isLeader } = this.#replica;
    const held = this.#held(dispute);
    const differing = held.filter(({ statement }) => !equalBytes(statement.chain, dispute.ownChain));
    const differs = (raftId: RaftId): boolean =>
      differing.some(({ statement }) => statement.raftId === raftId);
    const suspect = (raftId: RaftId, what: string): void => {
      const storeId = this.#replica.storeOf(raftId);
      if (storeId === undefined) return;
      findings.suspect(
        storeId,
        'disagreement',
        `in group ${group.gid} up to index ${dispute.index}, ${what}`,
      );
    };
    const isOutvoted = 2 * confState.voters.filter(differs).length > confState.voters.length;
    const hasProof = differing.some(({ batch }) => findings.hasProof(batch.storeId));
    if (isOutvoted || differs(raft.leaderId)) {
      if (!this.#hasSuspectedLeaders && !hasProof)
        for (const leader of this.#leaders.keys())
          suspect(
            leader,
            'it led while this store received other entries than the leader or the majority signs',
          );
      this.#hasSuspectedLeaders = true;
    }
    // A store with a proof against it is the likely source of both versions. A majority reports this replica instead.
    if (hasProof || isOutvoted) return;
    for (const { statement } of differing)
      suspect(statement.raftId, 'it signed other entries than this store has');
    if (!isLeader && raft.term === dispute.term && held.every(({ statement }) => statement.kind !== 'log'))
      suspect(raft.leaderId, 'its followers differ, and it does not sign its log');
  }
}
