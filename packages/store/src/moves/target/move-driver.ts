import { localBytesOf, ShardState, type ShardStatus } from '@flotilla/kv';
import {
  type ClusterConfig,
  type CopyLimit,
  clusterFormat,
  type MoveProgress,
  type MoveState,
} from '@flotilla/wire';
import { type DataReplica, isLedAtAnyFormat } from '../../node/data-replicas.ts';
import { isMigrating } from '../../upgrade/migration.ts';
import type { MoveContext } from '../context.ts';
import type { MoveCalls } from '../move-calls.ts';
import { groupOf, type MoveOrder, moveKey } from '../move-order.ts';
import { MoveReports } from '../move-reports.ts';
import type { MoveStats } from '../stats.ts';
import { type Admission, admitMoves, type Candidate, concurrentMoves } from './admission.ts';
import { FirstAssignments } from './first-assignments.ts';
import { FreezeWatch, SourceProbe } from './freeze-watch.ts';
import { MoveLog } from './move-log.ts';
import { EndedMoves, progressOf, type Stage, stateOf } from './move-progress.ts';
import { MoveTask } from './move-task.ts';
import { copyPositionOf } from './next-step.ts';

/** An open move into a group that this store leads. */
interface TrackedMove {
  order: MoveOrder;
  readonly log: MoveLog;
  readonly probe: SourceProbe;
  task: MoveTask | undefined;
  /** The config number under which the source or target closed the move. */
  closedAt: number;
  /** As of the last planning pass. */
  led: DataReplica;
  shard: ShardStatus | undefined;
}

/**
 * Drives moves into the groups that this store leads. Starts and stops tasks according to the config and
 * admission, and steps a task after each of its events.
 */
export class MoveDriver {
  readonly #context: MoveContext;
  readonly #calls: MoveCalls;
  readonly #stats: MoveStats;
  readonly #assignments: FirstAssignments;
  readonly #freezes: FreezeWatch;
  readonly #done: MoveReports;
  readonly #ended = new EndedMoves();
  readonly #tracked = new Map<string, TrackedMove>();
  readonly #due = new Set<TrackedMove>();
  readonly #onWake: () => void;
  #config: ClusterConfig | undefined;
  #isPlanDue = false;
  /** The size of the shards that were moved last, from which that of the next is predicted. */
  #shardBytes: number | undefined;

