import { expect, test } from 'vitest';
import { Harness } from '../testing/harness.ts';

test('a redirect emits a retry event, and a first attempt does not', () => {
  const harness = new Harness({ shards: 4 }).warm();
  const key = harness.cluster.keyIn(0);
  harness.events.length = 0;
  harness.write(key);
  harness.time.advance(30);
  expect(harness.events).toEqual([]);
  Object.assign(harness.cluster.shards[0] ?? {}, { owner: 2, epoch: 2 });
  harness.write(key);
  harness.time.advance(30);
  expect(harness.events).toContainEqual({ event: 'retry', shard: 0, gid: 2, reason: 'route' });
});

test('connects and disconnects emit events', () => {
  const harness = new Harness({ groups: [1] }).warm();
  const address = 's1.test:1';
  expect(harness.events).toContainEqual({ event: 'connected', address, storeId: 's1' });
  harness.cluster.store('s1').stop();
  harness.time.advance(30);
  expect(harness.events).toContainEqual({ event: 'disconnected', address, reason: expect.any(String) });
});

test('a config emits one event, however many stores send it', () => {
  const harness = new Harness({ shards: 4 }).warm();
  const configEvents = harness.events.filter(({ event }) => event === 'config');
  expect(configEvents).toEqual([{ event: 'config', number: harness.core.routes.config?.number }]);
});
