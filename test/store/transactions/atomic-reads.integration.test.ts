import { utf8Decode } from '@flotilla/base';
import type { Db, KeyRecord } from '@flotilla/client';
import { KeyvFlotilla } from '@flotilla/client/keyv';
import { testCluster } from '@flotilla/testkit';
import { Op, ReadKind, transactionLimits } from '@flotilla/wire';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Dispatcher } from '../../../packages/client/src/core/batching/dispatcher.ts';
import { Link } from '../../../packages/client/src/core/connection/link.ts';
import type { ReadOperation } from '../../../packages/client/src/core/operations/operation.ts';
import { SnapshotOpening } from '../../../packages/client/src/core/snapshots/opening.ts';
import { TransactionCommit } from '../../../packages/client/src/core/transactions/commit.ts';
import { Reservation } from '../../../packages/client/src/core/transactions/reserve.ts';
import { EXPIRED_MAX } from '../../../packages/kv/src/commands/shard-reads.ts';
import { TimeEntries } from '../../../packages/kv/src/group/time-entries.ts';
import { TransactionApplier } from '../../../packages/kv/src/transactions/applier.ts';
import { RecentWrites } from '../../../packages/kv/src/transactions/recent-writes.ts';
import { ClientConnection } from '../../../packages/store/src/rpc/client-connection.ts';
import { credentialOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

// `getMany` and scans of one page return the state of one instant.
vi.setConfig({ testTimeout: 60_000 });
afterEach(() => void vi.restoreAllMocks());

interface Scene {
  readonly db: Db;
  readonly cluster: ClusterFixture;
  /** Keys of the first and of the last group. */
  readonly keys: readonly [string, string];
}

function withCluster(
  groups: number,
  shardCount: number,
  program: (scene: Scene) => Promise<unknown>,
): Promise<void> {
  const options = { count: 1, shardCount, groups: Array.from({ length: groups }, () => ['s1']) };
  return ClusterFixture.start(options).drive(async (cluster) => {
    const db = await cluster.connect();
    const keyIn = (gid: number): string =>
      cluster.keys(
        cluster.config.shards.findIndex(({ owner }) => owner === gid),
        2,
        'a/',
      )[gid - 1] as string;
    await program({ db, cluster, keys: [keyIn(1), keyIn(groups)] });
  });
}

const textsOf = (records: readonly (KeyRecord | undefined)[]) =>
  records.flatMap((record) => record?.text() ?? []);

const reads = {
  getMany: async (db: Db, keys: readonly string[]) => textsOf(await db.getMany(keys)),
  scan: async (db: Db) => textsOf(await db.scan({ prefix: 'a/' }).toArray()),
};

/** Holds the first read that matches, until `between` has ended. */
function holdRead(matches: (read: ReadOperation) => boolean, between: () => Promise<unknown>): void {
  const { submit } = Dispatcher.prototype;
  let isFirst = true;
  vi.spyOn(Dispatcher.prototype, 'submit').mockImplementation(function (this: Dispatcher, operation) {
    if (!isFirst || !('kind' in operation) || !matches(operation)) return submit.call(this, operation);
    isFirst = false;
    void between().then(() => submit.call(this, operation));
  });
}

const isValidation = ({ validation }: ReadOperation): boolean => validation !== undefined;

test('the validation of a scan has a timeout of its own, as each page has', () =>
  withCluster(2, 8, async ({ db, keys }) => {
    await db.putMany(keys.map((key) => [key, 'v']));
    const { submit } = Dispatcher.prototype;
    vi.spyOn(Dispatcher.prototype, 'submit').mockImplementation(function (this: Dispatcher, operation) {
      this.ports.timers.set(700, () => submit.call(this, operation));
    });
    expect(await db.scan({ prefix: 'a/', timeout: 1_000 }).toArray()).toHaveLength(2);
  }));

test('with one group, getMany and a scan take one request each, and ask for no stamp', () =>
  withCluster(1, 16, async ({ db }) => {
    const keys = Array.from({ length: 200 }, (_, at) => `a/${at}`);
    await db.putMany(keys.slice(100).map((key) => [key, 'v']));
    await db.get('a/0');
    const requests = vi.spyOn(Link.prototype, 'request');
    const stamps = vi.spyOn(RecentWrites.prototype, 'stamp');
    for (const read of Object.values(reads)) expect(await read(db, keys)).toHaveLength(100);
    expect([requests.mock.calls.length, stamps.mock.calls.length]).toEqual([2, 0]);
  }));

test('with one group, a count takes one request', () =>
  withCluster(1, 16, async ({ db }) => {
    await db.putMany(Array.from({ length: 100 }, (_, at) => [`a/${at}`, '']));
    await db.get('a/0');
    const requests = vi.spyOn(Link.prototype, 'request');
    expect(await db.count({ prefix: 'a/' })).toBe(100);
    expect(requests).toHaveBeenCalledTimes(1);
  }));

test.each([0, 1])('a count sees a key once that moves between its reads (from group %i)', (from) =>
  withCluster(2, 8, async ({ db, cluster, keys }) => {
    const [source, target] = (from === 0 ? keys : keys.toReversed()) as [string, string];
    await db.put(source, '');
    holdRead(
      ({ kind, shard }) =>
        kind === ReadKind.count && shard === cluster.config.shards.findIndex(({ owner }) => owner === 2),
      async () => {
        await db.get(source);
        await db.atomic({
          writes: [
            { type: 'delete', key: source },
            { type: 'put', key: target, value: '' },
          ],
        });
      },
    );
    expect(await db.count({ prefix: 'a/' })).toBe(1);
  }),
);

test('a count is exact under continuous moves, and opens no snapshot', () =>
  withCluster(2, 8, async ({ db, cluster }) => {
    const writer = await cluster.connect();
    const openings = vi.spyOn(SnapshotOpening.prototype, 'start');
    await writer.putMany([0, 1, 2, 3].map((id) => [`a/${id}/0`, '']));
    let isWriting = true;
    const writers = [0, 1, 2, 3].map(async (id) => {
      for (let at = 0; isWriting; at++)
        await writer.atomic({
          writes: [
            { type: 'delete', key: `a/${id}/${at}` },
            { type: 'put', key: `a/${id}/${at + 1}`, value: '' },
          ],
        });
    });
    for (let round = 0; round < 20; round++) expect(await db.count({ prefix: 'a/' })).toBe(4);
    isWriting = false;
    await Promise.all(writers);
    expect(openings).not.toHaveBeenCalled();
  }));

describe.each(Object.entries(reads))('%s', (_, read) => {
  test('across groups writes no log entry, and needs only the right to read the keys', () =>
    withCluster(2, 8, async ({ db, cluster, keys }) => {
      await db.put(keys[0], 'v');
      await secure(cluster);
      const alice = await cluster.connect(credentialOf('alice'));
      const commands = vi.spyOn(TransactionApplier.prototype, 'apply');
      expect(await read(alice, keys)).toEqual(['v']);
      expect(commands).not.toHaveBeenCalled();
    }));

  test('is validated if the store does not mark its results, as one of 0.8.0', () =>
    withCluster(1, 8, async ({ db }) => {
      await db.putMany({ 'a/1': '1', 'a/2': '2' });
      const replied = ClientConnection.prototype.replied;
      vi.spyOn(ClientConnection.prototype, 'replied').mockImplementation(function (this: ClientConnection) {
        this.acceptsOneState = false;
        replied.call(this);
      });
      await db.get('a/1');
      const requests = vi.spyOn(Link.prototype, 'request');
      expect(await read(db, ['a/1', 'a/2'])).toEqual(['1', '2']);
      expect(requests).toHaveBeenCalledTimes(2);
    }));

  test('notices an absent key that exists only between its reads', () =>
    withCluster(2, 8, async ({ db, cluster, keys }) => {
      await db.put(keys[0], 'v');
      const results = vi.spyOn(RecentWrites.prototype, 'isUnchanged');
      const isOfAbsentKey = ({ shard }: ReadOperation) => cluster.config.shards[shard]?.owner === 2;
      holdRead(
        (each) => isValidation(each) && isOfAbsentKey(each),
        async () => {
          await db.put(keys[1], 'brief');
          await db.delete(keys[1]);
        },
      );
      expect(await read(db, keys)).toEqual(['v']);
      expect(results).toHaveReturnedWith(false);
    }));

  test.each([false, true])('finishes under continuous writes (without stamps: %s)', (lacksStamps) =>
    withCluster(2, 8, async ({ db, cluster, keys }) => {
      if (lacksStamps) vi.spyOn(RecentWrites.prototype, 'isUnchanged').mockReturnValue(false);
      const writer = await cluster.connect();
      await writer.putMany(keys.map((key) => [key, '0']));
      let isWriting = true;
      const transfer = keys.map((key, at) => ({ type: 'increment', key, by: at === 0 ? -1 : 1 }) as const);
      const writers = Array.from({ length: 8 }, async (_, at) => {
        while (isWriting)
          await (at === 0 ? writer.atomic({ writes: transfer }) : writer.increment(keys[0], 0));
      });
      const commands = vi.spyOn(TransactionApplier.prototype, 'apply');
      const sums: number[] = [];
      try {
        for (let round = 0; round < 3; round++)
          sums.push((await read(db, [...keys, 'a/absent'])).reduce((sum, text) => sum + Number(text), 0));
      } finally {
        isWriting = false;
        await Promise.all(writers);
      }
      expect(sums).toEqual([0, 0, 0]);
      expect(commands.mock.calls.map(([, { op }]) => op)).toContain(Op.reserve);
    }),
  );
});

/** Round trips take 4 ms. With this seed, the first client's clock is about 25 s behind the second's. */
function skewedCluster() {
  return testCluster({
    seed: 2,
    groups: 2,
    shards: 8,
    record: false,
    clockDrift: false,
    regions: {
      machines: { a: ['s1', 'c1'], b: ['s2', 'c2'], c: ['s3'] },
      roundTripsMs: [
        ['a', 'b', 4],
        ['a', 'c', 4],
        ['b', 'c', 4],
      ],
      jitter: 0.1,
    },
  });
}

test('reads finish among transactions of a client whose clock is behind', async () => {
  using cluster = skewedCluster();
  const [writer, reader] = [cluster.client(), cluster.client()];
  const keys = Array.from({ length: 10 }, (_, at) => `a/${at}`);
  const inTransaction = async (db: Db) => textsOf(await db.transaction((tx) => tx.getMany(keys)));
  const increment = (by: number) =>
    ({ type: 'increment', key: `a/${Math.floor(10 * cluster.random())}`, by }) as const;
  const reserving = vi.spyOn(Reservation.prototype, 'reserve');
  await cluster.run(async () => {
    await writer.putMany(keys.map((key) => [key, '0']));
    let endMs = cluster.now() + 4_000;
    const writers = Array.from({ length: 4 }, async () => {
      while (cluster.now() < endMs) await writer.atomic({ writes: [increment(1), increment(-1)] });
    });
    const times: number[] = [];
    for (const read of [reads.getMany, reads.scan, inTransaction]) {
      await cluster.advance(50);
      const startMs = cluster.now();
      expect((await read(reader, keys)).reduce((sum, text) => sum + Number(text), 0)).toBe(0);
      times.push(cluster.now() - startMs);
    }
    endMs = 0;
    await Promise.all(writers);
    expect(reserving.mock.calls.length).toBeOneOf([4, 5, 6]);
    expect(times).toSatisfy((all: number[]) => Math.max(...all) < 1_200);
  });
});

test('reads finish under continuous writes if an attempt takes longer than a reservation lasts', async () => {
  using cluster = testCluster({
    seed: 2,
    groups: 2,
    shards: 4,
    record: false,
    regions: { machines: { a: ['s1', 's2', 's3', 'c1'], b: ['c2'] }, roundTripsMs: [['a', 'b', 600]] },
  });
  const [writer, reader] = [cluster.client(), cluster.client()];
  const keys = Array.from({ length: 12 }, (_, at) => `a/${at}`);
  await cluster.run(async () => {
    await reader.putMany(keys.map((key) => [key, '0']));
    let isWriting = true;
    const write = async (): Promise<void> => {
      while (isWriting) {
        await writer.atomic({ writes: keys.map((key) => ({ type: 'increment', key, by: 1 })) });
        await cluster.advance(250);
      }
    };
    const writing = write();
    try {
      for (const read of Object.values(reads))
        expect(new Set(await read(reader, [...keys, 'a/absent'])).size).toBe(1);
    } finally {
      isWriting = false;
      await writing;
    }
  });
});

test('overlapping reservations starve neither writers nor readers', async () => {
  using cluster = skewedCluster();
  const [behind, ahead] = [cluster.client(), cluster.client()];
  const keys = Array.from({ length: 10 }, (_, at) => `a/${at}`);
  const anyKey = (): string => `a/${Math.floor(10 * cluster.random())}`;
  const increment = (by: number) => ({ type: 'increment', key: anyKey(), by }) as const;
  const longestMs = { read: 0, put: 0, transfer: 0 };
  await cluster.run(async () => {
    await behind.putMany(keys.map((key) => [key, '0']));
    const endMs = cluster.now() + 1_500;
    const repeat = async (kind: keyof typeof longestMs, call: () => Promise<unknown>): Promise<void> => {
      while (cluster.now() < endMs) {
        const startMs = cluster.now();
        await call();
        longestMs[kind] = Math.max(longestMs[kind], cluster.now() - startMs);
      }
    };
    await Promise.all([
      ...Array.from({ length: 6 }, () => repeat('read', () => ahead.getMany(keys))),
      repeat('put', () => behind.put(anyKey(), '1')),
      repeat('transfer', () => behind.atomic({ writes: [increment(1), increment(-1)] })),
    ]);
  });
  // A reservation whose holder waits for a delayed transaction would last for 1 s.
  expect(longestMs).toSatisfy((all: typeof longestMs) => Math.max(...Object.values(all)) < 800);
});

test("a reader's reservation does not delay its own writes", () =>
  withCluster(1, 1, async ({ db, cluster }) => {
    await db.putMany({ 'a/1': '', 'a/2': '' });
    let runs = 0;
    const startMs = cluster.time.monoMs();
    // The first reservation is empty, so that the second run has a conflict too.
    const reserving = vi.spyOn(Reservation.prototype, 'reserve').mockImplementationOnce(function (
      this: Reservation,
      run,
      done,
    ) {
      this.reserve({ ...run, checks: [] }, done);
    });
    await db.transaction(async (tx) => {
      await tx.getMany(['a/1', 'a/2']);
      if (++runs <= 2) await db.put('a/1', 'outside');
      else tx.put('a/1', 'inside');
    });
    expect([runs, reserving.mock.calls.length]).toEqual([3, 3]);
    expect(cluster.time.monoMs() - startMs).toBeLessThan(500);
  }));

test('a scan whose commit has a conflict reads again', () =>
  withCluster(2, 8, async ({ db, keys }) => {
    await db.put(keys[0], 'old');
    vi.spyOn(RecentWrites.prototype, 'isUnchanged').mockReturnValue(false);
    vi.spyOn(Reservation.prototype, 'reserve').mockImplementation((_, done) => done());
    vi.spyOn(TransactionCommit.prototype, 'start').mockImplementationOnce(function (this: TransactionCommit) {
      void db.put(keys[0], 'new').then(() => this.start());
    });
    expect(await reads.scan(db)).toEqual(['new']);
  }));

test('a short scan passes many expired records, with stamps or else in a snapshot', () =>
  withCluster(1, 1, async ({ db, cluster }) => {
    vi.spyOn(TimeEntries.prototype, 'dueAt').mockReturnValue(undefined);
    const expired = Array.from({ length: EXPIRED_MAX + 1 }, (_, at) => [`a/${at}`, ''] as const);
    await db.putMany(expired, { ttl: 1_000 });
    await db.put('a/z', 'last');
    await db.put('a/y', 'brief', { ttl: 10_000 });
    const pass = (ms: number) => {
      cluster.run(ms);
      return db.put('b', 'an entry advances log time');
    };
    await pass(2_000);
    const commands = vi.spyOn(TransactionApplier.prototype, 'apply');
    const openings = vi.spyOn(SnapshotOpening.prototype, 'start');
    expect(await reads.scan(db)).toEqual(['brief', 'last']);
    expect(commands).not.toHaveBeenCalled();

    holdRead(isValidation, () => db.put('a/', 'first'));
    expect(await reads.scan(db)).toEqual(['first', 'brief', 'last']);

    vi.mocked(Dispatcher.prototype.submit).mockRestore();
    holdRead(
      ({ kind, key }) => kind === ReadKind.exists && utf8Decode(key) === 'a/y',
      () => pass(9_000),
    );
    expect(await db.scan({ prefix: 'a/', timeout: 60_000 }).toArray()).toHaveLength(2);
    expect(commands.mock.calls.filter(([, { op }]) => op !== Op.reserve)).toEqual([]);
    expect(openings).not.toHaveBeenCalled();

    vi.spyOn(RecentWrites.prototype, 'isUnchanged').mockReturnValue(false);
    expect(await reads.scan(db)).toEqual(['first', 'last']);
    expect(openings).toHaveBeenCalledOnce();
  }));

test.each(['getMany', 'peekMany'] as const)(
  '%s of more keys than a transaction can check uses a snapshot',
  (method) =>
    withCluster(2, 8, async ({ db, cluster, keys }) => {
      await db.putMany(keys.map((key) => [key, '0']));
      await secure(cluster);
      const alice = await cluster.connect(credentialOf('alice'));
      vi.spyOn(transactionLimits, 'checks', 'get').mockReturnValue(100 as never);
      vi.spyOn(RecentWrites.prototype, 'isUnchanged').mockReturnValue(false);
      const absent = Array.from({ length: 200 }, (_, at) => `a/absent/${at}`);
      let isWriting = true;
      const writes = keys.map((key, at) => ({ type: 'increment', key, by: at === 0 ? -1 : 1 }) as const);
      const writers = Array.from({ length: 2 }, async () => {
        while (isWriting) await alice.atomic({ writes });
      });
      const openings = vi.spyOn(SnapshotOpening.prototype, 'start');
      const records = await alice[method]([...keys, ...absent]).finally(() => {
        isWriting = false;
        return Promise.all(writers);
      });
      const present = records.filter((record) => record !== undefined) as KeyRecord[];
      expect(present.map(({ version }) => version > 0)).toEqual([true, true]);
      expect(Number(present[0]?.text()) + Number(present[1]?.text())).toBe(0);
      expect(openings).toHaveBeenCalled();
    }),
);

test.each(['put', 'atomic'])('a write (%s) that meets a reservation waits only a few milliseconds', (call) =>
  withCluster(2, 8, async ({ db, cluster, keys }) => {
    const writer = await cluster.connect();
    await writer.putMany(keys.map((key) => [key, 'old']));
    const { release } = Reservation.prototype;
    vi.spyOn(RecentWrites.prototype, 'isUnchanged').mockImplementation(() => reserving.mock.calls.length > 0);
    const reserving = vi.spyOn(Reservation.prototype, 'reserve');
    const releasing = vi.spyOn(Reservation.prototype, 'release').mockReturnValueOnce();
    expect(await reads.scan(db)).toEqual(['old', 'old']);
    const startMs = cluster.time.monoMs();
    const writes = [{ type: 'put', key: keys[0], value: 'new' } as const];
    const written = call === 'put' ? writer.put(keys[0], 'new') : writer.atomic({ writes });
    await writer.put('b', 'follows the refusal');
    release.call(releasing.mock.contexts[0] as Reservation);
    await written;
    expect(cluster.time.monoMs() - startMs).toSatisfy((ms: number) => ms >= 5 && ms < 20);
  }),
);

test('getMany validates absent keys before it reads present ones again', () =>
  withCluster(2, 8, async ({ db, keys }) => {
    await db.put(keys[0], 'v');
    const submitted = vi.spyOn(Dispatcher.prototype, 'submit');
    await db.getMany(keys);
    const last = submitted.mock.calls.slice(-2).map(([read]) => read);
    expect(last).toMatchObject([{ validation: {} }, { kind: ReadKind.exists }]);
  }));

test("Keyv's getMany reads each key once", () =>
  withCluster(2, 8, async ({ db }) => {
    const keys = [...'abcdefgh'];
    const submitted = vi.spyOn(Dispatcher.prototype, 'submit');
    expect(await new KeyvFlotilla(db).getMany(keys)).toEqual(keys.map(() => undefined));
    expect(submitted).toHaveBeenCalledTimes(keys.length);
  }));

test('a stamp is void once its shard has moved', () =>
  withCluster(2, 2, async ({ db, cluster, keys }) => {
    await db.put(keys[0], 'old');
    // The other group would take the stamp for one of its own.
    vi.spyOn(RecentWrites.prototype, 'isUnchanged').mockReturnValue(true);
    const shard = cluster.config.shards.findIndex(({ owner }) => owner === 1);
    holdRead(
      (read) => isValidation(read) && read.shard === shard,
      async () => {
        await db.admin.move(shard, 2);
        cluster.settled();
        await db.put(keys[0], 'new');
      },
    );
    expect(await reads.scan(db)).toEqual(['new']);
  }));

test('a scan of large values transfers about what it returns', () =>
  withCluster(1, 64, async ({ db }) => {
    await db.putMany(Array.from({ length: 16 }, (_, at) => [`a/${at}`, new Uint8Array(300_000)]));
    const submitted = vi.spyOn(Dispatcher.prototype, 'submit');
    const range = { prefix: 'a/', limit: 6 };
    expect(await db.scan(range).toArray()).toHaveLength(6);
    expect(await db.transaction((tx) => tx.scan(range).toArray())).toHaveLength(6);
    // Two pages for each scan, and the validations of the transaction.
    expect(submitted).toHaveBeenCalledTimes(6);
  }));

test('a longer scan is not validated, and returns every record', () =>
  withCluster(2, 8, async ({ db }) => {
    const keys = Array.from({ length: 1_200 }, (_, at) => `a/${10_000 + at}`);
    await db.putMany(keys.map((key) => [key, '']));
    const submitted = vi.spyOn(Dispatcher.prototype, 'submit');
    const validations = () => submitted.mock.calls.filter(([read]) => isValidation(read as ReadOperation));
    expect((await db.keys({ prefix: 'a/' }).toArray()).map(({ key }) => key)).toEqual(keys);
    expect(await db.keys({ prefix: 'a/', limit: 10, read: 'follower' }).toArray()).toHaveLength(10);
    expect(validations()).toEqual([]);
    expect(await db.keys({ prefix: 'a/', limit: 1_000 }).toArray()).toHaveLength(1_000);
    expect(validations().length).toBeGreaterThan(1);
  }));
