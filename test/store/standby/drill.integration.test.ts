import type { FollowOptions } from '@flotilla/client';
import {
  closeCluster,
  demoteCluster,
  planPromotion,
  promoteStandby,
  takeOverFrom,
  undoDemotion,
} from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { StandbyCluster } from '../../../packages/client/src/admin/standby/cluster.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { type Pair, type Site, type SiteOptions, Sites } from '../../support/store/standby-rig.ts';
import { connectTo } from '../../support/store/two-sites.ts';

afterEach(() => vi.restoreAllMocks());

const LOSSY = { acceptLoss: true } as const;
const EMPTY = memoryStore(new Map());

interface Scene extends Omit<Pair, 'follower' | 'first'> {
  /** Why the archiver of the standby's site has waited. */
  readonly waits: string[];
}

/** The primary gives signs of life, and both sites run an archiver for one destination. */
function withSites(program: (scene: Scene) => Promise<void>, shape: SiteOptions = {}): Promise<void> {
  const sites = new Sites();
  const [primary, standby] = [sites.add(shape), sites.add(shape)];
  standby.store = primary.store;
  return sites.run(async () => {
    const archiver = primary.archive({ heartbeat: 900 });
    standby.follow(primary);
    await standby.reach(await primary.pointAfter({ a: '1' }));
    const waits: string[] = [];
    const onEvent: FollowOptions['onEvent'] = (event) => {
      if (event.event === 'retrying') waits.push(event.message);
      if (event.event === 'created') standby.backups.push(event.id);
    };
    standby.archive({ onEvent });
    await program({ sites, primary, standby, archiver, waits });
  });
}

const problemsOf = async ({ db }: Site) =>
  (await db.admin.status()).problems.filter(({ severity }) => severity !== 'advice');

async function chosenOf(...all: Site[]): Promise<Site | undefined> {
  await using db = await connectTo(all);
  return all.find((site) => site.db.clusterId === db.clusterId);
}

test('a client without an ID that has reached only the standby ends when that becomes a drill', () =>
  withSites(async ({ primary, standby }) => {
    for (const store of primary.cluster.stores) store.crash();
    await using application = await connectTo([standby, primary], { clusterId: '' });
    await using operator = await connectTo([standby, primary], { clusterId: '' });
    await expect(application.lock('l', { ttl: 9_000 })).rejects.toMatchObject({
      code: 'FLOTILLA_CLUSTER_CLOSED',
    });
    const recording = vi.spyOn(StandbyCluster.prototype, 'recordRole');
    recording.mockImplementationOnce(async function (this: StandbyCluster, ...parameters) {
      await application.put('window', '1').catch(() => {});
      return this.recordRole(...parameters);
    });
    expect(await promoteStandby(operator.admin, { ...primary.source, ...LOSSY })).toMatchObject({
      isDrill: true,
    });
    await expect(application.put('order', '1')).rejects.toThrow('has become a drill');
    expect(await operator.get('window')).toBeUndefined();
  }));

test.for([{}, { layout: 'range', shards: 2 }] as const)(
  'applications with both sites ignore a drill until it takes over, with %j',
  (shape) =>
    withSites(async ({ sites, primary, standby, archiver, waits }) => {
      const running = await connectTo([primary, standby]);
      expect(await standby.promote(primary, LOSSY)).toMatchObject({ changed: true, isDrill: true });
      // A drill keeps its role in the config.
      expect((await standby.db.admin.config()).extensions?.standby?.role).toBe('standby');
      expect(await chosenOf(primary, standby)).toBe(primary);
      for (let left = 4; left > 0; left--) {
        await using withoutId = await connectTo([primary, standby], { clusterId: '' });
        expect(withoutId.clusterId).toBe(primary.db.clusterId);
      }

      const tester = await connectTo([standby], { wait: true });
      const watch = tester.watch({ key: 'test' });
      await watch.ready;
      await (await tester.lock('l', { ttl: 9_000 })).release();
      await tester.put('test', '1');
      expect((await watch[Symbol.asyncIterator]().next()).value?.text()).toBe('1');
      expect(tester.signal.aborted).toBe(false);
      expect(await problemsOf(standby)).toMatchObject([
        { code: 'drill', command: `flotilla standby demote --force --cluster-id ${tester.clusterId}` },
      ]);
      const from = primary.store;
      await expect(takeOverFrom(standby.db.admin, { from })).rejects.toMatchObject({
        reason: 'primary-running',
      });

      await archiver.stop();
      sites.destroy(primary);
      await sites.sleep(20_000);
      expect(await standby.promote(primary, LOSSY)).toMatchObject({ changed: false, isDrill: true });
      expect(standby.backups).toEqual([]);
      expect(waits.at(-1)).toMatch(/as a drill.*none of its writes are backed up/);
      expect(running.signal.aborted).toBe(false);
      await expect(chosenOf(primary, standby)).rejects.toThrow('a drill, which has not taken over');
      await expect(connectTo([primary, standby], { clusterId: '' })).rejects.toMatchObject({
        code: 'FLOTILLA_UNAVAILABLE',
        message: expect.stringContaining('To use the drill cluster, give its ID'),
      });
      await using byOtherNames = await connectTo([standby], { clusterId: '' });
      expect(byOtherNames.clusterId).toBe(tester.clusterId);

      expect(await takeOverFrom(standby.db.admin, { from })).toMatchObject({ changed: true });
      await sites.until(() => running.signal.aborted && standby.backups.length > 0);
      expect(await chosenOf(primary, standby)).toBe(standby);
      expect(await problemsOf(standby)).toEqual([]);
    }, shape),
);

