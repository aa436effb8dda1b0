import { openBackup } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { OPERATOR, tokenOf } from '../../support/store/auth.ts';
import { Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

test.each(['hash', 'range'] as const)(
  'a follower and a promotion split and move the shards of the %s layout while a store is down',
  (layout) => {
    const sites = new Sites();
    const shards = layout === 'hash' ? 2 : 1;
    const [primary, standby] = [sites.add({ layout, shards }), sites.add({ layout, shards, stores: 3 })];
    const splitAndWrite = async (key: string): Promise<string> => {
      const [first] = (await standby.db.admin.config()).shards;
      await (layout === 'hash' ? primary.doubleShards() : primary.db.admin.splitAt(key));
      const point = await primary.pointAfter({ a: key, [key]: '1' });
      await standby.db.admin.move(0, first?.owner === 1 ? 2 : 1);
      return point;
    };
    return sites.run(async () => {
      standby.cluster.stores[0]?.crash();
      primary.archive();
      const follower = standby.follow(primary);
      await standby.reach(await primary.pointAfter({ a: '1' }));
      await standby.reach(await splitAndWrite('m'));
      await follower.stop();
      await splitAndWrite('t');
      await primary.demote();
      await standby.promote(primary);
      expect(await standby.values()).toEqual({ a: 't', m: '1', t: '1' });
      expect((await standby.db.admin.config()).shards).toHaveLength(layout === 'hash' ? 8 : 3);
    });
  },
);

test('a restore that cannot enable access control changes nothing', () => {
  const sites = new Sites();
  const [source, target] = [sites.add({ layout: 'range' }), sites.add({ layout: 'range', stores: 3 })];
  for (const { cluster } of [source, target])
    cluster.world.hub.credentials.set(`c${cluster.clients.length}`, OPERATOR);
  const [{ admin }, db] = [source.connect(), target.connect()];
  return sites.run(async () => {
    await admin.splitAt('m');
    await admin.auth.addUser('root', { roles: ['admin'], tokens: [tokenOf('root')] });
    await admin.auth.enable();
    const from = await openBackup(source.store, (await admin.backup({ to: source.store })).id);
    target.cluster.stores[2]?.crash();
    const { number } = await db.admin.config();
    await expect(db.admin.restore({ from })).rejects.toMatchObject({ reason: 'store-unreachable' });
    expect((await db.admin.config()).number).toBe(number);
  });
});
