import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptionError, EMPTY_BYTES, must, Writer, Xxh64 } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { PAGE_HEADER_BYTES } from '../../btree/page.ts';
import { openStoppedState } from '../../datadir/stopped-directory.ts';
import { COMMIT_KEY, putCommit } from '../../lmdb/commit-record.ts';
import { LmdbEnvironment } from '../../lmdb/environment.ts';
import {
  changeValues,
  flipped,
  realTimers,
  type TemporaryDirectory,
  temporaryDirectory,
} from '../../lmdb/test-harness.ts';
import { readOnlyStore } from '../../memtable/read-only-store.ts';
import { encodeState } from '../../testing/lmdb/values.ts';
import { SUM_BYTES } from './state-format.ts';
import { StoredLmdbState } from './stored-state.ts';

const PAGE = 4_096;
const hasher = new Xxh64();

let directory: TemporaryDirectory;
let path: string;
beforeEach(() => {
  directory = temporaryDirectory();
  path = join(directory.path, 'state');
});
afterEach(() => directory.remove());

/** Each key belongs to a replica of its own. */
const keyOf = (at: number): Uint8Array => Uint8Array.of(1, at >> 8, at, ...new Uint8Array(14).fill(2));
const bytesOf = (length: number, salt = 0): Uint8Array => Uint8Array.from({ length }, (_, at) => at + salt);
const text = (value: Uint8Array | undefined): string => must(value, 'a value').toHex();

async function withEnvironment<T>(use: (environment: LmdbEnvironment) => Promise<T> | T): Promise<T> {
  const environment = new LmdbEnvironment(path, PAGE);
  try {
    return await use(environment);
  } finally {
    await environment.close();
  }
}

function read(see: (view: StateView, stored: StoredLmdbState) => void): Promise<void> {
  return withEnvironment((environment) => {
    const stored = new StoredLmdbState(environment.pages(), hasher);
    see(readOnlyStore(stored, realTimers), stored);
  });
}

/** Stores each value under `keyOf` its index, and splits it where the released versions did. */
function write(values: readonly Uint8Array[]): Promise<number> {
  return withEnvironment(async (environment) => {
    const [meta, records, tails] = [
      environment.table('meta'),
      environment.table('records'),
      environment.table('tails'),
    ];
    await environment.batch(() => {
      putCommit(meta, 1);
      for (const [at, value] of values.entries()) {
        const stored = encodeState(hasher, keyOf(at), value);
        const pages = Math.floor((PAGE_HEADER_BYTES + stored.length) / PAGE);
        const tailBytes = (PAGE_HEADER_BYTES + stored.length) % PAGE;
        const isSplit = pages >= 1 && pages <= 4 && tailBytes > 0 && tailBytes <= PAGE / 4;
        records.put(keyOf(at), isSplit ? stored.subarray(0, -tailBytes) : stored);
        if (isSplit) tails.put(keyOf(at), stored.subarray(-tailBytes));
      }
    });
    environment.refresh();
    return tails.getKeysCount();
  });
}

function scanned(view: StateView, reverse = false): string[] {
  const found: string[] = [];
  view.scan(EMPTY_BYTES, undefined, (_key, value) => found.push(text(value)) > 0, { reverse });
  return reverse ? found.reverse() : found;
}

function itemsOf(stored: StoredLmdbState): string[] {
  return Array.from(stored.items(), (item) => ('corrupt' in item ? 'corrupt' : text(item.value)));
}

/** Checks all three readers: that of a conversion, of `recover` and of `inspect`. Undefined means absent. */
async function expectToHold(values: readonly (Uint8Array | undefined)[]): Promise<void> {
  const wanted = values.filter((value) => value !== undefined).map(text);
  const check = (view: StateView): void => {
    expect([scanned(view), scanned(view, true)]).toEqual([wanted, wanted]);
    for (const [at, value] of values.entries()) {
      const found = view.get(keyOf(at));
      expect(found && text(found)).toBe(value && text(value));
    }
  };
  await read((view, stored) => {
    check(view);
    expect(itemsOf(stored)).toEqual(wanted);
  });
  const stopped = await openStoppedState(directory.path);
  check(stopped.view((why) => expect.unreachable(why.message)));
  await stopped.close();
}

