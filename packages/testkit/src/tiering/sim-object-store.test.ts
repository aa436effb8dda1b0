import { Prng, VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { EventLog } from '../world/event-log.ts';
import { SimObjectStore } from './sim-object-store.ts';

test('a corrupt read does not undo a corrupt upload', () => {
  const time = new VirtualTime();
  const objects = new SimObjectStore(time, new Prng(1), new EventLog(() => 0));
  objects.faults = { 'objects-corrupt': 1 };
  const store = objects.of('s1');
  const name = `cluster/values/${'0'.repeat(32)}`;
  const results: unknown[] = [];
  store.put(name, Uint8Array.of(0), () => store.read(name, 0, 1, (result) => results.push(result)));
  time.advance(1_000);
  expect(results).toEqual([{ ok: true, value: Uint8Array.of(3) }]);
});
