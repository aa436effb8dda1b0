import { Prng } from '@flotilla/base';
import { expect, test } from 'vitest';
import { testCluster } from './test-cluster.ts';

const keyOf = (number: number): string => `k${1_000 + number}`;

test.each([1, 2])('scans agree with a model through writes, moves and faults (seed %i)', async (seed) => {
  using cluster = testCluster({ seed });
  const db = cluster.client({ timeout: 60_000 });
  const random = new Prng(seed);
  const model = new Map(Array.from({ length: 300 }, (_, at) => [keyOf(2 * at), 'first']));
  await cluster.run(
    async () => {
      await db.putMany([...model]);
      const storm = cluster.storm(3_000);
      const moves: Promise<unknown>[] = [];
      for (let round = 0; round < 60; round++) {
        const [written, deleted] = [keyOf(random.below(600)), keyOf(random.below(600))];
        await db.put(written, `${round}`);
        await db.delete(deleted);
        model.set(written, `${round}`).delete(deleted);
        if (round % 6 === 0) moves.push(db.admin.move(round / 6, 1 + random.below(2)));
        const [from, to] = [keyOf(random.below(300)), keyOf(200 + random.below(400))];
        const [reverse, limit] = [random.chance(0.5), 1 + random.below(200)];
        const read = random.chance(0.3) ? 'follower' : 'linearizable';
        const found = await Array.fromAsync(db.scan({ from, to, reverse, limit, read }));
        const inside = [...model].filter(([key]) => key >= from && key < to).sort();
        expect(found.map((record) => [record.key, record.text()])).toEqual(
          (reverse ? inside.reverse() : inside).slice(0, limit),
        );
        await cluster.advance(random.below(60));
      }
      await Promise.all([storm, ...moves]);
    },
    { withinMs: 300_000 },
  );
  cluster.check();
});
