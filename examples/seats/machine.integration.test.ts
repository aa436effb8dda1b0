import { testRaft } from '@flotilla/testkit';
import type { State, VersionedContext } from 'flotilla/raft';
import { expect, test } from 'vitest';
import { apply, applyVersion, type Command, OUTBOX, oldestEvents, type Value } from './machine.ts';

test.each([1, 2, 3])('a seat is sold once, through crashes and partitions (seed %i)', async (seed) => {
  using cluster = testRaft({ applyVersion, apply }, { seed });
  const owners = new Map<string, string>();

  async function customer(user: string): Promise<void> {
    for (let row = 1; row <= 20;) {
      const seat = `${row}F`;
      await cluster.advance(500 * cluster.random());
      // The node may be down or cut off. Booking again is safe.
      const result = await cluster
        .node()
        .propose({ type: 'book', seat, user })
        .catch(() => undefined);
      if (result === undefined) continue;
      if (result.status === 'booked') {
        expect(owners.get(seat)).toBeUndefined();
        owners.set(seat, user);
      }
      row++;
    }
  }

  await cluster.run(() => Promise.all([cluster.storm(5_000), ...['ada', 'alan', 'grace'].map(customer)]));
  await cluster.check();
  const stored = await cluster.run(() => cluster.node().read((state) => state.scan({ end: OUTBOX })));
  expect(stored).toHaveLength(20);
  expect(new Map(stored.map(([seat, { user }]) => [seat, user]))).toEqual(owners);
  const events = await cluster.run(() => cluster.node().read((state) => oldestEvents(state, 100)));
  expect(events.map(({ seat, user }) => [seat, user]).sort()).toEqual([...owners].sort());
});

test('the simulator finds a Math.random() in apply', async () => {
  const withRandomReferences = (state: State<Value>, command: Command, context: VersionedContext) =>
    apply(state, command, { ...context, index: Math.random() });
  using cluster = testRaft({ applyVersion, apply: withRandomReferences });
  const book = async (): Promise<void> => {
    await cluster.run(() => cluster.node().propose({ type: 'book', seat: '12F', user: 'ada' }));
    await cluster.check();
  };
  await expect(book()).rejects.toThrow(/^determinism: n\d and n\d applied command 1 differently \(seed 1,/);
});
