import { equalBytes, type RaftId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { type ChainStatement, type ReplicaPlace, type SignedBatch, topicOf } from '@flotilla/wire';
import type { EntryDigests } from './entry-digests.ts';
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
}

interface Dispute {
  /** The statement that began it. */
  readonly statement: ChainStatement;
  readonly ownChain: Uint8Array;
  /** The leader of the entries' term; 0 if that term has ended. */
  readonly leaderId: RaftId;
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
 * The ranges for which a member has signed another chain than this replica's. All members are asked for exactly that
 * range and receive each other's answers, so that a store which tells them different things contradicts itself.
 */
export class Disputes {
  readonly #replica: Replica;
  readonly #digests: EntryDigests;
  readonly #context: AuditContext;
  readonly #open = new Map<string, Dispute>();

  constructor(replica: Replica, digests: EntryDigests, context: AuditContext) {
    this.#replica = replica;
    this.#digests = digests;
    this.#context = context;
  }

  /** Takes a statement that is new to this replica, and this replica's chain for its range. */
  compare(statement: ChainStatement, ownChain: Uint8Array, batch: SignedBatch): void {
    const topic = topicOf(statement);
    if (this.#open.has(topic)) {
      for (const { storeId } of otherMembers(this.#replica)) this.#context.outbox.forward(storeId, batch);
    } else if (!equalBytes(statement.chain, ownChain) && this.#open.size < DISPUTES_MAX) {
      const { raft } = this.#replica;
      const leaderId = this.#digests.termAt(statement.last) === raft.term ? raft.leaderId : 0;
      this.#open.set(topic, { statement, ownChain, leaderId, roundsLeft: ROUNDS });
      this.#share(statement);
    }
  }

  round(): void {
    for (const [topic, dispute] of this.#open) {
      if (dispute.roundsLeft-- > 0) this.#share(dispute.statement);
      else {
        this.#open.delete(topic);
        this.#decide(dispute);
      }
    }
  }

  #share(statement: ChainStatement): void {
    const { outbox, window } = this.#context;
    const { group, first, last } = statement;
    const own = this.#digests.statements(statement);
    for (const { storeId } of otherMembers(this.#replica)) {
      outbox.request(storeId, { group, first, last });
      outbox.state(storeId, own);
      for (const { batch } of window.about(topicOf(statement))) outbox.forward(storeId, batch);
    }
  }

  #decide({ statement, ownChain, leaderId }: Dispute): void {
    const { window, findings } = this.#context;
    const replica = this.#replica;
    const differing = new Map<RaftId, SignedBatch>();
    const signers = new Set([replica.raftId]);
    for (const { statement: other, batch } of window.about(topicOf(statement))) {
      if (isFromMember(replica, other.raftId, batch)) signers.add(other.raftId);
      if (other.kind !== 'chain' || equalBytes(other.chain, ownChain)) continue;
      // The others may have received their entries from that store.
      if (findings.hasProof(batch.storeId)) return;
      if (isFromMember(replica, other.raftId, batch)) differing.set(other.raftId, batch);
    }
    const entries = `entries ${statement.first} to ${statement.last} of group ${statement.group.gid}`;
    const leader = differing.get(leaderId);
    if (leader !== undefined) {
      findings.suspect(
        leader.storeId,
        'disagreement',
        `as leader, it signed other ${entries} than this store applied`,
      );
      return;
    }
    // Honest members never disagree, so a leader that skips the range is the likely source of both versions.
    const leaderStore = replica.storeOf(leaderId);
    if (leaderStore !== undefined && !signers.has(leaderId))
      findings.suspect(
        leaderStore,
        'disagreement',
        `as leader, it does not sign ${entries}, on which its followers differ`,
      );
    // A majority that differs from this replica reports it instead.
    const { voters } = replica.confState;
    if (2 * voters.filter((id) => differing.has(id)).length > voters.length) return;
    for (const { storeId } of differing.values())
      findings.suspect(storeId, 'disagreement', `it signed other ${entries} than this store applied`);
  }
}
