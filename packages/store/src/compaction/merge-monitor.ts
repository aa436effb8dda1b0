import { formatBytes, plural } from '@flotilla/base';
import type { MergeStats } from '@flotilla/ports';
import type { StatusProblem } from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

const SAMPLE_MS = 1_000;
/** Failures are lasting if this many recent samples had one. A job is repeated every second, unless the disk is full. */
const FAILING_SAMPLES = 3;
const RECENT_MS = 15_000;
/** A burst of writes may leave many runs for a moment. */
const BEHIND_MS = 60_000;

/** Reports flushes and merges that keep failing, and merges that stay behind the writes. */
export class MergeMonitor {
  readonly #context: Pick<StoreContext, 'storeId' | 'ports' | 'now'>;
  #stats: MergeStats | undefined;
  readonly #task: PeriodicTask;
  #failures = 0;
  #failedAtMs: number[] = [];
  #behindSinceMs: number | undefined;

  constructor(context: Pick<StoreContext, 'storeId' | 'ports' | 'now'>) {
    this.#context = context;
    this.#task = new PeriodicTask(context.now, SAMPLE_MS);
  }

  tick(): void {
    if (!this.#task.takeIfDue()) return;
    const nowMs = this.#context.now();
    this.#stats = this.#context.ports.stateCompactor?.stats?.();
    if (this.#stats === undefined) return;
    const { flush, merge, remove } = this.#stats.failures;
    this.#failedAtMs = this.#failedAtMs.filter((atMs) => nowMs - atMs < RECENT_MS);
    if (flush + merge + remove > this.#failures) this.#failedAtMs.push(nowMs);
    this.#failures = flush + merge + remove;
    this.#behindSinceMs = this.#stats.isBehind ? (this.#behindSinceMs ?? nowMs) : undefined;
  }

  conditions(): StatusProblem[] {
    const { storeId, now } = this.#context;
    if (this.#stats === undefined) return [];
    const { runs, debtBytes, lastFailure } = this.#stats;
    if (this.#failedAtMs.length >= FAILING_SAMPLES) {
      const remedy = /\bE[MN]FILE\b/.test(lastFailure)
        ? 'raise its file descriptor limit'
        : 'free space on its disk or repair the disk';
      return [
        {
          severity: 'warning',
          what: `the flushes or merges of store ${storeId} keep failing`,
          evidence: lastFailure,
          next: `${remedy}; the store repeats them and recovers automatically`,
          command: '',
        },
      ];
    }
    if (this.#behindSinceMs === undefined || now() - this.#behindSinceMs < BEHIND_MS) return [];
    return [
      {
        severity: 'advice',
        what: `store ${storeId} has merge debt, which slows its writes`,
        evidence: `its state has ${plural(runs, 'sorted run')}, and merges have yet to read ${formatBytes(debtBytes)}`,
        next: 'reduce the write rate, move shards to other groups, or give it a faster disk and a spare CPU core',
        command: 'iostat -x 1',
      },
    ];
  }
}
