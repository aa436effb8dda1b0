import { testCluster } from '@flotilla/testkit';
import { afterEach, expect, test, vi } from 'vitest';
import { scaleHints } from '../../../packages/cli/src/cluster/scale/advice.ts';
import { noGroups } from '../../../packages/client/src/admin/backup/restore-target.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

afterEach(() => vi.restoreAllMocks());

const THREE = ['s1', 's2', 's3'];
const SIX = [...THREE, 's4', 's5', 's6'];

test('a cluster keeps to the fewest groups from three stores to six and back, until it chooses otherwise', async () => {
  using cluster = testCluster({ stores: 6, groups: 1, shards: 6 });
  const { admin } = cluster.client();
  const groupsAfter = async (options: Parameters<typeof admin.scale>[0]): Promise<number> => {
    await admin.scale(options);
    return (await admin.config()).groups.length;
  };
  await cluster.run(async () => {
    expect(await groupsAfter({ stores: THREE, fewestGroups: true })).toBe(1);
    expect(await groupsAfter({ stores: SIX })).toBe(2);
    expect(await groupsAfter({ stores: THREE })).toBe(1);
    // A number applies to one run.
    expect(await groupsAfter({ groups: 2 })).toBe(2);
    expect(await admin.scale({ plan: true })).toMatchObject({ groups: 1 });
    expect(await groupsAfter({ fewestGroups: false })).toBe(3);
    expect(await admin.scale({ stores: SIX, plan: true })).toMatchObject({ groups: 6 });
  });
});

test('a dry run and a refused run record no choice, and an interrupted run does', async () => {
  using cluster = testCluster({ stores: 3, groups: 3, shards: 6 });
  const { admin } = cluster.client();
  await cluster.run(async () => {
    expect(await admin.scale({ fewestGroups: true, plan: true })).toMatchObject({ groups: 1 });
    await expect(admin.scale({ fewestGroups: true, without: ['s3'] })).rejects.toMatchObject({
      reason: 'too-few-stores',
    });
    expect((await admin.config()).policy).not.toHaveProperty('fewestGroups');
    const stop = new AbortController();
    const scaling = admin.scale({ fewestGroups: true, signal: stop.signal, onProgress: () => stop.abort() });
    await expect(scaling).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
    expect(await admin.scale()).toMatchObject({ groups: 1 });
  });
});

test('a run fails if another client changes the choice', async () => {
  using cluster = testCluster({ stores: 3, groups: 1, shards: 6 });
  const { admin } = cluster.client();
  await cluster.run(async () => {
    await admin.scale({ fewestGroups: true });
    let other: Promise<unknown> | undefined;
    const onStep = (): void => {
      other ??= admin.policy({ fewestGroups: true });
    };
    await expect(admin.scale({ fewestGroups: false, onStep })).rejects.toMatchObject({
      reason: 'scale-conflict',
      message: expect.stringContaining('changed the choice'),
    });
    await other;
    await admin.scale();
    expect(await admin.config()).toMatchObject({ groups: [{}], policy: { fewestGroups: true } });
  });
});

test.each([
  [4, false, 'store s4 holds no data: run flotilla scale'],
  [6, true, 'stores s4, s5 and s6 hold no data: run flotilla scale'],
  [
    4,
    true,
    'store s4 holds no data and serves as a spare; scale would raise the number of groups from 1 to 4, ' +
      'so more commits would cross groups: run flotilla scale --plan',
  ],
])('the advice for one group on %i stores, with fewestGroups %s', async (stores, fewestGroups, hint) => {
  using cluster = testCluster({ stores, groups: 1, shards: 6 });
  const db = cluster.client();
  await cluster.run(async () => {
    if (fewestGroups) await db.admin.policy({ fewestGroups });
    expect(await scaleHints(db)).toEqual([`note: ${hint}`]);
  });
});

test('a cluster without groups gets the command that creates them', async () => {
  const cluster = new ClusterFixture();
  const command = 'flotilla scale --groups fewest';
  await cluster.bootstrap().drive(async () => {
    const { admin } = await cluster.connect();
    expect((await admin.status()).problems).toMatchObject([{ command }]);
    expect(noGroups().message).toContain(`\`${command}\``);
  });
});
