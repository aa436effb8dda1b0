import { Reader, Writer } from '@flotilla/base';
import type { ReadBatch, Refusal, Replica } from '@flotilla/host';
import { backupEntry, type ColdHole } from '@flotilla/kv';
import {
  type BackupEntry,
  type BackupRead,
  BackupStep,
  BatchStatus,
  backupLimits,
  beginResults,
  endResults,
  FrameKind,
  isBackupRead,
  protocolSupports,
  readBackupRequest,
  supports,
  tierLimits,
  writeBatchStatus,
  writeBatchWait,
} from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import { longestRoundTripMs } from '../calls/round-trip.ts';
import type { FeatureContext } from '../node/context.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';

/** How long a read waits for a leader to confirm its leadership. */
const READ_MS = 3_000;
const RETRY_MS = 50;

export interface BackupServiceOptions extends FeatureContext {
  readonly logTime: () => number;
  readonly coldReads: ColdReads;
}

/** A request that awaits its reply. */
interface Call {
  readonly connection: ClientConnection;
  readonly request: number;
  readonly replica: DataReplica;
}

/** Serves the steps of backups, and holds a group's writes between its `mark` and its `confirm`. */
export class BackupService {
  readonly #options: BackupServiceOptions;
  readonly #holds = new Map<Replica, { readonly attempt: number; readonly untilMs: number }>();

  constructor(options: BackupServiceOptions) {
    this.#options = options;
    options.clients.serve(FrameKind.backup, (connection, body) => {
      if (protocolSupports(connection.protocol, 'backups')) this.#onRequest(connection, body);
    });
  }

