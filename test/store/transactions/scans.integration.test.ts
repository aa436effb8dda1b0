import { ConflictError, type Db, type Tx } from '@flotilla/client';
import { DataGroup } from '@flotilla/kv';
import { Op, partsOf } from '@flotilla/wire';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ClientCore } from '../../../packages/client/src/core/client-core.ts';
import { Step } from '../../../packages/client/src/core/transactions/step.ts';
import { TransactionApplier } from '../../../packages/kv/src/transactions/applier.ts';
import { credentialOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

// Transactions that scan the shards of several groups.
vi.setConfig({ testTimeout: 60_000 });
afterEach(() => void vi.restoreAllMocks());

type Program = (db: Db, cluster: ClusterFixture) => Promise<unknown>;

function withRecords(program: Program, shardCount = 64): Promise<void> {
  return ClusterFixture.start({ count: 1, shardCount, groups: [['s1'], ['s1']] }).drive(async (cluster) => {
    const db = await cluster.connect();
    await db.putMany(Array.from({ length: 10 }, (_, at) => [`a/${at}`, 'v'] as const));
    await program(db, cluster);
  });
}

const sleep = (cluster: ClusterFixture, ms: number) =>
  new Promise<void>((resolve) => cluster.time.set(ms, resolve));
const count = async (tx: Tx) => (await Array.fromAsync(tx.scan({ prefix: 'a/' }))).length;

/** Returns the number of reads, and the transaction commands, that the groups execute for a body. */
async function workOf(db: Db, cluster: ClusterFixture, body: (tx: Tx) => Promise<unknown>) {
  const reads = vi.spyOn(DataGroup.prototype, 'read').mockClear();
  const commands = vi.spyOn(TransactionApplier.prototype, 'apply').mockClear();
  await db.transaction(body);
  await sleep(cluster, 500);
  return { reads: reads.mock.calls.length, commands: commands.mock.calls.map(([, { op }]) => op) };
}

const READING = { reads: 4, commands: [] };
const countAndWrite = async (tx: Tx) => tx.put('a/0', `${await count(tx)}`);

test.each([64, 256])('a transaction that only scans costs two reads per group with %i shards', (shardCount) =>
  withRecords(async (db, cluster) => {
    expect(await workOf(db, cluster, count)).toEqual(READING);
    const last = (tx: Tx) => Array.fromAsync(tx.scan({ prefix: 'a/', reverse: true, limit: 2 }));
    expect(await workOf(db, cluster, last)).toEqual(READING);
  }, shardCount),
);

test('present keys beside a scan are validated by reads, unless a check names them', () =>
  withRecords(async (db, cluster) => {
    const { version } = await db.put('b', 'old');
    const read = (key: string) => (tx: Tx) => Promise.all([tx.get(key), count(tx)]);
    expect(await workOf(db, cluster, read('b'))).toEqual({ reads: 6, commands: [] });
    expect((await workOf(db, cluster, read('absent'))).commands).toContain(Op.commit);
    const checking = (tx: Tx) => {
      tx.check({ key: 'b', version });
      return count(tx);
    };
    expect((await workOf(db, cluster, checking)).commands).toContain(Op.commit);
  }));

test.each(['b', 'a/new'])('a transaction that has read a key and a range conflicts with a put of %s', (key) =>
  withRecords(async (db) => {
    await db.put('b', 'old');
    const tx = db.begin();
    await Promise.all([tx.get('b'), count(tx)]);
    await db.put(key, 'new');
    await expect(tx.commit()).rejects.toBeInstanceOf(ConflictError);
  }),
);

test('a user needs only the rights to the range and the keys', () =>
  withRecords(async (_, cluster) => {
    await secure(cluster);
    const alice = await cluster.connect(credentialOf('alice'));
    expect(await workOf(alice, cluster, count)).toEqual(READING);
    await alice.transaction(countAndWrite);
    expect((await alice.get('a/0'))?.text()).toBe('10');
    const foreign = alice.transaction((tx) => tx.scan({ prefix: 'b/' }).toArray());
    await expect(foreign).rejects.toMatchObject({ code: 'FLOTILLA_PERMISSION_DENIED' });
  }));

describe.each([false, true])('with a write: %s', (writes) => {
  const insert: Program = (db) => db.put('a/new', 'v');
  const move: Program = async (db, cluster) => {
    await db.admin.move(0, cluster.config.shards[0]?.owner === 1 ? 2 : 1);
    cluster.settled();
  };
  const insertInMoved: Program = (db, cluster) => db.put(cluster.keys(0, 1, 'a/')[0] as string, 'v');
  const double: Program = async (db, cluster) => {
    await db.admin.doubleShards({ from: 64 });
    cluster.until(() => cluster.config.shards.length === 128);
  };

  test.each<[string, boolean, Program[]]>([
    ['an insert', true, [insert]],
    ['a delete', true, [(db) => db.delete('a/3')]],
    ['an expiry', true, [(_, cluster) => sleep(cluster, 5_000)]],
    ['an insert into a moved shard', true, [move, insertInMoved]],
    ['an insert after a doubling', true, [double, insert]],
    ['a write beside the range', false, [(db) => db.put('b', 'v')]],
    ['an insert and its removal', false, [insert, (db) => db.delete('a/new')]],
    ['a move', false, [move]],
    ['a doubling', false, [double]],
  ])('%s after the scan: conflict %s', (_, conflicts, changes) =>
    withRecords(async (db, cluster) => {
      await db.put('a/0', 'v', { ttl: 5_000 });
      const tx = db.begin();
      expect(await count(tx)).toBe(10);
      if (writes) tx.put('total', '10');
      const other = await cluster.connect();
      for (const change of changes) await change(other, cluster);
      if (conflicts) await expect(tx.commit()).rejects.toBeInstanceOf(ConflictError);
      else await tx.commit();
      expect(await db.exists('total')).toBe(writes && !conflicts);
    }),
  );
});

test('concurrent transactions that insert into their range see each other', () =>
  withRecords(async (db) => {
    const insert = (at: number) =>
      db.transaction(async (tx) => {
        const seen = await count(tx);
        tx.put(`a/new${at}`, 'v');
        return seen;
      });
    expect((await Promise.all([0, 1, 2, 3, 4].map(insert))).sort()).toEqual([10, 11, 12, 13, 14]);
  }));

test.each([1, 2])('a snapshot during a commit has no later insert into its range in group %i', (gid) =>
  withRecords(async (db, cluster) => {
    const other = await cluster.connect();
    const shard = cluster.config.shards.findIndex(({ owner }) => owner === gid);
    const { submit } = ClientCore.prototype;
    vi.spyOn(ClientCore.prototype, 'submit').mockImplementation(function (this: ClientCore, operation) {
      const isCommit = operation instanceof Step && operation.changesData;
      if (isCommit) cluster.time.set(500, () => submit.call(this, operation));
      else submit.call(this, operation);
    });
    const committing = db.transaction(async (tx) => tx.put('total', `${await count(tx)}`));
    await sleep(cluster, 100);
    const inserting = other.put(cluster.keys(shard, 1, 'a/new')[0] as string, 'v');
    await sleep(cluster, 100);
    await using snapshot = await other.snapshot({ prefix: '' });
    await Promise.all([committing, inserting]);
    // The snapshot precedes the transaction, which must therefore have seen all its records.
    expect(await snapshot.get('total')).toBeUndefined();
    expect(await snapshot.count({ prefix: 'a/' })).toBe(Number((await db.get('total'))?.text()));
  }),
);

test('a long scan has one check per shard', () =>
  withRecords(async (db) => {
    await db.putMany(Array.from({ length: 2_400 }, (_, at) => [`a/${at}`, 'v'] as const));
    const commands = vi.spyOn(TransactionApplier.prototype, 'apply');
    expect(await db.transaction(count)).toBe(2_400);
    const parts = commands.mock.calls.flatMap(([, command]) => partsOf(command));
    expect(parts.flatMap(({ checks }) => checks)).toHaveLength(64);
  }));

test('a scan with a limit has one check per shard if its records are in one group', () =>
  ClusterFixture.start({ count: 1, shardCount: 24, groups: [['s1'], ['s1'], ['s1']] }).drive(
    async (cluster) => {
      const db = await cluster.connect();
      await db.putMany(Array.from({ length: 120 }, (_, at) => [`a/{tag}/${at}`, 'v'] as const));
      const commands = vi.spyOn(TransactionApplier.prototype, 'apply');
      await db.transaction(async (tx) => {
        expect(await tx.scan({ prefix: 'a/', limit: 100 }).toArray()).toHaveLength(100);
        tx.put('total', '100');
      });
      const parts = commands.mock.calls.flatMap(([, command]) => partsOf(command));
      expect(parts.flatMap(({ checks }) => checks)).toHaveLength(24);
    },
  ));

test('a transaction that has reserved its range also locks it', () =>
  withRecords(async (db) => {
    const commands = vi.spyOn(TransactionApplier.prototype, 'apply');
    let runs = 0;
    await db.transaction(async (tx) => {
      await countAndWrite(tx);
      if (++runs <= 3) await db.put(`a/new${runs}`, 'v');
      commands.mockClear();
    });
    const parts = commands.mock.calls.flatMap(([, command]) => partsOf(command));
    expect([runs, parts.flatMap(({ checks }) => checks).length]).toEqual([4, 64]);
  }));
