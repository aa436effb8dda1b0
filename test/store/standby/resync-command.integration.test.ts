import { must } from '@flotilla/base';
import {
  closeCluster,
  type ResyncResult,
  type ResyncStandbyOptions,
  resyncStandby,
} from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { makeGap, type Site, withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

function resync(
  site: Site,
  source: Site,
  options: Partial<ResyncStandbyOptions> = {},
): Promise<ResyncResult> {
  return resyncStandby(site.connect().admin, { ...source.source, resync: {}, ...options });
}

test('an open cluster is refused, also if it was promoted or is empty', () =>
  withPair(async ({ sites, primary, standby }) => {
    await primary.demote();
    await standby.promote(primary);
    const options = { resync: { primaryId: primary.db.clusterId, acceptLoss: true } };
    const refused = { name: 'RefusedError', message: expect.stringContaining('standby demote') };
    const { marker } = standby;
    await expect(standby.follow(primary, options).ended).rejects.toMatchObject(refused);
    await expect(resync(standby, primary, options)).rejects.toMatchObject(refused);
    expect(await standby.follow(primary).ended).toBe('promoted');
    expect([standby.marker, await standby.values()]).toEqual([marker, { a: '1' }]);
    const other = sites.add();
    await expect(resync(other, primary, options)).rejects.toMatchObject({ reason: 'not-standby' });
    await other.db.put('b', '2');
    await expect(resync(other, primary, options)).rejects.toMatchObject(refused);
    expect(other.marker).toBeUndefined();
  }));

test.for([0, 2_000])('a follower with the option ends at a promotion %i ms after its start', (ms) =>
  withPair(async ({ sites, primary, standby, follower }) => {
    await follower.stop();
    await primary.demote();
    const { ended } = standby.follow(primary, { resync: {} });
    await sites.until(() => standby.events.some(({ event }) => event === 'resumed'));
    await sites.sleep(ms);
    await standby.promote(primary);
    expect(await ended).toBe('promoted');
  }),
);

test('a standby that can continue keeps its data and its follower', () =>
  withPair(async ({ primary, standby, follower }) => {
    const { claim } = must(standby.marker, 'a marker');
    const unchanged = { changed: false, sourceClusterId: primary.db.clusterId };
    expect(await resync(standby, primary)).toMatchObject(unchanged);
    await standby.reach(await primary.pointAfter({ b: '2' }));
    expect(await follower.stop()).toBe('aborted');
    await primary.pointAfter({ c: '3' });
    expect(await resync(standby, primary)).toMatchObject(unchanged);
    expect([standby.marker?.claim, standby.marker?.resync]).toEqual([claim, undefined]);
  }));

test('a standby with a gap loads again beside its stopped follower, and only once', () =>
  withPair(async (pair) => {
    const { sites, primary, standby } = pair;
    const id = await makeGap(pair);
    const service = standby.follow(primary);
    await sites.until(() => standby.marker?.problem !== undefined);
    expect(await resync(standby, primary)).toMatchObject({ changed: true, point: { id } });
    await expect(service.ended).rejects.toMatchObject({ reason: 'replaced' });
    expect(await resync(standby, primary)).toMatchObject({ changed: false, point: { id } });
    standby.follow(primary);
    await standby.reach(await primary.pointAfter({ c: '3' }));
    await standby.promote(primary, { acceptLoss: true });
    expect(await standby.values()).toEqual({ b: '2', c: '3' });
  }));

test('a follower that restarts during the verification does not make the command repeat it', () =>
  withPair(async (pair) => {
    const { sites, primary, standby } = pair;
    const id = await makeGap(pair);
    const firstPoint = vi.fn(async () => {
      const claim = standby.marker?.claim;
      standby.follow(primary);
      await sites.until(() => standby.marker?.claim !== claim);
      return id;
    });
    expect(await resync(standby, primary, { firstPoint })).toMatchObject({ changed: true, point: { id } });
    expect(firstPoint).toHaveBeenCalledOnce();
  }));

test.for([true, false])('a follower takes over the load (it finishes: %s)', (finishes) =>
  withPair(async (pair) => {
    const { sites, primary, standby } = pair;
    const id = await makeGap(pair);
    const restart = (): void => {
      const service = standby.follow(primary, {
        onEvent: ({ event }) => event === 'loading' && !finishes && void service.stop(),
      });
    };
    const events: string[] = [];
    const onWait = vi.fn();
    const result = await resync(standby, primary, {
      onWait,
      onEvent({ event }) {
        if (event === 'loading' && !events.includes(event)) restart();
        events.push(event);
      },
    });
    expect(result).toMatchObject({ changed: true, point: { id } });
    expect(events.filter((event) => event === 'emptying')).toHaveLength(1);
    expect(events.includes('point')).toBe(!finishes);
    if (finishes) return standby.reach(await primary.pointAfter({ c: '3' }));
    expect(onWait).toHaveBeenCalled();
    await sites.sleep(100);
    expect(standby.marker?.point?.id).toBe(id);
  }),
);

test('the command can be killed at every step, and repeated', { tags: 'release' }, async () => {
  for (let [step, isFinished] = [1, false]; !isFinished; step++) {
    await withPair(async ({ primary, standby }) => {
      await primary.demote();
      await standby.promote(primary);
      standby.archive();
      const id = await standby.pointAfter({ b: '2' });
      const options = { ...standby.source, resync: { former: primary.store } };
      isFinished = (await primary.killedAt(step, ({ admin }) => resyncStandby(admin, options))) !== undefined;
      expect(await resync(primary, standby, options), `step ${step}`).toMatchObject({ point: { id } });
      await primary.promote(standby, { acceptLoss: true });
      expect(await primary.values(), `step ${step}`).toEqual({ a: '1', b: '2' });
    });
  }
});

test.for([true, false])('a mistaken promotion is undone (it has accepted a write: %s)', (isWritten) =>
  withPair(async ({ primary, standby }) => {
    await standby.promote(primary, { acceptLoss: true });
    if (isWritten) await standby.db.put('mistake', '1');
    await closeCluster(standby.db.admin, {});
    const id = await primary.pointAfter({ b: '2' });
    const named = { primaryId: primary.db.clusterId };
    if (isWritten) {
      await expect(resync(standby, primary, { resync: named })).rejects.toMatchObject({
        reason: 'not-archived',
        message: expect.stringContaining('--accept-loss'),
      });
      expect(standby.marker?.role).toBe('demoted');
    }
    const result = await resync(standby, primary, { resync: { ...named, acceptLoss: isWritten } });
    expect(result).toMatchObject({ changed: true, point: { id } });
    await standby.promote(primary, { acceptLoss: true });
    expect(await standby.values()).toEqual({ a: '1', b: '2' });
  }),
);
