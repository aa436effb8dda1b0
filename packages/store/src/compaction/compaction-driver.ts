import { allowsAutoCompaction } from '@flotilla/controller';
import type { CompactionFailure, MergeStats, StateCompactor } from '@flotilla/ports';
import type { AdminReply, CompactionStatus } from '@flotilla/wire';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { StoreContext } from '../node/context.ts';
import type { CompactionReport } from './compaction-report.ts';

/** The reply about an unfinished compaction is delayed by this much, which paces the caller's polling. */
const REPLY_DELAY_MS = 100;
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
  readonly merges?: MergeStats | undefined;
}

/** Applies the compaction policy, runs the compactions that the config assigns to this process, and reports progress. */
export class CompactionDriver {
  readonly #context: StoreContext;
  readonly #compactor: StateCompactor;
  readonly #commitFailed: (cause: Error) => void;
  /** By ID, oldest first. */
  readonly #results = new Map<number, AdminReply>();
  readonly #counts = { done: 0, failed: 0 };
  #running: { readonly id: number; status: CompactionStatus } | undefined;
  #endedId = 0;
  #reclaimedBytes = 0;

  constructor(context: StoreContext, commitFailed: (cause: Error) => void) {
    this.#context = context;
    this.#compactor = context.ports.stateCompactor ?? nothingToCompact;
    this.#commitFailed = commitFailed;
  }

  tick(): void {
    const { config, storeId, options } = this.#context;
    const { policy, extensions } = config();
    this.#compactor.setAutomatic?.(allowsAutoCompaction(policy));
    const latest = extensions?.compaction;
    if (latest?.storeId !== storeId || latest.id <= this.#endedId || this.#running !== undefined) return;
    if (latest.addressVersion === options.addressVersion) this.#start(latest.id);
    // It was meant for an earlier process, and may be what ended that process.
    else this.#endedId = latest.id;
  }

  report(): CompactionReport {
    const { addressVersion } = this.#context.options;
    return { addressVersion, isRunning: this.#running !== undefined, endedId: this.#endedId };
  }

  storeStats(): { readonly compaction: CompactionStats } {
    const { fileBytes, freeBytes } = this.#compactor.usage();
    const compaction = {
      fileBytes,
      freeBytes,
      isRunning: this.#running !== undefined,
      results: this.#counts,
      reclaimedBytes: this.#reclaimedBytes,
      merges: this.#compactor.stats?.(),
    };
    return { compaction };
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
    const run = { id, status: { ...notStarted, bytesBefore: this.#compactor.usage().fileBytes } };
    this.#running = run;
    log.log('info', 'compaction-started', { id });
    // The compactor waits for this commit. Unlike the commit, it reports a flush that finds no room.
    ports.stateStore.commit((cause) => {
      if (cause !== undefined && !isStopped()) this.#commitFailed(cause);
    }, 'soon');
    this.#compactor.compact(
      (progress) => {
        // The flush adds to the size.
        const { fileBytes } = this.#compactor.usage();
        const bytesBefore = run.status.phase === 'waiting' ? fileBytes : run.status.bytesBefore;
        run.status = { ...run.status, ...progress, bytesBefore };
      },
      (problem) => {
        if (isStopped()) return;
        this.#end(id, problem === undefined ? this.#succeeded(id, run.status) : this.#failed(id, problem));
      },
    );
  }

  #succeeded(id: number, status: CompactionStatus): AdminReply {
    const { bytesBefore } = status;
    const bytesAfter = this.#compactor.usage().fileBytes;
    this.#counts.done++;
    this.#reclaimedBytes += Math.max(0, bytesBefore - bytesAfter);
    this.#context.log.log('info', 'compaction-done', { id, bytesBefore, bytesAfter });
    return success({ ...status, phase: 'done', bytesAfter } satisfies CompactionStatus);
  }

  #failed(id: number, { kind, message }: CompactionFailure): AdminReply {
    const { log, storeId } = this.#context;
    this.#counts.failed++;
    log.log('warn', 'compaction-failed', { id, kind, message });
    return failure(kind, `store ${storeId} could not compact its state: ${message}`);
  }

  #end(id: number, result: AdminReply): void {
    this.#running = undefined;
    this.#endedId = id;
    this.#results.set(id, result);
    const [oldest = id] = this.#results.keys();
    if (this.#results.size > RESULTS_MAX) this.#results.delete(oldest);
  }
}
