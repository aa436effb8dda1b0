import { formatRoundedDuration, TransferWindow } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { localBytesOf, type ShardStatus, type SplitStatus, splitEntry } from '@flotilla/kv';
import { type CopyLimit, clusterFormat, limits, type StatusProblem } from '@flotilla/wire';
import { propose } from '../calls/propose.ts';
import { COPY_WINDOW_BYTES_MAX } from '../moves/tuning.ts';
import type { StoreContext } from '../node/context.ts';
import { type DataReplica, isLedAtAnyFormat, isLedGroup } from '../node/data-replicas.ts';
import { type SplitWork, splitWorkOf } from './split-work.ts';

/** The delay after a step that was refused, or that waits for transactions to end. */
const RETRY_MS = 10;
/** How long to wait for the config that reflects a report before resending it. */
const REPORT_MS = 500;
/** A wait of this length is shown in the status. */
const STALL_MS = 5_000;
/**
 * The most shards that one group splits at a time. At most one of them needs more than one step, because a split
 * needs space for a copy of its shard.
 */
const OPEN_SHARDS_MAX = 32;
/** About what a step counts for a record, beyond its key and value. */
const RECORD_OVERHEAD_BYTES = 100;
/** The least that a step counts against the window. */
const STEP_BYTES_MIN = 1_024;

/** What a split can wait for, and the remedy. */
const remedies = {
  'disk space': 'add disk space on the stores of the group, or delete data',
  'a backup': 'let the backup finish; an abandoned one expires after a minute',
  'a restore': 'let the restore finish; if it was interrupted, run it again',
  'unfinished transactions': 'restore the quorum of every group',
} as const;
type Obstacle = keyof typeof remedies;

/** The split of one shard. */
interface ShardTask {
  readonly shard: number;
  /** The expected progress of the steps in flight. */
  inFlightBytes: number;
  /** The progress when the last step ended. */
  seenBytes: number | undefined;
  dueAtMs: number;
  /** The progress that the scheduler has allowed. Undefined after a pause, whose writes do not count. */
  chargedBytes: number | undefined;
  wait: { readonly obstacle: Obstacle; readonly sinceMs: number } | undefined;
}

/** The progress of one group while this store leads it. */
interface GroupTask {
  readonly id: number;
  readonly name: string;
  readonly replica: DataReplica;
  /** The shards that have not been opened; the last one is next. */
  readonly shards: number[];
  open: ShardTask[];
  readonly window: TransferWindow;
  /** Infinite while a report is in flight. */
  reportAtMs: number;
  readonly scheduled: () => number;
}

/**
 * Splits the shards of the groups that this store leads, as background work of the same class as moves. It acts only on
 * the config and the applied state, so any new leader continues the work.
 */