test('values around the split lengths are read intact', async () => {
  const values = [1, 2, 4, 5].flatMap((pages) =>
    [-1, 0, 1, PAGE / 4, PAGE / 4 + 1].map((beyond) =>
      bytesOf(pages * PAGE - PAGE_HEADER_BYTES - SUM_BYTES + beyond, beyond),
    ),
  );
  expect(await write(values)).toBe(6);
  await expectToHold(values);
});

test.each([
  ['lost', undefined],
  ['changed', new Uint8Array(PAGE_HEADER_BYTES + SUM_BYTES)],
  ['too long', new Uint8Array(70_000).fill(1)],
])('a tail that is %s corrupts only its own value', async (_how, tail) => {
  const intact = bytesOf(PAGE, 1);
  await write([bytesOf(PAGE), intact]);
  await changeValues(path, 'tails', (value, at) => (at === 0 ? tail : value));
  await read((view, stored) => {
    expect(() => view.get(keyOf(0))).toThrow(CorruptionError);
    expect(text(view.get(keyOf(1)))).toBe(text(intact));
    expect(itemsOf(stored)).toEqual(['corrupt', text(intact)]);
  });
});

test('ranges that were written ahead of an incomplete checkpoint are absent, and their note is verified', async () => {
  const values = Array.from({ length: 6 }, (_, at) => bytesOf(10, at));
  await write(values);
  const bounds = new Writer();
  for (const at of [4, 5, 1, 3]) {
    bounds.u16(keyOf(at).length);
    bounds.raw(keyOf(at));
  }
  const record = Uint8Array.of(...new Uint8Array(8), ...encodeState(hasher, EMPTY_BYTES, bounds.take()));
  const store = (value: Uint8Array): Promise<unknown> =>
    withEnvironment((environment) =>
      environment.batch(() => environment.table('meta').put(COMMIT_KEY, value)),
    );
  await store(record);
  await expectToHold(values.map((value, at) => ([1, 2, 4].includes(at) ? undefined : value)));
  await store(flipped(record, 8 * 20));
  await expect(read(() => {})).rejects.toThrow('the record of the last commit is corrupt');
});

test('a flipped bit in a value fails only the reads of its key', async () => {
  const values = Array.from({ length: 5 }, (_, at) => bytesOf(30, at));
  await write(values);
  for (let bit = 0; bit < 34 * 8; bit += 29) {
    const flip = (): Promise<void> =>
      changeValues(path, 'records', (value, at) => (at === 2 ? flipped(value, bit) : value));
    await flip();
    await read((view, stored) => {
      expect(() => view.get(keyOf(2))).toThrow(CorruptionError);
      expect(() => scanned(view)).toThrow(CorruptionError);
      expect(text(view.get(keyOf(1)))).toBe(text(values[1]));
      expect(itemsOf(stored)).toEqual(values.map(text).with(2, 'corrupt'));
    });
    await flip();
  }
});

test('misplaced and truncated values are detected', async () => {
  const values = Array.from({ length: 5 }, (_, at) => bytesOf(30, at));
  await write(values);
  const misplaced = encodeState(hasher, keyOf(3), bytesOf(30, 3));
  await changeValues(
    path,
    'records',
    (value, at) => [value, misplaced, value.slice(0, 3), value.slice(0, 20), value][at],
  );
  await read((view) => {
    for (const at of [1, 2, 3]) expect(() => view.get(keyOf(at))).toThrow(`01000${at}`);
    expect(text(view.get(keyOf(4)))).toBe(text(values[4]));
  });
});

test('a corrupt page fails a conversion and the reads of its keys, but not of distant keys', async () => {
  await write(Array.from({ length: 1_000 }, (_, at) => bytesOf(100, at)));
  const file = join(path, 'data.mdb');
  const bytes = readFileSync(file);
  const at = bytes.indexOf(encodeState(hasher, keyOf(500), bytesOf(100, 500)));
  // Marks the leaf as an overflow page.
  bytes.writeUInt16LE(4, at - (at % PAGE) + 18);
  writeFileSync(file, bytes);
  await read((view, stored) => {
    expect(() => view.get(keyOf(500))).toThrow(CorruptionError);
    expect(() => view.scan(keyOf(500), keyOf(501), () => true)).toThrow(CorruptionError);
    expect(text(view.get(keyOf(3)))).toBe(text(bytesOf(100, 3)));
    expect(() => itemsOf(stored)).toThrow(CorruptionError);
  });
});
