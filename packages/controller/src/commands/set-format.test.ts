import { NewerFormatError } from '@flotilla/base';
import { expect, test } from 'vitest';
import { encodeControllerEntry, type RegisterStoreCommand, type SetFormatCommand } from '../command.ts';
import { Row, rowKey } from '../format.ts';
import { ControllerBench } from '../testing/bench.ts';
import { jsonCodec } from '../testing/json-codec.ts';
import { incarnationName } from './set-format.ts';

function founded(): { bench: ControllerBench; command: SetFormatCommand } {
  const bench = new ControllerBench();
  bench.found(4);
  return {
    bench,
    command: { kind: 'setFormat', format: 2, incarnations: bench.config.stores.map(incarnationName) },
  };
}

function registration(storeId: string): RegisterStoreCommand {
  return { kind: 'registerStore', storeId, incarnation: 'new', address: 'a:1', addressVersion: 9, zone: '' };
}

test('the format is set once, and survives later changes, a reload and the history', () => {
  const { bench, command } = founded();
  const { configNumber } = bench.ok(command);
  expect(bench.ok(command)).toMatchObject({ changed: false, configNumber });
  bench.join({ 1: 's1' });
  bench.reload();
  expect([-1, 0, 1].map((offset) => bench.group.configAt(configNumber + offset)?.format)).toEqual([1, 2, 2]);
});

test('a format 1 entry cannot set the format', () => {
  const { bench, command } = founded();
  const entry = encodeControllerEntry(jsonCodec, command, '', 'a');
  expect(entry[0]).toBe(2);
  entry[0] = 1;
  expect(bench.apply(entry)).toMatchObject({ code: 'bad-request' });
  expect(bench.config.format).toBe(1);
});

test('a registration at format 1 has the released encoding', () => {
  const command = registration('s9');
  const entry = encodeControllerEntry(jsonCodec, { ...command, format: 1 }, '', 'a');
  expect(entry[0]).toBe(1);
  expect(jsonCodec.decode(entry.subarray(9))).toEqual({ request: '', author: 'a', command });
});

test.each(['s9', 's2'])('a new data directory of %s that registers first prevents the change', (storeId) => {
  const { bench, command } = founded();
  bench.ok(registration(storeId));
  expect(bench.run(command)).toMatchObject({
    code: 'format-not-raised',
    message: expect.stringContaining(storeId),
  });
  expect(bench.config.format).toBe(1);
});

test('an open move prevents the change', () => {
  const { bench, command } = founded();
  bench.join({ 1: 's1' });
  expect(bench.run(command)).toMatchObject({ code: 'upgrade-blocked' });
  bench.doneAll();
  expect(bench.ok(command).changed).toBe(true);
});

test('after the change, a store registers only with the new format', () => {
  const { bench, command } = founded();
  bench.ok(command);
  expect(bench.run(registration('s9'))).toMatchObject({ code: 'format-not-raised' });
  expect(bench.ok({ ...registration('s9'), format: 2 }).changed).toBe(true);
});

test('the stored state records its format, and a newer one is not reported as corruption', () => {
  const { bench, command } = founded();
  const key = rowKey(bench.prefix, Row.meta, new Uint8Array(0));
  expect(bench.store.get(key)?.[0]).toBe(2);
  bench.ok(command);
  expect(bench.store.get(key)?.[0]).toBe(3);
  bench.store.put(key, Uint8Array.of(4));
  expect(() => bench.reload()).toThrow(
    expect.objectContaining({ code: 'FLOTILLA_DECODE', cause: expect.any(NewerFormatError) }),
  );
});

test('the stored description of a policy follows the cluster format', () => {
  const { bench, command } = founded();
  const policy = { kind: 'policy', moveBytesPerSecond: 100, movesPerStore: 2 } as const;
  bench.ok({ ...policy, auto: false });
  expect(bench.config.cause).toBe(
    'policy: balancing by load on request; moves up to 100 bytes/s into a store, 2 at a time',
  );
  bench.ok(command);
  bench.ok({ ...policy, auto: true });
  expect(bench.config.cause).toBe(
    'policy: automatic rebalancing on; incoming moves per store: 2 at a time, rate 100 bytes/s',
  );
});
