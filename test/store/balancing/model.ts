import { must, type StoreId } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import { DataGroup, ShardState } from '@flotilla/kv';
import { type ClusterConfig, entryFormats, SERVED_FORMAT } from '@flotilla/wire';
import { incarnationName } from '../../../packages/controller/src/commands/set-format.ts';
import { ControllerHarness, joinCommand } from '../../../packages/controller/src/testing/harness.ts';
import { LoadMeter } from '../../../packages/store/src/admin/status/load-meter.ts';
import type { StoreReport } from '../../../packages/store/src/admin/status/report.ts';
import { Deferrals } from '../../../packages/store/src/background/deferrals.ts';
import { AutoRebalance } from '../../../packages/store/src/balancing/auto-rebalance.ts';
import { LoadReporter } from '../../../packages/store/src/balancing/load-report.ts';
import { LoadRecorder } from '../../../packages/store/src/history/load-recorder.ts';
import { SpikeDetector } from '../../../packages/store/src/history/spikes.ts';

const STORES = ['s1', 's2', 's3'];
const DISK_BYTES = 1e12;
/** Operations per second of one store. */
export const CAPACITY = 20_000;

/** The operations that clients offer to a shard in one second. */
export type Demand = (shard: number, second: number) => number;

interface ModelStore {
  readonly reporter: LoadReporter;
  readonly spikes: SpikeDetector;
  readonly components: readonly { tick(): void }[];
}

/**
 * Runs the real meters, forecasts, balancer and controller of three stores in steps of a second, so that a day is cheap.
 * Counters stand for the requests. A transfer is immediate, and a move takes a second.
 */
export class BalancingModel {
  readonly controller: ControllerHarness = new ControllerHarness();
  readonly leaders: Map<number, StoreId> = new Map();
  readonly pinned: Set<number> = new Set();
  readonly deferrals: string[] = [];
  readonly counts = { moves: 0, transfers: 0, surveys: 0 };
  /** What was offered to each store in the last second. */
  offered: number[] = [];
  closedShard: number | undefined;
  silentStore: StoreId | undefined;
  isDemoted = false;
  unfitStore: StoreId | undefined;
  hasBackup = false;
  diskFreeBytes = DISK_BYTES;
  bytesOf: (shard: number) => number = () => 1e8;
  #second = 0;
  readonly #operations: number[];
  readonly #busyMs = STORES.map(() => 0);
  readonly #stores: readonly ModelStore[];
  readonly #rebalance: AutoRebalance;

