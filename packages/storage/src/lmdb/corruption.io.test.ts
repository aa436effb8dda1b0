import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptionError, must } from '@flotilla/base';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  changeValues,
  flipped as flip,
  openState,
  type TemporaryDirectory,
  temporaryDirectory,
} from './test-harness.ts';

let directory: TemporaryDirectory;
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(() => directory.remove());

function tamper(name: string, table: string, change: Parameters<typeof changeValues>[2]): Promise<void> {
  return changeValues(join(directory.path, name), table, change);
}

describe('state', () => {
  const key = (at: number): Uint8Array => new Uint8Array([1, at]);

  async function fillState(): Promise<void> {
    const store = openState(directory.path);
    for (let at = 0; at < 5; at++) store.put(key(at), new Uint8Array(30).fill(at));
    await new Promise<unknown>((resolve) => store.commit(resolve));
    await store.close();
  }

  test('a flipped bit in a value fails only the reads of its key', async () => {
    await fillState();
    for (let bit = 0; bit < 34 * 8; bit += 13) {
      await tamper('state', 'records', (value, at) => (at === 2 ? flip(value, bit) : value));
      const store = openState(directory.path);
      expect(() => store.get(key(2))).toThrow(CorruptionError);
      expect(store.get(key(1))).toEqual(new Uint8Array(30).fill(1));
      const seen: number[] = [];
      const visit = (found: Uint8Array): boolean => seen.push(found[1] as number) > 0;
      expect(() => store.scan(key(0), undefined, visit)).toThrow(CorruptionError);
      expect(seen).toEqual([0, 1]);
      const snapshot = store.snapshot();
      expect(() => snapshot?.get(key(2))).toThrow(CorruptionError);
      snapshot?.close();
      // An overwrite makes the key readable, even before it is durable.
      store.put(key(2), new Uint8Array([7]));
      expect(store.get(key(2))).toEqual(new Uint8Array([7]));
      expect(() => store.scan(key(0), undefined, visit)).not.toThrow();
      await store.close();
      await tamper('state', 'records', (value, at) => (at === 2 ? flip(value, bit) : value));
    }
  });

  test('a corrupt page fails reads of its keys, but not of distant keys', async () => {
    const wide = (at: number): Uint8Array => Uint8Array.of(1, at >> 8, at & 255, 2, 3, 4);
    const filled = openState(directory.path);
    for (let at = 0; at < 1_000; at++) filled.put(wide(at), new Uint8Array(100).fill(at));
    await new Promise<unknown>((resolve) => filled.commit(resolve));
    await filled.close();
    const path = join(directory.path, 'state', 'data.mdb');
    const bytes = readFileSync(path);
    const key = bytes.lastIndexOf(wide(500));
    // Marks the leaf as an overflow page.
    bytes.writeUInt16LE(4, key - (key % 4096) + 18);
    writeFileSync(path, bytes);

    const store = openState(directory.path);
    for (const read of [
      () => store.get(wide(500)),
      () => store.scan(wide(500), wide(501), () => true),
      () => {
        const snapshot = must(store.snapshot(), 'a snapshot');
        try {
          snapshot.get(wide(500));
        } finally {
          snapshot.close();
        }
      },
    ]) {
      expect(read).toThrow(CorruptionError);
      expect(store.get(wide(3))).toEqual(new Uint8Array(100).fill(3));
    }
    await store.close();
  });

  test('misplaced and truncated values are detected', async () => {
    await fillState();
    const values: Uint8Array[] = [];
    await tamper('state', 'records', (value) => {
      values.push(value);
      return value;
    });
    await tamper('state', 'records', (value, at) =>
      at === 1 ? values[3] : at === 2 ? value.slice(0, 3) : at === 3 ? value.slice(0, 20) : value,
    );
    const store = openState(directory.path);
    for (const at of [1, 2, 3]) expect(() => store.get(key(at))).toThrow(/0101|0102|0103/);
    expect(store.get(key(4))).toEqual(new Uint8Array(30).fill(4));
    await store.close();
  });
});
