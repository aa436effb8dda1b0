import { Prng } from '@flotilla/base';
import { expect, test } from 'vitest';
import { RenewalOrder } from './renewal-order.ts';

test('an order of renewals behaves like a map, while it grows and shrinks', () => {
  const random = new Prng(1);
  const order = new RenewalOrder<{ renewedRevision: number }>();
  const model = new Map<number, { renewedRevision: number }>();
  for (let revision = 1; revision < 600; revision++) {
    const asked = random.chance(0.5) ? random.below(revision) : ([...model.keys()][random.below(3)] ?? 0);
    expect(order.get(asked)).toBe(model.get(asked));
    order.delete(model.get(asked) ?? { renewedRevision: asked });
    model.delete(asked);
    if (random.chance(revision < 300 ? 0.9 : 0.2)) {
      const feed = { renewedRevision: revision };
      order.add(feed);
      model.set(revision, feed);
    }
    expect([order.size, order.oldest, [...order]]).toEqual([
      model.size,
      model.values().next().value,
      [...model.values()],
    ]);
  }
});
