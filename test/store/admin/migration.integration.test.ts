import { must, utf8Encode } from '@flotilla/base';
import { backupEntry, ShardState, splitEntry } from '@flotilla/kv';
import { ANONYMOUS } from '@flotilla/ports';
import {
  BackupStep,
  BatchStatus,
  EntryBody,
  FrameKind,
  MovePhase,
  readRefusal,
  SERVED_FORMAT,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { OldCluster, storedValue } from '../../support/store/old-cluster.ts';
import { RawClient } from '../../support/store/raw-client.ts';
import type { StoreFixture } from '../../support/store/store.ts';

function restart(stores: readonly StoreFixture[]): void {
  for (const store of stores) store.crash();
  for (const store of stores) store.start();
}

function running(cluster: ClusterFixture): StoreFixture[] {
  return cluster.stores.filter(({ isRunning }) => isRunning);
}

/** The storage format of a store, and the formats of its config and its groups. */
function formatsOf(cluster: ClusterFixture, store: StoreFixture): (number | undefined)[] {
  const { format, groups } = store.node.config;
  const own = groups.filter(({ replicas }) => replicas.some(({ storeId }) => storeId === store.id));
  return [
    store.metadata.storageFormat,
    format,
    ...own.map(({ gid }) => cluster.dataGroup(store, gid)?.format),
  ];
}

function hasMigrated(cluster: ClusterFixture): boolean {
  return running(cluster).every((store) => formatsOf(cluster, store).every((each) => each === SERVED_FORMAT));
}

function expectMigrated(cluster: ClusterFixture, keys: readonly string[], withinMs?: number): void {
  cluster.until(() => hasMigrated(cluster), withinMs);
  cluster.until(() => running(cluster).every(({ node }) => node.readiness().ready));
  expect(keys.map((key) => cluster.get(key))).toEqual(keys.map(storedValue));
  cluster.put('after', 'the migration');
  expect([cluster.get('after'), ...cluster.fatal()]).toEqual(['the migration']);
  for (const { node } of running(cluster)) expect(node.stats().quarantined).toBe(0);
}

function refusalOf(cluster: ClusterFixture, hello: object = {}): { code: string; message: string } {
  const client = new RawClient(cluster, 's1');
  client.hello(hello);
  cluster.until(() => client.frames.length > 0);
  expect(client.frames[0]?.kind).toBe(FrameKind.refusal);
  return readRefusal(must(client.frames[0], 'the refusal').body);
}

const firstShardOf = ({ config }: ClusterFixture, gid: number): number =>
  config.shards.findIndex(({ owner }) => owner === gid);

test.each([1, 6])('a migration from format %i survives a kill at each step', (format) => {
  const old = new OldCluster(format);
  const shard = firstShardOf(old.cluster, 1);
  old.pause({ kind: 'leave', gids: [3] });
  const moveId = old.pause({ kind: 'move', shard, gid: 2 });
  old.cluster.run(100);
  const stateOf = (cluster: ClusterFixture, store: StoreFixture): string =>
    [store.node.config.number, ...formatsOf(cluster, store)].join();

  /** Runs until `steps` changes have happened on any store, and returns the store of the last one. */
  const advance = (cluster: ClusterFixture, steps: number): StoreFixture | undefined => {
    let changed: StoreFixture | undefined;
    for (let step = 0; step < steps; step++) {
      if (hasMigrated(cluster)) return undefined;
      const before = cluster.stores.map((store) => stateOf(cluster, store));
      cluster.until(() => {
        changed = cluster.stores.find((store, at) => stateOf(cluster, store) !== before[at]);
        return changed !== undefined;
      });
    }
    return changed;
  };

  let steps = 1;
  for (; ; steps++) {
    const cluster = old.cluster.clone();
    const changed = advance(cluster, steps);
    // Each step happens on three stores, so it meets both kinds of kill.
    if (changed !== undefined) restart(steps % 2 === 0 ? [changed] : cluster.stores);
    expectMigrated(cluster, old.keys);
    expect(cluster.config.groups.map(({ gid }) => gid)).toEqual([1, 2]);
    expect(cluster.config.shards[shard]?.owner).toBe(1);
    if (changed !== undefined) continue;
    expect(cluster.lines('migration-cancels-move')).toEqual([{ moveId, shards: [shard] }]);
    expect(cluster.lines('migration-finished')).toHaveLength(3);
    break;
  }
  expect(steps).toBeGreaterThan(20);
});

test('a store without a quorum says what it waits for, and keeps its storage format', () => {
  const old = new OldCluster(4);
  const { cluster } = old;
  const shard = firstShardOf(cluster, 1);
  old.pause({ kind: 'move', shard, gid: 2 });
  cluster.run(100);
  for (const store of cluster.stores) store.crash();
  const first = cluster.store('s1');
  first.start();
  cluster.run(6_000);
  const why =
    `the cluster is migrating from format 4 to 7, and waits for the move of shard ${shard}, which needs a quorum of ` +
    'groups 1 and 2 and the controller group: start s2 and s3 with this version, or see flotilla recover if a ' +
    'quorum is lost for good';
  expect(refusalOf(cluster)).toEqual({ code: 'no-cluster', message: why });
  expect(first.node.readiness().reasons[0]).toBe(why);
  expect(cluster.lines('migration-waiting', [first]).at(-1)).toEqual({ why, copiedBytes: 0 });
  expect(first.metadata.storageFormat).toBe(4);
});

test('a store that was down follows the others later, and a new store joins', () => {
  const old = new OldCluster(2, 4);
  const { cluster } = old;
  old.pause({ kind: 'leave', gids: [3] });
  cluster.run(100);
  cluster.store('s3').crash();
  restart(running(cluster));
  cluster.store('s4').start();
  expectMigrated(cluster, old.keys);
  cluster.run(60_000);
  cluster.store('s3').start();
  expectMigrated(cluster, old.keys);
  expect(cluster.config.stores).toHaveLength(4);
});

test('a replacement of a replica stays open during the migration, and ends after it', () => {
  const old = new OldCluster(3, 4);
  const { cluster } = old;
  const { id: storeId, metadata } = cluster.store('s4');
  const store = {
    storeId,
    incarnation: metadata.incarnation,
    address: 's4:7400',
    addressVersion: 0,
    zone: '',
  };
  old.commit(
    { kind: 'registerStore', ...store, format: 3 },
    { kind: 'replace', gid: 1, from: 's3', to: 's4', damaged: undefined },
  );
  restart(cluster.stores);
  cluster.until(() => cluster.config.format === SERVED_FORMAT);
  expect(cluster.config.groups[0]?.change).toBeDefined();
  cluster.until(() => cluster.config.groups[0]?.change === undefined);
  expect(cluster.config.groups[0]?.replicas.map((place) => place.storeId)).toEqual(['s1', 's2', 's4']);
  expectMigrated(cluster, old.keys);
});

test('the mark of an abandoned backup delays a move only until it expires', () => {
  const old = new OldCluster(2);
  old.apply(3, backupEntry({ step: BackupStep.mark, attempt: 1 }));
  old.pause({ kind: 'leave', gids: [3] });
  restart(old.cluster.stores);
  old.cluster.run(10_000);
  const shards = old.cluster.config.shards.flatMap(({ owner }, shard) => (owner === 3 ? shard : []));
  expect(refusalOf(old.cluster).message).toBe(
    `the cluster is migrating from format 2 to 7, and waits for the moves of shards ${shards.join(' and ')}`,
  );
  expectMigrated(old.cluster, old.keys, 120_000);
});

test('a member registers its region during the migration, and a new store joins only after it', () => {
  const old = new OldCluster(2, 4);
  const { cluster } = old;
  old.apply(3, backupEntry({ step: BackupStep.mark, attempt: 1 }));
  old.pause({ kind: 'leave', gids: [3] });
  cluster.store('s2').region = 'east';
  restart(running(cluster));
  cluster.store('s4').start();
  cluster.run(5_000);
  expect(cluster.store('s4').node.config.format).toBe(2);
  expect(cluster.config.stores.map(({ region }) => region)).toEqual([undefined, 'east', undefined]);
});

test.each([
  { format: 5, kind: 'leave', hasSwitched: false },
  { format: 5, kind: 'move', hasSwitched: true },
  { format: 6, kind: 'move', hasSwitched: false },
  { format: 6, kind: 'leave', hasSwitched: true },
] as const)('a move of a splitting shard ends: %o', ({ format, kind, hasSwitched }) => {
  const old = new OldCluster(format, 3, 'range');
  const { cluster } = old;
  const owner = startSplit(old, hasSwitched ? 4_096 : 1);
  expect(cluster.shard(cluster.leader(owner), owner, 0)?.depth ?? 0).toBe(hasSwitched ? 1 : 0);
  for (const store of cluster.stores)
    loseProposals(store, (gid, entry) => gid === owner && entry[1] === EntryBody.split);
  old.pause(kind === 'leave' ? { kind, gids: [owner] } : { kind, shard: 0, gid: (owner % 3) + 1 });
  expect(cluster.config.extensions?.split?.cancelling).toBe(true);
  restart(cluster.stores);
  expectMigrated(cluster, old.keys);
  expect(cluster.config.extensions?.split).toBeUndefined();
  const hasStayed = cluster.config.shards.map((shard) => shard.owner === owner);
  expect(hasStayed).toEqual(new Array(hasSwitched ? 2 : 1).fill(kind === 'move'));
});

test('a split without a move waits for the migration, and then finishes', () => {
  const old = new OldCluster(6, 3, 'range');
  const { cluster } = old;
  const owner = startSplit(old, 1);
  cluster.run(1_000);
  expect(cluster.shard(cluster.leader(owner), owner, 0)?.depth ?? 0).toBe(0);
  restart(cluster.stores);
  cluster.until(() => cluster.config.shards.length === 2);
  expectMigrated(cluster, old.keys);
});

/** Opens a split of shard 0, and applies its first step. Returns the shard's group. */
function startSplit(old: OldCluster, bytesMax: number): number {
  const rule = { kind: 'key', key: utf8Encode('key 1').toHex() } as const;
  old.commit({ kind: 'splitShard', shard: 0, depth: 0, rule });
  const { number: id, shards } = old.cluster.config;
  const { owner } = must(shards[0], 'the shard');
  old.apply(owner, splitEntry({ id, shard: 0, depth: 0, bytesMax, division: { rule, upper: 1 } }));
  return owner;
}

test('a move that is past its cut-over is cancelled only once', () => {
  const old = new OldCluster(5);
  const { cluster } = old;
  const shard = firstShardOf(cluster, 1);
  const isFrozen = (): boolean =>
    cluster.stores.some((store) => cluster.shard(store, 1, shard)?.state === ShardState.frozen);
  for (const store of cluster.stores) loseProposals(store, (gid) => gid === 2 && isFrozen());
  old.commit({ kind: 'move', shard, gid: 2 });
  cluster.until(isFrozen);
  cluster.run(100);
  restart(cluster.stores);
  const releases = cluster.stores.map((store) => loseProposals(store, (gid) => gid === 2));
  cluster.run(10_000);
  expect(cluster.lines('migration-cancels-move')).toHaveLength(1);
  expect(cluster.config.shards[shard]?.intent?.phase).toBe(MovePhase.moving);
  for (const release of releases) release();
  expectMigrated(cluster, old.keys);
  expect(cluster.config.shards[shard]?.owner).toBe(2);
});

test('access control stays on during the migration', () => {
  const old = new OldCluster(2);
  const user = { name: 'root', roles: ['admin'], certificates: ['root'], tokens: [] };
  old.commit(
    { kind: 'changeAuth', change: { action: 'addUser', user } },
    { kind: 'changeAuth', change: { action: 'enable' } },
  );
  old.cluster.run(5_000);
  const [first] = old.cluster.stores as [StoreFixture];
  for (const store of old.cluster.stores) store.crash();
  first.start();
  expect(first.node.accessOf({ credential: ANONYMOUS, remoteAddress: '' }).has('monitor')).toBe(false);
});

test('a group refuses requests until it has followed the config', () => {
  const old = new OldCluster(1);
  const { cluster } = old;
  restart(cluster.stores);
  const releases = cluster.stores.map((store) =>
    loseProposals(store, (gid, entry) => gid === 1 && entry[1] === EntryBody.upgrade),
  );
  cluster.until(() => cluster.stores.every(({ node }) => !node.isMigrating));
  const client = cluster.client(cluster.leader(1));
  const request = client.put(cluster.keys(firstShardOf(cluster, 1), 1, 'new'), cluster.shardCount);
  client.results(request);
  expect(client.batches.get(request)?.status).toBe(BatchStatus.notNow);
  for (const release of releases) release();
  expectMigrated(cluster, old.keys);
});

test('a client older than 0.8.0 is refused for good', () => {
  expect(refusalOf(new ClusterFixture().bootstrap(), { formatMax: 6 })).toEqual({
    code: 'wrong-protocol',
    message: 'this client is too old for store s1: update it to version 0.8.0 or later',
  });
});

/** Returns a function that ends the loss. */
function loseProposals(
  { node: { host } }: StoreFixture,
  isLost: (gid: number, entry: Uint8Array) => boolean,
): () => void {
  const propose = host.propose.bind(host);
  host.propose = (replica, proposal) =>
    isLost(replica.group.gid, proposal.data) ? proposal.lost() : propose(replica, proposal);
  return () => {
    host.propose = propose;
  };
}
