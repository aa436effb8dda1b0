import {
  checkNoSurplus,
  checkOptions,
  limitArguments,
  must,
  type OptionRules,
  type Prng,
  quote,
  UsageError,
  utf8Encode,
} from '@flotilla/base';
import { Db } from '@flotilla/client';
import { limits } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { CheckFailure } from '../checkers/failure.ts';
import { STORES_MAX } from '../cluster-shape.ts';
import { BOOTSTRAP_TIMEOUT_MS, SimCluster } from '../sim-cluster.ts';
import { EventKind } from '../world/event-log.ts';
import type { RegionLayout } from '../world/sim-regions.ts';
import type { SimStore } from '../world/sim-store.ts';
import { partitionOf, wholeNumber, withinMsOf } from './arguments.ts';
import { checkJump, startMsOf } from './calendar.ts';
import { CallHistory } from './call-history.ts';
import { explain, STORY_EVENTS } from './explain.ts';
import { Jump, skipTowards } from './jump.ts';
import { Programs, WakingGate } from './programs.ts';
import { StalledCalls } from './stalled-calls.ts';
import { planStorm, type StormKind, stormKinds } from './storm.ts';
import { WatchedCore } from './watched-core.ts';

export interface TestClusterOptions {
  /** Seed for all random choices: an integer from 0 to 2^32 - 1. Default: 1. */
  readonly seed?: number;
  /** Stores, named `s1`, `s2` and so on: 1 to 9. Default: 3. */
  readonly stores?: number;
  /** Data groups, each with up to three replicas: 1 to 64. Default: 2. */
  readonly groups?: number;
  /** Number of shards: 1 to 4096, and at least `groups`. Default: 16. */
  readonly shards?: number;
  /** How keys are assigned to shards. `range` starts with one shard, so it excludes `shards`. Default: `hash`. */
  readonly layout?: 'hash' | 'range' | undefined;
  /** Places stores and clients in regions. Default: one data centre. */
  readonly regions?: RegionLayout;
  /** Spreads the stores over this many zones, in turn. Default: none. */
  readonly zones?: number | undefined;
  /** Spreads the stores over this many nodes, `n1`, `n2` and so on, in turn. Default: none. */
  readonly nodes?: number | undefined;
  /** The first value of `now()`: a `Date`, or ms since the Unix epoch, in the years 2000 to 2099. Default: in November 2023. */
  readonly startTime?: Date | number | undefined;
  /** Store clocks drift apart by up to 1%, so that skew moves leaders after a few minutes. Default: true. */
  readonly clockDrift?: boolean;
  /** Records all client calls for `story` and `check`. Default: true. */
  readonly record?: boolean;
  /** Called for each logged event, with its virtual time. */
  readonly trace?: (ms: number, words: string) => void;
}

export interface TestClientOptions {
  /** The client's name in the event log and in partitions. Default: `c1`, `c2` and so on. */
  readonly name?: string;
  /** Timeout of a call including retries, in virtual ms. Default: 10,000, as in production. */
  readonly timeout?: number;
}

export interface RunOptions {
  /** How long the program may take, ms of virtual time. Default: 60,000. */
  readonly withinMs?: number;
}

const clusterRules: OptionRules<TestClusterOptions> = {
  options: {
    seed: 'value',
    stores: 'value',
    groups: 'value',
    shards: 'value',
    layout: 'value',
    regions: 'value',
    zones: 'value',
    nodes: 'value',
    startTime: 'value',
    clockDrift: 'boolean',
    record: 'boolean',
    trace: 'value',
  },
};
const clientRules: OptionRules<TestClientOptions> = { options: { name: 'value', timeout: 'value' } };

const CLIENT_TIMEOUT_MS = 10_000;
const GROUPS_MAX = 64;
/** The stores start this long before `startTime`, which is more than the three steps of a bootstrap can take. */
const PRELUDE_MS = 4 * BOOTSTRAP_TIMEOUT_MS;

