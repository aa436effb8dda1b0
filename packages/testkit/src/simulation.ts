import { type Prng, sameGroup } from '@flotilla/base';
import { EvidenceChecker } from './checkers/evidence-checker.ts';
import { checkAppends, checkCounter } from './checkers/exactly-once.ts';
import { asFailure, CheckFailure } from './checkers/failure.ts';
import type { Operation } from './checkers/history.ts';
import { checkLinearizability } from './checkers/linearizability.ts';
import type { MoveCounts } from './checkers/moves/move-tally.ts';
import type { SplitCounts } from './checkers/moves/split-tally.ts';
import { RepairChecker, type RepairCounts } from './checkers/repair-checker.ts';
import { checkScans } from './checkers/scans.ts';
import { checkStaleReads } from './checkers/stale-reads.ts';
import { CALLERS, CLIENTS, REPLICAS, regionsOf, sequentialKeySpace } from './cluster-shape.ts';
import { FaultInjector } from './fault-injector.ts';
import { FinalChecks } from './final-checks.ts';
import { QuorumHealer } from './quorum-liveness.ts';
import { RangeRun } from './range-run.ts';
import { PlacementChecker, type RegionCounts } from './regions/placement-checker.ts';
import { placer } from './regions/placer.ts';
import { prefixPlacer } from './regions/prefix-placer.ts';
import type { DiskSabotage, WorkerSabotage } from './sabotage.ts';
import { BOOTSTRAP_FAULTS_MS, drawSchedule, type Schedule } from './schedule.ts';
import { BOOTSTRAP_TIMEOUT_MS, CLOCK_RATE_SPREAD, SimCluster, WALL_SPREAD_MS } from './sim-cluster.ts';
import { checkSimulationOptions, type SimulationOptions } from './simulation-input.ts';
import { ARCHIVE_KEYS, type ArchiveWorker } from './tiering/archive-worker.ts';
import type { TierCounts } from './tiering/reference-checker.ts';
import { tierOperator } from './tiering/tier-operator.ts';
import { TierRun } from './tiering/tier-run.ts';
import {
  cancelSome,
  evidenceSwitcher,
  learnerPlacer,
  moveShard,
  replacer,
  resizer,
  routineMaintenance,
  shuffler,
} from './workload/admin-requests.ts';
import { CommandReplay } from './workload/command-replay.ts';
import type { Application } from './workload/coordination/application.ts';
import type { CoordinationCounts } from './workload/coordination/counts.ts';
import { CoordinationLoad } from './workload/coordination/load.ts';
import { DOUBLINGS_MAX, Doubler } from './workload/doubler.ts';
import { allKeys, type KeySpace, keySpace } from './workload/keys.ts';
import { type Decision, Operator } from './workload/operator.ts';
import { Recorder } from './workload/recorder.ts';
import { SequenceWorker } from './workload/sequence.ts';
import { ShortLivedClients } from './workload/short-lived-clients.ts';
import { StepReplay } from './workload/step-replay.ts';
import { Worker } from './workload/worker.ts';
import { EventKind, formatSimTime } from './world/event-log.ts';
import { describeFault } from './world/fault-text.ts';
import type { ScheduledFault } from './world/faults.ts';
import { clockKinds, lossKinds } from './world/machine-faults.ts';
import type { SimClient } from './world/sim-client.ts';
import type { SimStore } from './world/sim-store.ts';

