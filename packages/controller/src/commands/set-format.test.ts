import { NewerFormatError } from '@flotilla/base';
import { entryFormats } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Row, rowKey } from '../format.ts';
import type { RegisterStoreCommand } from '../membership/stores.ts';
import { ControllerHarness } from '../testing/harness.ts';
import { jsonCodec } from '../testing/json-codec.ts';
import { encodeControllerEntry } from './command.ts';
import { incarnationName, type SetFormatCommand } from './set-format.ts';

function bootstrapped(): { harness: ControllerHarness; command: SetFormatCommand } {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  return {
    harness,
    command: { kind: 'setFormat', format: 2, incarnations: harness.config.stores.map(incarnationName) },
  };
}

function registration(storeId: string): RegisterStoreCommand {
  return { kind: 'registerStore', storeId, incarnation: 'new', address: 'a:1', addressVersion: 9, zone: '' };
}

test('the format is set once, and survives later changes, a reload and the history', () => {
  const { harness, command } = bootstrapped();
  const { configNumber } = harness.ok(command);
  expect(harness.ok(command)).toMatchObject({ changed: false, configNumber });
  harness.join({ 1: 's1' });
  harness.reload();
  expect([-1, 0, 1].map((offset) => harness.group.configAt(configNumber + offset)?.format)).toEqual([
    1, 2, 2,
  ]);
});

test('a format 1 entry cannot set the format', () => {
  const { harness, command } = bootstrapped();
  const entry = encodeControllerEntry(jsonCodec, command, '', 'a');
  expect(entry[0]).toBe(2);
  entry[0] = 1;
  expect(harness.apply(entry)).toMatchObject({ code: 'bad-request' });
  expect(harness.config.format).toBe(1);
});

test('a registration at format 1 has the released encoding', () => {
  const command = registration('s9');
  const entry = encodeControllerEntry(jsonCodec, { ...command, format: 1 }, '', 'a');
  expect(entry[0]).toBe(1);
  expect(jsonCodec.decode(entry.subarray(9))).toEqual({ request: '', author: 'a', command });
});

test.each(['s9', 's2'])('a new data directory of %s that registers first prevents the change', (storeId) => {
  const { harness, command } = bootstrapped();
  harness.ok(registration(storeId));
  expect(harness.run(command)).toMatchObject({
    code: 'format-not-raised',
    message: expect.stringContaining(storeId),
  });
  expect(harness.config.format).toBe(1);
});

test('an open move prevents the change', () => {
  const { harness, command } = bootstrapped();
  harness.join({ 1: 's1' });
  expect(harness.run(command)).toMatchObject({ code: 'upgrade-blocked' });
  harness.doneAll();
  expect(harness.ok(command).changed).toBe(true);
});

test('after the change, a store registers only with the new format', () => {
  const { harness, command } = bootstrapped();
  harness.ok(command);
  expect(harness.run(registration('s9'))).toMatchObject({ code: 'format-not-raised' });
  expect(harness.ok({ ...registration('s9'), format: 2 }).changed).toBe(true);
});

test('the stored state records its format, and a newer one is not reported as corruption', () => {
  const { harness, command } = bootstrapped();
  const key = rowKey(harness.prefix, Row.meta, new Uint8Array(0));
  expect(harness.store.get(key)?.[0]).toBe(2);
  harness.ok(command);
  expect(harness.store.get(key)?.[0]).toBe(3);
  harness.store.put(key, Uint8Array.of(entryFormats.max + 2));
  expect(() => harness.reload()).toThrow(
    expect.objectContaining({ code: 'FLOTILLA_DECODE', cause: expect.any(NewerFormatError) }),
  );
});

test('the stored description of a policy follows the cluster format', () => {
  const { harness, command } = bootstrapped();
  const policy = { kind: 'policy', moveBytesPerSecond: 100, movesPerStore: 2 } as const;
  harness.ok({ ...policy, auto: false });
  expect(harness.config.cause).toBe(
    'policy: balancing by load on request; moves up to 100 bytes/s into a store, 2 at a time',
  );
  harness.ok(command);
  harness.ok({ ...policy, auto: true });
  expect(harness.config.cause).toBe(
    'policy: automatic rebalancing on; incoming moves per store: 2 at a time, rate 100 bytes/s',
  );
});
