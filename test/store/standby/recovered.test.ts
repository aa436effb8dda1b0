import {
  demoteCluster,
  followStandby,
  promoteStandby,
  takeOverFrom,
} from '@flotilla/client/internal/standby';
import { readModel } from '@flotilla/client/internal/timelines';
import { afterEach, expect, test, vi } from 'vitest';
import { chooseFirstPoint } from '../../../packages/cli/src/recovery/standby/first-point.ts';
import { describeBackup } from '../../../packages/client/src/admin/backup/ancestry.ts';
import { SuccessionRecords } from '../../../packages/client/src/admin/backup/succession/records.ts';
import { choose } from '../../support/store/choose-source.ts';
import { memoryFile } from '../../support/store/memory-backup-store.ts';
import { recover } from '../../support/store/recovery.ts';
import { SharedDestination, type Site } from '../../support/store/shared-destination.ts';

afterEach(() => vi.restoreAllMocks());

test('a recovered cluster starts a period with its promotion, and another recovery removes its origin', () => {
  const world = new SharedDestination();
  const { store } = world;
  const [recovered, other] = [world.addSite(), world.addSite()];
  const source = { from: store, temporaryFile: memoryFile };
  const firstPoint = async () => chooseFirstPoint(await readModel(store), undefined).id;
  const switchOver = async (from: Site, to: Site): Promise<string> => {
    await from.write('a');
    await from.follow();
    await world.sleep(2_000);
    await from.write('b');
    const following = to.use(({ admin }) => followStandby(admin, { ...source, firstPoint, resync: {} }));
    await Promise.race([following, world.sleep(3_000)]);
    await from.use(({ admin }) => demoteCluster(admin, { to: store }));
    await from.stopArchiver();
    const { point } = await to.use(({ admin }) => promoteStandby(admin, source));
    await following;
    return point.id;
  };
  return world.run(async () => {
    recover(recovered.cluster, 's1');
    await world.sleep(3_000);
    await switchOver(recovered, other);
    const restoredFrom = await switchOver(other, recovered);
    const id = await recovered.backUp();
    expect(await choose(store, {})).toMatchObject({ id });
    expect((await describeBackup(store, id)).ancestry).toMatchObject({ restoredFrom });

    recover(recovered.cluster, 's1');
    await world.sleep(3_000);
    expect((await describeBackup(store, await recovered.backUp())).ancestry).not.toHaveProperty(
      'restoredFrom',
    );

    // The writer of a takeover then finds no period, so the record can be older than the promotion.
    await recovered.use(async (db) => {
      const takeover = {
        kind: 'takeover',
        successorId: 'other',
        point: undefined,
        isExplicit: true,
      } as const;
      await new SuccessionRecords(store, db.clusterId).add(takeover, [], { since: 0 });
      await recovered.follow();
      await world.sleep(3_000);
      await expect(db.get('a', { timeout: 500 })).rejects.toMatchObject({ details: { reason: 'demoted' } });
    });
    await recovered.stopArchiver();
  });
});

test.for(['nothing', 'the last points', 'all backups'])(
  'a takeover after a recovery names later data (the survivor lacks %s)',
  (lack) => {
    const world = new SharedDestination();
    const [site, from] = [world.addSite(), world.store];
    const takeOver = (consent = {}) => site.use(({ admin }) => takeOverFrom(admin, { from, ...consent }));
    const isBehind = lack !== 'nothing';
    return world.run(async () => {
      await site.write('first');
      await world.sleep(1_000);
      const beforeBackups = site.snapshot();
      await site.follow();
      await world.sleep(1_000);
      await site.write('a');
      await world.sleep(1_000);
      const rollBack = lack === 'all backups' ? beforeBackups : site.snapshot();
      await site.write('b');
      await world.sleep(1_000);
      await site.stopArchiver();
      if (isBehind) rollBack();
      recover(site.cluster, 's1');
      await world.sleep(3_000);
      let consent = {};
      if (isBehind) {
        const refused = await takeOver().catch((error) => error);
        expect(refused).toMatchObject({ reason: 'avoidable-loss' });
        const [, flag, id] = /add --(id|force) ?(\S*)$/.exec(refused.message) ?? [];
        expect(flag).toBe(lack === 'all backups' ? 'force' : 'id');
        consent = flag === 'id' ? { id } : { force: true };
      }
      expect(await takeOver(consent)).toMatchObject({ changed: true });
      expect(await takeOver()).toMatchObject({ changed: false });
      // No backup or point has the recovered data, so the refusal must offer none as such.
      if (isBehind) await expect(choose(from, {})).rejects.toThrow(/use --timeline \w+ for the [^,]*$/);
      const backupId = await site.backUp();
      const chosen = await choose(from, {});
      expect([chosen.id, /--timeline \w+/.test(chosen.notes)]).toEqual([backupId, isBehind]);
    });
  },
);