export interface SimulationResult {
  readonly seed: number;
  /** Hash of all events. Equal hashes indicate identical runs. */
  readonly hash: string;
  readonly events: number;
  /** Total simulated time. */
  readonly virtualMs: number;
  /** Completed client calls, with any outcome. */
  readonly operations: number;
  /** Calls with an unknown outcome. */
  readonly unknown: number;
  readonly scans: number;
  /** Terms in which some group had a leader. */
  readonly elections: number;
  /** Snapshots installed. */
  readonly snapshots: number;
  readonly crashes: number;
  readonly powerCuts: number;
  /** Scheduled actions that had an effect. */
  readonly faults: number;
  /** Number of injected faults, by kind. */
  readonly faultCounts: Readonly<Record<string, number>>;
  /** Faults injected right after a move step. */
  readonly strikes: number;
  /** Commands that were sent once more after they had been executed. */
  readonly echoes: number;
  readonly moves: MoveCounts;
  /** Completed doublings of the shard count. */
  readonly doublings?: number;
  /** The splits since the load started. Absent unless the run has key ranges. */
  readonly splits?: Readonly<SplitCounts>;
  /** Splits that the controller's leader proposed by itself. */
  readonly automaticSplits?: number;
  /** Absent if the workload is `plain`. */
  readonly coordination?: Readonly<CoordinationCounts>;
  /** Absent unless the run resizes groups and runs self-repair. */
  readonly repair?: Readonly<RepairCounts>;
  /** The signed batches that the last processes verified. Absent unless the run turns evidence on. */
  readonly signedBatches?: number;
  /** Additions and removals of read replicas that leaders proposed. */
  readonly learnerChanges?: number;
  /** Snapshots that reused some of their receiver's state. */
  readonly incrementalSnapshots?: number;
  /** Absent unless the run has regions. */
  readonly regions?: Readonly<RegionCounts>;
  /** What happened until the end of the faults. Absent unless the run has tiered storage. */
  readonly tiering?: Readonly<TierCounts>;
  /** Number of times that each failpoint fired. */
  readonly rare: Readonly<Record<string, number>>;
  /** Time from the end of the faults to full recovery. */
  readonly recoveryMs: number;
  /** The schedule that was used. Passing it with the same options reproduces the run. */
  readonly schedule: Schedule;
  /** The first violated guarantee, or undefined if the run passed. */
  readonly failure: CheckFailure | undefined;
  /** The last trace events before the failure, oldest first. Empty if the run passed. */
  readonly story: readonly string[];
}

const TRACE_EVENTS = 30;
/** On faster disks, a snapshot rarely meets a transaction that is committed but not yet installed. */
const SLOW_SYNC_MS = 4;
/** Interval between operations that start, end or pause moves, as a multiple of `movesMs`. */
const SHUFFLE_INTERVAL_FACTOR = 1.5;
/**
 * Membership changes are more frequent than moves, because each has several steps that faults can interrupt.
 */
const REPLACEMENT_INTERVAL_FACTOR = 0.6;
/** Bounds on the group count, so that there is always a group to move shards to. */
const MOVING_GROUPS_MIN = 2;
const MOVING_GROUPS_MAX = 7;
/** Groups that the operator adds in runs without explicit moves. */
const EXTRA_GROUPS = 2;
/** Initial assignments take no longer than an election, so attempts to cancel them must be frequent. */
const CANCEL_INTERVAL_MS = 40;
const LEARNERS_INTERVAL_MS = 1_000;
const PLACEMENT_INTERVAL_MS = 1_500;
const DOUBLING_INTERVAL_MS = 100;
const TIERING_INTERVAL_MS = 400;
const EVIDENCE_INTERVAL_MS = 250;
const RESIZE_INTERVAL_MS = 150;
/** Operator requests that timed out at a suspended or unreachable store are applied within this time of its repair. */
const LATE_REQUESTS_MS = 1_000;

/**
 * Runs one seed through bootstrap, load with faults, and the final checks. A violation is returned in
 * `failure`, never thrown. The call is synchronous and takes tens of milliseconds per simulated second.
 */
export function simulate(options: SimulationOptions): SimulationResult {
  const result = runOnce(options);
  const { failure } = result;
  if (failure?.atMs === undefined || options.trace !== undefined) return result;
  return { ...result, story: traceUntil(options, failure.atMs) };
}

/** Like {@link simulate}, but without the second run that traces a failure detected only at the end. */
export function runOnce(options: SimulationOptions): SimulationResult {
  const run = new Simulation(options);
  try {
    run.run();
  } catch (error) {
    return run.result(asFailure(error));
  }
  return run.result(undefined);
}

/** Repeats the run to collect the events leading up to a violation that was detected afterwards. */
function traceUntil(options: SimulationOptions, untilMs: number): string[] {
  const story: string[] = [];
  const trace = (ms: number, words: string): void => {
    if (ms > untilMs) return;
    story.push(`${formatSimTime(ms)} ${words}`);
    if (story.length > TRACE_EVENTS) story.shift();
  };
  runOnce({ ...options, trace });
  return story;
}

class Simulation {
  readonly #options: SimulationOptions;
  readonly #cluster: SimCluster;
  readonly #injector: FaultInjector;
  readonly #recorder: Recorder;
  readonly #random: Prng;
  readonly #keys: KeySpace;
  readonly #coordination: CoordinationLoad | undefined;
  readonly #workers: (Worker | Application | ArchiveWorker | SequenceWorker | ShortLivedClients)[] = [];
  readonly #operators: Operator[] = [];
  #doubler: Doubler | undefined;
  #echo: CommandReplay | undefined;
  #stepEcho: StepReplay | undefined;
  #repairs: RepairChecker | undefined;
  #placements: PlacementChecker | undefined;
  readonly #schedule: Schedule;
  #signedBatches: number | undefined;
  #tierCounts: TierCounts | undefined;
  #faults = 0;
  #recoveryMs = 0;

