import { ShardState, type ShardStatus } from '@flotilla/kv';
import { type ClusterConfig, clusterFormat, type MoveProgress, type MoveState } from '@flotilla/wire';
import { type Candidate, type Turn, turnsOf } from './admission.ts';
import { CopyPace } from './copy-pace.ts';
import { FirstAssignments } from './first-assignments.ts';
import { FreezeWatch, SourceSight } from './freeze-watch.ts';
import { type GroupScene, sceneOf } from './group-scene.ts';
import type { MoveCalls } from './move-calls.ts';
import type { MoveFigures } from './move-figures.ts';
import { MoveLog } from './move-log.ts';
import { groupOf, type MoveOrder, moveKey } from './move-order.ts';
import { EndedMoves, progressOf, type Stage, stateOf } from './move-progress.ts';
import { MoveReports } from './move-reports.ts';
import { MoveRun } from './move-run.ts';
import type { MoveWorld } from './move-world.ts';
import { placeOf } from './next-step.ts';

/** An open move into a group that this store leads. */
interface Tracked {
  order: MoveOrder;
  readonly log: MoveLog;
  readonly sight: SourceSight;
  run: MoveRun | undefined;
  /** The config number under which the source or target closed the move. */
  closedAt: number;
  /** As of the last planning pass. */
  scene: GroupScene;
  shard: ShardStatus | undefined;
}

/**
 * Drives moves into the groups that this store leads. Starts and stops runs according to the config and
 * admission, and steps a run after each of its events.
 */
export class MoveDriver {
  readonly #world: MoveWorld;
  readonly #calls: MoveCalls;
  readonly #figures: MoveFigures;
  readonly #pace: CopyPace;
  readonly #assignments: FirstAssignments;
  readonly #freezes: FreezeWatch;
  readonly #done: MoveReports;
  readonly #ended = new EndedMoves();
  readonly #tracked = new Map<string, Tracked>();
  readonly #due = new Set<Tracked>();
  readonly #onWake: () => void;
  #config: ClusterConfig | undefined;
  #isPlanDue = false;