  #onRequest(connection: ClientConnection, body: Uint8Array): void {
    const from = new Reader(body);
    const [request, gid, step] = [from.u32(), from.u32(), readBackupRequest(from)];
    connection.inFlight++;
    const replica = this.#options.clients.admit(connection, request, gid, Number.POSITIVE_INFINITY);
    if (typeof replica === 'string') return;
    const call = { connection, request, replica };
    if (!supports(replica.machine.format, 'backups')) {
      this.#defer(call, 'the group has not switched to format 2 yet');
    } else if (step.step === BackupStep.page) {
      // The request refers to the buffer of its connection.
      const page = { ...step, cursor: step.cursor.slice() };
      this.#options.host.background.schedule('backup', () => this.#readPage(call, page));
    } else if (isBackupRead(step)) {
      this.#read(call, step);
    } else {
      this.#propose(call, step);
    }
  }

  /** Ends the holds of clients that have not confirmed in time. */
  tick(): void {
    for (const [replica, { attempt, untilMs }] of this.#holds) {
      if (this.#options.now() >= untilMs) this.#release(replica, attempt);
    }
  }

  /** Ends the replica's hold, unless it belongs to a later attempt. */
  #release(replica: Replica, attempt: number): void {
    const hold = this.#holds.get(replica);
    if (hold === undefined || hold.attempt > attempt) return;
    this.#holds.delete(replica);
    this.#options.host.releaseProposals(replica);
  }

  #propose(call: Call, step: BackupEntry): void {
    const { host, now } = this.#options;
    const { connection, request, replica } = call;
    const { attempt } = step;
    const isMark = step.step === BackupStep.mark;
    if (step.step !== BackupStep.renew) this.#release(replica, attempt);
    let hasFailed = false;
    // A cluster whose disks are full can still be backed up.
    propose(this.#options, replica, backupEntry(step), (outcome) => {
      if (outcome.kind === 'applied') return respond(call, outcome.results);
      hasFailed = true;
      if (isMark) this.#release(replica, attempt);
      if (outcome.kind !== 'lost') return this.#refuse(call, outcome);
      writeBatchStatus(connection.replies, request, BatchStatus.unknown);
      connection.replied();
    });
    if (!isMark || hasFailed || this.#holds.has(replica)) return;
    // The slowest group commits its mark, and then the client's confirmation travels here.
    const travelMs = 2 * longestRoundTripMs(this.#options.links);
    this.#holds.set(replica, { attempt, untilMs: now() + backupLimits.hold + travelMs });
    host.holdProposals(replica);
  }

  /** Returns the size of the reply, if it was immediate. */
  #readPage(call: Call, read: BackupRead): number {
    const { connection, replica } = call;
    let bytes = 0;
    if (connection.isCrowded()) this.#defer(call, 'the client has not read its earlier replies');
    else if (replica.broken !== undefined) this.#refuse(call, { kind: 'not-leader' });
    else bytes = this.#read(call, read);
    connection.flush();
    return bytes;
  }

  #read(call: Call, read: BackupRead): number {
    const { host, now, logTime } = this.#options;
    const { replica } = call;
    const isPage = read.step === BackupStep.page;
    const result = new Writer(isPage ? 65_536 : 1_024);
    const deadlineMs = now() + READ_MS;
    let holes: ColdHole[] = [];
    const batch: ReadBatch = {
      evaluate: () => {
        result.reset();
        holes = [];
        replica.machine.backups.read(read, logTime(), result, holes);
      },
      deliver: () => {
        if (holes.length > 0) this.#fill(call, result, holes);
        else respond(call, result.bytes.subarray(0, result.length));
        if (!isPage) this.#release(replica, read.attempt);
      },
      refused: (refusal) => this.#refuse(call, refusal),
      expired: (nowMs) => {
        if (nowMs >= deadlineMs) this.#refuse(call, { kind: 'not-leader' });
        return nowMs >= deadlineMs;
      },
    };
    // Every replica that has the mark returns the same pages. Only a linearizable read can prove that it is gone.
    if (isPage && replica.machine.backups.hasMark(read)) {
      host.readNow(replica, batch);
    } else if (replica.isLeader) {
      host.read(replica, batch);
    } else {
      host.wake(replica);
      batch.refused({ kind: 'not-leader' });
    }
    return result.length;
  }

  /**
   * Fetches the cold values of a page. The mark may have been dropped elsewhere and the objects deleted, so only a
   * leader can report a loss.
   */
  #fill(call: Call, page: Writer, holes: readonly ColdHole[]): void {
    const { host, now, coldReads } = this.#options;
    const { connection, request, replica } = call;
    const isCurrent = replica.isLeader && host.isSureToLead(replica);
    const currentAtMs = isCurrent ? now() : Number.NEGATIVE_INFINITY;
    coldReads.fillWhole(connection, page, holes, currentAtMs, (failure) => {
      if (failure === undefined) return respond(call, page.bytes.subarray(0, page.length));
      const { kind, why } = failure;
      if (kind === 'lost') return this.#defer(call, why, tierLimits.lostRetry);
      if (kind === 'unavailable' || (kind === 'unconfirmed' && !replica.isLeader))
        return this.#defer(call, why);
      // The retry must return to this store, which has the result of the fetch.
      writeBatchWait(connection.replies, request, BatchStatus.overloaded, RETRY_MS, why);
      connection.replied();
    });
  }

  #refuse({ connection, request, replica }: Call, refusal: Refusal): void {
    const { replies } = connection;
    if (refusal.kind === 'not-leader') this.#options.clients.writeNotLeader(replies, request, replica);
    else writeBatchWait(replies, request, BatchStatus.overloaded, refusal.retryAfterMs, refusal.what);
    connection.replied();
  }

  #defer({ connection, request }: Call, why: string, retryAfterMs = RETRY_MS): void {
    writeBatchWait(connection.replies, request, BatchStatus.notNow, retryAfterMs, why);
    connection.replied();
  }
}

function respond({ connection, request }: Call, results: Uint8Array): void {
  const { replies } = connection;
  const lengthAt = beginResults(replies, request);
  replies.raw(results);
  endResults(replies, lengthAt);
  connection.replied();
}
