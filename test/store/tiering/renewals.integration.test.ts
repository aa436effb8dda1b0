import { resultOf } from '@flotilla/base';
import { expect, test, vi } from 'vitest';
import { Claims } from '../../../packages/store/src/tiering/claims.ts';
import { TaskFailure } from '../../../packages/store/src/tiering/task.ts';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import {
  COLD_BYTES,
  coldBytes,
  configure,
  expectValues,
  finished,
  KEYS,
  SIZE,
  start,
  statusWhen,
  storedBytes,
} from './cold-cluster.ts';

/** Starts a pass over one shard, with one object per value. A renewal is due again when it ends. */
async function startSlowPass(cluster: ClusterFixture) {
  const db = await configure(cluster);
  cluster.run(2_000);
  cluster.objectStore.delayMs = 25;
  const run = await db.admin.tierRun();
  await statusWhen(cluster, db, (status) => coldBytes(status) > 0);
  return { db, run };
}

const startCluster = () => start({ objectBytes: SIZE, uploadLifeMs: 200 }, 'range');

test.each(['upload', 'timer'])(
  'uploads and new stubs share a renewal that the %s starts',
  async (starter) => {
    const cluster = startCluster();
    await cluster.drive(async () => {
      const { db, run } = await startSlowPass(cluster);
      const { renew, noteReferences } = Claims.prototype;
      using _timer = vi.spyOn(Claims.prototype, 'noteReferences').mockImplementation(function (this: Claims) {
        noteReferences.call(this);
        if (starter === 'timer') this.advance();
      });
      const concurrency: number[] = [];
      let running = 0;
      using _ = vi.spyOn(Claims.prototype, 'renew').mockImplementation(function* (this: Claims, ...args) {
        concurrency.push(++running);
        yield* renew.apply(this, args);
        running--;
      });
      await statusWhen(cluster, db, (status) => coldBytes(status) === COLD_BYTES);
      expect(concurrency.length).toBeGreaterThan(KEYS.length / 2);
      expect(Math.max(...concurrency)).toBe(1);
      await finished(cluster, db, run);
      await expectValues(db);
    });
  },
);

test('a pass uploads nothing after a renewal has failed, and starts again when one succeeds', async () => {
  const cluster = startCluster();
  await cluster.drive(async () => {
    const { db, run } = await startSlowPass(cluster);
    let bytesAtFailure: number | undefined;
    using failing = vi.spyOn(Claims.prototype, 'renew').mockImplementation(function* () {
      yield* resultOf<void>((done) => cluster.time.set(100, done));
      bytesAtFailure ??= storedBytes(cluster);
      throw new TaskFailure('the renewal failed');
    });
    await statusWhen(cluster, db, ({ groups }) =>
      groups.some(({ problem }) => problem === 'the renewal failed'),
    );
    cluster.run(2_000);
    expect(storedBytes(cluster)).toBe(bytesAtFailure);
    failing.mockRestore();
    expect(coldBytes(await finished(cluster, db, run))).toBe(COLD_BYTES);
    await expectValues(db);
  });
});
