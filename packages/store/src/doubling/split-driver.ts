import { formatRoundedDuration } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { DataGroup, splitEntry } from '@flotilla/kv';
import {
  type ClusterConfig,
  type DoublingRecord,
  limits,
  type StatusProblem,
  stampEntry,
} from '@flotilla/wire';
import { BackgroundProposal } from '../config/controller-proposal.ts';
import { CopyRateLimiter } from '../moves/throttle/copy-rate-limiter.ts';
import type { StoreContext } from '../node/context.ts';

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
  'a restore': 'a cluster cannot be restored while it doubles: restore into a new one',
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
      if (replica?.isServing !== true || replica.broken !== undefined) continue;
      const { machine } = replica;
      if (!(machine instanceof DataGroup) || machine.format < 2) continue;
      const known = former.get(replica);
      const run = known?.id === doubling.id ? known : newRun(config, doubling, gid);
      this.#runs.set(replica, run);
      if (now() >= run.dueAtMs) this.#advance(replica, machine, run, config.depth ?? 0, doubling.paused);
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

  #advance(replica: Replica, machine: DataGroup, run: Run, depth: number, isPaused: boolean): void {
    const nowMs = this.#context.now();
    let shard = run.shards.at(-1);
    for (; shard !== undefined && (machine.shard(shard)?.depth ?? 0) > depth; shard = run.shards.at(-1)) {
      run.shards.pop();
      run.wait = undefined;
    }
    if (shard === undefined) {
      this.#report(replica, run);
      return;
    }
    const obstacle = this.#obstacleOf(replica, machine, shard);
    if (obstacle !== run.wait?.obstacle) run.wait = obstacle && { obstacle, sinceMs: nowMs };
    // A copied shard holds off new transactions, so its last step is neither paused nor paced.
    if (obstacle === 'unfinished transactions') this.#step(replica, machine, run, shard, depth);
    else if (obstacle !== undefined || isPaused) return;
    else if (this.#limiter.allows('page', nowMs)) this.#step(replica, machine, run, shard, depth);
    else this.#tickAfter(this.#limiter.pageDelayMs(nowMs) || RETRY_MS);
  }

  #obstacleOf(replica: Replica, machine: DataGroup, shard: number): Obstacle | undefined {
    if (machine.restoring(shard) !== undefined) return 'a restore';
    const split = machine.shard(shard)?.split;
    if (split?.isCopied === true)
      return machine.backups.usage().marks > 0 ? 'a backup' : 'unfinished transactions';
    return this.#context.host.hasFullDisk(replica) ? 'disk space' : undefined;
  }

  #step(replica: Replica, machine: DataGroup, run: Run, shard: number, depth: number): void {
    const { host, now, stampFor, options } = this.#context;
    const bytesMax = Math.min(this.#limiter.pageBytes, options.pieceBytes ?? limits.splitStepBytes);
    const before = machine.shard(shard);
    const { recordBytes = 0, split } = before ?? {};
    const startedAtMs = now();
    if (split?.isCopied !== true) this.#limiter.take('page', Math.min(bytesMax, recordBytes), startedAtMs);
    run.dueAtMs = Number.POSITIVE_INFINITY;
    const settled = (): void => {
      this.#limiter.applied(now() - startedAtMs);
      const after = machine.shard(shard);
      // A step copies at least one record, whatever its size.
      const excess = (after?.split?.copiedBytes ?? 0) - (split?.copiedBytes ?? 0) - bytesMax;
      if (excess > 0) this.#limiter.take('page', excess, now());
      const hasAdvanced = after?.depth !== before?.depth || after?.split?.copiedBytes !== split?.copiedBytes;
      const delayMs = hasAdvanced ? 0 : RETRY_MS;
      run.dueAtMs = now() + delayMs;
      this.#tickAfter(delayMs);
    };
    const entry = splitEntry({ id: run.id, shard, depth, bytesMax });
    host.propose(
      replica,
      new BackgroundProposal(entry, (data) => stampEntry(data, stampFor(replica)), settled),
    );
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
  return { id, shards, dueAtMs: 0, wait: undefined };
}
