import { must, utf8Encode } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { DataGroup } from '@flotilla/kv';
import { BatchStatus, Op, ReadLevel, Status, type TransactionCommand, waitDelays } from '@flotilla/wire';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Dispatcher } from '../../../packages/client/src/core/batching/dispatcher.ts';
import { tuning } from '../../../packages/client/src/core/options.ts';
import { Group } from '../../../packages/client/src/core/routing/group.ts';
import { Step } from '../../../packages/client/src/core/transactions/step.ts';
import { INTENT_WAIT_MS } from '../../../packages/store/src/transactions/intent-waits.ts';
import { credentialOf, DENIED, secure } from '../../support/store/auth.ts';
import { ClusterFixture, type ClusterOptions, TWO_GROUPS } from '../../support/store/cluster.ts';

// Calls that meet an intent, which the test prepares and discards itself.

vi.setConfig({ testTimeout: 60_000 });
afterEach(() => void vi.restoreAllMocks());

const SHARDS = 8;
const LOCKED = { status: Status.notReady, retryAfterMs: waitDelays.locked };

class Scene {
  readonly cluster: ClusterFixture;
  /** A shard of group 1, and some of its keys. */
  readonly shard: number;
  readonly keys: readonly [string, string, string, string];
  readonly #home: number;
  /** The retries of any client after a delay. */
  readonly backoffs = vi.spyOn(Dispatcher.prototype, 'pause');

  constructor(options: ClusterOptions = {}) {
    const cluster = ClusterFixture.start({ shardCount: SHARDS, groups: TWO_GROUPS, ...options });
    this.cluster = cluster;
    this.shard = cluster.config.shards.findIndex(({ owner }) => owner === 1);
    this.#home = cluster.config.shards.findIndex(({ owner }) => owner === 2);
    this.keys = cluster.keys(this.shard, 4, 'a/') as Scene['keys'];
    for (const key of this.keys) cluster.put(key, '1');
    this.backoffs.mockClear();
  }

  /** The sums of all stores. */
  get stats(): { waiting: number; waits: number; expired: number } {
    const all = this.cluster.stores.map(({ node }) => must(node.stats().intentWaits, 'the stats'));
    const sum = (name: 'waiting' | 'waits' | 'expired') => all.reduce((total, each) => total + each[name], 0);
    return { waiting: sum('waiting'), waits: sum('waits'), expired: sum('expired') };
  }

  /** Locks a key. Returns a function that starts to release it. */
  lock(key: string): () => void {
    const { cluster, shard } = this;
    const session = must(cluster.core.openSession(), 'a session');
    const attempt = { session: session.id, floor: session.floor, seq: session.take() };
    const part = { shard, checks: [], writes: [{ key: utf8Encode(key), value: utf8Encode('2'), ttl: 0 }] };
    const step = this.#send({
      op: Op.prepare,
      attempt,
      priority: 1,
      home: this.#home,
      patienceMs: 1_000,
      part,
    });
    cluster.until(() => step.result !== undefined);
    expect(step.result?.status).toBe(Status.ok);
    return () => void this.#send({ op: Op.resolve, attempt, commits: false });
  }

  /** Connects a client, which then knows the leaders. */
  async connect(): Promise<Db> {
    const db = await this.cluster.connect();
    await db.scan({ prefix: 'a/' }).toArray();
    return db;
  }

  /** Sends a read or a write of the first key on a new connection, and runs until it waits. */
  hold(kind: 'get' | 'put') {
    const { cluster } = this;
    const client = cluster.client(cluster.leader(1));
    const release = this.lock(this.keys[0]);
    const request = kind === 'get' ? client.get(this.keys[0], SHARDS) : client.put([this.keys[0]], SHARDS);
    cluster.until(() => this.stats.waiting === 1, 10);
    return { client, request, release };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.time.set(ms, resolve));
  }

  async timed(work: Promise<unknown>): Promise<number> {
    const startMs = this.cluster.time.monoMs();
    await work;
    return this.cluster.time.monoMs() - startMs;
  }

  #send(command: TransactionCommand): Step {
    const step = new Step(this.shard, command, this.cluster.core.deadlineMs(), () => {});
    this.cluster.core.submit(step);
    return step;
  }
}

function play(program: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.cluster.drive(() => program(scene));
}

