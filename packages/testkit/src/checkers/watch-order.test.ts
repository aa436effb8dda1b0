import { expect, test } from 'vitest';
import { type AppliedChange, WatchOrder } from './watch-order.ts';

/** Three changes of shard 0 while a watch starts. `a` ends up in shard 0, and `b` in shard 1. */
function started() {
  const history = new Map<number, AppliedChange[]>();
  const watch = new WatchOrder('the watch', history, () => true);
  const changes = ['a', 'b', 'b'].map((key, order) => {
    return { shard: 0, generation: 1, key, value: `${order}`, version: order + 1, createVersion: 1, order };
  });
  history.set(0, changes.slice(0, 1)).set(1, changes.slice(1));
  watch.ready();
  const deliver = (order: number): void => {
    const change = changes[order] as AppliedChange;
    const shard = change.key === 'a' ? 0 : 1;
    watch.delivered({ ...change, shard, revision: change.version }, shard);
  };
  return { watch, deliver };
}

test.each([[[]], [[2]], [[1, 2]], [[0, 1, 2]], [[1, 2, 0]]])('a watch may deliver %j', (orders) => {
  const { watch, deliver } = started();
  orders.forEach(deliver);
  expect(watch.isCurrent).toBe(true);
});

test.each([
  [[0, 2], 'the next change is b=1'],
  [[2, 0], 'delivered a=0, but not b=1'],
])('both halves of a shard have the same start, so %j has a gap', (orders, message) => {
  expect(() => orders.forEach(started().deliver)).toThrow(message);
});

test('a watch that delivered a change of one half owes the later ones of the other', () => {
  const { watch, deliver } = started();
  deliver(0);
  expect(watch.isCurrent).toBe(false);
});

test('a watch must not skip the change of another key in the same range', () => {
  const history = new Map<number, AppliedChange[]>();
  const watch = new WatchOrder('the watch', history, () => true);
  const first = { shard: 0, generation: 1, key: 'a', value: 'x', version: 1, createVersion: 1, order: 0 };
  const second = { ...first, key: 'b', version: 2, order: 1 };
  history.set(0, [first]).set(1, [second]);
  expect(() => watch.delivered({ ...second, revision: 2 }, 1, [0])).toThrow('before a=x');
});