  /** With `sharedCores`, the stores run on one machine. */
  constructor({ shards = 24, groups = 3, sharedCores = 0 } = {}) {
    const { controller } = this;
    controller.bootstrap(shards);
    for (const [at, store] of this.config.stores.entries()) {
      const address = `${sharedCores > 0 ? 'host' : store.storeId}:${at + 1}`;
      controller.ok({ ...store, kind: 'registerStore', address, addressVersion: 9 });
    }
    controller.ok({
      kind: 'setFormat',
      format: entryFormats.max,
      incarnations: this.config.stores.map(incarnationName),
    });
    this.setPolicy(true);
    for (let gid = 1; gid <= groups; gid++)
      this.leaders.set(gid, STORES[(gid - 1) % STORES.length] as StoreId);
    controller.ok(
      joinCommand(Object.fromEntries([...this.leaders.keys()].map((gid) => [gid, STORES.join(' ')]))),
    );
    controller.doneAll();
    this.#operations = new Array<number>(shards).fill(0);
    this.#stores = STORES.map((storeId, at) => {
      // Each store samples at other times.
      this.#second += 2;
      return this.#createStore(storeId, at);
    });
    this.#rebalance = new AutoRebalance({
      now: this.#now,
      log: {
        log: (_, event, { why } = {}) =>
          void (event === 'rebalance-deferred' && this.deferrals.push(`${why}`)),
      },
      config: () => this.config,
      deferrals: new Deferrals(this.#now),
      cores: sharedCores,
      controller: () => controller.group,
      surveyLoads: (done) => done(this.#survey(({ reporter }) => reporter.report())),
      surveyStores: (done) => done(this.#survey(({ spikes }) => this.#storeReport(spikes.hasSpike))),
      transfer: ({ gid, to }, done) => {
        if (to === this.unfitStore) return done(false);
        this.counts.transfers++;
        this.leaders.set(gid, to);
        done(true);
      },
      propose: (command) => {
        this.counts.moves += controller.group.preview(command).moves.length;
        controller.ok(command);
      },
    });
  }

  get config(): ClusterConfig {
    return this.controller.config;
  }

  /** The load of the busiest store, as a multiple of the mean. */
  get imbalance(): number {
    return (STORES.length * Math.max(...this.offered)) / this.offered.reduce((sum, load) => sum + load, 0);
  }

  shardsOf(...gids: number[]): number[] {
    return this.config.shards.flatMap(({ owner }, shard) => (gids.includes(owner) ? shard : []));
  }

  setPolicy(auto: boolean, maintenance = false): void {
    this.controller.ok({
      kind: 'policy',
      auto,
      moveBytesPerSecond: 0,
      movesPerStore: 32,
      extensions: { maintenance },
    });
  }

  run(seconds: number, demand: Demand): this {
    for (let second = 0; second < seconds; second++) {
      this.#second++;
      this.#serve(this.#operations.map((_, shard) => demand(shard, second)));
      if (this.config.shards.some(({ intent }) => intent !== undefined)) {
        this.#rebalance.reconcile();
        this.controller.settleAll();
      }
      for (const { components } of this.#stores) for (const component of components) component.tick();
      this.#rebalance.tick();
    }
    return this;
  }

  readonly #now = (): number => 1_000 * this.#second;

  /** A store that is offered more than its capacity serves the same share of each shard's demand. */
  #serve(demands: readonly number[]): void {
    const leaders = this.config.shards.map(({ owner }) => this.leaders.get(owner));
    this.offered = STORES.map((storeId, at) => {
      const offered = demands.reduce(
        (sum, demand, shard) => (leaders[shard] === storeId ? sum + demand : sum),
        0,
      );
      const share = Math.min(1, CAPACITY / offered);
      this.#busyMs[at] = (this.#busyMs[at] ?? 0) + (1_000 * share * offered) / CAPACITY;
      demands.forEach((demand, shard) => {
        if (leaders[shard] === storeId)
          this.#operations[shard] = (this.#operations[shard] ?? 0) + share * demand;
      });
      return offered;
    });
  }

  #createStore(storeId: StoreId, at: number): ModelStore {
    const replicas = [...this.leaders.keys()].map((gid) => ({
      group: { gid },
      isServing: true,
      applyMs: 0,
      machine: this.#machineOf(gid),
    }));
    const host = {
      replicas: () => replicas.filter(({ group }) => this.leaders.get(group.gid) === storeId),
      placement: { isPinned: ({ group }: (typeof replicas)[number]) => this.pinned.has(group.gid) },
    } as unknown as Host;
    const now = this.#now;
    const loads = new LoadMeter(host, now);
    const shared = { now, work: () => loads.work, busyMs: () => this.#busyMs[at] ?? 0 };
    const recorder = new LoadRecorder({
      ...shared,
      clock: { monoMs: now, wallMs: now },
      disk: { freeBytes: () => DISK_BYTES, totalBytes: () => DISK_BYTES },
      diskFullBytes: 0,
      storage: undefined,
    });
    const spikes = new SpikeDetector({ ...shared, expectedWork: () => recorder.expectedWork });
    const reporter = new LoadReporter({
      ...shared,
      host,
      config: () => this.config,
      loads,
      onPressure: (isSaturated) => this.#rebalance.request(isSaturated),
    });
    return { reporter, spikes, components: [loads, recorder, spikes, reporter] };
  }

  #machineOf(gid: number): DataGroup {
    return Object.assign(Object.create(DataGroup.prototype, { format: { value: SERVED_FORMAT } }), {
      loads: () =>
        this.config.shards
          .map(({ owner, epoch }, shard) => ({
            owner,
            shard,
            epoch,
            operations: this.#operations[shard],
            bytes: 0,
          }))
          .filter(({ owner }) => owner === gid),
      shards: () =>
        this.shardsOf(gid).map((shard) => ({
          shard,
          state: ShardState.serving,
          recordBytes: this.bytesOf(shard),
        })),
      standby: () => (this.isDemoted ? { role: 'demoted' } : undefined),
      restoring: (shard: number) => (shard === this.closedShard ? 'backup' : undefined),
    });
  }

  #storeReport(hasSpike: boolean): StoreReport {
    const { hasBackup, diskFreeBytes } = this;
    const serving = this.config.shards.map((_, shard) => ({ shard, bytes: this.bytesOf(shard) }));
    const vitals = { diskFreeBytes, diskTotalBytes: DISK_BYTES, conditions: [] };
    return { hasSpike, hasBackup, vitals, replicas: [{ serving }] } as unknown as StoreReport;
  }

  #survey<Report>(reportOf: (store: ModelStore) => Report): Map<StoreId, Report> {
    this.counts.surveys++;
    const reports = this.#stores.map((store, at) => [must(STORES[at], 'a store'), reportOf(store)] as const);
    return new Map(reports.filter(([storeId]) => storeId !== this.silentStore));
  }
}