const calls: Record<string, (db: Db, key: string) => Promise<unknown>> = {
  'a get': async (db, key) => expect((await db.get(key))?.text()).toBe('1'),
  'a follower read': async (db, key) => expect((await db.get(key, { read: 'follower' }))?.text()).toBe('1'),
  'a merged scan': async (db) => expect(await db.scan({ prefix: 'a/', limit: 10 }).toArray()).toHaveLength(4),
  'an increment': async (db, key) => {
    await db.increment(key);
    expect((await db.get(key))?.text()).toBe('2');
  },
  'a commit': async (db, key) => {
    await db.atomic({ writes: [{ type: 'increment', key }] });
    expect((await db.get(key))?.text()).toBe('2');
  },
};

test.each(Object.entries(calls))('%s continues when the intent is resolved', (_, call) =>
  play(async (scene) => {
    const db = await scene.connect();
    const release = scene.lock(scene.keys[0]);
    const done = call(db, scene.keys[0]);
    await scene.sleep(20);
    expect(scene.stats.waiting).toBe(1);
    release();
    await done;
    expect(scene.stats).toEqual({ waiting: 0, waits: 1, expired: 0 });
    expect(scene.backoffs).not.toHaveBeenCalled();
  }),
);

test.each(['get', 'increment'] as const)('locked keys delay no other %s of the client', (method) =>
  play(async (scene) => {
    const db = await scene.connect();
    const [free, ...locked] = scene.keys;
    const aloneMs = await scene.timed(db[method](free));
    const releases = locked.map((key) => scene.lock(key));
    const blocked: Promise<unknown>[] = [];
    for (const key of locked) {
      blocked.push(db[method](key));
      await scene.sleep(3);
    }
    expect(scene.stats.waiting).toBe(3);
    // In a batch of its own, and beside a locked key.
    expect(await scene.timed(db[method](free))).toBeLessThanOrEqual(2 * aloneMs);
    blocked.push(db[method](scene.keys[1]));
    expect(await scene.timed(db[method](free))).toBeLessThanOrEqual(2 * aloneMs);
    for (const release of releases) release();
    await Promise.all(blocked);
    expect(scene.backoffs).not.toHaveBeenCalled();
  }),
);

describe.each(['get', 'increment'] as const)('a locked key delays no other %s', (method) => {
  test.each<[string, (group: Group) => void]>([
    [
      'after an overload',
      ({ lanes }) => [...lanes.values()].map(({ congestion }) => congestion.onCongestion(0)),
    ],
    ['before the first reply of a leader', (group) => Object.assign(group, { confirmed: false })],
  ])('%s, when the client sends one batch at a time', (_, restrict) =>
    play(async (scene) => {
      const db = await scene.connect();
      const [free, locked] = scene.keys;
      const confirmations = vi.spyOn(Group.prototype, 'confirmLeader');
      const aloneMs = await scene.timed(db[method](free));
      const group = confirmations.mock.contexts[0] as Group;
      const release = scene.lock(locked);
      restrict(group);
      const blocked = db[method](locked);
      await scene.sleep(5);
      expect(scene.stats.waiting).toBe(1);
      expect(await scene.timed(db[method](free))).toBeLessThanOrEqual(2 * aloneMs);
      release();
      await blocked;
      expect(scene.backoffs).not.toHaveBeenCalled();
    }),
  );
});

test('many waiting writes do not make the client collect a larger batch', () =>
  play(async (scene) => {
    const db = await scene.connect();
    const [free, locked] = scene.keys;
    const aloneMs = await scene.timed(db.increment(free));
    const release = scene.lock(locked);
    const blocked = [db.increment(locked)];
    await scene.sleep(3);
    // A larger burst would make the client busy, and its writes would back off instead.
    while (blocked.length <= tuning.busyWriteBatches) {
      for (let at = 1; at < tuning.busyLane; at++) blocked.push(db.increment(locked));
      await scene.sleep(7);
    }
    expect(scene.stats.waiting).toBe(blocked.length);
    expect(await scene.timed(db.increment(free))).toBeLessThanOrEqual(2 * aloneMs);
    release();
    await Promise.all(blocked);
    expect((await db.get(locked))?.text()).toBe(`${1 + blocked.length}`);
  }));

test('a merged scan in a batch with others does not read each shard because of a short lock', () =>
  play(async (scene) => {
    const db = await scene.connect();
    const release = scene.lock(scene.keys[0]);
    const reads = vi.spyOn(DataGroup.prototype, 'read');
    const scans = Promise.all(['a/', 'b/'].map((prefix) => db.scan({ prefix, limit: 10 }).toArray()));
    await scene.sleep(20);
    release();
    expect((await scans).map(({ length }) => length)).toEqual([4, 0]);
    expect(reads.mock.calls.filter(([read]) => read.otherShards === undefined)).toEqual([]);
    expect(scene.stats.waits).toBe(1);
  }));