/** Creates a bootstrapped in-process cluster on virtual time. See docs/guide/testing-applications.md. */
export function testCluster(options?: TestClusterOptions): TestCluster;
export function testCluster(options: TestClusterOptions = {}, ...rest: unknown[]): TestCluster {
  checkNoSurplus('testCluster', 1, rest);
  return new TestCluster(options);
}

/**
 * Runs real stores and clients on a simulated network, disks and clocks. Time passes only during `run`,
 * `advance` or `jump`. The same seed and program produce the same events and the same `hash`.
 */
export class TestCluster implements Disposable {
  readonly seed: number;
  /** The names of all stores, up or down. */
  readonly stores: readonly string[];
  readonly #cluster: SimCluster;
  readonly #programs: Programs;
  readonly #history: CallHistory | undefined;
  readonly #clients = new Map<string, Db>();
  readonly #random: Prng;
  readonly #stalled = new StalledCalls();
  #partitions = 0;
  #storms = 0;
  #stormEndMs = 0;
  #requests = 0;
  #isJumping = false;
  /** The first check failure. The cluster is unusable afterward. */
  #broken: CheckFailure | undefined;
  #isClosed = false;

  constructor(options: TestClusterOptions) {
    checkOptions('testCluster', options, clusterRules);
    const { seed = 1, stores = 3, groups = 2, layout = 'hash' } = options;
    this.seed = wholeNumber('seed', seed, 0, 0xffff_ffff);
    wholeNumber('groups', groups, 1, GROUPS_MAX);
    const startMs = options.startTime === undefined ? undefined : startMsOf(options.startTime);
    this.#cluster = new SimCluster(seed, {
      stores: wholeNumber('stores', stores, 1, STORES_MAX),
      groups,
      shards: firstShardCount(layout, options.shards, groups),
      layout,
      tuning: {},
      zones: wholeNumber('zones', options.zones ?? 0, 0, STORES_MAX),
      nodes: wholeNumber('nodes', options.nodes ?? 0, 0, STORES_MAX),
      regions: options.regions,
      clockDrift: options.clockDrift,
      wallMs: startMs === undefined ? undefined : startMs - PRELUDE_MS,
      pieceBytes: limits.importPieceBytes,
    });
    const { world } = this.#cluster;
    world.events.listener = options.trace;
    this.stores = this.#cluster.stores.map((store) => store.id);
    this.#random = world.random.fork('program');
    this.#programs = new Programs(
      world.time,
      () => this.#openCalls(),
      (error) => this.#break(error),
    );
    if (options.record !== false) this.#history = new CallHistory(world.events, () => world.time.monoMs());
    this.#act(() => {
      this.#cluster.bootstrap();
      if (startMs === undefined) return;
      skipTowards(this.#cluster, PRELUDE_MS);
      world.time.advance(PRELUDE_MS - world.time.monoMs());
    });
  }

  /** Returns a ready client, of the same class as `connect` returns, in its own simulated process. */
  client(options: TestClientOptions = {}): Db {
    this.#checkOpen();
    checkOptions('client', options, clientRules);
    const { name = this.#freeName(), timeout = CLIENT_TIMEOUT_MS } = options;
    if (!/^[\w-]{1,40}$/.test(name)) {
      throw new UsageError(`${quote(name)} cannot name a client: use up to 40 letters, digits, - and _`);
    }
    if ([...this.#cluster.clients, ...this.#cluster.stores].some(({ id }) => id === name)) {
      throw new UsageError(`${name} is taken: give the client another name`);
    }
    const client = this.#cluster.addClient(name, wholeNumber('timeout', timeout, 1, 3_600_000), {
      gate: new WakingGate(() => this.#programs.wake()),
      makeCore: (ports, settings) => {
        return new WatchedCore(ports, settings, (fail, operation) => {
          this.#requests++;
          if (operation !== undefined) this.#history?.watch(name, operation);
          if (!this.#programs.isRunning && !this.#isClosed) this.#stalled.add(fail);
        });
      },
    });
    const db = new Db(client.core);
    this.#clients.set(name, db);
    return db;
  }

  // ---------- time ----------

  /**
   * Advances virtual time until the program ends, and returns its result. The program may await only calls of
   * this cluster's clients and `advance`. Rejects with `CheckFailure` at the first violated guarantee, or
   * with `UsageError` if the program exceeds `withinMs`.
   */
  run<T>(program: () => PromiseLike<T> | T, options: RunOptions = {}): Promise<T> {
    if (this.#isClosed) return Promise.reject(closed());
    this.#stalled.clear();
    return this.#programs.run(program, withinMsOf(options));
  }

  /** Resolves after `ms` of virtual time. Within a program, it acts as a sleep. */
  advance(ms: number): Promise<void> {
    if (this.#isClosed) return Promise.reject(closed());
    if (!(ms >= 0 && ms <= 1e9)) {
      return Promise.reject(new UsageError(`time can advance by 0 to 10^9 ms, not by ${ms}`));
    }
    this.#stalled.clear();
    return this.#programs.run(() => this.#programs.sleep(ms), ms + 1);
  }

  /**
   * Like `advance`, but skips the periods in which the application is idle, so that days pass quickly. Each occurrence
   * of a schedule and each delayed job runs at its time. Held leases can expire. It does not count towards `withinMs`.
   */
  async jump(ms: number): Promise<void> {
    this.#checkOpen();
    checkJump(ms, this.now());
    if (this.#isJumping)
      throw new UsageError('another jump has not ended: await it, and use advance to sleep');
    const jump = new Jump(this.#cluster, this.#programs, {
      requests: () => this.#requests,
      openCalls: () => this.#openCount,
      hasStorm: () => this.#cluster.world.time.monoMs() <= this.#stormEndMs,
    });
    this.#stalled.clear();
    this.#programs.exempt(ms);
    this.#isJumping = true;
    try {
      await this.#programs.run(() => jump.run(ms), 1);
    } finally {
      this.#isJumping = false;
    }
  }

  /** Returns virtual ms since the Unix epoch. Use it instead of `Date.now()`. */
  now(): number {
    return this.#cluster.world.time.wallMs();
  }

  /** Returns a seeded random number in [0, 1). Use it instead of `Math.random()`. */
  random(): number {
    return this.#random.unit();
  }

  // ---------- faults ----------

  /** Kills the process, like `kill -9`: its writes stay on disk and its connections close. */
  kill(store: string): void {
    const victim = this.#runningStore(store, 'killed');
    this.#act(() => victim.crash(), `${store} is killed`);
  }

  /** Cuts power to the stores simultaneously. Unsynced writes may be lost, and peers are not notified. */
  powerCut(...stores: readonly string[]): void {
    const victims = stores.map((store) => this.#runningStore(store, 'powered off'));
    this.#act(
      () => {
        for (const victim of victims) victim.powerCut();
      },
      `${stores.join(', ')} lose power`,
    );
  }

  /** Starts a store, killing it first if it is running. */
  restart(store: string): void {
    const subject = this.#store(store);
    this.#act(() => {
      subject.crash();
      subject.start();
    }, `${store} is started`);
  }

  /** Suspends the process, like `SIGSTOP`. Pending events are delivered on `resume`. */
  pause(store: string): void {
    const victim = this.#runningStore(store, 'paused');
    this.#act(() => victim.pause(), `${store} stands still`);
  }

  resume(store: string): void {
    const victim = this.#runningStore(store, 'resumed');
    this.#act(() => victim.resume(), `${store} goes on`);
  }

  /**
   * Blocks traffic between the sides until `heal`. Each side lists stores and clients; unlisted ones are
   * unaffected. A single side is isolated from all other stores: `partition(['s1'])`.
   */
  partition(...sides: readonly (readonly string[])[]): void {
    for (const name of sides.flat()) this.#checkNode(name);
    const { directions, words } = partitionOf(sides, this.stores);
    const name = `partition ${++this.#partitions}`;
    this.#act(() => this.#cluster.world.links.cut(name, directions), `${name}: ${words}`);
  }

  /** Adds `ms` of latency between two stores or clients until `heal`. */
  slow(left: string, right: string, ms: number): void {
    for (const name of [left, right]) this.#checkNode(name);
    const delay = wholeNumber('a delay', ms, 0, 3_600_000);
    const { links } = this.#cluster.world;
    this.#act(
      () => links.slow(`slow ${left} ${right}`, left, right, delay),
      `${left} and ${right} are ${ms} ms further apart`,
    );
  }

  /** Adds `ms` of latency to each disk write of the store. Pass 0 or call `recover` to remove it. */
  slowDisk(store: string, ms: number): void {
    const victim = this.#store(store);
    const delay = wholeNumber('a delay', ms, 0, 3_600_000);
    this.#act(() => {
      victim.diskDelayMs = delay;
    }, `the disk of ${store} takes ${ms} ms longer`);
  }

  /** Sets the free space of the store's disk, which writes do not change. `recover` restores it. */
  freeSpace(store: string, bytes: number): void {
    const victim = this.#store(store);
    const freeBytes = wholeNumber('free space', bytes, 1, Number.MAX_SAFE_INTEGER);
    this.#act(() => {
      victim.freeBytes = freeBytes;
    }, `the disk of ${store} has ${bytes} bytes left`);
  }

  /** Removes all network partitions and delays. Messages in flight are delivered. */
  heal(): void {
    const { links, hub } = this.#cluster.world;
    this.#act(() => {
      links.healAll();
      hub.release();
    }, 'the network is healed');
  }

  /** Clears all faults: starts and resumes all stores, and removes partitions and delays. */
  recover(): void {
    this.#act(() => this.#cluster.heal(), 'everything is healed');
  }

  /**
   * Injects seeded random faults of the given kinds (default: all) for `ms` of virtual time, then calls
   * `recover`. To run a program concurrently: `Promise.all([storm(5_000), program()])`.
   */
  async storm(ms: number, kinds: readonly StormKind[] = stormKinds): Promise<void> {
    const unknown = kinds.find((kind) => !stormKinds.includes(kind));
    if (unknown !== undefined) {
      throw new UsageError(`a storm has no ${unknown}: choose among ${stormKinds.join(', ')}`);
    }
    wholeNumber('a storm', ms, 1, 3_600_000);
    this.#act(() => planStorm(this.#cluster, ++this.#storms, ms, kinds), `a storm of ${ms} ms`);
    this.#stormEndMs = Math.max(this.#stormEndMs, this.#cluster.world.time.monoMs() + ms);
    await this.advance(ms);
    this.recover();
  }

  // ---------- inspection ----------

  isUp(store: string): boolean {
    return this.#store(store).isRunning;
  }

  /**
   * Returns the store that leads the given group, or the group of the given key; undefined if there is no
   * leader.
   */
  leaderOf(where: number | string): string | undefined {
    const gid = typeof where === 'string' ? this.groupOf(where) : where;
    let leader: { readonly id: string; readonly term: number } | undefined;
    for (const { id, node } of this.#cluster.stores) {
      const replica = node?.host.replica(gid);
      if (replica?.isLeader !== true) continue;
      // A partitioned leader may not know that it has been replaced.
      if (leader === undefined || replica.raft.term > leader.term) leader = { id, term: replica.raft.term };
    }
    return leader?.id;
  }

  /** The group that owns the shard of a key, in the newest config. */
  groupOf(key: string): number {
    const config = must(this.#cluster.newestConfig(), 'the cluster was bootstrapped');
    const { shard } = shardMapOf(config).locate(utf8Encode(key), this.#cluster.world.hasher);
    return must(config.shards[shard], 'a shard of the config').owner;
  }

  /** Returns the latest events as text, oldest first: faults, log messages and client calls. */
  story(events: number = STORY_EVENTS): string[] {
    return this.#cluster.world.events.story(events);
  }

  /** A hash of all events so far, for checking that two runs are identical. */
  get hash(): string {
    return this.#cluster.world.events.hash;
  }

  /**
   * Throws `CheckFailure` if an invariant was violated during the run or the client history is not
   * linearizable. Keys with a TTL or in a deleted range are excluded.
   */
  check(): void {
    if (this.#broken !== undefined) throw this.#broken;
    try {
      this.#history?.check();
    } catch (error) {
      if (error instanceof UsageError) throw error;
      throw explain(error, this.#cluster.world);
    }
  }

  /** Closes all clients; programs that still run end with an error. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#programs.end(closed());
    for (const client of this.#cluster.clients) client.close();
    this.#stalled.clear();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #freeName(): string {
    let number = this.#clients.size + 1;
    while (this.#clients.has(`c${number}`)) number++;
    return `c${number}`;
  }

  #store(name: string): SimStore {
    this.#checkOpen();
    const found = this.#cluster.stores.find((store) => store.id === name);
    if (found !== undefined) return found;
    throw new UsageError(`there is no store ${name}: this cluster has ${this.stores.join(', ')}`);
  }

  #runningStore(name: string, what: string): SimStore {
    const store = this.#store(name);
    if (store.isRunning) return store;
    throw new UsageError(`${name} is down and cannot be ${what}: restart it first`);
  }

  #checkNode(name: string): void {
    if (!this.#clients.has(name)) this.#store(name);
    this.#checkOpen();
  }

  #checkOpen(): void {
    if (this.#isClosed) throw closed();
    if (this.#broken !== undefined) throw this.#broken;
  }

  /** Performs an action on the cluster. The action itself may trigger a check failure. */
  #act(act: () => void, words?: string): void {
    this.#checkOpen();
    if (words !== undefined) {
      const { events } = this.#cluster.world;
      events.mixText(EventKind.fault, words);
      events.tell(words);
    }
    try {
      act();
    } catch (error) {
      const failure = this.#break(error);
      this.#programs.end(failure);
      throw failure;
    }
  }

  #break(error: unknown): CheckFailure {
    this.#broken = explain(error, this.#cluster.world);
    return this.#broken;
  }

  get #openCount(): number {
    return this.#cluster.clients.reduce((sum, { core }) => sum + core.openOperations, 0);
  }

  #openCalls(): string {
    const open = this.#openCount;
    return open === 0 ? 'no client call' : `${open} calls of clients`;
  }
}

function firstShardCount(layout: string, shards: number | undefined, groups: number): number {
  if (layout === 'hash') return wholeNumber('shards', shards ?? 16, groups, limits.shardCountMax);
  if (layout !== 'range') throw new UsageError(`there is no layout ${layout}: use hash or range`);
  if ((shards ?? 1) === 1) return 1;
  throw new UsageError('the range layout starts with one shard: omit shards, and call db.admin.splitAt(key)');
}

function closed(): UsageError {
  return new UsageError('this cluster is closed: make a new one with testCluster()');
}

limitArguments<Omit<TestCluster, 'powerCut' | 'partition'>>(TestCluster.prototype, {
  async: { run: 2, advance: 1, jump: 1, storm: 2 },
  sync: {
    client: 1,
    now: 0,
    random: 0,
    kill: 1,
    restart: 1,
    pause: 1,
    resume: 1,
    slow: 3,
    slowDisk: 2,
    freeSpace: 2,
    heal: 0,
    recover: 0,
    isUp: 1,
    leaderOf: 1,
    groupOf: 1,
    story: 1,
    check: 0,
    close: 0,
  },
});
