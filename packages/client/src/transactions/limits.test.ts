import { expect, test } from 'vitest';
import { FacadeHarness } from '../testing/facade-harness.ts';
import type { Tx } from './types.ts';

const LARGE = new Uint8Array(1_000_000);
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${at}`);

test.each<[string, number, (tx: Tx, key: string) => void]>([
  ['10001 writes', 10_000, (tx, key) => tx.delete(key)],
  ['10001 writes', 10_000, (tx) => tx.append('k', '')],
  ['10001 reads and checks', 10_000, (tx, key) => tx.check({ key, version: 0 })],
  ['(limit 2', 2, (tx, key) => tx.put(key, LARGE)],
  ['(limit 2', 2, (tx, key) => tx.check({ key, value: LARGE })],
  ['101 increments with results', 100, (tx, key) => tx.increment(key)],
])('the call that passes a limit throws "%s", and so does the commit', async (problem, allowed, call) => {
  const harness = new FacadeHarness();
  await using db = await harness.connect();
  const tx = db.begin({ results: true });
  for (const key of keysOf(allowed)) call(tx, key);
  expect(() => call(tx, 'last')).toThrow(problem);
  await expect(harness.run(tx.commit())).rejects.toThrow(problem);
});

test('a replaced write does not count', async () => {
  await using db = await new FacadeHarness().connect();
  const tx = db.begin();
  for (const _ of keysOf(3)) tx.put('a', LARGE);
  tx.put('b', LARGE);
  expect(() => tx.put('c', LARGE)).toThrow('(limit 2');
});

test('too many reads are not sent, and fail a transaction whose body catches the error', async () => {
  const harness = new FacadeHarness();
  await using db = await harness.connect();
  const body = (tx: Tx) => tx.getMany(keysOf(10_001)).catch(() => {});
  await expect(harness.run(db.transaction(body))).rejects.toThrow('10001 reads and checks');
});
