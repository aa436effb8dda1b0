import { connect, type Db } from '@flotilla/client';
import type { ClusterConfig } from '@flotilla/wire';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { Appenders } from '../../support/process/appenders.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { Ledger } from '../../support/process/ledger.ts';
import { firstLogIndex, keysWith } from '../../support/process/on-disk.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import {
  history,
  leaderOf,
  openMoves,
  ownedCounts,
  settled,
  shardsOf,
  tagOf,
} from '../../support/process/shards.ts';
import { pause, until } from '../../support/process/waits.ts';

// Sharding scenarios on real processes: three controller stores and three groups of three stores each. All
// scenarios share one cluster, and each starts by arranging the groups it needs. Times are in ms.

const SHARDS = 12;
const stores: Readonly<Record<number, readonly string[]>> = {
  1: ['s4', 's5', 's6'],
  2: ['s7', 's8', 's9'],
  3: ['s10', 's11', 's12'],
};
const controllers = ['s1', 's2', 's3'];

let cluster: Cluster;
let db: Db;

beforeAll(async () => {
  cluster = await Cluster.bootstrap({ stores: 12, shards: SHARDS });
  db = await connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
});

afterAll(async () => {
  await db?.close();
  await endAll();
  removeDirectories();
});

const of = (gid: number): readonly string[] => stores[gid] ?? [];
const join = (...gids: number[]) => db.admin.join(Object.fromEntries(gids.map((gid) => [gid, of(gid)])));

/** Makes the cluster consist of exactly these groups, balanced and with no open moves. */
async function arrange(...gids: number[]): Promise<ClusterConfig> {
  const { groups } = await db.admin.config();
  const there = groups.map(({ gid }) => gid);
  const missing = gids.filter((gid) => !there.includes(gid));
  const surplus = there.filter((gid) => !gids.includes(gid));
  if (missing.length > 0) await join(...missing);
  if (surplus.length > 0) await db.admin.leave(surplus);
  const config = await settled(db);
  expectBalance(config, gids);
  return config;
}

function expectBalance(config: ClusterConfig, gids: readonly number[]): void {
  const counts = ownedCounts(config);
  expect(Object.keys(counts).map(Number)).toEqual([...gids].sort((left, right) => left - right));
  expect(Math.max(...Object.values(counts)) - Math.min(...Object.values(counts))).toBeLessThanOrEqual(1);
}

/** Polls the config for `ms`, and once more at the end, passing each result to the callback. */
async function during(ms: number, check: (config: ClusterConfig) => void): Promise<void> {
  for (const begin = performance.now(); performance.now() - begin < ms; await pause(20)) {
    check(await db.admin.config());
  }
  check(await db.admin.config());
}

let count = 0;
let ledger: Ledger;

beforeEach(async () => {
  // Restart any stores that a failed scenario left down.
  await cluster.revive(...cluster.down);
  ledger = new Ledger(db, `n${count++}`, SHARDS, 5);
});

