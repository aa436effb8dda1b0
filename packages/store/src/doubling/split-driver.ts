import { formatRoundedDuration } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { type ShardStatus, type SplitStatus, splitEntry } from '@flotilla/kv';
import {
  type ClusterConfig,
  type DoublingRecord,
  limits,
  type SplitEntry,
  type StatusProblem,
  supports,
} from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import { CopyRateLimiter } from '../moves/throttle/copy-rate-limiter.ts';
import type { StoreContext } from '../node/context.ts';
import { type DataReplica, isLedGroup } from '../node/data-replicas.ts';

/** The delay after a step that was refused, or that waits for transactions to end. */
const RETRY_MS = 10;
/** How long to wait for the config that reflects a report before resending it. */
const REPORT_MS = 500;
/** A wait of this length is shown in the status. */
const STALL_MS = 5_000;

/** What a split can wait for, and the remedy. */
const remedies = {
  'disk space': 'add disk space on the stores of the group, or delete data',
  'a backup': 'let the backup finish; an abandoned one expires after a minute',
  'a restore': 'let the restore finish; if it was interrupted, run it again',
  'unfinished transactions': 'restore the quorum of every group',
} as const;
type Obstacle = keyof typeof remedies;

/** The progress of one group while this store leads it. */
interface Run {
  readonly id: number;
  /** The shards not known to have split; the last one is next. */
  readonly shards: number[];
  /** Infinite while a step or a report is in flight. */
  dueAtMs: number;
  /** The progress of the current shard that the rate limit has allowed. Undefined after a pause, whose writes do not count. */
  chargedBytes: number | undefined;
  wait: { readonly obstacle: Obstacle; readonly sinceMs: number } | undefined;
}

/**
 * Splits the shards of the groups that this store leads, one shard per group at a time and at the pace of a move. It acts
 * only on the config and the applied state, so any new leader continues the work.
 */