test('a merged scan reads each shard if the lock stays, and fails as before', () =>
  play(async (scene) => {
    const db = await scene.connect();
    scene.lock(scene.keys[0]);
    const reads = vi.spyOn(DataGroup.prototype, 'read');
    const scan = db.scan({ prefix: 'a/', limit: 10, timeout: 300 }).toArray();
    await expect(scan).rejects.toThrow('a transaction holds a lock');
    expect(reads.mock.calls.some(([read]) => read.otherShards === undefined)).toBe(true);
  }));

test.each(['get', 'increment'] as const)('a waiting %s is denied if its user loses the right', (method) =>
  play(async (scene) => {
    const root = await secure(scene.cluster);
    scene.cluster.dismissClient();
    scene.cluster.hub.credentials.set('mover', credentialOf('root'));
    scene.cluster.get(scene.keys[0]);
    const alice = await scene.cluster.connect(credentialOf('alice'));
    await alice.get(scene.keys[0]);
    const release = scene.lock(scene.keys[0]);
    const call = alice[method](scene.keys[0]).catch((error: unknown) => error);
    await scene.sleep(3);
    await root.admin.auth.revokeRole('alice', { read: ['a/'], write: ['a/'] });
    await scene.sleep(5);
    expect(scene.stats.waiting).toBe(1);
    release();
    expect(await call).toMatchObject(DENIED);
  }),
);

describe.each(['get', 'put'] as const)('the wait of a %s', (kind) => {
  test('ends after its time with the released delay, and is not repeated for an old intent', () => {
    const scene = new Scene();
    const { client, request } = scene.hold(kind);
    const waitedMs = scene.cluster.until(() => client.batches.has(request));
    expect(waitedMs).toBeGreaterThanOrEqual(INTENT_WAIT_MS);
    expect(waitedMs).toBeLessThan(INTENT_WAIT_MS + 5);
    expect(client.results(request)).toEqual([LOCKED]);
    expect(client.results(client.get(scene.keys[0], SHARDS))).toEqual([LOCKED]);
    expect(scene.stats).toEqual({ waiting: 0, waits: 1, expired: 1 });
  });

  test('ends with its connection', () => {
    const scene = new Scene();
    const { client, release } = scene.hold(kind);
    client.close();
    scene.cluster.run(2);
    expect(scene.stats).toEqual({ waiting: 0, waits: 1, expired: 0 });
    release();
    expect(scene.cluster.get(scene.keys[0])).toBe('1');
  });

  test('ends with the leadership', () => {
    const scene = new Scene();
    const { cluster } = scene;
    const other = cluster.leader(1).id === 's1' ? 's2' : 's1';
    const { client, request } = scene.hold(kind);
    cluster.lead(1, other);
    cluster.until(() => client.batches.has(request));
    expect(scene.stats).toEqual({ waiting: 0, waits: 1, expired: 0 });
  });

  test('ends when its shard moves', () => {
    const scene = new Scene();
    const { cluster } = scene;
    const { client, request } = scene.hold(kind);
    cluster.move(scene.shard, 2);
    expect(client.results(request)).toMatchObject([{ status: Status.moved, gid: 2 }]);
    expect(scene.stats).toEqual({ waiting: 0, waits: 1, expired: 0 });
  });
});

test('a stale read does not wait', () => {
  const scene = new Scene();
  const { client } = scene.hold('get');
  const request = client.get(scene.keys[0], SHARDS, { level: ReadLevel.stale, maxAgeMs: 1_000 });
  expect(client.results(request)).toMatchObject([{ status: Status.record }]);
});

test('a waiting read confirms the leadership before it answers', () => {
  const scene = new Scene();
  const { cluster } = scene;
  const leader = cluster.leader(1);
  const { client, request, release } = scene.hold('get');
  const { transactions } = must(cluster.dataGroup(leader, 1), 'the group');
  cluster.onApplied = (store) => {
    if (store === leader && transactions.open().intents.length === 0)
      cluster.block(new RegExp(`^${leader.id}$`), /^s\d$/);
  };
  release();
  cluster.until(() => client.batches.has(request));
  expect(scene.stats).toEqual({ waiting: 0, waits: 1, expired: 0 });
  expect(client.batches.get(request)?.status).toBe(BatchStatus.notLeader);
});
