import { utf8Decode } from '@flotilla/base';
import { Status, sessionLimits, writeWait } from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { Action } from '../../testing/fake-store.ts';
import { Harness } from '../../testing/harness.ts';

// Writes throttled during a move: why they keep their sequence numbers, and the cost (docs/internals/sharding.md).

const THROTTLED: Action = { result: (out) => writeWait(out, Status.throttled, 100) };

test('a throttled write is applied once even if a duplicate of its frame is admitted', () => {
  const harness = new Harness({ shards: 1, stores: ['s1'], groups: [1] }).warm();
  const store = harness.cluster.store('s1');
  const receive = store.onMessage.bind(store);
  let redeliver: (() => void) | undefined;
  store.onMessage = (end, bytes) => {
    redeliver ??= () => receive(end, bytes);
    receive(end, bytes);
  };
  store.script = () => THROTTLED;
  const write = harness.append('a', 'x');
  harness.time.advance(50);
  store.script = () => 'serve';
  redeliver?.();
  harness.time.advance(1_000);
  expect(write.end).toBe('ok');
  expect(harness.cluster.writes.length).toBe(3);
  const records = [...(harness.cluster.shards[0]?.records.values() ?? [])];
  expect(records.map(({ value }) => utf8Decode(value))).toEqual(['x']);
});

test('while one shard stays throttled, other shards get about one session window of writes per second', () => {
  const harness = new Harness({ shards: 2, stores: ['s1'], groups: [1, 2] }).warm();
  const [slow, fast] = [harness.cluster.keyIn(0), harness.cluster.keyIn(1)];
  harness.cluster.store('s1').script = (seen) => (seen.gid === 1 ? THROTTLED : 'serve');
  let written = 0;
  const write = (): void => {
    harness.write(fast).onSettled = () => {
      written++;
      write();
    };
  };
  for (let caller = 0; caller < 128; caller++) write();
  harness.time.advance(200);
  const freePerSecond = written * 5;
  written = 0;
  for (let ms = 0; ms < 5_000; ms += 10) {
    harness.write(slow);
    harness.time.advance(10);
  }
  const throttledPerSecond = written / 5;
  expect(freePerSecond).toBeGreaterThan(5 * sessionLimits.window);
  expect(throttledPerSecond).toBeGreaterThan(sessionLimits.window);
  expect(throttledPerSecond).toBeLessThan(2 * sessionLimits.window);
});