  /** `onWake` must schedule a call of {@link work}. */
  constructor(world: MoveWorld, calls: MoveCalls, figures: MoveFigures, onWake: () => void) {
    this.#world = world;
    this.#calls = calls;
    this.#onWake = onWake;
    this.#figures = figures;
    this.#pace = new CopyPace(world.now());
    this.#assignments = new FirstAssignments(world, () => {
      this.#isPlanDue = true;
      onWake();
    });
    this.#freezes = new FreezeWatch(world, calls);
    this.#done = new MoveReports(world, 'done');
  }

  /** Steps the runs that have pending events. Returns true if a planning pass is due. */
  work(): boolean {
    const due = [...this.#due];
    this.#due.clear();
    for (const each of due) {
      this.#step(each);
      if (each.run?.hasEnded === true) this.#isPlanDue = true;
    }
    return this.#isPlanDue;
  }

  /** Re-evaluates leadership and admission for all moves, and retries unanswered requests. */
  plan(orders: readonly MoveOrder[]): void {
    const config = this.#world.config();
    const nowMs = this.#world.now();
    this.#isPlanDue = false;
    const { moveBytesPerSecond, movesPerStore } = config.policy;
    this.#pace.setRate(moveBytesPerSecond, nowMs);
    if (config !== this.#config) this.#drop(config, orders);
    this.#config = config;
    const moving: Tracked[] = [];
    const served: MoveOrder[] = [];
    const scenes = new Map<number, GroupScene | undefined>();
    for (const order of orders) {
      const { target } = order;
      if (!scenes.has(target)) scenes.set(target, this.#targetScene(config, target));
      const each = this.#track(order, scenes.get(target));
      if (each === undefined) continue;
      if (isServed(each)) served.push(order);
      else if (order.source === 0) this.#assign(each);
      else moving.push(each);
    }
    this.#giveTurns(moving, movesPerStore, config.number);
    for (const each of moving) this.#step(each);
    this.#done.tell(served);
    this.#count();
  }

  progress(): readonly MoveProgress[] {
    const nowMs = this.#world.now();
    const open = [...this.#tracked.values()].map((each) => {
      const { order, log } = each;
      return progressOf(order, stateOf(order, stageOf(each)), log, bytesOf(each), nowMs);
    });
    return [...open, ...this.#ended.all()];
  }

  /** A group takes no shard before it has switched to the cluster format, so it can store whatever the source holds. */
  #targetScene(config: ClusterConfig, gid: number): GroupScene | undefined {
    const scene = sceneOf(this.#world.host, groupOf(config, gid));
    return scene !== undefined && scene.machine.format >= clusterFormat(config) ? scene : undefined;
  }

  /** Stops tracking moves that are no longer in the config: they are done or cancelled. */
  #drop(config: ClusterConfig, orders: readonly MoveOrder[]): void {
    const wanted = new Set(orders.map(moveKey));
    const nowMs = this.#world.now();
    for (const [key, each] of [...this.#tracked]) {
      if (wanted.has(key)) continue;
      this.#untrack(key, each);
      const { order, log } = each;
      const record = config.shards[order.shard];
      const isOwner = record?.owner === order.target && record.epoch === order.epoch;
      // By the time this config arrives, the shard may already be moving to another group.
      each.shard = each.scene.machine.shard(order.shard);
      const result = isOwner || isServed(each) ? 'done' : 'cancelled';
      // First assignments are too numerous to be worth logging.
      if (order.source === 0) continue;
      log.ended(result, nowMs);
      this.#ended.add(order, result, log, bytesOf(each), nowMs);
    }
  }

  /** Returns undefined unless this store leads the target. */
  #track(order: MoveOrder, scene: GroupScene | undefined): Tracked | undefined {
    const key = moveKey(order);
    let each = this.#tracked.get(key);
    if (scene === undefined) {
      if (each !== undefined) this.#untrack(key, each);
      return undefined;
    }
    const shard = scene.machine.shard(order.shard);
    if (each === undefined) {
      const log = new MoveLog(order, this.#world.log, this.#figures, this.#world.now());
      each = {
        order,
        log,
        sight: new SourceSight(this.#world.now()),
        run: undefined,
        closedAt: 0,
        scene,
        shard,
      };
      this.#tracked.set(key, each);
    } else {
      each.order = order;
      each.scene = scene;
      each.shard = shard;
    }
    return each;
  }

  #untrack(key: string, each: Tracked): void {
    each.run?.stop();
    this.#tracked.delete(key);
    this.#due.delete(each);
  }

  #assign({ order, scene, shard }: Tracked): void {
    const isOver = shard !== undefined && order.moveId <= shard.fence;
    if (!order.isPaused && !order.isCancelling && !isOver) this.#assignments.activate(scene, order);
  }

  #giveTurns(moving: readonly Tracked[], movesMax: number, configNumber: number): void {
    const nowMs = this.#world.now();
    for (const each of moving) {
      if (each.run?.hasEnded !== true) continue;
      each.run = undefined;
      each.closedAt = configNumber;
    }
    const open = moving.filter((each) => each.closedAt !== configNumber);
    const candidates = open.map(({ order, run, shard, sight }): Candidate => {
      const place = placeOf(shard, order.moveId);
      return {
        order,
        isRunning: run !== undefined,
        isBegun: place !== undefined,
        isUrgent: sight.frozen !== undefined || run?.isPastFreeze === true || place?.isComplete === true,
        isStalled: run?.isStalled(nowMs) === true,
      };
    });
    const turns = turnsOf(candidates, movesMax);
    for (const [at, turn] of turns.entries()) this.#giveTurn(open[at] as Tracked, turn, movesMax);
    // Paused moves need no polling: a frozen source ends the pause itself.
    this.#freezes.look(open.filter((_, at) => turns[at] === 'full' || turns[at] === 'source-stalled'));
  }

  #giveTurn(each: Tracked, turn: Turn, movesMax: number): void {
    if (turn === 'runs') {
      if (each.run !== undefined && this.#world.rare?.take('move-run-begun-anew') === true) {
        each.run.stop();
        each.run = undefined;
      }
      each.run ??= this.#start(each);
      return;
    }
    const { log, order, run } = each;
    if (run !== undefined && turn === 'held-back') log.heldBack();
    run?.stop();
    each.run = undefined;
    if (turn === 'full') log.problem = `queued: the limit on concurrent moves into one store is ${movesMax}`;
    else if (turn === 'source-stalled') log.problem = `source group ${order.source} is not responding`;
    else log.problem = '';
  }

  #start(each: Tracked): MoveRun | undefined {
    const { order, log } = each;
    const scene = this.#runScene(each);
    if (scene === undefined) return undefined;
    log.problem = '';
    return new MoveRun(order, scene, {
      world: this.#world,
      calls: this.#calls,
      pace: this.#pace,
      log,
      frozen: each.sight.frozen,
      wake: () => {
        if (each.run === undefined) return;
        this.#due.add(each);
        this.#onWake();
      },
    });
  }

  /** Returns undefined if this store does not lead the target or the source is not in the config. */
  #runScene({ order }: Tracked) {
    const config = this.#world.config();
    const source = groupOf(config, order.source);
    const scene = sceneOf(this.#world.host, groupOf(config, order.target));
    if (scene === undefined || source === undefined) return undefined;
    return { ...scene, source, isHeldBack: order.isPaused || order.isCancelling };
  }

  #step(each: Tracked): void {
    const scene = each.run === undefined ? undefined : this.#runScene(each);
    if (scene === undefined) return;
    const { run } = each;
    this.#world.host.attempt(scene.replica, () => run?.step(scene));
  }

  #count(): void {
    const counts = new Map<MoveState, number>();
    for (const each of this.#tracked.values()) {
      const state = stateOf(each.order, stageOf(each));
      counts.set(state, (counts.get(state) ?? 0) + 1);
    }
    this.#figures.states = counts;
  }
}

function isServed({ order, shard }: Tracked): boolean {
  return shard?.state === ShardState.serving && shard.moveId === order.moveId;
}

function stageOf(each: Tracked): Stage {
  if (isServed(each)) return 'serving';
  if (each.run === undefined) return 'waiting';
  if (each.run.isPastFreeze) return 'cutting-over';
  return placeOf(each.shard, each.order.moveId)?.isComplete === true ? 'catching-up' : 'copying';
}

/** Returns the size of the shard's records in the target. */
function bytesOf({ order, shard }: Tracked): number {
  const isCopy = shard?.state === ShardState.importing || shard?.state === ShardState.serving;
  return isCopy && shard.moveId === order.moveId ? shard.recordBytes : 0;
}
