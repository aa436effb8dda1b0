import type { Reader, StoreId, Writer } from '@flotilla/base';
import {
  type BatchReply,
  BatchStatus,
  FrameKind,
  ReadLevel,
  readResult,
  Status,
  waitReasonOf,
  writeRead,
  writeReadHead,
} from '@flotilla/wire';
import { pinId, pinLosses } from '@flotilla/wire/internal/read-snapshots';
import type { ClientCore } from '../client-core.ts';
import type { Link } from '../connection/link.ts';
import { lockedOutText } from '../connection/refused-credentials.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import { type ClientFailure, failure, retryReasons } from '../failure.ts';
import { Phase, type ReadOperation } from '../operations/operation.ts';
import { tuning } from '../options.ts';
import { snapshotLost } from './pins.ts';

/** The delay before the next attempt, unless the store names one. */
const RETRY_MS = 10;

export interface BatchTarget {
  readonly core: ClientCore;
  readonly id: string;
  readonly gid: number;
  readonly storeId: StoreId;
  /** Ends a read, with its result or a failure. */
  settle(read: ReadOperation, reason?: ClientFailure): void;
  /** Ends the whole snapshot. */
  end(reason: ClientFailure): void;
}

/** Why reads are sent again, and what they fail with if their time is up. */
interface Retry {
  readonly delayMs: number;
  readonly code: 'deadline' | 'overloaded';
  readonly why: string;
}

const FIRST: Retry = { delayMs: 0, code: 'deadline', why: 'the store has not replied' };

/**
 * Sends reads to the one replica that has their pin. It lasts until the first reply with results, or until the earliest
 * deadline. Another batch then takes the reads that are left.
 */
export class PinnedBatch extends UnbatchedCall {
  protected override readonly waitsForTransfers: boolean;
  readonly #target: BatchTarget;
  readonly #deadlineMs: number;
  #reads: readonly ReadOperation[];
  #retry: Retry;

  /** Does nothing if all reads have ended. */
  static start(target: BatchTarget, reads: readonly ReadOperation[], retry: Retry = FIRST): void {
    const open = reads.filter(isOpen);
    if (open.length === 0) return;
    const batch = new PinnedBatch(target, open, Math.min(...open.map(({ deadlineMs }) => deadlineMs)), retry);
    if (retry.delayMs === 0) batch.#attempt();
    else batch.#repeat(retry);
  }

  private constructor(
    target: BatchTarget,
    reads: readonly ReadOperation[],
    deadlineMs: number,
    retry: Retry,
  ) {
    super(target.core.ports, deadlineMs);
    this.waitsForTransfers = reads.every((read) => read.waitsForTransfers());
    this.#target = target;
    this.#deadlineMs = deadlineMs;
    this.#reads = reads;
    this.#retry = retry;
  }

  get #link(): Link | undefined {
    return this.#target.core.links.of(this.#target.storeId);
  }

  #attempt(): void {
    this.#reads = this.#reads.filter(isOpen);
    const link = this.#link;
    if (this.#reads.length === 0) this.finish();
    else if (link === undefined) this.#end(snapshotLost('replica', this.#target.storeId));
    else if (link.hasRefusedCredentials) this.#end(failure('denied', lockedOutText(link.describe())));
    else if (link.readiness(this.ports.clock.monoMs()) !== 'open') this.wait(RETRY_MS, () => this.#attempt());
    else this.send(link, FrameKind.pinnedRead, (out, request) => this.#write(out, request));
  }

  #write(out: Writer, request: number): void {
    const { gid, id } = this.#target;
    const timeLeftMs = Math.min(Math.max(1, Math.ceil(this.timeLeftMs)), 0xffff_ffff);
    writeReadHead(out, {
      request,
      gid,
      level: ReadLevel.stale,
      maxAgeMs: 0,
      timeLeftMs,
      count: this.#reads.length,
    });
    pinId.write(out, id);
    for (const read of this.#reads) writeRead(out, read);
  }

  #repeat(retry: Retry): void {
    this.#retry = retry;
    this.wait(Math.max(1, retry.delayMs), () => this.#attempt());
  }

  #end(reason: ClientFailure): void {
    this.finish();
    this.#target.end(reason);
  }

  onLost(): void {
    if (this.#target.core.isEnded) this.finish();
    else this.#repeat({ delayMs: RETRY_MS, code: 'deadline', why: retryReasons.lost.text });
  }

  /** No other replica has the pin, so a store that is still unreachable ends the snapshot. */
  protected onDeadline(): void {
    const target = this.#target;
    const { code, why } = this.#retry;
    const late = this.#reads.filter((read) => isOpen(read) && read.deadlineMs <= this.#deadlineMs);
    this.finish();
    if (late.length > 0 && this.#link?.isOpen !== true) {
      const refusal = target.core.links.permanentFailure();
      target.end(
        refusal ? failure(refusal.code, refusal.message) : snapshotLost('unreachable', target.storeId),
      );
    }
    const reason = failure(code, `a read of the snapshot has timed out at store ${target.storeId}: ${why}`);
    for (const read of late) target.settle(read, reason);
    PinnedBatch.start(target, this.#reads, { ...this.#retry, delayMs: 0 });
  }

  override onReply(reply: BatchReply): void {
    switch (reply.status) {
      case BatchStatus.results:
        this.#onResults(reply.results);
        return;
      case BatchStatus.overloaded:
      case BatchStatus.notNow: {
        const code = reply.status === BatchStatus.overloaded ? 'overloaded' : 'deadline';
        this.#repeat({ delayMs: reply.retryAfterMs, code, why: reply.why });
        return;
      }
      case BatchStatus.noGroup:
      case BatchStatus.notLeader:
        this.#end(snapshotLost('replica', this.#target.storeId));
        return;
      default:
        this.#end(
          failure('protocol', `a store has rejected the reads of a snapshot with status ${reply.status}`),
        );
    }
  }

  #onResults(from: Reader): void {
    const target = this.#target;
    const results = this.#reads.map(() => readResult(from));
    from.expectEnd();
    this.finish();
    let retry: Retry = { delayMs: 0, code: 'overloaded', why: retryReasons.crowded.text };
    for (const [at, result] of results.entries()) {
      const read = this.#reads[at] as ReadOperation;
      if (result.status === Status.pinLost) {
        target.end(snapshotLost(pinLosses[result.reason] ?? 'replica', target.storeId));
      } else if (result.status === Status.notReady) {
        if (waitReasonOf(result.retryAfterMs) !== 'deferred')
          retry = { delayMs: result.retryAfterMs, code: 'deadline', why: retryReasons.cold.text };
      } else if (result.status === Status.denied && this.#link?.retriesDenial(result.why) === true) {
        retry = { delayMs: tuning.deniedRetry, code: 'deadline', why: retryReasons.credentials.text };
      } else if (result.status === Status.denied || result.status === Status.refused) {
        target.settle(read, failure(result.status === Status.denied ? 'denied' : 'refused', result.why));
      } else {
        read.result = result;
        target.settle(read);
      }
    }
    const left = this.#reads.filter(isOpen);
    if (left.length === this.#reads.length) retry = { ...retry, delayMs: Math.max(retry.delayMs, RETRY_MS) };
    // A store cuts a large reply short. Without a timeout of its own, a call goes on for as long as it makes progress.
    else for (const read of left) if (read.waitsForTransfers()) read.deadlineMs = target.core.deadlineMs();
    PinnedBatch.start(target, left, retry);
  }
}

function isOpen({ phase }: ReadOperation): boolean {
  return phase !== Phase.done;
}
