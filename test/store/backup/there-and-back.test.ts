import { readModel } from '@flotilla/client/internal/timelines';
import { afterEach, expect, test, vi } from 'vitest';
import { chooseFirstPoint } from '../../../packages/cli/src/recovery/standby/first-point.ts';
import { choose, memoryDestination, prune } from '../../support/store/choose-source.ts';
import { keysOf, openById } from '../../support/store/shared-destination.ts';
import { type Site, Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

test('two sites share a destination through three switches, and their archivers never stop', () => {
  const sites = new Sites();
  const [a, b] = [sites.add(), sites.add()];
  const store = memoryDestination(a.files);
  b.store = a.store;
  const firstPoint = async (): Promise<string | undefined> =>
    chooseFirstPoint(await readModel(store), undefined).id;
  const latestKeys = async (timeline?: string): Promise<string[]> => {
    const { id } = await choose(store, { timeline });
    return [...(await keysOf(await openById(store, id)))].sort();
  };
  const switchOver = async (from: Site, to: Site, key: string): Promise<void> => {
    const { length } = to.backups;
    to.follow(from, { firstPoint, resync: {} });
    await to.reach(await from.pointAfter({ [key]: '' }));
    await from.demote();
    await to.promote(from);
    await sites.until(() => to.backups.length > length);
  };

  return sites.run(async () => {
    a.archive({ heartbeat: 900 });
    const id = await a.pointAfter({ k1: '' });
    const follower = b.follow(a, { firstPoint });
    await b.reach(id);
    b.archive({ heartbeat: 900 });
    await follower.stop();
    const taken = b.marker?.point?.id;
    await a.pointAfter({ lost: '' });
    await b.promote(a, { id: taken, acceptLoss: true, takeOver: true, force: true });
    await sites.until(() => a.marker?.role === 'demoted' && b.backups.length === 1);
    await sites.sleep(3_000);
    expect(await latestKeys()).toEqual(['k1']);

    await switchOver(b, a, 'k2');
    await a.pointAfter({ k3: '' });
    expect(await latestKeys()).toEqual(['k1', 'k2', 'k3']);
    await expect(
      a.db.admin.backup({ to: memoryDestination(new Map(a.files)), base: a.backups[0] }),
    ).rejects.toMatchObject({ reason: 'unusable-base' });

    await switchOver(a, b, 'k4');
    await b.pointAfter({ k5: '' });
    expect(await prune(store)).toEqual([]);
    expect(await latestKeys()).toEqual(['k1', 'k2', 'k3', 'k4', 'k5']);
    expect(await latestKeys(a.backups[0])).toEqual(['k1', 'lost']);
    const { timelines, takeovers, findings } = await readModel(store);
    expect([timelines.length, takeovers.length, findings]).toEqual([4, 3, []]);
  });
});
