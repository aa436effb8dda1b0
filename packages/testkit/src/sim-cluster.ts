import { assert, type GroupName, must } from '@flotilla/base';
import type { HostTuning } from '@flotilla/host';
import type { MoveTuning, StoreNode } from '@flotilla/store';
import type { AdminMethod, AdminParams, ClusterConfig, ReplicaPlace } from '@flotilla/wire';
import { CheckFailure } from './checkers/failure.ts';
import { REPLICAS } from './cluster-shape.ts';
import { EntryWatch } from './entry-watch.ts';
import type { DiskSabotage } from './sabotage.ts';
import type { TierShape } from './tiering/tier-shape.ts';
import { SimClient, type SimClientOverrides } from './world/sim-client.ts';
import { type RegionLayout, SimRegions } from './world/sim-regions.ts';
import { type DiskQuality, SimStore, type SimStoreOptions } from './world/sim-store.ts';
import { SimWorld } from './world/sim-world.ts';

export interface ClusterOptions {
  readonly stores: number;
  readonly groups: number;
  /** Voters in the controller and in each initial group, capped at the number of stores. Default: 3. */
  readonly replicas?: number | undefined;
  readonly shards: number;
  /** Default: `hash`. Key ranges start with one shard, whatever `shards` is. */
  readonly layout?: SimStoreOptions['layout'];
  readonly tuning: Partial<HostTuning>;
  readonly pieceBytes: number;
  readonly moveTuning?: Partial<MoveTuning>;
  readonly integrityTuning?: SimStoreOptions['integrityTuning'];
  readonly tiering?: Pick<TierShape, 'tuning'> | undefined;
  readonly checkpointMs?: number | undefined;
  readonly hasTinyTables?: SimStoreOptions['hasTinyTables'];
  readonly verifiesCache?: SimStoreOptions['verifiesCache'];
  /** The mean time of a disk's sync. Default: derived from the seed. */
  readonly syncMs?: number | undefined;
  readonly sabotage?: DiskSabotage | undefined;
  /** Spreads the stores over this many zones, in turn. Default: none. */
  readonly zones?: number | undefined;
  /** Spreads the stores over this many nodes, `n1`, `n2` and so on, in turn. Default: none. */
  readonly nodes?: number | undefined;
  readonly regions?: RegionLayout | undefined;
  /** Default: true. */
  readonly clockDrift?: boolean | undefined;
  /** Default: {@link WALL_SPREAD_MS}. */
  readonly wallSpreadMs?: number | undefined;
  /** The wall time before the bootstrap. */
  readonly wallMs?: number | undefined;
}

/** Maximum initial wall clock skew between two machines, and maximum difference in clock rate. */
export const WALL_SPREAD_MS = 500;
export const CLOCK_RATE_SPREAD = 0.01;

const CONFIG_WATCH_MS = 25;
const REQUEST_TIMEOUT_MS = 5_000;
/** Timeout for each bootstrap step. A lost request costs five seconds, and several may be lost. */
export const BOOTSTRAP_TIMEOUT_MS = 30_000;
const RETRY_INTERVAL_MS = 200;

/** A whole cluster in one process: real stores and clients on a simulated world. */
export class SimCluster {
  readonly world: SimWorld;
  readonly stores: readonly SimStore[];
  readonly clients: SimClient[] = [];
  readonly options: ClusterOptions;
  readonly entries: EntryWatch;
  /** The last config observed in each process run of a store. */
  readonly #configs = new WeakMap<StoreNode, ClusterConfig>();

