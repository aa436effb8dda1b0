import { hostTuning } from '@flotilla/host';
import type { CompactionFailure, StateCompactor } from '@flotilla/ports';
import type { AdminReply, CompactionStatus } from '@flotilla/wire';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { StoreContext } from '../node/context.ts';
import type { CompactionReport } from './compaction-report.ts';

/** The reply about an unfinished compaction is delayed by this much, which paces the caller's polling. */
const REPLY_DELAY_MS = 100;
/** How long a failure suspends the automatic compaction of this store. */
const RETRY_MS = 3_600_000;
/** Results that are kept for callers that poll late. */
const RESULTS_MAX = 8;

const notStarted: CompactionStatus = {
  phase: 'waiting',
  done: 0,
  total: 0,
  copiedBytes: 0,
  bytesBefore: 0,
  bytesAfter: 0,
};

/** Stands in where the state has no file. */
const nothingToCompact: StateCompactor = {
  usage: () => ({ fileBytes: 0, freeBytes: 0, roomBytes: 0 }),
  compact: (_onProgress, done) => done(undefined),
};

export interface CompactionStats {
  readonly fileBytes: number;
  readonly freeBytes: number;
  readonly isRunning: boolean;
  readonly results: { readonly done: number; readonly failed: number };
  readonly reclaimedBytes: number;
}

/** Runs the compactions that the config assigns to this process, and answers requests for their progress. */
export class CompactionDriver {
  readonly #context: StoreContext;
  readonly #compactor: StateCompactor;
  readonly #commitFailed: (cause: Error) => void;
  /** By ID, oldest first. */
  readonly #results = new Map<number, AdminReply>();
  readonly #counts = { done: 0, failed: 0 };
  #running: { readonly id: number; status: CompactionStatus } | undefined;
  #endedId = 0;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #reclaimedBytes = 0;

  constructor(context: StoreContext, commitFailed: (cause: Error) => void) {
    this.#context = context;
    this.#compactor = context.ports.stateCompactor ?? nothingToCompact;
    this.#commitFailed = commitFailed;
  }

  tick(): void {
    const { config, storeId, options, now } = this.#context;
    const latest = config().extensions?.compaction;
    if (latest?.storeId !== storeId || latest.id <= this.#endedId || this.#running !== undefined) return;
    if (latest.addressVersion === options.addressVersion) {
      this.#start(latest.id);
      return;
    }
    // It was meant for an earlier process, and may be what ended that process.
    this.#endedId = latest.id;
    this.#failedAtMs = now();
  }

  report(): CompactionReport {
    const { ports, options, now } = this.#context;
    const usage = this.#compactor.usage();
    const spareBytes = ports.disk.freeBytes() - (options.tuning?.diskFullBytes ?? hostTuning.diskFullBytes);
    return {
      ...usage,
      roomBytes: Math.max(0, Math.min(usage.roomBytes, spareBytes)),
      addressVersion: options.addressVersion,
      isRunning: this.#running !== undefined,
      endedId: this.#endedId,
      hasFailedRecently: now() - this.#failedAtMs < RETRY_MS,
    };
  }

  stats(): CompactionStats {
    const { fileBytes, freeBytes } = this.#compactor.usage();
    const isRunning = this.#running !== undefined;
    return { fileBytes, freeBytes, isRunning, results: this.#counts, reclaimedBytes: this.#reclaimedBytes };
  }

  progress(id: number, reply: Respond): void {
    const { timers, isStopped } = this.#context;
    timers.set(this.#results.has(id) ? 0 : REPLY_DELAY_MS, () => {
      if (!isStopped()) reply(this.#results.get(id) ?? this.#unfinished(id));
    });
  }

  #unfinished(id: number): AdminReply {
    const { config, storeId } = this.#context;
    if (this.#running?.id === id) return success(this.#running.status);
    const isNext = config().number < id || (config().extensions?.compaction?.id === id && this.#endedId < id);
    if (isNext) return success(notStarted);
    const what = `store ${storeId} restarted or was unreachable during the compaction`;
    return failure('compaction-interrupted', `${what}. Its data is intact: compact it again`);
  }

  #start(id: number): void {
    const { ports, log, isStopped } = this.#context;
    const run = { id, status: notStarted };
    this.#running = run;
    log.log('info', 'compaction-started', { id });
    // A deletion frees its pages only in a checkpoint.
    ports.stateStore.commit((cause) => {
      if (isStopped()) return;
      if (cause !== undefined) return this.#commitFailed(cause);
      run.status = { ...run.status, bytesBefore: this.#compactor.usage().fileBytes };
      this.#compactor.compact(
        (progress) => {
          run.status = { ...run.status, ...progress };
        },
        (problem) => {
          if (isStopped()) return;
          this.#end(id, problem === undefined ? this.#succeeded(id, run.status) : this.#failed(id, problem));
        },
      );
    }, 'soon');
  }

  #succeeded(id: number, status: CompactionStatus): AdminReply {
    const { bytesBefore } = status;
    const bytesAfter = this.#compactor.usage().fileBytes;
    this.#counts.done++;
    this.#reclaimedBytes += Math.max(0, bytesBefore - bytesAfter);
    this.#failedAtMs = Number.NEGATIVE_INFINITY;
    this.#context.log.log('info', 'compaction-done', { id, bytesBefore, bytesAfter });
    return success({ ...status, phase: 'done', bytesAfter } satisfies CompactionStatus);
  }

  #failed(id: number, { kind, message }: CompactionFailure): AdminReply {
    const { log, now, storeId } = this.#context;
    this.#counts.failed++;
    this.#failedAtMs = now();
    log.log('warn', 'compaction-failed', { id, kind, message });
    return failure(kind, `store ${storeId} could not compact its state file: ${message}`);
  }

  #end(id: number, result: AdminReply): void {
    this.#running = undefined;
    this.#endedId = id;
    this.#results.set(id, result);
    const [oldest = id] = this.#results.keys();
    if (this.#results.size > RESULTS_MAX) this.#results.delete(oldest);
  }
}
