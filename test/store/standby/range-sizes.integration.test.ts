import { afterEach, expect, test, vi } from 'vitest';
import { Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

const PREFIXES = [...'abcd'];
/** Sizes are checked every ten minutes. */
const SIZE_CHECK_MS = 620_000;

test('a standby evens out the sizes of its groups, and keeps following', () => {
  const sites = new Sites();
  const [primary, standby] = [sites.add({ layout: 'range' }), sites.add({ layout: 'range' })];
  return sites.run(async () => {
    const { admin } = standby.db;
    const owners = async (): Promise<number[]> => (await admin.config()).shards.map(({ owner }) => owner);
    const values = Object.fromEntries(PREFIXES.map((prefix) => [prefix, 'v'.repeat(5_000)]));
    for (const prefix of PREFIXES.slice(1)) await primary.db.admin.splitAt(prefix);
    const archiver = primary.archive();
    const first = await primary.pointAfter(values);
    await admin.policy({ splitBytes: 4_096 });
    const follower = standby.follow(primary);
    await standby.reach(first);
    await Promise.all([archiver.stop(), follower.stop()]);
    for (const shard of PREFIXES.keys()) await admin.move(shard, 1);
    await admin.unpin('all');
    await sites.sleep(SIZE_CHECK_MS);
    expect((await owners()).sort()).toEqual([1, 1, 2, 2]);

    primary.archive();
    standby.follow(primary);
    await standby.reach(await primary.pointAfter({ z: 'later' }));
    await standby.promote(primary, { acceptLoss: true });
    expect(await standby.values()).toEqual({ ...values, z: 'later' });
  });
});
