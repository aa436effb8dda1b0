import type { StoreId } from '@flotilla/base';
import type { ControllerGroup, RebalanceCommand } from '@flotilla/controller';
import type { LogSink } from '@flotilla/ports';
import { type ClusterConfig, MovePhase } from '@flotilla/wire';
import { isOneMachine } from '@flotilla/wire/internal/one-machine';
import { SAMPLE_MS } from '../admin/status/load-meter.ts';
import type { StoreReport } from '../admin/status/report.ts';
import { ClusterView } from '../background/cluster-view.ts';
import { conflictOf } from '../background/conflicts.ts';
import type { Deferrals } from '../background/deferrals.ts';
import { type Obstacle, obstacleTo } from '../background/obstacles.ts';
import { ClusterLoad } from './cluster-load.ts';
import type { LoadReport } from './load-report.ts';
import { type LeaderTransfer, planMoves, planTransfers, type ShardRelief } from './relief.ts';
import { concentratesWork, planSizeMoves } from './sizes.ts';

/** The least time between two runs, unless a store is saturated or the first run lacked a measurement. */
const PERIOD_MS = 30_000;
/** A run would repeat the moves that an operator has cancelled. */
const AFTER_CANCEL_MS = 600_000;
/** Transfers or exchanges of leaders in one run. */
const LEADER_STEPS_MAX = 8;
/** Long enough for a hot spot that returns every week. */
const HOT_SPOT_MEMORY_MS = 8 * 86_400_000;
const HOT_SPOTS_MAX = 16;

const CANCELLED: Obstacle = { kind: 'cancelled', text: 'a move was cancelled recently' };
const UNMEASURED: Obstacle = {
  kind: 'unmeasured',
  text: 'a shard is closed, has no leader or is not measured yet',
};

type Reports<Report> = ReadonlyMap<StoreId, Report>;

export interface AutoRebalanceOptions {
  readonly now: () => number;
  readonly log: LogSink;
  readonly config: () => ClusterConfig;
  readonly deferrals: Deferrals;
  /** The cores of this machine. */
  readonly cores: number;
  /** Undefined unless this store leads the controller group. */
  readonly controller: () => ControllerGroup | undefined;
  readonly surveyLoads: (done: (reports: Reports<LoadReport>) => void) => void;
  readonly surveyStores: (done: (reports: Reports<StoreReport>) => void) => void;
  readonly transfer: (transfer: LeaderTransfer, done: (hasStarted: boolean) => void) => void;
  readonly propose: (command: RebalanceCommand) => void;
}

interface Run {
  readonly load: ClusterLoad;
  readonly reports: Reports<StoreReport>;
  /** The stores to relieve, and those that have taken over their groups. */
  readonly sources: Set<StoreId>;
  leaderSteps: number;
}

/**
 * Relieves busy stores, first by transferring leaders and then by moving shards (docs/internals/placement.md). Otherwise it evens
 * out the sizes of groups. It runs on the controller's leader, and only at the request of a store.
 */
export class AutoRebalance {
  readonly #options: AutoRebalanceOptions;
  #startedAtMs = Number.NEGATIVE_INFINITY;
  #dueAtMs = Number.POSITIVE_INFINITY;
  #suspendedUntilMs = Number.NEGATIVE_INFINITY;
  #isRunning = false;
  #wasLoadComplete = true;
  /** The loads for which shards have moved. Moves for size must not concentrate them again. */
  #hotSpots: readonly { readonly work: ClusterLoad['shardWork']; readonly atMs: number }[] = [];

  constructor(options: AutoRebalanceOptions) {
    this.#options = options;
  }

  request(isSaturated: boolean): void {
    const periodMs = isSaturated || !this.#wasLoadComplete ? SAMPLE_MS : PERIOD_MS;
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#startedAtMs + periodMs);
  }

  reconcile(): void {
    const { config, now } = this.#options;
    // A move that was redirected has a next group.
    if (config().shards.some(({ intent }) => intent?.phase === MovePhase.cancelling && intent.next === 0))
      this.#suspendedUntilMs = now() + AFTER_CANCEL_MS;
  }

