import { expect, test, vi } from 'vitest';
import { RestoreSteps } from '../../../packages/client/src/admin/backup/restore-steps.ts';
import { RestoreStep } from '../../../packages/wire/src/backup/restore.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

const start = (): ClusterFixture => ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS });

test('the tokens of every shard exceed the floor, also after an interrupted call', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    expect(await db.admin.raiseVersions({ revisionFloor: 43 })).toBe(43);
    {
      const stop = new AbortController();
      const { send } = RestoreSteps.prototype;
      using _ = vi.spyOn(RestoreSteps.prototype, 'send').mockImplementation(function (
        this: RestoreSteps,
        ...args
      ) {
        if (args[1].step === RestoreStep.cancel) stop.abort();
        return send.apply(this, args);
      });
      await expect(db.admin.raiseVersions({ signal: stop.signal })).rejects.toThrow('run it again');
    }
    const floor = await db.admin.raiseVersions();
    expect(floor).toBeGreaterThan(1e15);
    for (const shard of [0, 1, 2, 3]) {
      const lock = await db.lock(`{${cluster.keys(shard, 1)[0]}}`, { ttl: 10_000 });
      expect(lock.token).toBeGreaterThan(floor);
    }
  }));

test('a cluster that has data is refused, and its empty shards keep their watches', () =>
  start().drive(async (cluster) => {
    const db = await cluster.connect();
    const [used, empty] = [0, 1].map((shard) => cluster.keys(shard, 1)[0]) as [string, string];
    await db.put(used, '');
    const watch = db.watch({ key: empty });
    await watch.ready;
    await expect(db.admin.raiseVersions()).rejects.toMatchObject({ details: { reason: 'not-empty' } });
    const { version } = await db.put(empty, '');
    expect((await watch[Symbol.asyncIterator]().next()).value).toMatchObject({ version });
    expect(version).toBeLessThan(100);
  }));
