import { afterEach, expect, test, vi } from 'vitest';
import { planLines } from '../../../packages/cli/src/recovery/succession/text.ts';
import { withPair } from '../../support/store/standby-rig.ts';

const DAY_MS = 86_400_000;

afterEach(() => vi.restoreAllMocks());

test.for(['primary', 'standby'] as const)(
  'the status finds a stopped archiver and a stopped follower after the clock of the %s was ahead',
  (name) =>
    withPair(async (pair) => {
      const { sites, primary, standby, archiver, follower } = pair;
      const status = async () => (await standby.db.admin.status()).standby;
      for (const ms of [DAY_MS, -DAY_MS]) {
        for (const store of pair[name].cluster.stores) store.stepClock(ms);
        await sites.sleep(1_000);
        await primary.connect().put('a', `${ms}`);
        await sites.sleep(10_000);
      }
      expect(await status()).toMatchObject({ state: 'following' });
      await archiver.stop();
      await sites.sleep(65_000);
      expect(await status()).toMatchObject({ state: 'no-points' });
      expect((await status())?.lagMs).toBeGreaterThan(60_000);
      expect(planLines(await standby.plan(primary), Date.now())[2]).toContain(
        name === 'primary' ? 'age unknown' : 'ago',
      );
      await follower.stop();
      await sites.sleep(35_000);
      expect(await status()).toMatchObject({ state: 'no-follower' });
    }),
);
