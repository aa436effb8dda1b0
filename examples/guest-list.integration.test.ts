import { type TestCluster, testCluster } from '@flotilla/testkit';
import { expect, test } from 'vitest';
import { invite, inviteCarelessly } from './guest-list.ts';

// Finds a race with the simulator. The scenario runs with several seeds, each with different network, disk
// and arrival delays. A seed that fails does so every time.

const SEATS = 6;
const SEEDS = [1, 2, 3, 4, 5];

type Invite = typeof invite;

/**
 * Eight guests arrive at two doors while a store restarts. Returns who was promised a seat and who has one.
 */
async function evening(cluster: TestCluster, ask: Invite): Promise<{ promised: string[]; seated: string[] }> {
  return cluster.run(async () => {
    const promised: string[] = [];
    const door = async (name: string): Promise<void> => {
      const db = cluster.client({ name });
      for (let number = 1; number <= 4; number++) {
        await cluster.advance(40 * cluster.random());
        const guest = `${name} ${number}`;
        if (await ask(db, 'opening', guest, SEATS)) promised.push(guest);
      }
    };
    const doors = [door('north'), door('south')];
    cluster.restart('s2');
    await Promise.all(doors);
    const list = await cluster.client().json<string[]>('guests/').get('opening');
    return { promised, seated: list?.value ?? [] };
  });
}

test('the unconditional write loses updates, and the failing seed reproduces it', async () => {
  const failing: number[] = [];
  for (const seed of SEEDS) {
    using cluster = testCluster({ seed });
    const { promised, seated } = await evening(cluster, inviteCarelessly);
    if (promised.length !== seated.length) failing.push(seed);
    // The bug is in the application; the cluster's checks pass.
    cluster.check();
  }
  expect(failing.length).toBeGreaterThan(0);

  const [seed = 0] = failing;
  using once = testCluster({ seed });
  using again = testCluster({ seed });
  expect(await evening(again, inviteCarelessly)).toEqual(await evening(once, inviteCarelessly));
  expect(again.hash).toBe(once.hash);
});

test('the conditional write loses no update with any seed', async () => {
  for (const seed of SEEDS) {
    using cluster = testCluster({ seed });
    const { promised, seated } = await evening(cluster, invite);
    expect([seed, seated.toSorted()]).toEqual([seed, promised.toSorted()]);
    expect(seated).toHaveLength(SEATS);
    cluster.check();
  }
});