  constructor(seed: number, options: ClusterOptions) {
    assert(options.stores >= 1 && options.groups >= 1, 'a cluster has stores and groups');
    this.options = options;
    this.world = new SimWorld(seed, options.wallMs);
    if (options.regions !== undefined) this.world.links.regions = new SimRegions(options.regions);
    this.entries = new EntryWatch(this.world, () => this.stores);
    const ids = Array.from({ length: options.stores }, (_, at) => `s${at + 1}`);
    const initialStores = ids.slice(0, this.replicas);
    const random = this.world.random.fork('machines');
    const syncMs = options.syncMs ?? ([0.02, 0.3, 2][random.below(3)] as number);
    const jitterMs = 0.05 + random.unit() * 2;
    const diskOf = (factor: number): DiskQuality => ({
      syncMs: syncMs * factor,
      jitterMs: jitterMs * factor,
      tailProbability: 0.01,
      tailMs: 30,
    });
    this.stores = ids.map((id, at) => {
      return new SimStore(this.world, id, {
        zone: options.zones ? `z${1 + (at % options.zones)}` : undefined,
        node: options.nodes ? `n${1 + (at % options.nodes)}` : undefined,
        bootstrap: initialStores.includes(id) ? initialStores : undefined,
        seeds: initialStores.map((id) => `${id}:7400`),
        shardCount: options.shards,
        layout: options.layout,
        tuning: options.tuning,
        pieceBytes: options.pieceBytes,
        moveTuning: options.moveTuning ?? {},
        integrityTuning: options.integrityTuning,
        tierTuning: options.tiering?.tuning,
        onApplied: (store, replica, entry, records, stubs) =>
          this.entries.applied(store, replica, entry, records, stubs),
        checkpointMs: options.checkpointMs,
        hasTinyTables: options.hasTinyTables,
        verifiesCache: options.verifiesCache,
        sabotage: options.sabotage,
        disk: diskOf(0.5 + random.unit()),
        clockRate: 1 + (random.unit() - 0.5) * (options.clockDrift === false ? 0 : CLOCK_RATE_SPREAD),
        wallOffsetMs: (random.unit() - 0.5) * (options.wallSpreadMs ?? WALL_SPREAD_MS),
      });
    });
  }

  /** Voters in the controller and in each initial group. */
  get replicas(): number {
    return Math.min(this.options.replicas ?? REPLICAS, this.options.stores);
  }

  store(id: string): SimStore {
    return must(
      this.stores.find((store) => store.id === id),
      `no store ${id}`,
    );
  }

  addClient(id: string, timeoutMs = 5_000, parts: SimClientOverrides = {}): SimClient {
    const endpoints = this.stores.map((store) => store.address);
    const client = new SimClient(this.world, id, { endpoints, timeoutMs }, parts);
    this.clients.push(client);
    client.start();
    return client;
  }

  /** Replaces a crashed client. The new process has the same name, so the same network faults affect it. */
  restartClient(crashed: SimClient, run: number): SimClient {
    this.clients.splice(this.clients.indexOf(crashed), 1);
    return this.addClient(crashed.id, crashed.core.settings.timeoutMs, { run });
  }