describe('groups that are down', () => {
  test('only the shards of a stopped group are unavailable, until it restarts', async () => {
    const config = await arrange(1, 2, 3);
    await ledger.append('one;');
    const shards = (...gids: number[]) => gids.flatMap((gid) => shardsOf(config, gid));
    expect([ledger.keys(shards(2)).length, shards(1, 2, 3).length]).toEqual([20, SHARDS]);
    await cluster.kill(...of(2));
    expect([await ledger.answering(2_000, shards(2)), await ledger.check(shards(1, 3))]).toEqual([[], []]);
    await cluster.kill(...of(3));
    expect([await ledger.answering(2_000, shards(2, 3)), await ledger.check(shards(1))]).toEqual([[], []]);
    await cluster.revive(...of(2), ...of(3));
    expect(await ledger.check()).toEqual([]);
    await ledger.append('two;');
    expect(await ledger.check()).toEqual([]);
  });

  test('data remains available after its group leaves and its stores are killed', async () => {
    await arrange(1);
    await ledger.append('one;');
    await join(2);
    await ledger.append('two;');
    await settled(db);
    await db.admin.leave([1]);
    await ledger.append('three;');
    expectBalance(await settled(db), [2]);
    await cluster.kill(...of(1));
    expect(await ledger.check()).toEqual([]);
    await ledger.append('four;');
    await cluster.revive(...of(1));
    await join(1);
    expectBalance(await settled(db), [1, 2]);
    await ledger.append('five;');
    expect(await ledger.check()).toEqual([]);
  });

  test('groups join and leave with one store down in each group, including the controller', async () => {
    await arrange(1);
    await ledger.append('one;');
    for (const at of [0, 1]) {
      const down = [controllers[at], of(1)[at], of(2)[at], of(3)[at]] as string[];
      await cluster.kill(...down);
      await join(2, 3);
      await ledger.append(`a${at};`);
      expectBalance(await settled(db), [1, 2, 3]);
      await db.admin.leave([1]);
      await ledger.append(`b${at};`);
      expectBalance(await settled(db), [2, 3]);
      await cluster.revive(...down);
      await arrange(1);
      expect(await ledger.check()).toEqual([]);
    }
  });

  test('a join waits while the only group is down and completes after it restarts', async () => {
    await arrange(1);
    await ledger.append('one;');
    await cluster.kill(...of(1));
    await join(2);
    await during(3_000, (config) => expect(openMoves(config)).toBe(SHARDS / 2));
    await cluster.revive(...of(1));
    expectBalance(await settled(db), [1, 2]);
    expect(await ledger.check()).toEqual([]);
  });

  test('a leave waits while the target group is down and completes after it restarts', async () => {
    await arrange(1, 2);
    await ledger.append('one;');
    await cluster.kill(...of(2));
    await db.admin.leave([1]);
    await during(3_000, (config) => expect(openMoves(config)).toBe(SHARDS / 2));
    await cluster.revive(...of(2));
    expectBalance(await settled(db), [2]);
    expect(await ledger.check()).toEqual([]);
  });

  test('a healthy group can leave while another leaving group is down', async () => {
    const config = await arrange(1, 2, 3);
    await ledger.append('one;');
    await cluster.kill(...of(1));
    await db.admin.leave([1, 3]);
    const from = (gid: number) => shardsOf(config, gid);
    // Group 2 keeps its shards and receives those of group 3. The shards of group 1 cannot move.
    await ledger.append('two;', [...from(2), ...from(3)]);
    const moved = await until('the shards of group 3', async () => {
      const now = await db.admin.config();
      return shardsOf(now, 3).length === 0 ? now : undefined;
    });
    expect(shardsOf(moved, 2).sort()).toEqual([...from(2), ...from(3)].sort());
    expect(shardsOf(moved, 1)).toEqual(from(1));
    expect(await ledger.check([...from(2), ...from(3)])).toEqual([]);
    await cluster.revive(...of(1));
    expectBalance(await settled(db), [2]);
    expect(await ledger.check()).toEqual([]);
  });
});

describe('continuous writes', () => {
  test('ten writers lose nothing across joins, leaves, restarts and a snapshot install', async () => {
    await arrange(1);
    const keys = Array.from({ length: 2 * SHARDS }, (_, at) => `ten${tagOf(at % SHARDS, SHARDS)}${at}`);
    const appenders = new Appenders(db, { writers: 10, keys, restMs: 10 });
    await join(2, 3);
    await appenders.more(200);
    await settled(db);

    // Write more than the log retains for a store that is down.
    await cluster.kill('s12');
    const { groups } = await db.admin.status();
    const known = groups.find(({ gid }) => gid === 3)?.commitIndex ?? 0;
    const value = new Uint8Array(1_000_000).fill(1);
    const [shard] = shardsOf(await db.admin.config(), 3);
    const key = `large${tagOf(shard as number, SHARDS)}`;
    await until('logs without what s12 needs next', async () => {
      // Reading the logs is slow, so each attempt writes more than their limit of 16 MiB.
      for (let written = 0; written < 20; written++) await db.put(key, value);
      const begins = ['s10', 's11'].map((id) => firstLogIndex(cluster.store(id).data, 3));
      return begins.every((index) => index > known + 1) ? true : undefined;
    });
    await db.admin.leave([1]);
    await appenders.more(200);
    await cluster.revive('s12');
    await cluster.store('s12').line(/snapshot-installed/);

    // Both source groups crash during these moves.
    await join(1);
    await cluster.kill(...of(2), ...of(3));
    await cluster.revive(...of(2), ...of(3));
    await appenders.more(200);
    await cluster.kill(...controllers);
    await cluster.revive(...controllers);
    await db.admin.leave([2]);
    await appenders.more(200);
    expectBalance(await settled(db), [1, 3]);
    await appenders.stop();
    expect(await appenders.check()).toEqual([]);
    expect([...appenders.refusals]).toEqual([]);
  });

  test('eight groups join and eight leave, some on the same stores, under ten writers', async () => {
    await arrange(1);
    await ledger.append('one;');
    const keys = ledger.keys().map((key) => `${key}/eight`);
    const appenders = new Appenders(db, { writers: 10, keys, restMs: 10 });
    const gids = Array.from({ length: 8 }, (_, at) => 21 + at);
    for (const gid of gids) {
      await db.admin.join({ [gid]: of(1 + (gid % 3)) });
      await appenders.more(50);
    }
    expectBalance(await settled(db), [1, ...gids]);
    expect(await ledger.check()).toEqual([]);
    for (const gid of gids) {
      await db.admin.leave([gid]);
      await appenders.more(50);
    }
    expectBalance(await settled(db), [1]);
    await appenders.stop();
    expect(await ledger.check()).toEqual([]);
    expect(await appenders.check()).toEqual([]);
    expect([...appenders.refusals]).toEqual([]);
  });
});

