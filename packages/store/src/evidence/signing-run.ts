import {
  BoundedQueue,
  DecodeError,
  type Entry,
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
  isSameRun,
  KEY_BYTES,
  LAST_VOTES,
  openBatch,
  openProof,
  provenFaulty,
  type SignedBatch,
  type StoreRecord,
  signBatch,
  type VoteStatement,
} from '@flotilla/wire';
import type { AuditLog } from '../auth/audit-log.ts';
import type { StoreContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';
import { type AuditContext, otherMembers } from './disputes.ts';
import { EntryDigests } from './entry-digests.ts';
import { FaultyLeaders } from './faulty-leaders.ts';
import { Findings } from './findings.ts';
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
/** Per sender and round, the entries whose chains are computed on request: 10 MiB of digests. The rest is requested again. */
const REQUESTED_ENTRIES_MAX = 1 << 18;
/** The digests that a store keeps at least, shared by its replicas, and the bounds of one replica's share. */
const DIGESTS = { perStore: 1 << 18, min: 256, max: 1 << 15 };

export interface EvidenceOptions extends StoreContext {
  readonly audit: AuditLog;
  readonly proven: ProvenStores;
  readonly logTime: () => number;
  /** Has an effect only on the controller's leader. */
  readonly propose: (command: EvidenceCommand) => void;
  readonly commitFailed: (cause: Error) => void;
}

export interface RunOptions extends EvidenceOptions {
  readonly signing: Signing;
  readonly signer: Signer;
  readonly runId: Uint8Array;
  readonly lastVotes: (replica: Replica) => readonly VoteStatement[];
}

interface Frame {
  readonly kind: number;
  readonly body: Uint8Array;
}

/** Signs and checks statements, from when evidence is turned on or the store starts until either ends. */
export class SigningRun {
  readonly findings: Findings;
  /** Batches of other stores that passed verification. */
  verified = 0;
  readonly #options: RunOptions;
  readonly #context: AuditContext;
  readonly #rounds: PeriodicTask;
  readonly #faultyLeaders: FaultyLeaders;
  readonly #audits = new Map<Replica, ReplicaAudit>();
  readonly #inboxes = new Map<StoreId, BoundedQueue<Frame>>();
  readonly #requestedEntries = new Map<StoreId, number>();

  constructor(options: RunOptions) {
    const { storeId, incarnation, links, ports, signer, runId } = options;
    const author = { clusterId: options.clusterId(), storeId, incarnation, run: runId };
    this.#options = options;
    this.findings = new Findings({ ...options, wallMs: () => ports.clock.wallMs() });
    this.#context = {
      outbox: new EvidenceOutbox(links, (statements) => signBatch(signer, author, statements)),
      window: new StatementWindow(ports.stateStore),
      findings: this.findings,
    };
    this.#rounds = new PeriodicTask(options.now, ROUND_MS);
    this.#faultyLeaders = new FaultyLeaders(options.host, options.logTime);
    // A restart may have interrupted the recording of a proof. Suspicions were reported before.
    this.#context.window.load(author.clusterId, (earlier, later) => {
      if (isSameRun(earlier.batch, later.batch)) this.#onConflict(earlier, later);
    });
  }

  applied(replica: Replica, entry: Entry): void {
    this.#auditOf(replica, entry.index).digests.add(entry);
  }

  voted(replica: Replica, vote: VoteStatement): void {
    for (const { storeId } of otherMembers(replica)) this.#context.outbox.state(storeId, [vote]);
  }

  receivedVote(replica: Replica, { from, term }: Message): void {
    this.#auditOf(replica).expectVote(from, term);
  }

  peerDown(storeId: StoreId): void {
    for (const audit of this.#audits.values()) audit.disconnected(storeId);
  }

  /** The frame is checked in a later tick, because the host's turn is waiting. */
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
    if (this.#rounds.takeIfDue()) this.#round();
    this.#context.outbox.flush();
  }

  #round(): void {
    const { storeId, host, links, config, signer, commitFailed } = this.#options;
    const responsive = new Set(
      links
        .peers()
        .flatMap(({ storeId, unansweredMs = UNRESPONSIVE_MS }) =>
          unansweredMs < UNRESPONSIVE_MS ? storeId : [],
        ),
    );
    const faulty = new Set(this.#options.proven(config()).map((store) => store.storeId));
    this.#requestedEntries.clear();
    const withholding = new Map<StoreId, string>();
    const share = Math.max(
      DIGESTS.min,
      Math.min(DIGESTS.max, Math.floor(DIGESTS.perStore / this.#audits.size)),
    );
    for (const [replica, audit] of this.#audits) {
      if (this.#find(replica.group) !== replica) {
        this.#audits.delete(replica);
        continue;
      }
      this.#faultyLeaders.round(audit, faulty, responsive);
      audit.digests.trim(share);
      audit.round(responsive, withholding);
    }
    // An idle group must lose its faulty leader too.
    if (faulty.size > 0) for (const replica of host.replicas()) this.#auditOf(replica);
    this.findings.update(withholding);
    if (this.#recordOf(storeId)?.publicKey === undefined)
      this.#toController(FrameKind.publicKey, signer.publicKey);
    for (const proof of this.findings.proofs) this.#toController(FrameKind.proof, proof);
    if (!host.isShortOfRoom) this.#context.window.save(commitFailed);
  }

  /** These frames are never relayed, so the leader knows their sender from its link. */
  #toController(kind: FrameKind, body: Uint8Array): void {
    const { storeId: self, links, config } = this.#options;
    for (const { storeId } of config().controller.replicas) {
      if (storeId === self) this.enqueue(self, kind, body);
      else links.send(storeId, Lane.consensus, kind, body, 'normal');
    }
  }

  #handle(from: StoreId, { kind, body }: Frame): void {
    try {
      if (kind === FrameKind.statementRequests) this.#onRequests(from, body);
      else if (kind === FrameKind.statements) this.#onBatch(body);
      else if (this.#options.host.replica(0)?.isServing !== true) return;
      else if (kind === FrameKind.publicKey) this.#onPublicKey(from, body);
      else this.#onProof(body);
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      // Stores forward only what they have verified, so the sender is at fault, even if the message names another store.
      this.findings.suspect(from, 'invalid', `it sent an invalid message: ${cause.message}`);
    }
  }

  #onRequests(from: StoreId, body: Uint8Array): void {
    const { host, ports, lastVotes } = this.#options;
    for (const request of decodeStatementRequests(body)) {
      const replica = this.#find(request.group);
      if (replica === undefined) continue;
      if (request.last === LAST_VOTES.last) {
        this.#context.outbox.state(from, lastVotes(replica));
        continue;
      }
      let entries = this.#requestedEntries.get(from) ?? 0;
      if (entries >= REQUESTED_ENTRIES_MAX) continue;
      const { digests } = this.#auditOf(replica);
      digests.continueAfter(replica.applied.index);
      host.attempt(replica, () => digests.extendFromLog(ports.logStore, request.first));
      const statements = digests.statements(request);
      for (const each of statements) if (each.kind === 'chain') entries += each.last - each.first + 1;
      this.#requestedEntries.set(from, entries);
      this.#context.outbox.state(from, statements);
    }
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
    if (isSameRun(earlier.batch, batch))
      this.findings.prove({ author: batch, what, bytes: encodeProof(earlier.batch.bytes, batch.bytes) });
    else
      this.findings.suspect(
        batch.storeId,
        'conflict',
        `across a restart, its ${what}; its disk may be an older copy`,
      );
  }

  #onPublicKey(storeId: StoreId, publicKey: Uint8Array): void {
    const { host, propose, storeId: self } = this.#options;
    if (publicKey.length !== KEY_BYTES) throw new DecodeError('a public key has the wrong length');
    const { incarnation } = (storeId === self ? this.#options : host.peer(storeId)) ?? {};
    const known = this.#recordOf(storeId);
    if (incarnation !== undefined && known?.incarnation === incarnation && known.publicKey === undefined)
      propose({ kind: 'registerKey', storeId, incarnation, publicKey });
  }

  #onProof(proof: Uint8Array): void {
    const { signing, config, propose } = this.#options;
    const { author } = openProof(proof, signing);
    const { storeId, incarnation } = author;
    if (this.#isRegistered(author) && !provenFaulty(config()).some((store) => store.storeId === storeId))
      propose({ kind: 'recordProof', storeId, incarnation, proof });
  }

  /** Returns false if the config does not know the author's key yet, or any more. Throws if it contradicts the batch. */
  #isRegistered({ clusterId, storeId, incarnation, publicKey }: SignedBatch): boolean {
    if (clusterId !== this.#options.clusterId())
      throw new DecodeError('the statements belong to another cluster');
    const known = this.#recordOf(storeId);
    if (known?.incarnation !== incarnation || known.publicKey === undefined) return false;
    if (known.publicKey !== publicKey) throw new DecodeError(`the key is not that of store ${storeId}`);
    return true;
  }

  #recordOf(storeId: StoreId): StoreRecord | undefined {
    return this.#options.config().stores.find((store) => store.storeId === storeId);
  }

  /** A stopped replica still takes part: a double vote stops both leaders that it elects. */
  #find(group: GroupName): Replica | undefined {
    const replica = this.#options.host.replica(group.gid);
    return replica !== undefined && sameGroup(replica.group, group) ? replica : undefined;
  }

  #auditOf(replica: Replica, next: number = replica.applied.index + 1): ReplicaAudit {
    let audit = this.#audits.get(replica);
    if (audit === undefined) {
      audit = new ReplicaAudit(
        replica,
        new EntryDigests(replica, this.#options.signing, next),
        this.#context,
      );
      this.#audits.set(replica, audit);
    }
    return audit;
  }
}