test.for([false, true])(
  'only a takeover replaces a silent primary, or waits for it (takeover: %s)',
  (takeOver) =>
    withSites(async ({ primary, standby, archiver }) => {
      await archiver.stop();
      const onWait = vi.fn();
      expect((await standby.promote(primary, { ...LOSSY, takeOver, onWait })).isDrill).toBe(!takeOver);
      expect(onWait).toHaveBeenCalledTimes(takeOver ? 1 : 0);
      if (takeOver) expect((await standby.db.admin.config()).extensions?.standby?.role).toBe('primary');
      else expect(await chosenOf(primary, standby)).toBe(primary);
    }),
);

test('a drill that is interrupted at any step never takes the applications', () =>
  withSites(async ({ primary, standby }) => {
    for (let step = 1, result: unknown; result === undefined; step++) {
      result = await standby.killedAt(step, ({ admin }) =>
        promoteStandby(admin, { ...primary.source, ...LOSSY }),
      );
      expect(await chosenOf(primary, standby)).toBe(primary);
    }
    expect(await problemsOf(standby)).toMatchObject([{ code: 'drill' }]);
  }));

test('the command of a disaster makes a drill cluster the primary', () =>
  withSites(async ({ sites, primary, standby, archiver }) => {
    await standby.promote(primary, LOSSY);
    await archiver.stop();
    await expect(standby.promote(primary, { takeOver: true })).rejects.toMatchObject({
      reason: 'loss-not-accepted',
    });
    expect(await standby.promote(primary, { ...LOSSY, takeOver: true })).toMatchObject({ isDrill: false });
    primary.archive();
    await sites.until(() => primary.marker?.role === 'demoted');
    expect(await chosenOf(primary, standby)).toBe(standby);
    expect(await problemsOf(primary)).toMatchObject([
      { what: `this cluster is demoted, because cluster ${standby.db.clusterId} has replaced it` },
    ]);
  }));

test('the plan of a takeover by a drill cluster refuses what the command refuses', () =>
  withSites(async ({ primary, standby, archiver }) => {
    const { point } = await standby.promote(primary, LOSSY);
    const options = { ...primary.source, ...LOSSY, takeOver: true };
    const expectRefusal = async (reason: string): Promise<void> => {
      for (const command of [planPromotion, promoteStandby])
        await expect(command(standby.db.admin, options)).rejects.toMatchObject({ reason });
    };
    await expectRefusal('primary-running');
    await primary.pointAfter({ b: '2' });
    await archiver.stop();
    await expectRefusal('avoidable-loss');
    for (const consent of [{ id: point.id }, { force: true }])
      expect((await planPromotion(standby.db.admin, { ...options, ...consent })).state).toBe('drill');
  }));

test('without its destination, a drill cluster takes over only by force', () =>
  withSites(async ({ primary, standby }) => {
    await standby.promote(primary, LOSSY);
    const takeOver = (force: boolean) => takeOverFrom(standby.db.admin, { from: EMPTY, force });
    await expect(takeOver(false)).rejects.toMatchObject({ reason: 'not-followed' });
    expect(await chosenOf(primary, standby)).toBe(primary);
    await expect(takeOver(true)).rejects.toMatchObject({ reason: 'takeover-not-recorded' });
    await closeCluster(primary.db.admin, {});
    expect(await chosenOf(primary, standby)).toBe(standby);
  }));

test('a closed drill cluster reopens as a drill, starts no timeline, and can follow again', () =>
  withSites(async ({ sites, primary, standby, waits }) => {
    const { admin } = standby.db;
    await standby.promote(primary, LOSSY);
    await standby.connect().put('test', '1');
    await expect(standby.demote()).rejects.toThrow(`demote --force --cluster-id ${standby.db.clusterId}`);
    await closeCluster(admin, {});
    expect(await undoDemotion(admin, { to: primary.store, force: true })).toEqual({ changed: true });
    expect(await problemsOf(standby)).toMatchObject([{ code: 'drill' }]);
    expect(await chosenOf(primary, standby)).toBe(primary);

    await closeCluster(admin, {});
    await sites.sleep(5_000);
    expect(waits.at(-1)).toContain('demoted after a drill');
    expect(await problemsOf(standby)).toMatchObject([{ what: 'this cluster is demoted after a drill' }]);
    const former = memoryStore(new Map());
    const resync = { former, primaryId: primary.db.clusterId };
    await expect(standby.follow(primary, { resync }).ended).rejects.toMatchObject({ reason: 'not-archived' });
    await admin.backup({ to: former });
    standby.follow(primary, { resync });
    await standby.reach(await primary.pointAfter({ b: '2' }));
    expect(standby.backups).toEqual([]);
    await primary.demote();
    expect(await standby.promote(primary)).toMatchObject({ isLossless: true });
    expect(await standby.values()).toEqual({ a: '1', b: '2' });
  }));