  /** `onWake` must schedule a call of {@link work}. */
  constructor(context: MoveContext, calls: MoveCalls, stats: MoveStats, onWake: () => void) {
    this.#context = context;
    this.#calls = calls;
    this.#onWake = onWake;
    this.#stats = stats;
    this.#assignments = new FirstAssignments(context, () => {
      this.#isPlanDue = true;
      onWake();
    });
    this.#freezes = new FreezeWatch(context, calls);
    this.#done = new MoveReports(context, 'done');
  }

  /** Steps the tasks that have pending events. Returns true if a planning pass is due. */
  work(): boolean {
    const due = [...this.#due];
    this.#due.clear();
    for (const each of due) {
      this.#step(each);
      if (each.task?.hasEnded === true) this.#isPlanDue = true;
    }
    return this.#isPlanDue;
  }

  /** Re-evaluates leadership and admission for all moves, and retries unanswered requests. */
  plan(orders: readonly MoveOrder[]): void {
    const config = this.#context.config();
    this.#isPlanDue = false;
    const { moveBytesPerSecond, movesPerStore } = config.policy;
    // The rate limit protects clients, and a migrating cluster has none.
    this.#context.host.background.setRate('move', isMigrating(config) ? 0 : moveBytesPerSecond);
    if (config !== this.#config) this.#drop(config, orders);
    this.#config = config;
    const moving: TrackedMove[] = [];
    const served: MoveOrder[] = [];
    const ledGroups = new Map<number, DataReplica | undefined>();
    for (const order of orders) {
      const { target } = order;
      if (!ledGroups.has(target)) ledGroups.set(target, this.#ledTarget(config, target));
      const each = this.#track(order, ledGroups.get(target));
      if (each === undefined) continue;
      if (isServed(each)) served.push(order);
      else if (order.source === 0) this.#assign(each);
      else moving.push(each);
    }
    this.#admit(moving, movesPerStore, config.number);
    for (const each of moving) this.#step(each);
    this.#done.report(served);
    this.#count();
  }

  progress(): readonly MoveProgress[] {
    const nowMs = this.#context.now();
    const open = [...this.#tracked.values()].map((each) => {
      const { order, log } = each;
      return progressOf(order, stateOf(order, stageOf(each)), log, bytesOf(each), nowMs);
    });
    return [...open, ...this.#ended.all()];
  }

  limit(): CopyLimit | undefined {
    for (const { task } of this.#tracked.values()) {
      const limit = task?.limit();
      if (limit !== undefined) return limit;
    }
    return undefined;
  }

  /**
   * Returns the target's replica if this store leads it and it can take shards. A group takes no shard before it has
   * switched to the cluster format, so it can store whatever the source holds.
   */
  #ledTarget(config: ClusterConfig, gid: number): DataReplica | undefined {
    const led = this.#ledGroup(config, gid);
    return led !== undefined && led.machine.format >= clusterFormat(config) ? led : undefined;
  }

  /** Stops tracking moves that are no longer in the config: they are done or cancelled. */
  #drop(config: ClusterConfig, orders: readonly MoveOrder[]): void {
    const wanted = new Set(orders.map(moveKey));
    const nowMs = this.#context.now();
    for (const [key, each] of [...this.#tracked]) {
      if (wanted.has(key)) continue;
      this.#untrack(key, each);
      const { order, log } = each;
      const record = config.shards[order.shard];
      const isOwner = record?.owner === order.target && record.epoch === order.epoch;
      // By the time this config arrives, the shard may already be moving to another group.
      each.shard = each.led.machine.shard(order.shard);
      const result = isOwner || isServed(each) ? 'done' : 'cancelled';
      // First assignments are too numerous to be worth logging.
      if (order.source === 0) continue;
      log.ended(result, nowMs);
      this.#ended.add(order, result, log, bytesOf(each), nowMs);
    }
  }

  /** Returns undefined unless this store leads the target. */
  #track(order: MoveOrder, led: DataReplica | undefined): TrackedMove | undefined {
    const key = moveKey(order);
    let each = this.#tracked.get(key);
    if (led === undefined) {
      if (each !== undefined) this.#untrack(key, each);
      return undefined;
    }
    const shard = led.machine.shard(order.shard);
    if (each === undefined) {
      const log = new MoveLog(order, this.#context.log, this.#stats, this.#context.now());
      each = {
        order,
        log,
        probe: new SourceProbe(this.#context.now()),
        task: undefined,
        closedAt: 0,
        led,
        shard,
      };
      this.#tracked.set(key, each);
    } else {
      each.order = order;
      each.led = led;
      each.shard = shard;
    }
    return each;
  }

  #untrack(key: string, each: TrackedMove): void {
    each.task?.stop();
    this.#tracked.delete(key);
    this.#due.delete(each);
  }

  #assign({ order, led, shard }: TrackedMove): void {
    const isOver = shard !== undefined && order.moveId <= shard.fence;
    if (!order.isPaused && !order.isCancelling && !isOver) this.#assignments.activate(led, order);
  }

  #admit(moving: readonly TrackedMove[], movesPerStore: number, configNumber: number): void {
    const nowMs = this.#context.now();
    this.#predictShardBytes();
    for (const each of moving) {
      if (each.task?.hasEnded !== true) continue;
      each.task = undefined;
      each.closedAt = configNumber;
    }
    const open = moving.filter((each) => each.closedAt !== configNumber);
    const candidates = open.map(({ order, task, shard, probe }): Candidate => {
      const place = copyPositionOf(shard, order.moveId);
      return {
        order,
        isRunning: task !== undefined,
        isBegun: place !== undefined,
        isUrgent: probe.frozen !== undefined || task?.isPastFreeze === true || place?.isComplete === true,
        isStalled: task?.isStalled(nowMs) === true,
      };
    });
    const { background } = this.#context.host;
    const pace = { stepBytes: background.stepBytes('move'), bytesPerSecond: background.rateOf('move') };
    // Only the policy stops a move that has started.
    const running = candidates.filter(({ isRunning, isStalled }) => isRunning && !isStalled).length;
    const movesMax = Math.min(movesPerStore, Math.max(running, concurrentMoves(this.#shardBytes, pace)));
    const admissions = admitMoves(candidates, movesMax);
    for (const [at, admission] of admissions.entries())
      this.#applyAdmission(open[at] as TrackedMove, admission);
    // Paused moves need no polling: a frozen source ends the pause itself.
    this.#freezes.poll(
      open.filter((_, at) => admissions[at] === 'full' || admissions[at] === 'source-stalled'),
    );
  }

  /** Estimates the size of a shard from the running moves. Keys are hashed, so shards have similar sizes. */
  #predictShardBytes(): void {
    const sizes = [...this.#tracked.values()].flatMap(({ task }) => task?.shardBytes ?? []);
    if (sizes.length > 0) this.#shardBytes = Math.max(...sizes);
    else if (this.#tracked.size === 0) this.#shardBytes = undefined;
  }

  #applyAdmission(each: TrackedMove, admission: Admission): void {
    if (admission === 'runs') {
      if (each.task !== undefined && this.#context.failpoints?.take('move-run-begun-anew') === true) {
        each.task.stop();
        each.task = undefined;
      }
      each.task ??= this.#start(each);
      return;
    }
    const { log, order, task } = each;
    if (task !== undefined && admission === 'suspended') log.suspended();
    task?.stop();
    each.task = undefined;
    if (admission === 'full') log.problem = 'queued behind other moves into the same store';
    else if (admission === 'source-stalled') log.problem = `source group ${order.source} is not responding`;
    else log.problem = '';
  }

  #start(each: TrackedMove): MoveTask | undefined {
    const { order, log } = each;
    const led = this.#taskInputs(each);
    if (led === undefined) return undefined;
    log.problem = '';
    return new MoveTask(order, led, {
      context: this.#context,
      calls: this.#calls,
      log,
      frozen: each.probe.frozen,
      wake: () => {
        if (each.task === undefined) return;
        this.#due.add(each);
        this.#onWake();
      },
    });
  }

  /** Returns undefined unless this store leads the config's incarnation of the group. */
  #ledGroup(config: ClusterConfig, gid: number): DataReplica | undefined {
    const replica = this.#context.host.replica(gid);
    const isLed =
      isLedAtAnyFormat(replica) && replica.group.incarnation === groupOf(config, gid)?.incarnation;
    return isLed ? replica : undefined;
  }

  /** Returns undefined if this store does not lead the target or the source is not in the config. */
  #taskInputs({ order }: TrackedMove) {
    const config = this.#context.config();
    const source = groupOf(config, order.source);
    const led = this.#ledGroup(config, order.target);
    if (led === undefined || source === undefined) return undefined;
    return { replica: led, source, isSuspended: order.isPaused || order.isCancelling };
  }

  #step(each: TrackedMove): void {
    const led = each.task === undefined ? undefined : this.#taskInputs(each);
    if (led === undefined) return;
    const { task } = each;
    this.#context.host.attempt(led.replica, () => task?.step(led));
  }

  #count(): void {
    const counts = new Map<MoveState, number>();
    for (const each of this.#tracked.values()) {
      const state = stateOf(each.order, stageOf(each));
      counts.set(state, (counts.get(state) ?? 0) + 1);
    }
    this.#stats.states = counts;
  }
}

function isServed({ order, shard }: TrackedMove): boolean {
  return shard?.state === ShardState.serving && shard.moveId === order.moveId;
}

function stageOf(each: TrackedMove): Stage {
  if (isServed(each)) return 'serving';
  if (each.task === undefined) return 'waiting';
  if (each.task.isPastFreeze) return 'cutting-over';
  return copyPositionOf(each.shard, each.order.moveId)?.isComplete === true ? 'catching-up' : 'copying';
}

/** Returns the size of the shard's records in the target. */
function bytesOf({ order, shard }: TrackedMove): number {
  const isCopy = shard?.state === ShardState.importing || shard?.state === ShardState.serving;
  return isCopy && shard.moveId === order.moveId ? localBytesOf(shard) : 0;
}
