import { ConflictError, type Db, type Tx } from '@flotilla/client';
import { expect, test } from 'vitest';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

type Commit = (body?: (tx: Tx) => Promise<void> | void) => Promise<boolean>;

interface Scene {
  readonly cluster: ClusterFixture;
  readonly db: Db;
  readonly other: Db;
  readonly key: string;
  /** A key of the other group. */
  readonly far: string;
  readonly gid: number;
  /** Marks the key, and returns a function that tries to commit on the condition that it has stayed absent. */
  readonly mark: () => Promise<Commit>;
}

function scene(program: (scene: Scene) => Promise<void>): Promise<void> {
  return ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) => {
    const [db, other] = [await cluster.connect(), await cluster.connect()];
    const owners = cluster.config.shards.map(({ owner }) => owner);
    const gid = owners[0] as number;
    const key = cluster.keys(0, 1)[0] as string;
    const far = cluster.keys(owners.indexOf(3 - gid), 1)[0] as string;
    const mark = async (): Promise<Commit> => {
      const absence = await db.markAbsent([key]);
      if (absence === undefined) throw new Error('the key has no mark');
      return async (body) => {
        try {
          await db.transaction(async (tx) => {
            absence.assumeIn(tx);
            await body?.(tx);
          });
          return true;
        } catch (error) {
          if (error instanceof ConflictError && absence.isRefutedBy(error)) return false;
          throw error;
        }
      };
    };
    await program({ cluster, db, other, key, far, gid, mark });
  });
}

async function setAndDelete(db: Db, key: string): Promise<void> {
  await db.put(key, '1');
  await db.deleteWholeRange({ prefix: key });
}

test('a mark ends with any write of its key, but not with those of other keys', () =>
  scene(async ({ cluster, db, other, key, far, mark }) => {
    const expiring = { type: 'put', key, value: '1', ttl: 10 } as const;
    for (const write of [
      () => setAndDelete(other, key),
      () => other.increment(key, 1, { ttl: 10 }),
      () => other.atomic({ writes: [expiring] }),
      () => other.atomic({ writes: [expiring, { type: 'increment', key: far }] }),
    ]) {
      const commit = await mark();
      await write();
      cluster.run(100);
      expect(await other.exists(key)).toBe(false);
      expect(await commit((tx) => tx.put(key, 'stale')), `${write}`).toBe(false);
      expect(await commit((tx) => tx.increment(far)), `${write}`).toBe(false);
    }
    const commit = await mark();
    await other.putMany(Array.from({ length: 2_000 }, (_, at) => [`{${key}}${at}`, ''] as const));
    await other.deleteMany(cluster.keys(0, 3).slice(1));
    expect(await commit()).toBe(true);
    expect(await commit((tx) => tx.increment(far))).toBe(true);
    expect(await commit((tx) => tx.put(key, 'first'))).toBe(true);
    expect(await db.markAbsent([key])).toBeUndefined();
  }));

test('a mark covers the writes that are in the log, and not yet applied', () =>
  scene(async ({ cluster, db, other, key, mark }) => {
    const third = await cluster.connect();
    await Promise.all([db.delete(key), other.delete(key), third.delete(key)]);
    const commit = await mark();
    for (const store of cluster.stores) store.diskMs = 40;
    const send = async (write: Promise<unknown>): Promise<{ write: Promise<unknown> }> => {
      await new Promise<void>((resolve) => db.setTimer(5, resolve));
      return { write };
    };
    const writes = [await send(other.put(key, '1')), await send(third.delete(key))];
    expect(await commit((tx) => tx.put(key, 'stale'))).toBe(false);
    await Promise.all(writes.map(({ write }) => write));

    const { write } = await send(other.put(key, '1'));
    expect(await db.markAbsent([key]), 'a write that precedes the mark').toBeUndefined();
    await write;
  }));

test('a mark is not valid after another leader or another group has served its key', () =>
  scene(async ({ cluster, other, key, gid, mark }) => {
    const { id } = cluster.leader(gid);
    const beforeElections = await mark();
    cluster.lead(gid, id === 's1' ? 's2' : 's1');
    await setAndDelete(other, key);
    expect(await beforeElections()).toBe(false);
    cluster.lead(gid, id);
    expect(await beforeElections(), 'the former leader has returned').toBe(false);

    cluster.lead(3 - gid, id === 's1' ? 's2' : 's1');
    const beforeMoves = await mark();
    cluster.move(0, 3 - gid);
    cluster.settled();
    await setAndDelete(other, key);
    cluster.move(0, gid);
    cluster.settled();
    expect(cluster.leader(gid).id).toBe(id);
    expect(await beforeMoves(), 'the shard has returned').toBe(false);
  }));

test('a transaction keeps its mark when it runs again, and a commit that must fail ends none', () =>
  scene(async ({ cluster, other, key, mark }) => {
    const outdated = await mark();
    await setAndDelete(other, key);
    const [first, second] = [await mark(), await mark()];
    expect(await outdated((tx) => tx.put(key, 'outdated'))).toBe(false);
    let runs = 0;
    const isCommitted = await first(async (tx) => {
      await tx.get(`{${key}}read`);
      if (++runs === 1) await other.put(`{${key}}read`, '');
      tx.put(key, 'first', { ttl: 10 });
    });
    expect({ isCommitted, runs }).toEqual({ isCommitted: true, runs: 2 });
    cluster.run(100);
    expect(await second(), 'another transaction has written the key').toBe(false);
  }));

test('a store keeps the marks of the largest transaction, and then drops the oldest', () =>
  scene(async ({ db, key, mark }) => {
    const long = (from: number): string[] =>
      Array.from({ length: 1_600 }, (_, at) => `{${key}}${from + at}`.padEnd(1_024, '-'));
    const commit = await mark();
    await db.markAbsent(long(0));
    await db.markAbsent(long(1_600));
    expect(await commit()).toBe(true);
    await db.markAbsent(long(3_200).slice(0, 100));
    expect(await commit()).toBe(false);
  }));
