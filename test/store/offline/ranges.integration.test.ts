import { must, Prng, utf8Encode, Writer } from '@flotilla/base';
import { Db } from '@flotilla/client';
import { ShardState } from '@flotilla/kv';
import { planRecovery, type RecoveryPlan, rebuildStore } from '@flotilla/store';
import { type ClusterConfig, writeConfig } from '@flotilla/wire';
import { HASH_RULE, keyRule, splitObstacle } from '@flotilla/wire/internal/extent';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import { expect, test, vi } from 'vitest';
import { openCut } from '../../../packages/client/src/admin/backup/cut.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import {
  dump,
  offline,
  plan,
  rebuild,
  recover,
  reopen,
  stopAll,
  survey,
} from '../../support/store/recovery.ts';
import { hasher } from '../../support/store/store.ts';

const KEYS = [...'abcdefghijklmnopqrstuvwx'];
const FIRST = ['s1', 's2', 's3'];
const SECOND = ['s4', 's5', 's6'];

let requests = 0;

/** The controller and group 1, which has the only shard, are on s1 to s3. */
function start(second = SECOND): ClusterFixture {
  const cluster = ClusterFixture.start({
    count: 6,
    layout: 'range',
    shardCount: 1,
    pieceBytes: 256,
    groups: [FIRST, second],
  });
  cluster.admin('policy', {
    requestId: 'policy',
    auto: false,
    moveBytesPerSecond: undefined,
    movesPerStore: undefined,
  });
  move(cluster, 0, 1);
  write(cluster, 'old');
  return cluster;
}

function write(cluster: ClusterFixture, value: string): void {
  cluster.fill(KEYS.map((key) => [key, value]));
  cluster.run(200);
}

function shardOf(cluster: ClusterFixture, key: string): number {
  return shardMapOf(cluster.config).locate(utf8Encode(key), hasher).shard;
}

function openSplit(cluster: ClusterFixture, key: string, rule = keyRule(utf8Encode(key))): void {
  const id = shardMapOf(cluster.config).locate(utf8Encode(key), hasher);
  cluster.admin('splitShard', { requestId: `split ${requests++}`, ...id, rule });
}

function split(...[cluster, ...rest]: Parameters<typeof openSplit>): void {
  const { length } = cluster.config.shards;
  openSplit(cluster, ...rest);
  cluster.until(() => cluster.config.shards.length > length);
  cluster.settled();
}

function move(cluster: ClusterFixture, shard: number, gid: number): void {
  cluster.admin('move', { requestId: `move ${requests++}`, plan: false, shard, gid });
  cluster.until(() => cluster.config.shards[shard]?.owner === gid);
  cluster.settled();
}

/** Recovers from stores whose last saved config is `saved`. */
function recoverWith(cluster: ClusterFixture, saved: ClusterConfig, ...survivors: string[]): RecoveryPlan {
  const out = new Writer();
  writeConfig(out, saved);
  const config = out.take().toHex();
  const recovery = planRecovery(survey(cluster, ...survivors).map((report) => ({ ...report, config })));
  rebuild(cluster, recovery);
  return recovery;
}

/** Checks the values, and that every shard matches the map and its digests, accepts writes and can move. */
function expectValues(cluster: ClusterFixture, valueFor: (key: string) => string | undefined): void {
  expect(KEYS.map((key) => [key, cluster.get(key)])).toEqual(KEYS.map((key) => [key, valueFor(key)]));
  write(cluster, 'last');
  split(cluster, 'x', HASH_RULE);
  for (const [shard, { owner }] of cluster.config.shards.entries()) {
    move(cluster, shard, 3 - owner);
    expect(cluster.shardOf(3 - owner, shard)).toMatchObject({
      extent: shardMapOf(cluster.config).extent(shard),
      recordCount: KEYS.filter((key) => shardOf(cluster, key) === shard).length,
    });
  }
  expect(cluster.fatal()).toEqual([]);
  const running = cluster.stores.flatMap((store) => (store.isRunning ? store.id : []));
  expect(plan(cluster, ...running).groups.flatMap(({ damaged }) => damaged)).toEqual([]);
}

test('a group with a quorum keeps its ranges, and lost ranges restart empty', () => {
  const cluster = start();
  for (const key of 'qi') split(cluster, key);
  move(cluster, 2, 2);
  cluster.run(2_000);
  const { groups, shards } = recover(cluster, 's4', 's5');
  expect(groups[2]?.rebuild).toBeUndefined();
  expect(shards.map(({ condition }) => condition)).toEqual(['lost', 'lost', 'current']);
  expectValues(cluster, (key) => (key >= 'i' && key < 'q' ? 'old' : undefined));
});

test('a copy from before splits supplies only the ranges without a newer copy', () => {
  const cluster = start();
  cluster.store('s1').crash();
  for (const key of 'qi') split(cluster, key);
  split(cluster, 'q', HASH_RULE);
  move(cluster, 0, 2);
  write(cluster, 'new');
  const { shards } = recover(cluster, 's1', 's4');
  expect(shards.map(({ sources }) => sources)).toEqual([undefined, [0], [0], [0]]);
  expectValues(cluster, (key) => (key < 'i' ? 'new' : 'old'));
});

