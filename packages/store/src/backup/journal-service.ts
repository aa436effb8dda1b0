import { Reader, Writer } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { journalEntry } from '@flotilla/kv';
import {
  BackupStatus,
  backupLimits,
  FrameKind,
  isJournalEntry,
  type JournalRange,
  type JournalRequest,
  JournalStep,
  journalPieces,
  journalReport,
  journalRequest,
} from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import { StepCall } from '../instant/step-call.ts';
import { POINT_ATTEMPT, type WriteHolds } from '../instant/write-holds.ts';
import type { FeatureContext } from '../node/context.ts';
import { type DataReplica, isDataReplica } from '../node/data-replicas.ts';

export interface JournalServiceOptions extends FeatureContext {
  readonly logTime: () => number;
  readonly holds: WriteHolds;
}

export interface JournalStats {
  /** The latest time to which the cluster can be restored; undefined if it is not followed. */
  readonly lastPointMs: number | undefined;
  /** Summed over all replicas on this store. */
  readonly bytes: number;
}

/** Serves the steps of an archiver. */
export class JournalService {
  readonly #options: JournalServiceOptions;
  /** The time until which the archiver found its last point to be current. An entry for it would wake the group. */
  readonly #unchangedUntil = new WeakMap<Replica, number>();

  constructor(options: JournalServiceOptions) {
    this.#options = options;
    options.clients.serve(FrameKind.journal, (connection, body) => {
      const from = new Reader(body);
      const [request, gid, step] = [from.u32(), from.u32(), journalRequest.read(from)];
      const call = StepCall.admit(options, connection, request, gid);
      if (call !== undefined) this.#serve(call, step);
    });
  }

  storeStats(): { readonly journals: JournalStats } {
    let [lastPointMs, bytes] = [0, 0];
    for (const replica of this.#options.host.replicas()) {
      if (!isDataReplica(replica) || replica.broken !== undefined) continue;
      lastPointMs = Math.max(lastPointMs, this.#archivedAt(replica));
      bytes += replica.machine.journals.usage().bytes;
    }
    return { journals: { lastPointMs: lastPointMs === 0 ? undefined : lastPointMs, bytes } };
  }

  #serve(call: StepCall, request: JournalRequest): void {
    const { replica, connection } = call;
    if (connection.isCrowded()) {
      call.defer('the client has not read its earlier replies');
    } else if (isJournalEntry(request)) {
      propose(this.#options, replica, journalEntry(request), (outcome) =>
        outcome.kind === 'applied' ? call.respond(Uint8Array.of(BackupStatus.ok)) : call.refuse(outcome),
      );
    } else if (request.step === JournalStep.read) {
      this.#read(call, request.ranges);
    } else if (!replica.isServing) {
      call.redirect();
    } else if (request.step === JournalStep.survey) {
      if (request.archivedAt > 0 && request.archiver === replica.machine.journals.usage().archiver)
        this.#unchangedUntil.set(replica, Math.min(request.archivedAt, this.#options.logTime()));
      call.respond(this.#report(replica));
    } else if (request.step === JournalStep.pause) {
      this.#options.holds.begin(replica, POINT_ATTEMPT, Math.min(request.holdMs, backupLimits.hold));
      this.#options.holds.whenSettled(call, () => call.respond(this.#report(replica)));
    } else {
      this.#confirm(call);
    }
  }

  #confirm(call: StepCall): void {
    let report: Uint8Array;
    call.read(false, {
      evaluate: () => {
        // Backups take this time for proof, so it must not be what an archiver has only claimed in a survey.
        report = this.#report(call.replica, call.replica.machine.journals.usage().archivedAt);
      },
      deliver: () => {
        call.respond(report);
        this.#options.holds.release(call.replica, POINT_ATTEMPT);
      },
    });
  }

  /** This is not background work: an archiver that gave way to writers would fall behind them. */
  #read(call: StepCall, ranges: readonly JournalRange[]): void {
    const out = new Writer(ranges.reduce((sum, { bytes }) => sum + bytes + 8, 8));
    out.u8(BackupStatus.ok);
    call.read(true, {
      evaluate: () =>
        journalPieces.write(
          out,
          ranges.map((range) => call.replica.machine.journals.read(range)),
        ),
      deliver: () => call.respond(out.bytes.subarray(0, out.length)),
    });
  }

  #report(replica: DataReplica, archivedAt: number = this.#archivedAt(replica)): Uint8Array {
    const { config, logTime } = this.#options;
    const out = new Writer(1_024);
    out.u8(BackupStatus.ok);
    journalReport.write(out, {
      configNumber: config().number,
      archivedAt,
      imports: replica.machine.journals.imports(),
      shards: replica.machine.journals.states(logTime()),
    });
    return out.take();
  }

  #archivedAt(replica: DataReplica): number {
    const { archivedAt } = replica.machine.journals.usage();
    return archivedAt === 0 ? 0 : Math.max(archivedAt, this.#unchangedUntil.get(replica) ?? 0);
  }
}