  /** Starts all stores, bootstraps the cluster and joins the groups. Returns when all shards are served. */
  bootstrap(): void {
    for (const store of this.stores) store.start();
    const admin = this.addClient('admin');
    const groups = Array.from({ length: this.options.groups }, (_, at) => ({
      gid: at + 1,
      stores: this.#placesOf(at),
    }));
    if (!this.world.waitFor(() => this.#knownStores() === this.stores.length, BOOTSTRAP_TIMEOUT_MS)) {
      this.#fail(`the cluster was not bootstrapped within ${BOOTSTRAP_TIMEOUT_MS} ms`);
    }
    const problem = this.ask(admin, 'join', { plan: false, groups }, BOOTSTRAP_TIMEOUT_MS);
    if (problem !== undefined)
      this.#fail(`the groups did not join within ${BOOTSTRAP_TIMEOUT_MS} ms: ${problem}`);
    if (!this.world.waitFor(() => this.#unserved() === 0, BOOTSTRAP_TIMEOUT_MS)) {
      this.#fail(
        `${this.#unserved()} shards are not served ${BOOTSTRAP_TIMEOUT_MS} ms after their groups joined`,
      );
    }
    for (const store of this.stores) store.isSupervised = false;
    this.#watchConfigs();
  }

  /**
   * Advances time and retries the admin request until it succeeds. On timeout, returns the last error
   * message.
   */
  ask<M extends AdminMethod>(
    { core, timers }: SimClient,
    method: M,
    params: Omit<AdminParams[M], 'requestId'>,
    atMostMs: number,
  ): string | undefined {
    let isGranted = false;
    let problem = 'no answer';
    const full = { requestId: core.requestId(), ...params } as AdminParams[M];
    const attempt = (): void => {
      core.admin(method, full, core.deadlineMs(REQUEST_TIMEOUT_MS), (call) => {
        isGranted = call.failure === undefined;
        problem = call.failure?.message ?? '';
        if (!isGranted) timers.set(RETRY_INTERVAL_MS, attempt);
      });
    };
    attempt();
    return this.world.waitFor(() => isGranted, atMostMs) ? undefined : problem;
  }

  /** The newest config committed by the controller. */
  newestConfig(): ClusterConfig | undefined {
    return this.world.configs.newest;
  }

  /** Returns true if no disk fault has destroyed the replica, even if its store is currently down. */
  isSound({ storeId, storeIncarnation, raftId }: ReplicaPlace, group: GroupName): boolean {
    const store = this.store(storeId);
    return store.incarnation === storeIncarnation && !store.losses.hasLost(group, raftId);
  }

  /** Records that a fault affected these stores, for the move stats. */
  storesHit(ids: readonly string[]): void {
    this.world.tally.storesHit(ids);
  }

  /**
   * Periodically checks, without affecting the run, that each store's config is committed and never
   * regresses.
   */
  #watchConfigs(): void {
    for (const { id, node } of this.stores) {
      if (node === undefined) continue;
      const before = this.#configs.get(node);
      if (node.config === before) continue;
      this.#configs.set(node, node.config);
      this.world.configs.held(id, node.config, before);
    }
    this.world.time.set(CONFIG_WATCH_MS, () => this.#watchConfigs());
  }

  /** Clears all faults of the network and the object store, and heals every store except the given ones. */
  heal(except: ReadonlySet<string> = new Set()): void {
    const { world } = this;
    world.links.healAll();
    world.deaf.clear();
    world.objects.heal();
    world.links.quality = world.quality;
    for (const frames of [world.frames, world.moveFrames])
      Object.assign(frames, { loss: 0, doubles: 0, late: 0 });
    for (const store of this.stores) if (!except.has(store.id)) this.repair(store);
    world.hub.release();
  }

  /** Clears the machine's faults and starts the store. */
  repair(store: SimStore): void {
    // An injected commit failure may still be pending.
    store.isSupervised = true;
    store.diskDelayMs = 0;
    store.hasRoom();
    store.drift(1);
    store.stall(false);
    store.resume();
    store.endIoErrors();
    store.start();
  }

  get elections(): number {
    return this.world.checker.groups().reduce((sum, group) => sum + group.elections, 0);
  }

  /** Returns one line per store and replica, for failure reports. */
  describe(): string[] {
    return this.stores.flatMap((store) => {
      const { node } = store;
      if (node === undefined) return [`${store.id} is down`];
      const replicas = [...node.host.replicas()].map((replica) => {
        const { raft, applied, name, raftId } = replica;
        return (
          `${store.id} group ${name} raft id ${raftId}: ${raft.role}, term ${raft.term}, leader ${raft.leaderId}, ` +
          `commit ${raft.commitIndex}, applied ${applied.index}${replica.broken === undefined ? '' : `, broken: ${replica.broken}`}`
        );
      });
      return [
        `${store.id}${store.isPaused ? ' (paused)' : ''} knows config ${node.config.number}`,
        ...replicas,
      ];
    });
  }

  /** Places groups round-robin, so that each store hosts both leaders and followers. */
  #placesOf(at: number): string[] {
    return Array.from({ length: this.replicas }, (_, replica) => {
      return (this.stores[(at + replica) % this.stores.length] as SimStore).id;
    });
  }

  #knownStores(): number {
    return Math.max(
      ...this.stores.map((store) => (store.node?.config.number ? store.node.config.stores.length : 0)),
    );
  }

  #unserved(): number {
    const shards = this.newestConfig()?.shards ?? [];
    if (shards.length === 0) return Number.POSITIVE_INFINITY;
    return shards.filter((shard) => shard.owner === 0).length;
  }

  #fail(message: string): never {
    throw new CheckFailure('liveness', message, this.describe());
  }
}