test.each([
  ['open', (cluster: ClusterFixture) => cluster.shard(cluster.store('s4'), 2, 0)?.split !== undefined],
  ['unpublished', (cluster: ClusterFixture) => cluster.shard(cluster.store('s4'), 2, 1) !== undefined],
])('an %s split loses no record', (state, isReached) => {
  const cluster = start();
  move(cluster, 0, 2);
  if (state === 'open') {
    // The mark of a backup delays the switch.
    openCut(cluster.core).catch(() => {});
    cluster.until(() => cluster.dataGroup(cluster.store('s4'), 2)?.backups.usage().marks === 1);
  }
  openSplit(cluster, 'm');
  cluster.until(() => isReached(cluster));
  stopAll(cluster);
  expect(Object.keys(dump(cluster.store('s4')).records)).toEqual(KEYS);
  const { config } = recover(cluster, ...SECOND);
  expect([config.shards.length, config.extensions?.split]).toEqual([state === 'open' ? 1 : 2, undefined]);
  expectValues(cluster, () => 'old');
});

/** Returns a cluster in which s4 is down, and its log ends with a split at "i" that the others have cancelled. */
function startWithUncommittedSplit(): ClusterFixture {
  const cluster = start();
  move(cluster, 0, 2);
  cluster.lead(2, 's4');
  cluster.block(/s[456]/, /s[456]/);
  openSplit(cluster, 'i');
  cluster.run(200);
  cluster.store('s4').crash();
  cluster.admin('cancelSplit', {
    requestId: 'cancel',
    id: must(cluster.config.extensions?.split, 'a split').id,
  });
  for (const id of ['s5', 's6']) cluster.store(id).crash();
  cluster.unblock();
  for (const id of ['s5', 's6']) cluster.store(id).start();
  cluster.until(() => cluster.config.extensions?.split === undefined);
  return cluster;
}

test('a hashed range is filled from both halves of a split that was never committed', () => {
  const cluster = startWithUncommittedSplit();
  split(cluster, 'a', HASH_RULE);
  const { shards } = recover(cluster, 's1', 's2', 's4');
  expectValues(cluster, () => 'old');
  expect(shards.map(({ condition }) => condition)).toEqual(['stale', 'stale']);
  expect(shards.reduce((sum, { records }) => sum + records, 0)).toBe(KEYS.length);
});

test('a split that was never committed does not displace the shard that has reused its number', () => {
  const cluster = startWithUncommittedSplit();
  split(cluster, 'q');
  move(cluster, 1, 1);
  write(cluster, 'new');
  const { shards } = recover(cluster, 's1', 's2', 's4');
  expect(shards.map(({ sources }) => sources)).toEqual([[0], undefined, [1]]);
  expectValues(cluster, (key) => (key >= 'q' ? 'new' : 'old'));
});

test('the splits that the config lacks keep their numbers, also beyond the greatest depth', () => {
  const cluster = start();
  move(cluster, 0, 2);
  const outdated = cluster.config;
  for (const key of KEYS.toReversed().slice(0, 17)) split(cluster, key);
  cluster.run(2_000);
  const { origins } = cluster.config;
  const { config, groups } = recoverWith(cluster, outdated, ...SECOND);
  expect([config.origins, groups[2]?.rebuild]).toEqual([origins, undefined]);
  expectValues(cluster, () => 'old');
});

test.each([1, 2])('ranges whose ancestors are lost get new numbers (seed %i)', (seed) => {
  const random = new Prng(seed);
  const cluster = start();
  const outdated = cluster.config;
  const hasOldCopy = seed % 2 === 0;
  cluster.store('s1').crash();
  while (cluster.config.shards.length < 8) {
    const key = must(KEYS[random.below(KEYS.length)], 'a key');
    const rule = cluster.config.shards.length > 4 ? HASH_RULE : keyRule(utf8Encode(key));
    const extent = shardMapOf(cluster.config).extent(shardOf(cluster, key));
    if (splitObstacle(extent, 0, rule) === undefined) split(cluster, key, rule);
  }
  const moved = [1 + random.below(3), 4 + random.below(3), 7];
  for (const shard of moved) move(cluster, shard, 2);
  write(cluster, 'new');
  const kept = KEYS.filter((key) => moved.includes(shardOf(cluster, key)));
  const { shards } = recoverWith(cluster, outdated, 's4', ...(hasOldCopy ? ['s1'] : []));
  expect(shards.some(({ owner, sources }) => owner === 2 && sources !== undefined)).toBe(true);
  const others = hasOldCopy ? 'old' : undefined;
  expectValues(cluster, (key) => (kept.includes(key) ? 'new' : others));
});

