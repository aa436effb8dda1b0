import { must, utf8Encode } from '@flotilla/base';
import { homeOf } from '@flotilla/controller';
import type { HostTuning, Replica } from '@flotilla/host';
import { DataGroup, ShardState } from '@flotilla/kv';
import { checkLinearizability, type Operation } from '@flotilla/testkit';
import {
  checkAppends,
  checkScans,
  FinalChecks,
  keySpace,
  Recorder,
  type SimClient,
  SimCluster,
  SimRead,
  type SimStore,
  SimWrite,
  Worker,
} from '@flotilla/testkit/internal';
import { type AdminMethod, type AdminParams, type ClusterConfig, shardOf } from '@flotilla/wire';
import { expect } from 'vitest';
import { Caller } from './caller.ts';
import { minimumMoves } from './minimum-moves.ts';
import { clearNetworkFaults, injectNetworkFaults, type NetworkKind } from './network-faults.ts';

export interface LabOptions {
  /** The stores of each group. Group 1 shares its stores with the controller. */
  readonly places?: Readonly<Record<number, readonly string[]>>;
  /** The initial groups. */
  readonly groups?: readonly number[];
  readonly stores?: number;
  readonly shards?: number;
  readonly tuning?: Partial<HostTuning>;
  readonly pieceBytes?: number;
}

/** Three groups that share no store. */
const DEFAULT_PLACEMENT: LabOptions['places'] = {
  1: ['s1', 's2', 's3'],
  2: ['s4', 's5', 's6'],
  3: ['s7', 's8', 's9'],
};

const SHARDS = 16;
const CHUNK_BYTES = 4_096;
/** Time limit for any request, and for moves that are not blocked. */
const TIMEOUT_MS = 60_000;

/**
 * A simulated cluster for one scenario. Controls groups, faults and clients, and runs all checks at the end.
 */
export class Lab {
  readonly cluster: SimCluster;
  readonly recorder: Recorder;
  readonly admin: SimClient;
  readonly shards: number;
  readonly #placement: Readonly<Record<number, readonly string[]>>;
  readonly #caller: SimClient;
  readonly #lists = new Set<string>();
  readonly #registers = new Set<string>();
  readonly #callers: Caller[] = [];
  readonly #workers: Worker[] = [];

  constructor(seed: number, options: LabOptions) {
    const { places = must(DEFAULT_PLACEMENT, 'places'), groups = [1, 2] } = options;
    this.#placement = places;
    this.shards = options.shards ?? SHARDS;
    const stores = options.stores ?? new Set(Object.values(places).flat()).size;
    this.cluster = new SimCluster(seed, {
      stores,
      groups: 1,
      shards: this.shards,
      tuning: options.tuning ?? {},
      pieceBytes: options.pieceBytes ?? CHUNK_BYTES,
    });
    const { world } = this.cluster;
    this.recorder = new Recorder(world.events, () => world.time.monoMs());
    this.cluster.bootstrap();
    this.admin = this.cluster.addClient('operator');
    this.#caller = this.cluster.addClient('caller');
    const others = groups.filter((gid) => gid !== 1);
    if (others.length > 0) this.join(...others);
    this.settled();
    if (!groups.includes(1)) this.leave(1);
    this.settled(...groups);
  }

  get config(): ClusterConfig {
    return must(this.cluster.newestConfig(), 'the cluster was founded');
  }

  degradeNetwork(network: NetworkKind): void {
    injectNetworkFaults(this.cluster, network);
  }

  // ---------- time ----------

  run(ms: number): void {
    this.cluster.world.time.advance(ms);
  }

  /** Runs until the condition holds. Returns the elapsed time in ms. */
  until(what: string, condition: () => boolean, atMostMs: number = TIMEOUT_MS): number {
    const { world } = this.cluster;
    const begin = world.time.monoMs();
    if (!world.waitFor(condition, atMostMs)) {
      throw new Error(`not within ${atMostMs} ms: ${what}\n${this.cluster.describe().join('\n')}`);
    }
    return world.time.monoMs() - begin;
  }

  /** Runs for `ms` and asserts that the condition holds the entire time. */
  throughout(ms: number, what: string, condition: () => boolean): void {
    const { world } = this.cluster;
    if (!condition()) throw new Error(`not so from the start: ${what}`);
    if (world.waitFor(() => !condition(), ms)) throw new Error(`not so for all of ${ms} ms: ${what}`);
  }

  // ---------- groups ----------

  join(...gids: readonly number[]): void {
    const groups = gids.map((gid) => ({ gid, stores: this.storesOf(gid) }));
    this.#change('join', { plan: false, groups });
  }

  leave(...gids: readonly number[]): void {
    this.#change('leave', { plan: false, gids });
  }