export class SplitDriver {
  readonly #context: StoreContext;
  readonly #limiter: CopyRateLimiter;
  #runs = new Map<Replica, Run>();
  #hasTimer = false;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#limiter = new CopyRateLimiter(context.now());
  }

  tick(): void {
    const { host, now } = this.#context;
    const config = this.#context.config();
    const doubling = config.extensions?.doubling;
    if (doubling === undefined) {
      if (this.#runs.size > 0) this.#runs.clear();
      return;
    }
    this.#limiter.setRate(config.policy.moveBytesPerSecond, now());
    const former = this.#runs;
    this.#runs = new Map();
    for (const gid of doubling.pending) {
      const replica = host.replica(gid);
      if (!isLedGroup(replica) || !supports(replica.machine.format, 'doubling')) continue;
      const known = former.get(replica);
      const run = known?.id === doubling.id ? known : newRun(config, doubling, gid);
      this.#runs.set(replica, run);
      if (now() >= run.dueAtMs) this.#advance(replica, run, config.depth ?? 0, doubling.paused);
    }
  }

  conditions(): readonly StatusProblem[] {
    return [...this.#runs].flatMap(([{ group }, { id, shards, wait }]): StatusProblem[] => {
      const waitedMs = wait === undefined ? 0 : this.#context.now() - wait.sinceMs;
      if (wait === undefined || waitedMs < STALL_MS) return [];
      const what = `doubling ${id} is waiting for ${wait.obstacle} in group ${group.gid}`;
      const evidence = `the split of shard ${shards.at(-1)} has waited for ${formatRoundedDuration(waitedMs)}`;
      return [{ severity: 'warning', what, evidence, next: remedies[wait.obstacle], command: '' }];
    });
  }

  #advance(replica: DataReplica, run: Run, depth: number, isPaused: boolean): void {
    const nowMs = this.#context.now();
    let shard = run.shards.at(-1);
    for (
      ;
      shard !== undefined && (replica.machine.shard(shard)?.depth ?? 0) > depth;
      shard = run.shards.at(-1)
    ) {
      run.shards.pop();
      run.chargedBytes = undefined;
      run.wait = undefined;
    }
    if (shard === undefined) {
      this.#report(replica, run);
      return;
    }
    const status = replica.machine.shard(shard);
    const obstacle = this.#obstacleOf(replica, shard, status?.split);
    if (obstacle !== run.wait?.obstacle) run.wait = obstacle && { obstacle, sinceMs: nowMs };
    const bytesMax = Math.min(
      this.#limiter.pageBytes,
      this.#context.options.pieceBytes ?? limits.splitStepBytes,
    );
    const entry = { id: run.id, shard, depth, bytesMax };
    if (obstacle === 'unfinished transactions') {
      // A copied shard holds off new transactions, so its last step is neither paused nor paced.
      if (status?.split?.hasWoundedIntent === true) this.#tickAfter(RETRY_MS);
      else this.#step(replica, run, entry);
    } else if (obstacle !== undefined || isPaused) run.chargedBytes = undefined;
    else if (this.#charge(run, status, bytesMax)) this.#step(replica, run, entry);
    else this.#tickAfter(this.#limiter.pageDelayMs(nowMs) || RETRY_MS);
  }

  #obstacleOf(replica: DataReplica, shard: number, split: SplitStatus | undefined): Obstacle | undefined {
    if (replica.machine.restoring(shard) !== undefined) return 'a restore';
    if (split?.isCopied === true) return split.hasBackupMark ? 'a backup' : 'unfinished transactions';
    return this.#context.host.hasFullDisk(replica) ? 'disk space' : undefined;
  }

  /**
   * Charges the next step to the rate limit, or returns false if it must wait. Writes ahead of the copy are free, like the
   * mirrored ones behind it; otherwise ascending inserts could outrun the copy.
   */
  #charge(run: Run, status: ShardStatus | undefined, bytesMax: number): boolean {
    const nowMs = this.#context.now();
    const { split, recordBytes = 0 } = status ?? {};
    const progressBytes = split?.progressBytes ?? 0;
    run.chargedBytes ??= progressBytes;
    const stepBytes = split === undefined ? Math.min(bytesMax, recordBytes) : bytesMax;
    const dueBytes = progressBytes + stepBytes - run.chargedBytes;
    if (dueBytes <= 0) return true;
    if (!this.#limiter.allows('page', nowMs)) return false;
    this.#limiter.take('page', dueBytes, nowMs);
    run.chargedBytes += dueBytes;
    return true;
  }

  #step(replica: DataReplica, run: Run, entry: SplitEntry): void {
    const { now } = this.#context;
    const before = replica.machine.shard(entry.shard);
    const startedAtMs = now();
    run.dueAtMs = Number.POSITIVE_INFINITY;
    propose(this.#context, replica, splitEntry(entry), () => {
      this.#limiter.applied(now() - startedAtMs);
      const after = replica.machine.shard(entry.shard);
      const hasChanged =
        after?.depth !== before?.depth || after?.split?.progressBytes !== before?.split?.progressBytes;
      const delayMs = hasChanged ? 0 : RETRY_MS;
      run.dueAtMs = now() + delayMs;
      this.#tickAfter(delayMs);
    });
  }

  #report({ group }: Replica, run: Run): void {
    const { command, now } = this.#context;
    run.dueAtMs = Number.POSITIVE_INFINITY;
    command({ kind: 'groupSplit', id: run.id, gid: group.gid }, () => {
      run.dueAtMs = now() + REPORT_MS;
    });
  }

  /** Steps follow each other faster than the store's ticks. */
  #tickAfter(delayMs: number): void {
    if (this.#hasTimer) return;
    this.#hasTimer = true;
    this.#context.timers.set(delayMs, () => {
      this.#hasTimer = false;
      if (!this.#context.isStopped()) this.tick();
    });
  }
}

function newRun(config: ClusterConfig, { id }: DoublingRecord, gid: number): Run {
  const shards = config.shards.flatMap(({ owner }, shard) => (owner === gid ? [shard] : [])).reverse();
  return { id, shards, dueAtMs: 0, chargedBytes: undefined, wait: undefined };
}