describe('the controller', () => {
  test('loses its leader in each of five rounds, and the next one finishes every change', async () => {
    await arrange(1);
    await ledger.append('one;');
    for (let round = 0; round < 5; round++) {
      const leader = await leaderOf(db, 0);
      const { configNumber } = await (round % 2 === 0 ? join(2) : db.admin.leave([2]));
      const killedAt = Date.now();
      await cluster.kill(leader);
      const config = await settled(db);
      expectBalance(config, round % 2 === 0 ? [1, 2] : [1]);
      // The change completed after the leader was killed.
      expect(config.number).toBeGreaterThan(configNumber);
      expect(config.atMs).toBeGreaterThan(killedAt);
      await cluster.revive(leader);
      await ledger.append(`${round};`);
      expect(await ledger.check()).toEqual([]);
    }
  });

  test('completes a blocked join under a new leader, and the old leader changes nothing on restart', async () => {
    await arrange(1);
    await ledger.append('one;');
    const leader = await leaderOf(db, 0);
    await cluster.kill(...of(2));
    await join(2);
    await during(1_000, (config) => expect(openMoves(config)).toBe(SHARDS / 2));
    await cluster.kill(leader);
    await during(1_000, (config) => expect(openMoves(config)).toBe(SHARDS / 2));
    await cluster.revive(...of(2));
    const ended = await settled(db);
    expectBalance(ended, [1, 2]);
    await cluster.revive(leader);
    await during(1_000, (config) => expect(config.shards).toEqual(ended.shards));
    expect(await ledger.check()).toEqual([]);
  });

  test('returns the same config history with any one of its stores down', async () => {
    const newest = await arrange(1, 2);
    const numbers = Array.from({ length: newest.number }, (_, at) => at + 1);
    const whole = await history(db, 1, newest.number);
    expect(whole.map(({ number }) => number)).toEqual(numbers);
    for (const id of controllers) {
      await cluster.kill(id);
      await using other = await connect({ endpoints: cluster.endpoints });
      expect(await history(other, 1, newest.number)).toEqual(whole);
      await cluster.revive(id);
    }
  });

  test('serializes conflicting joins and leaves from four clients', async () => {
    await arrange(1, 2);
    await ledger.append('one;');
    const ends = performance.now() + 2_000;
    const refusals = new Set<string>();
    const admins = Array.from({ length: 4 }, async (_, at) => {
      await using own = await connect({ endpoints: cluster.endpoints });
      const gid = 2 + (at % 2);
      for (let turn = at; performance.now() < ends; turn++) {
        const change = turn % 2 === 0 ? own.admin.join({ [gid]: of(gid) }) : own.admin.leave([gid]);
        await change.catch((error: { code: string; outcome: string }) => refusals.add(error.outcome));
      }
    });
    await Promise.all(admins);
    const config = await settled(db);
    expect(ownedCounts(config)).toHaveProperty('1');
    expectBalance(config, Object.keys(ownedCounts(config)).map(Number));
    // The only expected errors are rejections, such as a leave of a group that has already left.
    expect([...refusals].filter((outcome) => outcome !== 'not-applied')).toEqual([]);
    expect(await ledger.check()).toEqual([]);
    await ledger.append('two;');
    expect(await ledger.check()).toEqual([]);
  });
});

describe('disks', () => {
  test('a group deletes the records of shards that moved away', async () => {
    await arrange(1);
    await ledger.append('x'.repeat(1_000));
    await join(2);
    const config = await settled(db);
    const texts = Array.from({ length: SHARDS }, (_, shard) => ledger.keys([shard])[0]?.slice(0, -1) ?? '');
    const wanted = texts.map((_, shard) => (config.shards[shard]?.owner === 1 ? 5 : 0));
    expect(wanted.filter((each) => each === 0)).toHaveLength(SHARDS / 2);
    for (const id of of(1)) {
      await until(`the records on ${id} to be those of its own shards`, async () => {
        const found = await keysWith(cluster.store(id).data, 1, texts);
        return found.every((each, shard) => each === wanted[shard]) ? true : undefined;
      });
    }
    expect(await ledger.check()).toEqual([]);
  });
});