  tick(): void {
    const { now, controller, surveyLoads } = this.#options;
    if (this.#isRunning || now() < this.#dueAtMs) return;
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    const config = controller()?.config;
    if (config === undefined || !mayBalance(config)) return;
    this.#startedAtMs = now();
    this.#isRunning = true;
    surveyLoads((loads) =>
      this.#relieve(config, loads, () => {
        this.#isRunning = false;
      }),
    );
  }

  #relieve(config: ClusterConfig, loads: Reports<LoadReport>, done: () => void): void {
    const load = new ClusterLoad(config, loads);
    const busy = [...loads].flatMap(([storeId, { pressure }]) => (pressure === 'none' ? [] : storeId));
    this.#wasLoadComplete = load.isComplete;
    if (!load.isComplete && busy.length > 0) {
      this.#logDeferral(busy, UNMEASURED.text);
      this.#record(UNMEASURED);
    }
    if (!this.#canRelieve(load, busy)) {
      if (!load.isComplete || busy.some((id) => loads.get(id)?.pressure === 'saturated')) done();
      else this.#evenSizes(load, busy, done);
      return;
    }
    this.#options.surveyStores((reports) => {
      const waiting = busy.filter(
        (id) => loads.get(id)?.pressure !== 'saturated' && reports.get(id)?.hasSpike === true,
      );
      if (waiting.length > 0) this.#logDeferral(waiting, 'load is above the forecast');
      const sources = new Set(busy.filter((storeId) => !waiting.includes(storeId)));
      const run: Run = { load, reports, sources, leaderSteps: 0 };
      this.#transferLeaders(run, [], () => {
        this.#moveShards(run);
        done();
      });
    });
  }

  #canRelieve(load: ClusterLoad, sources: readonly StoreId[]): boolean {
    if (!load.isComplete) return false;
    return this.#planTransfers(load, sources).length > 0 || this.#planMoves(load, sources) !== undefined;
  }

  /** Starts one transfer after another, until none helps. */
  #transferLeaders(run: Run, pending: readonly LeaderTransfer[], done: () => void): void {
    const needsPlan = pending.length === 0 && run.leaderSteps++ < LEADER_STEPS_MAX;
    const [next, ...rest] = needsPlan ? this.#planTransfers(run.load, [...run.sources]) : pending;
    if (next === undefined) {
      done();
      return;
    }
    this.#options.transfer(next, (hasStarted) => {
      if (!hasStarted) {
        run.load.unfitStores.add(next.to);
        this.#transferLeaders(run, [], done);
        return;
      }
      this.#options.log.log('info', 'leader-rebalanced', { ...next });
      run.load.recordTransfer(next.gid, next.to);
      run.sources.add(next.to);
      this.#transferLeaders(run, rest, done);
    });
  }

  #moveShards({ load, reports, sources }: Run): void {
    const relief = this.#planMoves(load, [...sources]);
    if (relief === undefined) return;
    const obstacle = this.startMoves(relief, reports, [...sources]);
    this.#record(obstacle);
    if (obstacle !== undefined) return;
    const hotSpot = { work: load.shardWork, atMs: this.#options.now() };
    this.#hotSpots = [...this.#hotSpots, hotSpot].slice(-HOT_SPOTS_MAX);
  }

  #evenSizes(load: ClusterLoad, busy: readonly StoreId[], done: () => void): void {
    const { now, surveyStores } = this.#options;
    const controller = this.#controllerAt(load.config);
    const plan = controller && planSizeMoves(load, controller);
    if (plan === undefined) {
      done();
      return;
    }
    const works = this.#hotSpots
      .filter(({ atMs }) => now() - atMs < HOT_SPOT_MEMORY_MS)
      .map(({ work }) => work);
    if (busy.length > 0) works.push(load.shardWork);
    if (works.some((work) => concentratesWork(work, load.config, plan.after))) {
      this.#logDeferral(busy, 'even sizes would cause a hot spot');
      done();
      return;
    }
    surveyStores((reports) => {
      if (this.#controllerAt(load.config) !== undefined) this.#record(this.startMoves(plan, reports, busy));
      done();
    });
  }

  /** Returns why the moves must wait, unless they have started. */
  startMoves(
    relief: ShardRelief,
    reports: Reports<StoreReport>,
    busy: readonly StoreId[],
  ): Obstacle | undefined {
    const { now, config, propose } = this.#options;
    const obstacle =
      now() < this.#suspendedUntilMs
        ? CANCELLED
        : obstacleTo({ kind: 'automatic-moves', change: relief }, new ClusterView(config(), reports));
    if (obstacle !== undefined) this.#logDeferral(busy, obstacle.text);
    else propose(relief.command);
    return obstacle;
  }

  /** An obstacle is examined again soon, so that the status shows it only while it exists. */
  #record(obstacle: Obstacle | undefined): void {
    this.#options.deferrals.record('balancing', obstacle);
    if (obstacle !== undefined) this.#dueAtMs = Math.min(this.#dueAtMs, this.#startedAtMs + PERIOD_MS);
  }

  #planTransfers(load: ClusterLoad, sources: readonly StoreId[]): readonly LeaderTransfer[] {
    // Stores that compete for cores are faster with all leaders on one of them (docs/internals/consensus.md).
    const sharesCores = isOneMachine(load.config) && this.#options.cores <= load.config.stores.length;
    return sharesCores || this.#controllerAt(load.config) === undefined ? [] : planTransfers(load, sources);
  }

  #planMoves(load: ClusterLoad, sources: readonly StoreId[]): ShardRelief | undefined {
    const controller = this.#controllerAt(load.config);
    return controller === undefined || sources.length === 0
      ? undefined
      : planMoves(load, sources, controller);
  }

  /** Returns undefined if the config or the controller's leader has changed during the run. */
  #controllerAt({ number }: ClusterConfig): ControllerGroup | undefined {
    const controller = this.#options.controller();
    return controller?.config.number === number ? controller : undefined;
  }

  #logDeferral(stores: readonly StoreId[], why: string): void {
    this.#options.log.log('info', 'rebalance-deferred', { stores, why });
  }
}

/** Whether the config allows automatic moves. A survey can show further obstacles. */
export function mayBalance(config: ClusterConfig): boolean {
  return conflictOf('automatic-moves', new ClusterView(config)) === undefined;
}
