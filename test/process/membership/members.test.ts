// @module-tag release
import { Prng } from '@flotilla/base';
import { connect, type Db, RefusedError } from '@flotilla/client';
import type { ClusterConfig } from '@flotilla/wire';
import { afterAll, expect, test } from 'vitest';
import { Appenders } from '../../support/process/appenders.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll, flotilla } from '../../support/process/running.ts';
import { health, pause, until } from '../../support/process/waits.ts';
import { firstSeed as seed, sizeOf } from '../../support/seeds.ts';

// No acknowledged write is lost, duplicated or reordered when stores crash during membership changes.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

const keys = Array.from({ length: 32 }, (_, at) => `append/${at}`);
/** Each round is a replacement or drain with one crash. `npm run test:long` runs more rounds. */
const rounds = sizeOf('members');

function groupsOf({ controller, groups }: ClusterConfig): ClusterConfig['groups'] {
  return [controller, ...groups];
}

/** Waits until no membership change is in progress and the store `empty` has no replicas. */
function waitForStableMembership(db: Db, empty?: string): Promise<ClusterConfig> {
  return until(
    'the end of all changes of members',
    async () => {
      const config = await db.admin.config();
      const isStable = groupsOf(config).every(
        ({ change, replicas }) => change === undefined && replicas.every((place) => place.storeId !== empty),
      );
      return isStable ? config : undefined;
    },
    60_000,
  );
}

/** Requests a random replica replacement, retrying until the controller accepts one. */
function replaceRandomReplica(db: Db, random: Prng, ids: readonly string[]): Promise<true> {
  return until('a replacement', async () => {
    const all = groupsOf(await db.admin.config());
    const { gid, replicas } = all[random.below(all.length)] as (typeof all)[number];
    const members = replicas.map((place) => place.storeId);
    const free = ids.filter((id) => !members.includes(id));
    const places = {
      from: members[random.below(members.length)] as string,
      to: free[random.below(free.length)] as string,
    };
    try {
      await db.admin.replace(gid, places);
      return true;
    } catch (error) {
      if (error instanceof RefusedError) return undefined;
      throw error;
    }
  });
}

test(`membership changes lose no writes while stores are killed (${rounds} rounds, seed ${seed})`, {
  timeout: 60_000 + rounds * 60_000,
}, async () => {
  const random = new Prng(seed);
  const cluster = await Cluster.start({ standalone: 2 });
  const { ids } = cluster;
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  const appenders = new Appenders(db, { writers: 8, keys });
  await appenders.more(200);
  for (let round = 0; round < rounds; round++) {
    const drained = round % 2 === 1 ? (ids[random.below(ids.length)] as string) : undefined;
    if (drained === undefined) await replaceRandomReplica(db, random, ids);
    else await db.admin.drain(drained);
    // This delay only randomizes the time of the crash.
    await pause(random.below(500));
    const victim = ids[random.below(ids.length)] as string;
    await cluster.kill(victim);
    await appenders.more(100);
    await cluster.revive(victim);
    await waitForStableMembership(db, drained);
    if (drained !== undefined) await db.admin.undrain(drained);
    await appenders.more(100);
  }
  await appenders.stop();
  expect(await appenders.check()).toEqual([]);
  expect([...appenders.refusals]).toEqual([]);
  for (const { gid, replicas } of groupsOf(await db.admin.config())) {
    expect([gid, new Set(replicas.map((place) => place.storeId)).size]).toEqual([gid, 3]);
  }
});

test('replace and drain report progress, wait for completion and reject impossible requests', async () => {
  const cluster = await Cluster.start({ standalone: 1 });
  const replaced = await cluster.run(['replace', '1', '--from', 's1', '--to', 's4']);
  expect(replaced.code).toBe(0);
  // Only a slow replacement reports its progress.
  expect(replaced.err).toMatch(/^((\d+ %|group 1 {2}s1 -> s4) .*\n?)*$/);
  expect(replaced.out).toMatch(/^group 1 replaces s1 by s4; it serves all the time\n/);
  expect(replaced.out).toMatch(/\ngroup 1 runs on s2, s3, s4$/);
  const plan = await cluster.run(['drain', 's2', '--plan']);
  expect(plan.out).toMatch(/^plan: store s2 drains: the controller group goes to s4, group 1 goes to s1/);
  const drained = await cluster.run(['drain', 's2', '--json']);
  const lines = drained.out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as object);
  expect(drained.code).toBe(0);
  expect(lines[0]).toMatchObject({ changed: true, replicas: [{ gid: 0, from: 's2', to: 's4' }, {}, {}] });
  expect(lines.at(-1)).toEqual({ store: 's2', replicas: 0 });
  const refused = await cluster.run(['drain', 's1']);
  expect([refused.code, refused.out]).toEqual([1, '']);
  expect(refused.err).toMatch(/^error: store s1 cannot drain: .* need 3 stores, and only 2 would be left/);
  expect((await cluster.run(['drain', 's2', '--undo'])).out).toMatch(/^store s2 stays/);
  expect((await cluster.run(['forget', 's2'])).err).toMatch(/^error: store s2 is still connected: stop it/);
  await cluster.terminate('s2');
  expect(await cluster.run(['put', 'a', 'b'])).toMatchObject({ code: 0 });
  const forgotten = await flotilla(['forget', 's2', '--endpoints', cluster.endpoints.join(',')]);
  expect(forgotten.out).toMatch(/^store s2 is forgotten/);
  expect(await health(cluster, 'Healthy')).toMatch(/^Healthy: 3 stores up/);
  expect((await cluster.run(['status'])).out).not.toMatch(/\bs2\b/);
});