  move(shard: number, gid: number): void {
    this.ask('move', { plan: false, shard, gid });
  }

  ask<M extends AdminMethod>(method: M, params: Omit<AdminParams[M], 'requestId'>): void {
    const failure = this.cluster.ask(this.admin, method, params, TIMEOUT_MS);
    if (failure !== undefined) throw new Error(`${method} was not granted: ${failure}`);
  }

  /**
   * Runs a join or leave and asserts that it moves the minimum number of shards, even with moves in progress.
   */
  #change<M extends 'join' | 'leave'>(method: M, params: Omit<AdminParams[M], 'requestId'>): void {
    const before = this.config.shards.map(homeOf);
    this.ask(method, params);
    const { shards, groups } = this.config;
    const after = shards.map(homeOf);
    const live = groups.filter((group) => !group.leaving).map((group) => group.gid);
    const moved = after.filter((gid, shard) => gid !== before[shard]).length;
    expect(moved, `shards that the ${method} moves`).toBe(minimumMoves(before, live));
  }

  /**
   * Waits for all moves, then asserts that shards are balanced and, if `gids` are given, that exactly those
   * groups exist. Returns the elapsed time in ms.
   */
  settled(...gids: readonly number[]): number {
    const tookMs = this.until('all moves have ended', () => this.openMoves === 0);
    const { shards, groups } = this.config;
    if (gids.length > 0) {
      const wanted = [...gids].sort((left, right) => left - right);
      expect(groups.map((group) => group.gid)).toEqual(wanted);
    }
    const live = groups.filter((group) => !group.leaving).map((group) => group.gid);
    const counts = live.map((gid) => shards.filter((shard) => shard.owner === gid).length);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBe(this.shards);
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    return tookMs;
  }

  get openMoves(): number {
    return this.config.shards.filter((shard) => shard.intent !== undefined).length;
  }

  shardsOf(gid: number): readonly number[] {
    return this.config.shards.flatMap(({ owner }, shard) => (owner === gid ? [shard] : []));
  }

  storesOf(gid: number): readonly string[] {
    return must(this.#placement[gid], `places of group ${gid}`);
  }

  replicasOf(gid: number): readonly { readonly store: SimStore; readonly replica: Replica }[] {
    return this.cluster.stores.flatMap((store) => {
      const replica = store.node?.host.replica(gid);
      return replica === undefined ? [] : [{ store, replica }];
    });
  }

  leaderOf(gid: number): SimStore | undefined {
    return this.replicasOf(gid).find(({ replica }) => replica.isLeader)?.store;
  }

  /** Returns the shards that the group's replica on this store serves. */
  servedShards(store: SimStore, gid: number): readonly number[] {
    const machine = store.node?.host.replica(gid)?.machine;
    if (!(machine instanceof DataGroup)) return [];
    return this.config.shards.flatMap((_, shard) =>
      machine.shard(shard)?.state === ShardState.serving ? [shard] : [],
    );
  }

  stop(...gids: readonly number[]): void {
    for (const id of gids.flatMap((gid) => this.storesOf(gid))) this.cluster.store(id).crash();
  }

  start(...gids: readonly number[]): void {
    for (const id of gids.flatMap((gid) => this.storesOf(gid))) this.cluster.store(id).start();
  }

  /** Cuts power to all stores for `ms`. Writes that were not durable may be lost. */
  blackOut(ms: number): void {
    for (const store of this.cluster.stores) store.powerCut();
    this.run(ms);
    for (const store of this.cluster.stores) store.start();
  }

  // ---------- keys ----------

  shardOf(key: string): number {
    return shardOf(utf8Encode(key), this.shards, this.cluster.world.hasher);
  }

  /** Returns `perShard` keys in each of these shards, to be written only by appends. */
  keys(perShard: number, shards: readonly number[] = [...this.config.shards.keys()]): string[] {
    const missing = new Map(shards.map((shard) => [shard, perShard]));
    const keys: string[] = [];
    for (let number = 0; keys.length < perShard * shards.length; number++) {
      const key = `key/${number}`;
      const left = missing.get(this.shardOf(key)) ?? 0;
      if (left === 0) continue;
      missing.set(this.shardOf(key), left - 1);
      keys.push(key);
    }
    return keys;
  }

  /** Appends `id` to each key and waits for all acknowledgements. */
  append(keys: readonly string[], id: string, atMostMs: number = TIMEOUT_MS): void {
    let done = 0;
    for (const key of keys) {
      this.#lists.add(key);
      const call = { kind: 'append', value: id } as const;
      const open = this.recorder.invoke('caller', key, call);
      const { core } = this.#caller;
      core.submit(
        new SimWrite(key, call, core.deadlineMs(atMostMs), (outcome) => {
          this.recorder.respond(open, outcome);
          if (outcome.kind === 'ok') done++;
        }),
      );
    }
    this.until(`${id} is appended to all keys`, () => done === keys.length, atMostMs);
  }

  /** Returns the keys that can be read within `ms`. */
  answering(keys: readonly string[], ms: number): string[] {
    const { core } = this.#caller;
    const found: string[] = [];
    let ended = 0;
    for (const key of keys) {
      const open = this.recorder.invoke('caller', key, { kind: 'get' });
      core.submit(
        new SimRead(key, core.deadlineMs(ms), (outcome) => {
          this.recorder.respond(open, outcome);
          ended++;
          if (outcome.kind === 'found' || outcome.kind === 'absent') found.push(key);
        }),
      );
    }
    this.until('every read ends', () => ended === keys.length, ms + 1_000);
    return keys.filter((key) => found.includes(key));
  }

  /** Reads a key without recording the read in the history. */
  read(key: string): string | undefined {
    const { core } = this.#caller;
    let value: string | undefined;
    let isRead = false;
    core.submit(
      new SimRead(key, core.deadlineMs(TIMEOUT_MS), (outcome) => {
        if (outcome.kind === 'found') value = outcome.value;
        isRead = outcome.kind === 'found' || outcome.kind === 'absent';
      }),
    );
    this.until(`${key} is read`, () => isRead);
    return value;
  }

  // ---------- callers ----------

  /** Starts `count` closed-loop appenders, two per key, each with its own client. */
  appenders(count: number, thinkMs: number, keys: readonly string[] = this.keys(1)): readonly Caller[] {
    const chosen = Array.from({ length: count }, (_, at) => keys[Math.floor(at / 2) % keys.length] as string);
    for (const key of chosen) this.#lists.add(key);
    return this.#start(chosen, 'append', thinkMs);
  }

  /** Starts one closed-loop reader per key. */
  readers(keys: readonly string[], thinkMs: number): readonly Caller[] {
    return this.#start(keys, 'get', thinkMs);
  }

  #start(keys: readonly string[], kind: 'append' | 'get', thinkMs: number): readonly Caller[] {
    const made = keys.map((key) => {
      const client = this.cluster.addClient(`caller${this.cluster.clients.length}`);
      return new Caller({ client, recorder: this.recorder, key, kind, thinkMs });
    });
    this.#callers.push(...made);
    for (const caller of made) caller.start();
    return made;
  }

  /** Starts `count` workers that append, put, get, delete and scan, with and without conditions. */
  workers(count: number, thinkMs: number, registers: number): void {
    const { world } = this.cluster;
    const keys = keySpace(registers, 2, 1);
    for (const key of keys.registers) this.#registers.add(key);
    for (const key of keys.counters) this.#registers.add(key);
    for (const key of keys.lists) this.#lists.add(key);
    for (let at = 1; at <= count; at++) {
      const client = this.cluster.addClient(`worker${at}`);
      const worker = new Worker({
        name: client.id,
        core: client.core,
        timers: client.timers,
        nowMs: () => client.clock.monoMs(),
        random: world.random.fork(client.id),
        recorder: this.recorder,
        standstills: world.standstills,
        keys,
        thinkMs,
        burst: 1,
      });
      this.#workers.push(worker);
      worker.start();
    }
  }

  // ---------- final checks ----------

  /**
   * Heals the cluster, waits for pending calls and moves, then checks for leftover data and verifies the
   * history.
   */
  finish(): void {
    clearNetworkFaults(this.cluster);
    this.cluster.heal();
    const callers = [...this.#callers, ...this.#workers];
    for (const caller of callers) caller.stop();
    const keys = { registers: [...this.#registers], lists: [...this.#lists], counters: [] };
    const finale = new FinalChecks({ cluster: this.cluster, recorder: this.recorder, keys });
    finale.answer(callers);
    this.until('all moves have ended', () => this.openMoves === 0);
    finale.converge();
    finale.checkLeftovers();
    // Replica states are compared on commit, so wait for the state of the last entries to be committed.
    this.run(200);
    this.#check();
  }

  #check(): void {
    const history = this.recorder.history();
    const byKey = Map.groupBy(history, (operation) => operation.key);
    for (const key of this.#lists) {
      const operations = byKey.get(key) ?? [];
      checkAppends(key, operations, lastSeen(operations));
    }
    checkScans(history, this.recorder.scans);
    // Also throws if the check is inconclusive.
    checkLinearizability(history, this.recorder.scans, { uniqueValues: true });
  }
}

function lastSeen(operations: readonly Operation[]): string | undefined {
  const last = operations.findLast((operation) => operation.client === 'last');
  return last?.outcome.kind === 'found' ? last.outcome.value : undefined;
}
