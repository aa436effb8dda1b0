import { must, Prng } from '@flotilla/base';
import type { ClusterConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { type ControllerCommand, encodeControllerEntry } from './commands/command.ts';
import type { ControllerResponse } from './commands/response.ts';
import { stampControllerEntry } from './format.ts';
import { homeOf } from './planner/intents.ts';
import { liveGroups } from './planner/planner.ts';
import { ControllerHarness, joinCommand } from './testing/harness.ts';
import { jsonCodec } from './testing/json-codec.ts';

/**
 * The standard shard controller scenarios: groups join and leave singly, in batches and from concurrent
 * clients. Three replicas apply one log. After each join or leave, the groups must be balanced, every shard
 * must have a live home, and the number of moves must be minimal.
 */

const SHARDS = 10;

class ReplicaSet {
  readonly replicas: readonly ControllerHarness[];
  /** Replicas that are down, and catch up from the log when they come back. */
  readonly down = new Set<number>();
  readonly #log: Uint8Array[] = [];

  constructor() {
    this.replicas = [1, 2, 3].map((at) => new ControllerHarness({ prefix: Uint8Array.of(at) }));
    for (const replica of this.replicas) replica.bootstrap(SHARDS, 6);
  }

  get config(): ClusterConfig {
    return this.#up().config;
  }

  #up(): ControllerHarness {
    return must(
      this.replicas.find((_, at) => !this.down.has(at)),
      'one replica is up',
    );
  }

  run(command: ControllerCommand, requestId = ''): ControllerResponse {
    const before = this.config;
    const entry = encodeControllerEntry(jsonCodec, command, requestId, 'tester');
    stampControllerEntry(entry, 1_000_000 + this.#log.length);
    this.#log.push(entry);
    const answers = this.replicas.flatMap((replica, at) => (this.down.has(at) ? [] : [replica.apply(entry)]));
    for (const answer of answers) expect(answer).toEqual(answers[0]);
    if (command.kind === 'join' || command.kind === 'leave') this.check(before);
    return must(answers[0], 'one replica is up');
  }

  ok(command: ControllerCommand): ControllerResponse & { readonly ok: true } {
    const answer = this.run(command);
    if (!answer.ok) throw new Error(`refused: ${answer.message}`);
    return answer;
  }

  /** Finishes open moves until none remain. */
  settle(): void {
    while (this.#up().open().length > 0) {
      for (const kind of ['cancelled', 'done'] as const) this.#end(kind, () => true);
    }
  }

  /** Finishes a random subset of the open moves. */
  settleSome(random: Prng): void {
    this.#end('cancelled', () => random.chance(0.5));
    this.#end('done', () => random.chance(0.5));
  }

  #end(kind: 'cancelled' | 'done', wanted: () => boolean): void {
    const isCancelling = (shard: number): boolean => this.config.shards[shard]?.intent?.phase === 1;
    const moves = this.#up()
      .open()
      .filter(({ shard }) => (kind === 'cancelled') === isCancelling(shard) && wanted());
    if (moves.length > 0) this.ok({ kind, moves });
  }

  restart(at: number): void {
    this.down.delete(at);
    const replica = must(this.replicas[at], 'the replica exists');
    replica.reload();
    // Each replica's first entry was the bootstrap, which is not in this log.
    for (const entry of this.#log.slice(replica.index - 1)) replica.apply(entry);
  }

  check(before: ClusterConfig): void {
    const { config } = this;
    const live = liveGroups(config);
    if (live.length === 0 || config === before) return;
    const homes = config.shards.map(homeOf);
    expect(homes.filter((home) => !live.includes(home))).toEqual([]);
    const sizes = live.map((gid) => homes.filter((home) => home === gid).length);
    expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    const moved = homes.filter(
      (home, shard) => home !== homeOf(must(before.shards[shard], 'shards stay')),
    ).length;
    expect(moved).toBe(fewest(before, live));
  }

  gids(): readonly number[] {
    return this.config.groups.map((group) => group.gid);
  }

  /** Returns the owner of each shard. No move may be open. */
  owners(): readonly number[] {
    expect(this.#up().open()).toEqual([]);
    return this.config.shards.map((shard) => shard.owner);
  }
}

/** Computes the minimum number of moves independently of the planner. */
function fewest(before: ClusterConfig, live: readonly number[]): number {
  const homes = before.shards.map(homeOf);
  const held = live
    .map((gid) => homes.filter((home) => home === gid).length)
    .sort((left, right) => right - left);
  const least = Math.floor(SHARDS / live.length);
  const kept = held.map((count, at) => Math.min(count, at < SHARDS % live.length ? least + 1 : least));
  return SHARDS - kept.reduce((sum, count) => sum + count, 0);
}

const leave = (...gids: number[]) => ({ kind: 'leave', gids }) as const;
const stores = 's1 s2 s3';

test('two groups join, one leaves, and the last cannot leave', () => {
  const cluster = new ReplicaSet();
  expect(cluster.config.groups).toEqual([]);
  expect(cluster.config.shards.every((shard) => shard.owner === 0)).toBe(true);
  cluster.ok(joinCommand({ 1: 's3 s1 s2' }));
  cluster.settle();
  cluster.ok(joinCommand({ 2: 's4 s6 s5' }));
  cluster.settle();
  expect(cluster.config.groups.map((group) => group.replicas.map((place) => place.storeId))).toEqual([
    ['s3', 's1', 's2'],
    ['s4', 's6', 's5'],
  ]);
  expect(cluster.config.shards.filter((shard) => shard.owner === 1)).toHaveLength(5);
  cluster.ok(leave(1));
  cluster.settle();
  expect(cluster.gids()).toEqual([2]);
  expect(new Set(cluster.owners())).toEqual(new Set([2]));
  expect(cluster.run(leave(2))).toMatchObject({ ok: false, code: 'no-group-left' });
});

test('all replicas have the same config history, even after downtime', () => {
  const cluster = new ReplicaSet();
  const saved: ClusterConfig[] = [];
  const commands = [
    joinCommand({ 1: stores }),
    joinCommand({ 2: stores }),
    leave(1),
    joinCommand({ 3: stores, 4: stores }),
    leave(2, 3),
    joinCommand({ 1: 's4 s5 s6' }),
  ];
  for (const [at, command] of commands.entries()) {
    const victim = at % 3;
    cluster.down.add(victim);
    cluster.ok(command);
    cluster.settle();
    saved.push(cluster.config);
    cluster.restart(victim);
  }
  for (const replica of cluster.replicas) {
    for (const config of saved) expect(replica.group.configAt(config.number)).toEqual(config);
    expect(replica.config).toEqual(saved.at(-1));
  }
});

test('each manual move creates one config and holds until the next leave', () => {
  const cluster = new ReplicaSet();
  cluster.ok(joinCommand({ 503: stores, 504: stores }));
  cluster.settle();
  for (let shard = 0; shard < SHARDS; shard++) {
    const { number } = cluster.config;
    const gid = shard < SHARDS / 2 ? 503 : 504;
    cluster.ok({ kind: 'move', shard, gid });
    expect(cluster.config.number).toBe(number + 1);
  }
  cluster.settle();
  expect(cluster.owners()).toEqual([503, 503, 503, 503, 503, 504, 504, 504, 504, 504]);
  cluster.ok(leave(503));
  cluster.settle();
  expect(new Set(cluster.owners())).toEqual(new Set([504]));
});

test('ten concurrent clients each join two groups and remove the first', () => {
  for (let seed = 0; seed < 10; seed++) {
    const cluster = new ReplicaSet();
    const scripts = Array.from({ length: 10 }, (_, client) => {
      const gid = 100 + client * 10;
      return [joinCommand({ [gid + 1000]: stores }), joinCommand({ [gid]: stores }), leave(gid + 1000)];
    });
    interleave(cluster, scripts, seed);
    expect(cluster.gids()).toEqual(Array.from({ length: 10 }, (_, client) => 100 + client * 10));
    expect(new Set(cluster.owners()).size).toBe(10);
  }
});

test('ten concurrent clients each join three groups and remove two', () => {
  for (let seed = 0; seed < 10; seed++) {
    const cluster = new ReplicaSet();
    const scripts = Array.from({ length: 10 }, (_, client) => {
      const gid = 1 + client;
      return [
        joinCommand({ [gid]: stores, [gid + 1000]: stores, [gid + 2000]: stores }),
        leave(gid + 1000, gid + 2000),
      ];
    });
    interleave(cluster, scripts, seed);
    expect(cluster.gids()).toEqual(Array.from({ length: 10 }, (_, client) => 1 + client));
    expect(new Set(cluster.owners()).size).toBe(10);
  }
});

/** Interleaves the scripts at random, duplicating some requests and finishing moves at random times. */
function interleave(
  cluster: ReplicaSet,
  scripts: readonly (readonly ControllerCommand[])[],
  seed: number,
): void {
  const random = new Prng(seed);
  const next = scripts.map(() => 0);
  const open = new Set(scripts.keys());
  while (open.size > 0) {
    const client = must([...open][random.below(open.size)], 'a client is not done');
    const at = next[client] as number;
    const command = must(scripts[client]?.[at], 'the script has another command');
    const requestId = `client ${client} step ${at}`;
    const answer = cluster.run(command, requestId);
    expect(answer).toMatchObject({ ok: true });
    if (random.chance(0.3)) {
      const { config } = cluster;
      expect(cluster.run(command, requestId)).toEqual(answer);
      expect(cluster.config).toBe(config);
    }
    if (random.chance(0.4)) cluster.settleSome(random);
    next[client] = at + 1;
    if (at + 1 === scripts[client]?.length) open.delete(client);
  }
  cluster.settle();
}

test('joins and leaves move no shards between the other groups', () => {
  for (const isAtOnce of [false, true]) {
    const cluster = new ReplicaSet();
    const old = [100, 110, 120];
    cluster.ok(joinCommand(Object.fromEntries(old.map((gid) => [gid, stores]))));
    cluster.settle();
    const before = cluster.owners();
    const fresh = Array.from({ length: 5 }, (_, at) => 201 + at);
    for (const gids of isAtOnce ? [fresh] : fresh.map((gid) => [gid])) {
      cluster.ok(joinCommand(Object.fromEntries(gids.map((gid) => [gid, stores]))));
      cluster.settle();
    }
    const during = cluster.owners();
    expect(new Set(during).size).toBe(8);
    for (const [shard, gid] of during.entries()) {
      if (old.includes(gid)) expect(gid).toBe(before[shard]);
    }
    for (const gids of isAtOnce ? [fresh] : fresh.map((gid) => [gid])) {
      cluster.ok(leave(...gids));
      cluster.settle();
    }
    for (const [shard, gid] of cluster.owners().entries()) {
      const former = during[shard] as number;
      if (old.includes(former)) expect(gid).toBe(former);
    }
    expect(cluster.gids()).toEqual(old);
  }
});

test('two groups join in one command and leave in one command', () => {
  const cluster = new ReplicaSet();
  cluster.ok(joinCommand({ 1: stores, 2: 's4 s5 s6' }));
  cluster.settle();
  cluster.ok(joinCommand({ 3: stores, 4: stores }));
  cluster.settle();
  expect(new Set(cluster.owners())).toEqual(new Set([1, 2, 3, 4]));
  cluster.ok(leave(1, 3));
  cluster.settle();
  expect(cluster.gids()).toEqual([2, 4]);
  expect(cluster.owners().filter((gid) => gid === 2)).toHaveLength(5);
});

test('every sequence of joins and leaves of random sets moves exactly the computed minimum', () => {
  for (let seed = 0; seed < 20; seed++) {
    const random = new Prng(seed);
    const cluster = new ReplicaSet();
    for (let step = 0; step < 25; step++) {
      const gids = [...new Set(Array.from({ length: 1 + random.below(3) }, () => 1 + random.below(13)))];
      const known = gids.filter((gid) => cluster.gids().includes(gid));
      if (random.chance(0.5)) cluster.ok(joinCommand(Object.fromEntries(gids.map((gid) => [gid, stores]))));
      else if (known.length > 0) cluster.run(leave(...known));
      if (random.chance(0.6)) cluster.settleSome(random);
    }
    cluster.settle();
    const live = liveGroups(cluster.config);
    expect(cluster.gids()).toEqual(live);
    for (const owner of cluster.owners()) expect(live.length === 0 ? [0] : live).toContain(owner);
  }
});
