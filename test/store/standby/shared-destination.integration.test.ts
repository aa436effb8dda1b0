import { afterEach, expect, test, vi } from 'vitest';
import { type Pair, type Site, withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

/** Adds a cluster whose backup is later than the last point of the idle primary. */
async function addOther({ sites, primary }: Pair): Promise<Site> {
  const other = sites.add();
  other.store = primary.store;
  await other.db.put('a', 'other');
  other.archive();
  await sites.until(() => other.backups.length > 0);
  return other;
}

test.for([undefined, {}])('a backup of another cluster does not stop a standby (resync: %o)', (resync) =>
  withPair(async (pair) => {
    const { sites, primary, standby, follower, first } = pair;
    await follower.stop();
    await addOther(pair);
    standby.follow(primary, { resync });
    await sites.sleep(3_000);
    expect(standby.events.at(-1)).toMatchObject({ event: 'resumed', id: first });
    await primary.demote();
    expect(await standby.promote(primary)).toMatchObject({ isLossless: true });
    expect(await standby.values()).toEqual({ a: '1' });
  }),
);

test('a promotion with loss needs an ID if a later backup may be of an unrecorded successor', () =>
  withPair(async (pair) => {
    const { primary, standby, first } = pair;
    await addOther(pair);
    await expect(standby.promote(primary, { acceptLoss: true })).rejects.toThrow(`--id ${first}`);
    await standby.promote(primary, { acceptLoss: true, id: first });
    expect(await standby.values()).toEqual({ a: '1' });
  }));

test('a resync moves a standby to an unrecorded successor that the operator names', () =>
  withPair(async (pair) => {
    const other = await addOther(pair);
    const last = await other.pointAfter({ a: '2' });
    pair.standby.follow(other, { resync: { primaryId: other.db.clusterId } });
    await pair.standby.reach(last);
    expect(pair.standby.marker?.sourceClusterId).toBe(other.db.clusterId);
  }));

test('a follower whose backup was pruned ignores the takeover of an earlier period', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    standby.store = primary.store;
    await primary.demote();
    await standby.promote(primary);
    standby.archive();
    await sites.until(() => standby.backups.length === 1);
    const point = await standby.pointAfter({ a: '2' });
    primary.follow(standby, { resync: {} });
    await primary.reach(point);
    await standby.demote();
    await primary.promote(standby);
    await sites.until(() => primary.backups.length === 2);
    const last = await primary.pointAfter({ a: '3' });
    const third = sites.add();
    const follower = third.follow(primary);
    await third.reach(last);
    await third.reach(await primary.pointAfter({ b: '0' }));
    await Promise.all([follower.stop(), archiver.stop()]);
    primary.files.delete(last);
    await primary.db.put('b', '1');
    primary.archive();
    await sites.until(() => primary.backups.length === 3);
    await primary.store.deleteDirectory(primary.backups[1] ?? '');
    third.follow(primary);
    await third.reach(await primary.pointAfter({ a: '4' }));
    expect(third.marker?.problem).toBeUndefined();
  }));
