import {
  BoundedQueue,
  DecodeError,
  type GroupName,
  type Message,
  type StoreId,
  sameGroup,
} from '@flotilla/base';
import type { EvidenceCommand } from '@flotilla/controller';
import type { Replica } from '@flotilla/host';
import { Lane, type Signer, type Signing } from '@flotilla/ports';
import {
  conflictText,
  decodeStatementRequests,
  encodeProof,
  evidenceLimits,
  FrameKind,
  isProof,
  openBatch,
  openProof,
  provenFaulty,
  type SignedBatch,
  type Statement,
  type StatementRequest,
  type StoreRecord,
  signBatch,
  type VoteStatement,
} from '@flotilla/wire';
import type { AuditLog } from '../auth/audit-log.ts';
import type { FeatureContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { ChainHistory } from './chain-history.ts';
import { ChainStarter } from './chain-starter.ts';
import type { ConfirmedKeys } from './confirmed-keys.ts';
import { type AuditContext, otherMembers } from './disputes.ts';
import { FaultyLeaders } from './faulty-leaders.ts';
import { Findings } from './findings.ts';
import { KeyExchange } from './key-exchange.ts';
import { EvidenceOutbox } from './outbox.ts';
import type { ProvenStores } from './proven-stores.ts';
import { ReplicaAudit } from './replica-audit.ts';
import { type HeldStatement, StatementWindow } from './statement-window.ts';

const ROUND_MS = 1_000;
/** A store that has not answered a ping for this long may be down, so it is asked for nothing. */
const UNRESPONSIVE_MS = 2_500;
/** The time per tick for received frames. */
const TICK_MS_MAX = 5;
/** Per sender, so that one store cannot crowd out the others. */
const INBOX_LIMITS = { itemsMax: 1_024, bytesMax: 1 << 20 };

export interface EvidenceOptions extends FeatureContext {
  readonly audit: AuditLog;
  readonly keys: ConfirmedKeys;
  readonly proven: ProvenStores;
  readonly logTime: () => number;
  /** Has an effect only on the controller's leader. */
  readonly propose: (command: EvidenceCommand) => void;
  readonly commitFailed: (cause: Error) => void;
}

export interface PeriodOptions extends EvidenceOptions {
  readonly signing: Signing;
  readonly signer: Signer;
  readonly epoch: number;
  readonly periodId: Uint8Array;
  readonly lastVotes: (replica: Replica) => readonly VoteStatement[];
}

interface Frame {
  readonly kind: number;
  readonly body: Uint8Array;
}

/** Signs and checks statements, from when evidence is turned on or the store starts until either ends. */
export class SigningPeriod {
  readonly findings: Findings;
  /** Batches of other stores that passed verification. */
  verified = 0;
  readonly #options: PeriodOptions;
  readonly #context: AuditContext;
  readonly #rounds: PeriodicTask;
  readonly #keyExchange: KeyExchange;
  readonly #starter: ChainStarter;
  readonly #faultyLeaders: FaultyLeaders;
  readonly #audits = new Map<Replica, ReplicaAudit>();
  readonly #inboxes = new Map<StoreId, BoundedQueue<Frame>>();

  constructor(options: PeriodOptions) {
    const { storeId, incarnation, links, ports, signer, periodId } = options;
    const author = { clusterId: options.clusterId(), storeId, incarnation, run: periodId };
    this.#options = options;
    this.findings = new Findings({ ...options, wallMs: () => ports.clock.wallMs() });
    this.#context = {
      outbox: new EvidenceOutbox(links, (statements) => signBatch(signer, author, statements)),
      window: new StatementWindow(ports.stateStore),
      findings: this.findings,
      now: options.now,
    };
    this.#rounds = new PeriodicTask(options.now, ROUND_MS);
    this.#keyExchange = new KeyExchange(options, (to, key) => this.#send(to, FrameKind.publicKey, key));
    this.#starter = new ChainStarter(options, options.epoch);
    this.#faultyLeaders = new FaultyLeaders(options.host, options.logTime);
    // A restart may have interrupted the recording of a proof. Suspicions were reported before.
    this.#context.window.load(author.clusterId, (earlier, later) => {
      if (isProof(later.statement, earlier.batch, later.batch)) this.#onConflict(earlier, later);
    });
  }

  applied(replica: Replica): void {
    this.#auditOf(replica).applied();
  }

  voted(replica: Replica, vote: VoteStatement): void {
    for (const { storeId } of otherMembers(replica)) this.#context.outbox.state(storeId, [vote]);
  }

  receivedVote(replica: Replica, { from, term }: Message): void {
    if (term === replica.raft.term) this.#auditOf(replica).expectVote(from, replica.raftId);
  }

  peerDown(storeId: StoreId): void {
    this.#keyExchange.disconnected(storeId);
    for (const audit of this.#audits.values()) audit.disconnected(storeId);
  }

  /** Queues a received frame. The frame is checked in a later tick, because the host's turn is waiting. */
  enqueue(from: StoreId, kind: number, body: Uint8Array): void {
    if (body.length > evidenceLimits.proofBytes) {
      this.findings.suspect(from, 'invalid', `it sent a message of ${body.length} bytes`);
      return;
    }
    const inbox = this.#inboxes.get(from) ?? new BoundedQueue(INBOX_LIMITS);
    this.#inboxes.set(from, inbox);
    inbox.push({ kind, body: new Uint8Array(body) }, body.length);
  }

  tick(): void {
    const { now } = this.#options;
    const endMs = now() + TICK_MS_MAX;
    // A sender is appended again after each frame, so senders take turns.
    for (const [from, inbox] of this.#inboxes) {
      if (now() > endMs) break;
      this.#inboxes.delete(from);
      const frame = inbox.shift();
      if (inbox.length > 0) this.#inboxes.set(from, inbox);
      if (frame !== undefined) this.#handle(from, frame);
    }
    if (this.#inboxes.size > 0) this.#options.host.tickAfter();
    if (this.#rounds.takeIfDue()) this.#round();
    this.#context.outbox.flush();
  }

  #round(): void {
    const { host, links, config, commitFailed } = this.#options;
    const responsive = new Set(
      links
        .peers()
        .flatMap(({ storeId, unansweredMs = UNRESPONSIVE_MS }) =>
          unansweredMs < UNRESPONSIVE_MS ? storeId : [],
        ),
    );
    const faulty = new Set(this.#options.proven(config()).map((store) => store.storeId));
    const withholding = new Map<StoreId, string>();
    for (const replica of this.#audits.keys())
      if (this.#find(replica.group) !== replica) this.#audits.delete(replica);
    for (const replica of host.replicas()) {
      const audit = this.#auditOf(replica);
      this.#starter.round(replica);
      this.#faultyLeaders.round(audit, faulty, responsive);
      audit.round(responsive, withholding);
    }
    this.#keyExchange.round(responsive, withholding);
    this.findings.update(withholding);
    for (const proof of this.findings.proofs)
      for (const { storeId } of config().controller.replicas) this.#send(storeId, FrameKind.proof, proof);
    if (!host.isShortOfRoom) this.#context.window.save(commitFailed);
  }

  /**
   * Sends a frame to a store, which may be this one. These frames are never relayed, so the receiver knows their
   * sender from its link.
   */
  #send(to: StoreId, kind: FrameKind, body: Uint8Array): void {
    const { storeId: self, links } = this.#options;
    if (to === self) this.enqueue(self, kind, body);
    else links.send(to, Lane.consensus, kind, body, 'normal');
  }

  #handle(from: StoreId, { kind, body }: Frame): void {
    try {
      if (kind === FrameKind.statementRequests) this.#onRequests(from, body);
      else if (kind === FrameKind.statements) this.#onBatch(body);
      else if (kind === FrameKind.publicKey) this.#keyExchange.receive(from, body);
      else if (this.#options.host.replica(0)?.isServing === true) this.#onProof(body);
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      // Stores forward only what they have verified, so the sender is at fault, even if the message names another store.
      this.findings.suspect(from, 'invalid', `it sent an invalid message: ${cause.message}`);
    }
  }

  #onRequests(from: StoreId, body: Uint8Array): void {
    for (const request of decodeStatementRequests(body)) {
      const replica = this.#find(request.group);
      if (replica !== undefined) this.#context.outbox.state(from, this.#answer(replica, request));
    }
  }

  #answer(replica: Replica, { kind, first, last }: StatementRequest): readonly Statement[] {
    if (kind === 'vote') return this.#options.lastVotes(replica);
    if (kind === 'log' && !replica.isLeader) return [];
    return this.#auditOf(replica).history.statements(kind, first, last);
  }

  #onBatch(body: Uint8Array): void {
    const batch = openBatch(body, this.#options.signing);
    if (!this.#isRegistered(batch)) return;
    this.verified++;
    const added = this.#context.window.add(batch, (earlier, later) => this.#onConflict(earlier, later));
    for (const statement of batch.statements) {
      const replica = this.#find(statement.group);
      const isNew = added.some((each) => each === statement);
      if (replica !== undefined) this.#auditOf(replica).receive(statement, batch, isNew);
    }
  }

  #onConflict(earlier: HeldStatement, { statement, batch }: HeldStatement): void {
    const what = conflictText(statement);
    if (isProof(statement, earlier.batch, batch))
      this.findings.prove({ author: batch, what, bytes: encodeProof(earlier.batch.bytes, batch.bytes) });
    else this.findings.suspect(batch.storeId, 'conflict', `across a restart, its ${what}`);
  }

  #onProof(proof: Uint8Array): void {
    const { signing, config, proven, propose } = this.#options;
    const { author } = openProof(proof, signing);
    const { storeId, incarnation } = author;
    const isAuthor = (store: StoreRecord): boolean => store.storeId === storeId;
    if (!this.#isRegistered(author) || proven(config()).some(isAuthor)) return;
    const isReplacement = provenFaulty(config()).some(isAuthor);
    propose({ kind: 'recordProof', storeId, incarnation, proof, isReplacement });
  }

  /** Returns false if the author has no confirmed key yet, or any more. Throws if that key contradicts the batch. */
  #isRegistered({ clusterId, storeId, incarnation, publicKey }: SignedBatch): boolean {
    if (clusterId !== this.#options.clusterId())
      throw new DecodeError('the statements belong to another cluster');
    const known = this.#options.config().stores.find((store) => store.storeId === storeId);
    if (known?.incarnation !== incarnation || !this.#options.keys.has(known)) return false;
    if (known.publicKey !== publicKey) throw new DecodeError(`the key is not that of store ${storeId}`);
    return true;
  }

  /**
   * Returns the local replica of a group. A stopped replica still takes part: a double vote stops both leaders that
   * it elects.
   */
  #find(group: GroupName): Replica | undefined {
    const replica = this.#options.host.replica(group.gid);
    return replica !== undefined && sameGroup(replica.group, group) ? replica : undefined;
  }

  #auditOf(replica: Replica): ReplicaAudit {
    let audit = this.#audits.get(replica);
    if (audit === undefined) {
      audit = new ReplicaAudit(replica, new ChainHistory(replica, this.#options), this.#context);
      this.#audits.set(replica, audit);
    }
    return audit;
  }
}