test('an unfinished copy of a move gets its range from the config', () => {
  const cluster = start();
  split(cluster, 'c');
  cluster.admin('move', { requestId: 'move', plan: false, shard: 1, gid: 2 });
  cluster.until(() => (cluster.shard(cluster.store('s4'), 2, 1)?.recordCount ?? 0) > 0);
  const config = cluster.config;
  const { condition, records } = must(recoverWith(cluster, config, 's4').shards[1], 'the shard');
  expect(condition).toBe('partial');
  expectValues(cluster, (key) => (KEYS.slice(2, 2 + records).includes(key) ? 'old' : undefined));
});

/** Writes both keys in a transaction, and returns when s4 has an intent. The home is the shard with the lower number. */
function prepare(cluster: ClusterFixture, ...keys: string[]): void {
  cluster.lead(2, 's4');
  new Db(cluster.core)
    .atomic({ writes: keys.map((key) => ({ type: 'put', key, value: 'new' })) })
    .catch(() => {});
  cluster.until(() => cluster.dataGroup(cluster.store('s4'), 2)?.transactions.open().intents.length === 1);
}

test('a committed intent is installed before its copy is divided', () => {
  const cluster = start();
  split(cluster, 'm');
  move(cluster, 1, 2);
  cluster.lead(1, 's1');
  prepare(cluster, 'a', 'n', 'x');
  cluster.until(() => cluster.dataGroup(cluster.store('s1'), 1)?.transactions.open().decisions.length === 1);
  for (const id of ['s1', 's4']) cluster.store(id).crash();
  split(cluster, 'q');
  expect(recoverWith(cluster, cluster.config, 's1', 's4').committed).toHaveLength(1);
  expectValues(cluster, (key) => ('anx'.includes(key) ? 'new' : 'old'));
});

test('a committed intent is installed although only one replica of its group has resolved it', () => {
  const cluster = start();
  split(cluster, 'm');
  move(cluster, 1, 2);
  cluster.run(2_000);
  cluster.lead(1, 's1');
  prepare(cluster, 'a', 'x');
  cluster.block(/s[456]/, /s[456]/);
  cluster.run(200);
  for (const id of ['s1', ...SECOND]) cluster.store(id).crash();
  cluster.unblock();
  const { length } = cluster.config.shards;
  openSplit(cluster, 'e');
  cluster.until(() => cluster.config.shards.length > length);
  const { groups } = recoverWith(cluster, cluster.config, 's1', ...SECOND);
  expect(groups[2]?.intents).toBe(0);
  // If the group continued as it is, the others would elect a leader that has the intent.
  cluster.store('s4').crash();
  cluster.run(5_000);
  cluster.store('s4').start();
  expectValues(cluster, (key) => ('ax'.includes(key) ? 'new' : 'old'));
});

test.each([1, 3])('a division that failed after %i commits can be repeated', (durable) => {
  const cluster = start();
  const store = cluster.store('s1');
  store.crash();
  for (const key of 'qi') split(cluster, key);
  cluster.run(2_000);
  const recovery = plan(cluster, 's1', 's4');
  const { state } = store;
  const commit = state.commit.bind(state);
  const failure = new Error('no space left');
  const results: (Error | undefined)[] = [];
  let commits = 0;
  vi.spyOn(state, 'pendingBytes', 'get').mockReturnValue(2 ** 30);
  vi.spyOn(state, 'commit').mockImplementation((done) =>
    commits++ === durable ? done(failure) : commit(done),
  );
  rebuildStore(offline(store), 's1', recovery, (result) => results.push(result));
  cluster.until(() => results.length > 0);
  expect(results).toEqual([failure]);
  reopen(store);
  rebuild(cluster, recovery);
  expectValues(cluster, () => 'old');
});

test('an intent whose home has a lost number is aborted', () => {
  const cluster = start();
  const outdated = cluster.config;
  for (const key of 'eim') split(cluster, key);
  move(cluster, 3, 2);
  prepare(cluster, 'j', 'x');
  expect(recoverWith(cluster, outdated, ...SECOND).committed).toEqual([]);
  expectValues(cluster, (key) => (key >= 'm' ? 'old' : undefined));
});

test('an export takes each key from its newest copy on the store', () => {
  const cluster = start(['s1', 's5', 's6']);
  const store = cluster.store('s1');
  cluster.block(/s1/, /s[23]/);
  cluster.lead(2, 's5');
  for (const key of 'qi') split(cluster, key);
  move(cluster, 2, 2);
  write(cluster, 'new');
  expect(cluster.shard(store, 1, 0)).toMatchObject({ state: ShardState.serving, recordCount: KEYS.length });
  stopAll(cluster);
  const records = Object.fromEntries(KEYS.map((key) => [key, key >= 'i' && key < 'q' ? 'new' : 'old']));
  expect(dump(store)).toMatchObject({ records, damage: [] });
  expect(dump(cluster.store('s5')).notes).toContain('the store holds 1 of 3 shards');
});