test('a demoted cluster gives its cause, which ends with an undo', () =>
  withSites(async ({ sites, primary, standby }) => {
    const { admin } = primary.db;
    const expectCause = async (text: string) =>
      expect(await problemsOf(primary)).toMatchObject([{ what: expect.stringContaining(text) }]);
    expect(await closeCluster(admin, {})).toEqual({ changed: true });
    await expectCause('closed by force');
    await undoDemotion(admin, { to: primary.store });
    expect((await admin.config()).extensions?.demotion).toBeUndefined();
    await primary.demote();
    expect(await closeCluster(admin, {})).toEqual({ changed: false });
    await expectCause('for a planned switch');
    await primary.demote();
    expect((await standby.promote(primary, LOSSY)).isDrill).toBe(false);
    await sites.sleep(6_000);
    await expectCause(`cluster ${standby.db.clusterId} has replaced it`);
  }));

test('a cluster closes by force without an archiver', () =>
  withSites(async ({ primary, archiver }) => {
    await archiver.stop();
    await closeCluster(primary.db.admin, {});
    expect(await problemsOf(primary)).toMatchObject([{ what: expect.stringContaining('demoted') }]);
    await expect(primary.db.put('a', '2', { timeout: 1_000 })).rejects.toThrow('demoted');
  }));

test('the demotion of a replaced primary succeeds without its archiver', () =>
  withSites(async ({ primary, standby, archiver }) => {
    await archiver.stop();
    await standby.promote(primary, { ...LOSSY, takeOver: true });
    await primary.db.put('late', '1');
    const startedAt = Date.now();
    const result = await demoteCluster(primary.db.admin, { to: primary.store });
    expect(result).toMatchObject({ changed: true, point: undefined });
    // This is virtual time.
    expect(Date.now() - startedAt).toBeLessThan(15_000);
  }));

test('a primary that was closed by force is silent, although its archiver has a heartbeat', () =>
  withSites(async ({ sites, primary, standby }) => {
    await primary.db.put('last', '1');
    await closeCluster(primary.db.admin, {});
    await sites.sleep(3_000);
    await standby.promote(primary, { ...LOSSY, takeOver: true });
    expect(await chosenOf(primary, standby)).toBe(standby);
    expect(await standby.values()).toEqual({ a: '1', last: '1' });
  }));

test('the takeover of a drill omits later writes only at the point of its plan', () =>
  withSites(async ({ primary, standby, archiver }) => {
    await standby.promote(primary, LOSSY);
    await primary.pointAfter({ later: '1' });
    await archiver.stop();
    const { admin } = standby.db;
    const { point, activity } = await planPromotion(admin, primary.source);
    expect(activity?.kind).toBe('silent');
    const from = primary.store;
    await expect(takeOverFrom(admin, { from })).rejects.toMatchObject({ reason: 'avoidable-loss' });
    expect(await takeOverFrom(admin, { from, id: point.id })).toMatchObject({ changed: true });
  }));

test('the takeover of an interrupted promotion omits later writes only at a named point', () =>
  withSites(async ({ primary, standby, archiver }) => {
    for (let step = 1; standby.marker?.promotion === undefined; step++)
      await standby.killedAt(step, ({ admin }) => promoteStandby(admin, { ...primary.source, ...LOSSY }));
    await primary.pointAfter({ later: '1' });
    await archiver.stop();
    const { point, state } = await planPromotion(standby.db.admin, primary.source);
    expect(state).toBe('committed');
    const options = { ...LOSSY, takeOver: true };
    await expect(standby.promote(primary, options)).rejects.toThrow(`add --id ${point.id}`);
    expect(await standby.promote(primary, { ...options, id: point.id })).toMatchObject({
      formerClusterId: primary.db.clusterId,
    });
  }));

test('a plain follower changes nothing on a drill cluster, open or closed', () =>
  withSites(async ({ primary, standby }) => {
    await standby.promote(primary, LOSSY);
    await standby.connect().put('test', '1');
    expect(await standby.follow(primary).ended).toBe('promoted');
    await closeCluster(standby.db.admin, {});
    await expect(standby.follow(primary).ended).rejects.toThrow('run `flotilla standby resync`');
    await undoDemotion(standby.db.admin, { to: primary.store });
    expect(await standby.values()).toEqual({ a: '1', test: '1' });
  }));
