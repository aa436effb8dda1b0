import { must, Reader } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import {
  type BackupEntry,
  type BackupPageResult,
  BackupStep,
  backupLimits,
  type ClusterConfig,
  JournalStep,
  journalReport,
  readBackupPageResult,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import { type Answer, GroupCalls } from '../instant/group-call.ts';
import { CutRounds, type CutShard } from './cut-rounds.ts';

/** The default limit on finding the instant, and on reading one page. */
const TIMEOUT_MS = 60_000;
/** Marks that are not removed in this time expire by themselves. */
const UNMARK_MS = 3_000;
const RECORD_MS = 10_000;

/** The cluster's state at one instant. It stays readable, while writes continue, until it is closed. */
export class Cut {
  /** Indexed by shard number. Empty until the cut is open. */
  shards: readonly CutShard[] = [];
  /** Why the cut could not be opened, or can no longer be read. */
  failure: ClientFailure | undefined;
  readonly #core: ClientCore;
  readonly #timeoutMs: number;
  readonly #calls: GroupCalls;
  readonly #rounds: CutRounds;
  readonly #deadlineMs: number;
  /** By group, the shards that have not been released. */
  readonly #unreleased = new Map<number, Set<number>>();
  #opened: (() => void) | undefined;
  #renewal: TimerId | undefined;
  #isClientClosed = false;
  #removeListener = (): void => {};

  /** `opened` is called once, when the cut is open or has failed. Either way, {@link close} must follow. */
  constructor(core: ClientCore, opened: () => void, timeoutMs: number = TIMEOUT_MS) {
    this.#core = core;
    this.#opened = opened;
    this.#timeoutMs = timeoutMs;
    this.#deadlineMs = core.deadlineMs(timeoutMs);
    this.#calls = new GroupCalls(core);
    this.#rounds = new CutRounds(core, this.#deadlineMs, (answer) => {
      if (answer.failure === undefined) this.#open(answer.value);
      else this.#fail(answer.failure);
    });
  }

  get attempt(): number {
    return this.#rounds.attempt;
  }

  start(): void {
    const core = this.#core;
    this.#removeListener = core.onClosed(() => {
      const closed = failure('closed', 'the client was closed');
      this.#isClientClosed = true;
      this.#fail(closed);
      // Also ends the last steps of a cut that had failed before.
      this.#calls.cancel(closed);
    });
    core.whenRouted(this.#deadlineMs, (unrouted) => {
      if (this.failure !== undefined) return;
      const problem = unrouted ?? checkCluster(core.routes.config as ClusterConfig);
      if (problem === undefined) this.#rounds.start();
      else this.#fail(problem);
    });
  }

  /** Fails the opening and all reads. */
  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.#fail(failure(code, message, 'not-applied', {}, cause));
  }

  /** Reads one page from any replica that has the mark. The first cursor is empty. */
  page(
    shard: number,
    valuesAbove: number,
    cursor: Uint8Array,
    done: (answer: Answer<BackupPageResult>) => void,
  ): void {
    if (this.failure !== undefined) {
      done({ failure: this.failure });
      return;
    }
    const { gid, revision } = must(this.shards[shard], 'a shard of the cut');
    const request = { step: BackupStep.page, attempt: this.attempt, shard, revision, valuesAbove, cursor };
    this.#calls.start({ gid, request, timeoutMs: this.#timeoutMs, decode: copyPage }, done);
  }

  /** Reads the time of the last acknowledged restore point, or 0. Every acknowledgement reaches shard 0. */
  archivedAt(done: (answer: Answer<number>) => void): void {
    if (this.failure !== undefined) {
      done({ failure: this.failure });
      return;
    }
    const { gid } = must(this.shards[0], 'a shard of the cut');
    const request = { journal: { step: JournalStep.confirm } };
    const decode = (from: Reader): number => journalReport.read(from).archivedAt;
    this.#calls.start({ gid, request, timeoutMs: this.#timeoutMs, decode }, done);
  }

  /** Removes the shard's mark in the background. If that fails, {@link close} removes it. */
  release(shard: number): void {
    const { gid } = must(this.shards[shard], 'a shard of the cut');
    if (this.failure !== undefined || this.#unreleased.get(gid)?.delete(shard) !== true) return;
    this.#send(gid, { step: BackupStep.unmark, attempt: this.attempt, shard }, UNMARK_MS, () => {});
  }

  /** Removes all marks. Given the ID of a completed backup, records it, and reports if that failed. */
  close(completedId: string | undefined, done: (failure: ClientFailure | undefined) => void): void {
    const core = this.#core;
    this.giveUp('closed', 'the cut was closed');
    const gids = this.#isClientClosed ? [] : [...this.#rounds.markedGroups];
    this.#rounds.markedGroups.clear();
    let left = gids.length + 1;
    let unrecorded: ClientFailure | undefined;
    const ended = (): void => {
      if (--left > 0) return;
      this.#removeListener();
      done(unrecorded);
    };
    const unmark = { step: BackupStep.unmark, attempt: this.attempt, shard: undefined };
    for (const gid of gids) this.#send(gid, unmark, UNMARK_MS, ended);
    if (completedId === undefined) {
      ended();
      return;
    }
    const timeMs = this.shards.reduce((latest, { time }) => Math.max(latest, time), 0);
    const params = { requestId: core.requestId(), id: completedId, timeMs };
    core.admin('recordBackup', params, core.deadlineMs(RECORD_MS), (call) => {
      unrecorded = call.failure;
      ended();
    });
  }

  #open(shards: readonly CutShard[]): void {
    this.shards = shards;
    for (const { gid, shard } of shards)
      this.#unreleased.set(gid, (this.#unreleased.get(gid) ?? new Set()).add(shard));
    this.#renewLater();
    this.#report();
  }

  /**
   * Schedules the next renewal of the marks. A renewal that fails is not reported: a page says so if its mark is
   * gone.
   */
  #renewLater(): void {
    this.#renewal = this.#core.ports.timers.set(backupLimits.renewEvery, () => {
      const renew = { step: BackupStep.renew, attempt: this.attempt };
      for (const [gid, { size }] of this.#unreleased)
        if (size > 0) this.#send(gid, renew, backupLimits.renewEvery, () => {});
      this.#renewLater();
    });
  }

  #send(gid: number, request: BackupEntry, timeoutMs: number, done: () => void): void {
    this.#calls.start({ gid, request, timeoutMs, decode: () => undefined }, done);
  }

  #fail(reason: ClientFailure): void {
    if (this.failure !== undefined) return;
    this.failure = reason;
    this.#rounds.stop();
    if (this.#renewal !== undefined) this.#core.ports.timers.clear(this.#renewal);
    this.#calls.cancel(reason);
    this.#report();
  }

  #report(): void {
    const opened = this.#opened;
    this.#opened = undefined;
    opened?.();
  }
}

function checkCluster(config: ClusterConfig): ClientFailure | undefined {
  if (config.groups.length > 0) return undefined;
  const message = 'the cluster has no data group, so there is nothing to back up';
  return failure('refused', message, 'not-applied', { reason: 'no-groups' });
}

/** Decodes a page from a copy of its bytes. The records of a page are views of its bytes, and outlive the frame. */
function copyPage(from: Reader): BackupPageResult {
  const copy = new Reader(new Uint8Array(from.raw(from.remaining)));
  const result = readBackupPageResult(copy);
  copy.expectEnd();
  return result;
}
