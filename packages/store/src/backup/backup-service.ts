import { Reader, Writer } from '@flotilla/base';
import { backupEntry, type ColdHole } from '@flotilla/kv';
import {
  type BackupEntry,
  type BackupRead,
  BackupStep,
  BatchStatus,
  backupLimits,
  FrameKind,
  isBackupRead,
  LOST_VALUE_DELAY_MS,
  readBackupRequest,
  writeBatchWait,
} from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import { RETRY_MS, StepCall } from '../instant/step-call.ts';
import type { WriteHolds } from '../instant/write-holds.ts';
import type { FeatureContext } from '../node/context.ts';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';

export interface BackupServiceOptions extends FeatureContext {
  readonly logTime: () => number;
  readonly coldReads: ColdReads;
  readonly holds: WriteHolds;
}

/** Serves the steps of backups, and holds a group's writes between its `mark` and its `confirm`. */
export class BackupService {
  readonly #options: BackupServiceOptions;

  constructor(options: BackupServiceOptions) {
    this.#options = options;
  }

  serve(): void {
    this.#options.clients.serve(FrameKind.backup, (connection, body) => this.#onRequest(connection, body));
  }

  #onRequest(connection: ClientConnection, body: Uint8Array): void {
    const from = new Reader(body);
    const [request, gid, step] = [from.u32(), from.u32(), readBackupRequest(from)];
    const call = StepCall.admit(this.#options, connection, request, gid);
    if (call === undefined) return;
    if (step.step === BackupStep.page) {
      // The request refers to the buffer of its connection.
      const page = { ...step, cursor: step.cursor.slice() };
      this.#options.host.background.schedule('backup', () => this.#readPage(call, page));
    } else if (isBackupRead(step)) {
      this.#read(call, step);
    } else {
      this.#propose(call, step);
    }
  }

  #propose(call: StepCall, step: BackupEntry): void {
    const { holds } = this.#options;
    const { replica } = call;
    const { attempt } = step;
    const isMark = step.step === BackupStep.mark;
    if (isMark) holds.releaseAll(replica, attempt);
    else if (step.step !== BackupStep.renew) holds.release(replica, attempt);
    let hasFailed = false;
    // A cluster whose disks are full can still be backed up.
    propose(this.#options, replica, backupEntry(step), (outcome) => {
      if (outcome.kind === 'applied') return call.respond(outcome.results);
      hasFailed = true;
      if (isMark) holds.release(replica, attempt);
      call.refuse(outcome);
    });
    if (isMark && !hasFailed) holds.begin(replica, attempt, backupLimits.hold);
  }

  /** Returns the size of the reply, if it was immediate. */
  #readPage(call: StepCall, read: BackupRead): number {
    const { connection, replica } = call;
    let bytes = 0;
    if (connection.isCrowded()) call.defer('the client has not read its earlier replies');
    else if (replica.broken !== undefined) call.refuse({ kind: 'not-leader' });
    else bytes = this.#read(call, read);
    connection.flush();
    return bytes;
  }

  #read(call: StepCall, read: BackupRead): number {
    const { holds, logTime } = this.#options;
    const { replica } = call;
    const isPage = read.step === BackupStep.page;
    const result = new Writer(isPage ? 65_536 : 1_024);
    let holes: ColdHole[] = [];
    // Every replica that has the mark returns the same pages. Only a linearizable read can prove that it is gone.
    call.read(isPage && replica.machine.backups.hasMark(read), {
      evaluate: () => {
        result.reset();
        holes = [];
        replica.machine.backups.read(read, logTime(), result, holes);
      },
      deliver: () => {
        if (holes.length > 0) this.#fill(call, result, holes);
        else call.respond(result.bytes.subarray(0, result.length));
        if (!isPage) holds.release(replica, read.attempt);
      },
    });
    return result.length;
  }

  /**
   * Fetches the cold values of a page. The mark may have been dropped elsewhere and the objects deleted, so only a
   * leader can report a loss.
   */
  #fill(call: StepCall, page: Writer, holes: readonly ColdHole[]): void {
    const { host, now, coldReads } = this.#options;
    const { connection, request, replica } = call;
    const isCurrent = replica.isLeader && host.isSureToLead(replica);
    const currentAtMs = isCurrent ? now() : Number.NEGATIVE_INFINITY;
    coldReads.fillWhole(connection, page, holes, currentAtMs, (failure) => {
      if (failure === undefined) return call.respond(page.bytes.subarray(0, page.length));
      const { kind, why } = failure;
      if (kind === 'lost') return call.defer(why, LOST_VALUE_DELAY_MS);
      if (kind === 'unavailable' || (kind === 'unconfirmed' && !replica.isLeader)) return call.defer(why);
      // The retry must return to this store, which has the result of the fetch.
      writeBatchWait(connection.replies, request, BatchStatus.overloaded, RETRY_MS, why);
      connection.replied();
    });
  }
}