  constructor(options: SimulationOptions) {
    this.#options = options;
    checkSimulationOptions(options);
    this.#schedule = options.schedule ?? drawSchedule(options);
    const { shape } = this.#schedule;
    this.#cluster = new SimCluster(options.seed, {
      ...shape,
      layout: shape.ranges === undefined ? 'hash' : 'range',
      hasTinyTables: true,
      syncMs: options.workload === 'snapshot' && options.seed % 4 !== 0 ? SLOW_SYNC_MS : undefined,
      regions: regionsOf(shape, options.clients),
      tuning: {
        logKeepBytes: shape.logKeepBytes,
        applyBacklogBytesMax: shape.logKeepBytes,
        incrementalSnapshots: shape.learnersMax !== undefined,
        ...(shape.hasLeases === true && { leaseEnabled: true }),
      },
      sabotage: isDiskSabotage(options.sabotage) ? options.sabotage : undefined,
    });
    const { world } = this.#cluster;
    world.events.listener = options.trace;
    world.failpoints.open(this.#schedule.rare);
    this.#injector = new FaultInjector(this.#cluster);
    this.#cluster.entries.onStep = (store, step, asLeader) =>
      this.#injector.stepApplied(store, step, asLeader);
    if (options.movesMs !== undefined) this.#startStepEcho();
    this.#recorder = new Recorder(world.events, () => world.time.monoMs());
    this.#random = world.random.fork('simulation');
    const { workload = 'plain' } = options;
    if (workload === 'plain') {
      this.#keys = keySpace(shape.registers, shape.lists, shape.counters);
      return;
    }
    this.#keys = keySpace(0, 0, 0);
    this.#coordination = new CoordinationLoad({
      workload,
      cluster: this.#cluster,
      recorder: this.#recorder,
      random: this.#random.fork('coordination'),
      clockSpreadMs: this.#clockSpreadMs(),
      hasLargeValues: shape.tiering !== undefined,
      skipsBackup: (random) => this.#doubler?.holdsOff(world.configs.newest, random) === true,
      shardCountMax: shape.ranges
        ? undefined
        : shape.shards << (shape.doubleAtMs === undefined ? 0 : DOUBLINGS_MAX),
    });
  }

  run(): void {
    const { world } = this.#cluster;
    const { replaceAfterMs, learnersMax, ranges } = this.#schedule.shape;
    const rangeRun =
      ranges && new RangeRun(this.#cluster, ranges, this.#coordination?.keys ?? allKeys(this.#keys));
    if (this.#schedule.founding.length > 0) this.#injectBootstrapFaults();
    // Self-repair counts downtime from the first config on, so its checker must too.
    if (replaceAfterMs !== undefined) this.#repairs = new RepairChecker(this.#cluster, replaceAfterMs);
    this.#cluster.bootstrap();
    rangeRun?.prepare();
    if (this.#options.movesMs !== undefined) {
      this.#setPolicy();
      this.#startEcho();
    }
    world.events.tell('the cluster is ready');
    const tiering = this.#startTiering();
    this.#startLoad();
    this.#startOperators();
    for (const operator of rangeRun?.operators ?? []) this.#startOperator(...operator);
    if (replaceAfterMs !== undefined)
      this.#startOperator('resizer', RESIZE_INTERVAL_MS, resizer(replaceAfterMs));
    if (learnersMax !== undefined)
      this.#startOperator('sites', LEARNERS_INTERVAL_MS, learnerPlacer(learnersMax));
    if (world.links.regions !== undefined) this.#startPlacement();
    const evidence = this.#startEvidence();
    world.time.advance(500);
    this.#plan(this.#schedule.faults);
    world.time.advance(this.#options.seconds * 1_000);
    const healedMs = world.time.monoMs();
    this.#tierCounts = { ...world.references.counts };
    const core = this.#recover();
    const checks = new FinalChecks({
      cluster: this.#cluster,
      recorder: this.#recorder,
      keys: { ...this.#keys, registers: [...this.#keys.registers, ...(tiering ? ARCHIVE_KEYS : [])] },
      resizes: replaceAfterMs !== undefined,
      hasLearners: learnersMax !== undefined,
    });
    checks.answer([...this.#workers, ...this.#operators]);
    const isMoving = this.#options.movesMs !== undefined;
    checks.endSplits();
    if (this.#coordination !== undefined) checks.endBackups(this.#coordination);
    if (isMoving) checks.endMoves();
    if (core.frozen.size > 0) {
      core.end();
      world.events.tell('all faults are repaired');
      checks.answer([]);
      world.time.advance(LATE_REQUESTS_MS);
      checks.endSplits();
    }
    checks.endPlacements();
    checks.endReplacements();
    if (replaceAfterMs !== undefined) checks.selfRepair(replaceAfterMs, this.#random.fork('last outage'));
    if (isMoving) checks.balance();
    // The operator who disturbs splits also starts and pauses moves.
    else if (rangeRun !== undefined) checks.endMoves();
    if (this.#coordination !== undefined) checks.endCoordination(this.#coordination);
    checks.converge();
    checks.checkLeftovers();
    this.#recoveryMs = world.time.monoMs() - healedMs;
    checks.expire();
    if (tiering !== undefined) {
      tiering.finish();
      checks.answer([]);
    }
    this.#signedBatches = evidence?.finish();
    checks.checkBudgets();
    // Wait for the state of the last entries to be committed, which triggers its comparison.
    world.time.advance(200);
    this.#check();
  }

  /** Starts before bootstrap, because initial assignments are also move steps. */
  #startStepEcho(): void {
    const { world, stores, entries } = this.#cluster;
    this.#stepEcho = new StepReplay({
      world,
      random: world.random.fork('step echo'),
      leaderOf: (group) => {
        const hosts = stores.flatMap((store) => store.node?.host ?? []);
        return hosts.find((host) => {
          const replica = host.replica(group.gid);
          return replica?.isLeader === true && sameGroup(replica.group, group);
        });
      },
    });
    entries.onFirst = (group, entry) => this.#stepEcho?.applied(group, entry);
  }

  #startEcho(): void {
    const { world, stores } = this.#cluster;
    const leads = (store: SimStore, gid: number): boolean => store.node?.host.replica(gid)?.isLeader === true;
    const echo = new CommandReplay({
      world,
      random: this.#random.fork('echo'),
      config: () => this.#cluster.newestConfig(),
      leaderOf: (gid) => stores.find((store) => leads(store, gid))?.address,
    });
    world.moves.onExecuted = (entry) => echo.executed(entry);
    this.#echo = echo;
  }

  #setPolicy(): void {
    const { moveBytesPerSecond } = this.#schedule.shape;
    const params = { auto: undefined, moveBytesPerSecond, movesPerStore: undefined };
    const client = this.#cluster.addClient('policy');
    const problem = this.#cluster.ask(client, 'policy', params, BOOTSTRAP_TIMEOUT_MS);
    if (problem !== undefined) throw new CheckFailure('liveness', `no policy could be set: ${problem}`);
  }

  /** Starts tiering, if the seed has it. */
  #startTiering(): TierRun | undefined {
    const { tiering } = this.#schedule.shape;
    if (tiering === undefined) return undefined;
    const run = new TierRun(this.#cluster, tiering);
    run.enable();
    this.#workers.push(run.startLoad(this.#random.fork('archive'), this.#recorder));
    this.#startOperator('tierer', TIERING_INTERVAL_MS, tierOperator);
    return run;
  }

  #startLoad(): void {
    const { clients = CLIENTS, workersPerClient = CALLERS, sabotage } = this.#options;
    const { thinkMs, bursts } = this.#schedule.shape;
    const few = sequentialKeySpace(this.#schedule.shape);
    const { world } = this.#cluster;
    const plainClients: SimClient[] = [];
    this.#workers.push(...(this.#coordination?.startCopiers() ?? []));
    for (let number = 1; number <= clients; number++) {
      if (this.#coordination !== undefined) {
        this.#workers.push(this.#coordination.startClient(`c${number}`, workersPerClient, thinkMs));
        continue;
      }
      const client = this.#cluster.addClient(`c${number}`);
      plainClients.push(client);
      const burst = bursts[(number - 1) % bursts.length] as number;
      for (let at = 1; at <= workersPerClient; at++) {
        const name = `c${number}.${at}`;
        const worker = new Worker({
          name,
          core: client.core,
          timers: client.timers,
          nowMs: () => client.clock.monoMs(),
          random: this.#random.fork(name),
          recorder: this.#recorder,
          standstills: world.standstills,
          keys: burst === 1 ? few : this.#keys,
          thinkMs,
          burst,
          hasLargeValues: this.#schedule.shape.tiering !== undefined,
          hasEvictions: this.#schedule.rare['sessions-evicted-early'] !== undefined,
          clockSpreadMs: this.#clockSpreadMs(),
          sabotage: isDiskSabotage(sabotage) ? undefined : sabotage,
        });
        this.#workers.push(worker);
        worker.start();
      }
    }
    const [writer, reader = writer] = plainClients;
    if (writer !== undefined && reader !== undefined)
      this.#workers.push(new SequenceWorker(writer, reader, this.#random.fork('sequence'), world.events));
    if (this.#schedule.rare['sessions-evicted-early'] !== undefined && this.#keys.lists.length > 0) {
      const random = this.#random.fork('short-lived clients');
      this.#workers.push(new ShortLivedClients(this.#cluster, random, this.#recorder, this.#keys.lists));
    }
  }

  /**
   * Returns a bound on clock skew from initial offsets and drift, or undefined if the schedule can exceed it.
   */
  #clockSpreadMs(): (() => number) | undefined {
    const { faults, founding, rare: failpoints } = this.#schedule;
    const isWrong = [...faults, ...founding].some(({ kind }) => clockKinds.includes(kind));
    if (isWrong || failpoints['stamp-of-before'] !== undefined) return undefined;
    const { time } = this.#cluster.world;
    return () => WALL_SPREAD_MS + CLOCK_RATE_SPREAD * time.monoMs();
  }

  #startOperators(): void {
    const { groups, operatorPauseMs, doubleAtMs } = this.#schedule.shape;
    const { time } = this.#cluster.world;
    const doubler = doubleAtMs === undefined ? undefined : new Doubler(() => time.monoMs(), doubleAtMs);
    if (doubler !== undefined) this.#startOperator('doubler', DOUBLING_INTERVAL_MS, doubler.decide);
    this.#doubler = doubler;
    const slowed =
      (decide: Decision): Decision =>
      (situation) =>
        doubler?.holdsOff(situation.config, situation.random) === true ? undefined : decide(situation);
    const { movesMs } = this.#options;
    if (movesMs === undefined) {
      this.#startOperator('op', operatorPauseMs, routineMaintenance(groups + EXTRA_GROUPS));
      return;
    }
    this.#startOperator('op', operatorPauseMs, routineMaintenance(0));
    this.#startOperator('mover', movesMs, slowed(moveShard));
    this.#startOperator('replacer', REPLACEMENT_INTERVAL_FACTOR * movesMs, replacer);
    this.#startOperator(
      'shuffler',
      SHUFFLE_INTERVAL_FACTOR * movesMs,
      slowed(shuffler(MOVING_GROUPS_MIN, MOVING_GROUPS_MAX)),
    );
  }

  #startEvidence(): EvidenceChecker | undefined {
    const { shape, faults } = this.#schedule;
    if (shape.evidenceOffChance === undefined) return undefined;
    this.#startOperator('auditor', EVIDENCE_INTERVAL_MS, evidenceSwitcher(shape.evidenceOffChance));
    return new EvidenceChecker(this.#cluster, {
      hasSelfRepair: shape.replaceAfterMs !== undefined,
      losesKeys: faults.some(({ kind }) => kind === 'old-state'),
    });
  }

  #startPlacement(): void {
    this.#placements = new PlacementChecker(this.#cluster.world);
    this.#startOperator('placer', PLACEMENT_INTERVAL_MS, placer);
    this.#startOperator('prefixes', 2 * PLACEMENT_INTERVAL_MS, prefixPlacer);
  }

  #startOperator(name: string, meanPauseMs: number, decide: Decision): Operator {
    const { world, stores } = this.#cluster;
    const operator = new Operator({
      name,
      client: this.#cluster.addClient(name),
      random: this.#random.fork(name),
      events: world.events,
      stores: stores.map((store) => store.id),
      config: () => this.#cluster.newestConfig(),
      meanPauseMs,
      replicasMin: this.#schedule.faults.some(({ kind }) => lossKinds.includes(kind)) ? REPLICAS : 1,
      replicasMax: this.#schedule.shape.replicas ?? REPLICAS,
      decide,
    });
    this.#operators.push(operator);
    operator.start();
    return operator;
  }

  /** Injects faults and cancels initial assignments during bootstrap. */
  #injectBootstrapFaults(): void {
    this.#plan(this.#schedule.founding);
    const isMoving = this.#options.movesMs !== undefined;
    const canceller = isMoving ? this.#startOperator('doubter', CANCEL_INTERVAL_MS, cancelSome) : undefined;
    this.#cluster.world.time.set(BOOTSTRAP_FAULTS_MS, () => {
      this.#cluster.heal();
      canceller?.stop();
    });
  }

  #plan(actions: readonly ScheduledFault[]): void {
    for (const action of actions) this.#cluster.world.time.set(action.atMs, () => this.#act(action));
  }

  #act(action: ScheduledFault): void {
    const { world } = this.#cluster;
    world.events.mixText(EventKind.fault, action.kind);
    if (!this.#injector.apply(action)) return;
    this.#faults++;
    world.events.tell(`fault: ${describeFault(action)}`);
  }

  /** Stops fault injection and heals enough stores for every group to make progress. */
  #recover(): QuorumHealer {
    this.#cluster.world.events.tell('all faults end');
    this.#injector.rest();
    this.#cluster.world.failpoints.rest();
    this.#echo?.stop();
    this.#stepEcho?.stop();
    const core = new QuorumHealer(this.#cluster);
    core.begin(this.#schedule.frozen);
    for (const caller of [...this.#workers, ...this.#operators]) caller.stop();
    return core;
  }

  #check(): void {
    const history = this.#recorder.history();
    const byKey = new Map<string, Operation[]>();
    const finals = new Map<string, string | undefined>();
    for (const operation of history) {
      byKey.getOrInsert(operation.key, []).push(operation);
      if (operation.client === 'last') {
        const { outcome } = operation;
        finals.set(operation.key, outcome.kind === 'found' ? outcome.value : undefined);
      }
    }
    for (const key of this.#keys.lists) checkAppends(key, byKey.get(key) ?? [], finals.get(key));
    for (const key of this.#keys.counters) checkCounter(key, byKey.get(key) ?? [], finals.get(key));
    checkScans(history, this.#recorder.scans);
    checkLinearizability(history, this.#recorder.scans, { uniqueValues: true });
    checkStaleReads(history, this.#recorder.scans, this.#recorder.staleReads);
  }

  result(failure: CheckFailure | undefined): SimulationResult {
    const { world, stores } = this.#cluster;
    const coordination = this.#coordination?.counts;
    return {
      seed: this.#options.seed,
      hash: world.events.hash,
      events: world.events.count,
      virtualMs: world.time.monoMs(),
      operations: this.#recorder.operations.length + (coordination?.calls ?? 0),
      unknown: this.#recorder.unknown + (coordination?.unknownCommits ?? 0),
      scans: this.#recorder.scans.length,
      elections: this.#cluster.elections,
      snapshots: world.logged.get('snapshot-installed') ?? 0,
      learnerChanges: world.logged.get('learners-change') ?? 0,
      incrementalSnapshots: world.logged.get('snapshot-incremental') ?? 0,
      automaticSplits: world.logged.get('automatic-split') ?? 0,
      crashes: stores.reduce((sum, store) => sum + store.crashes, 0),
      powerCuts: stores.reduce((sum, store) => sum + store.powerCuts, 0),
      faults: this.#faults,
      faultCounts: Object.fromEntries([...this.#injector.struck, ...world.objects.struck]),
      strikes: this.#injector.strikes,
      echoes: this.#echo?.count ?? 0,
      moves: world.tally.counts,
      doublings: world.configs.newest?.depth ?? 0,
      ...(this.#schedule.shape.ranges === undefined ? {} : { splits: world.splits }),
      ...(coordination === undefined ? {} : { coordination }),
      ...(this.#repairs === undefined ? {} : { repair: this.#repairs.counts }),
      ...(this.#placements === undefined ? {} : { regions: this.#placements.counts }),
      ...(this.#schedule.shape.tiering === undefined
        ? {}
        : { tiering: this.#tierCounts ?? world.references.counts }),
      ...(this.#signedBatches === undefined ? {} : { signedBatches: this.#signedBatches }),
      rare: Object.fromEntries(world.failpoints.taken),
      recoveryMs: this.#recoveryMs,
      schedule: this.#schedule,
      failure,
      story: failure === undefined ? [] : world.events.story(TRACE_EVENTS),
    };
  }
}

function isDiskSabotage(sabotage: DiskSabotage | WorkerSabotage | undefined): sabotage is DiskSabotage {
  return sabotage === 'disk-lies' || sabotage === 'disk-blank';
}