export class SplitDriver {
  readonly #context: StoreContext;
  #tasks = new Map<Replica, GroupTask>();
  #hasTimer = false;

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /** A small split takes much less time than a tick. */
  reconcile(): void {
    if (this.#context.config().extensions?.split !== undefined) this.#tickAfter(0);
  }

  tick(): void {
    const { host } = this.#context;
    const work = splitWorkOf(this.#context.config());
    if (work === undefined && this.#tasks.size === 0) return;
    const former = this.#tasks;
    this.#tasks = new Map();
    for (const gid of work?.gids ?? []) {
      const replica = host.replica(gid);
      if (work === undefined || !this.#mayDrive(replica, work)) continue;
      const known = former.get(replica);
      const task = known?.id === work.id ? known : this.#newTask(work, replica);
      this.#tasks.set(replica, task);
      this.#advance(task, false);
    }
    for (const [replica, task] of former) {
      if (this.#tasks.get(replica) !== task) host.background.cancel('move', task.scheduled);
    }
  }

  conditions(): readonly StatusProblem[] {
    return [...this.#tasks.values()].flatMap(({ name, replica, open }): StatusProblem[] => {
      const { shard, wait } = open.find((each) => each.wait !== undefined) ?? {};
      const waitedMs = wait === undefined ? 0 : this.#context.now() - wait.sinceMs;
      if (wait === undefined || waitedMs < STALL_MS) return [];
      const what = `${name} is waiting for ${wait.obstacle} in group ${replica.group.gid}`;
      const details = `the split of shard ${shard} has waited for ${formatRoundedDuration(waitedMs)}`;
      return [{ severity: 'warning', what, evidence: details, next: remedies[wait.obstacle], command: '' }];
    });
  }

  /** What the splits are waiting for at this moment; undefined if none is copying. */
  limit(): CopyLimit | undefined {
    if (this.#tasks.size === 0) return undefined;
    const { background } = this.#context.host;
    const wait = background.waitOf('move');
    const busy = [...this.#tasks.values()].find(({ window }) => window.inFlightBytes > 0);
    if (wait !== undefined || busy === undefined) return wait;
    if (background.isContended) return 'clients';
    return busy.window.isAtMax ? 'round-trip' : 'replication';
  }

  /** A cancellation cannot wait for a migration, which waits for the shard's move and thus for the end of the split. */
  #mayDrive(replica: Replica | undefined, { state }: SplitWork): replica is DataReplica {
    if (state !== 'cancelling') return isLedGroup(replica);
    return isLedAtAnyFormat(replica) && replica.machine.format >= clusterFormat(this.#context.config());
  }

  #newTask({ id, name, shardsOf }: SplitWork, replica: DataReplica): GroupTask {
    const shards = shardsOf(replica.group.gid).reverse();
    const window = new TransferWindow(COPY_WINDOW_BYTES_MAX);
    const scheduled = (): number => this.#advance(task, true);
    const task: GroupTask = { id, name, replica, shards, open: [], window, reportAtMs: 0, scheduled };
    return task;
  }

  /** Proposes the steps that are due. One that must be charged waits for the scheduler. Returns its charge. */
  #advance(task: GroupTask, isScheduled: boolean): number {
    const { host, now, config } = this.#context;
    const work = splitWorkOf(config());
    if (work?.id !== task.id || !this.#mayDrive(task.replica, work)) return 0;
    this.#openShards(task, work);
    if (task.open.length === 0 && now() >= task.reportAtMs) this.#report(task, work);
    let chargedBytes = 0;
    for (const each of task.open) {
      const isDue = each.inFlightBytes === 0 && now() >= each.dueAtMs;
      if (work.state === 'cancelling') {
        each.wait = undefined;
        if (isDue) this.#step(task, each, work, STEP_BYTES_MIN);
        continue;
      }
      const status = task.replica.machine.shard(each.shard);
      const obstacle = this.#obstacleOf(task.replica, each.shard, status?.split);
      if (obstacle !== each.wait?.obstacle) each.wait = obstacle && { obstacle, sinceMs: now() };
      if (obstacle === 'unfinished transactions') {
        // A copied shard holds off new transactions, so its last step is neither paused nor scheduled.
        if (status?.split?.hasWoundedIntent === true) this.#tickAfter(RETRY_MS);
        else if (isDue) this.#step(task, each, work, STEP_BYTES_MIN);
        continue;
      }
      if (obstacle !== undefined || work.state === 'paused') {
        each.chargedBytes = undefined;
        continue;
      }
      for (
        let bytes = this.#nextBytes(task, each, status);
        bytes > 0;
        bytes = this.#nextBytes(task, each, status)
      ) {
        // Writes ahead of the copy are free, like the mirrored ones behind it. Otherwise ascending inserts could outrun it.
        const progressBytes = (status?.split?.progressBytes ?? 0) + each.inFlightBytes;
        each.chargedBytes ??= progressBytes;
        const dueBytes = Math.max(0, progressBytes + bytes - each.chargedBytes);
        const { window } = task;
        if (dueBytes > 0 ? !window.fits(bytes) : window.inFlightBytes >= COPY_WINDOW_BYTES_MAX) break;
        if (dueBytes > 0 && (!isScheduled || chargedBytes > 0)) {
          host.background.schedule('move', task.scheduled);
          break;
        }
        each.chargedBytes += dueBytes;
        chargedBytes += dueBytes;
        this.#step(task, each, work, bytes);
      }
    }
    return chargedBytes;
  }

  #openShards(task: GroupTask, work: SplitWork): void {
    const { machine } = task.replica;
    const hasEnded = (shard: number): boolean => work.hasEnded(machine.shard(shard));
    const isLarge = (shard: number): boolean => weightOf(machine.shard(shard)) > this.#stepBytes(task);
    task.open = task.open.filter(({ shard }) => !hasEnded(shard));
    for (let shard = task.shards.at(-1); shard !== undefined; shard = task.shards.at(-1)) {
      if (!hasEnded(shard)) {
        const isBlocked = task.open.some((each) => each.wait !== undefined || isLarge(each.shard));
        if (isBlocked || task.open.length >= OPEN_SHARDS_MAX) return;
        const unknown = { seenBytes: undefined, chargedBytes: undefined, wait: undefined };
        task.open.push({ shard, inFlightBytes: 0, dueAtMs: 0, ...unknown });
      }
      task.shards.pop();
    }
  }

  #obstacleOf(replica: DataReplica, shard: number, split: SplitStatus | undefined): Obstacle | undefined {
    if (!replica.machine.maySplit(shard)) return 'a restore';
    if (split?.isCopied === true) return split.hasBackupMark ? 'a backup' : 'unfinished transactions';
    return this.#context.host.hasFullDisk(replica) ? 'disk space' : undefined;
  }

  #stepBytes({ window }: GroupTask): number {
    const { host, options } = this.#context;
    return Math.min(
      host.background.stepBytes('move'),
      window.bytes,
      options.pieceBytes ?? limits.splitStepBytes,
    );
  }

  /** The expected progress of the shard's next step; 0 if it must wait for the steps in flight. */
  #nextBytes(task: GroupTask, each: ShardTask, status: ShardStatus | undefined): number {
    const isFirst = each.inFlightBytes === 0 && status?.split === undefined;
    const weight = Math.max(STEP_BYTES_MIN, weightOf(status));
    const bytes = isFirst ? Math.min(weight, this.#stepBytes(task)) : this.#stepBytes(task);
    // A shard that has exceeded the estimate may hold as much again.
    const leftBytes = Math.abs(weight - (status?.split?.progressBytes ?? 0)) - each.inFlightBytes;
    const isNeeded = each.inFlightBytes === 0 || leftBytes > 0;
    return isNeeded && this.#context.now() >= each.dueAtMs ? bytes : 0;
  }

  #step(task: GroupTask, each: ShardTask, work: SplitWork, bytes: number): void {
    const { host, now } = this.#context;
    const { replica, window } = task;
    const { shard } = each;
    const { id, depth, division, state } = work;
    const entry = splitEntry({
      id,
      shard,
      depth,
      bytesMax: this.#stepBytes(task),
      ...(division && { division }),
      ...(state === 'cancelling' && { cancel: true }),
    });
    const part = window.send(Math.max(bytes, STEP_BYTES_MIN), now());
    each.inFlightBytes += bytes;
    const onApplied = (ms: number): void => host.background.recordApply('move', bytes, ms);
    propose(
      this.#context,
      replica,
      entry,
      ({ kind }) => {
        const after = replica.machine.shard(shard);
        const hasChanged = work.hasEnded(after) || after?.split?.progressBytes !== each.seenBytes;
        const isUseful = kind === 'applied' && hasChanged;
        each.inFlightBytes -= bytes;
        each.seenBytes = after?.split?.progressBytes;
        // A short step would make the others look delayed.
        if (kind === 'applied' && after?.split !== undefined)
          window.acknowledge(part, now(), host.background.queueMs);
        else window.release(part);
        if (!isUseful) each.dueAtMs = now() + RETRY_MS;
        this.#tickAfter(isUseful ? 0 : RETRY_MS);
      },
      { timing: { now, onApplied } },
    );
  }

  #report(task: GroupTask, work: SplitWork): void {
    const { command, now } = this.#context;
    task.reportAtMs = Number.POSITIVE_INFINITY;
    const { group, machine } = task.replica;
    const report = work.report(group.gid, (shard) => machine.shard(shard));
    command(report, () => {
      task.reportAtMs = now() + REPORT_MS;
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

/** Estimates the progress that the whole split makes. It omits sessions and system items. */
function weightOf(status: ShardStatus | undefined): number {
  return status === undefined ? 0 : localBytesOf(status) + RECORD_OVERHEAD_BYTES * status.recordCount;
}
