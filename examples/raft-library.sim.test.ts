import { testRaft } from '@flotilla/testkit';
import { expect, test } from 'vitest';

// The test in docs/guide/raft-library.md.

test.each([1, 2, 3])('a counter never loses an increment (seed %i)', async (seed) => {
  const counter = {
    initial: () => ({ count: 0 }),
    apply: (state: { count: number }, step: number) => (state.count += step),
  };
  using cluster = testRaft(counter, { seed, nodes: 3 });
  let last = 0;
  await cluster.run(async () => {
    const storm = cluster.storm(5_000);
    for (let call = 0; call < 50; call++) {
      const node = cluster.node(); // a random one, which may be down
      const count = await node.propose(1, { timeoutMs: 500 }).catch(() => undefined);
      if (count !== undefined) expect(count).toBeGreaterThan(last);
      last = count ?? last;
      await cluster.advance(200);
    }
    await storm;
  });
  await cluster.check(); // all nodes reach the same state
  expect(last).toBeGreaterThan(0);
});
