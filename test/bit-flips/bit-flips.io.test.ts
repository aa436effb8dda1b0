import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CorruptionError, keyAfter, must, Prng, utf8Encode } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { readRows } from './checker.ts';
import type { Region } from './layout.ts';
import { checkpoint, type Environment, FileImage, type Outcome, openStore, Specimen } from './specimen.ts';

const KEYS = 300;
const group = { gid: 1, incarnation: 1 };
const confState = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
const path = mkdtempSync(join(tmpdir(), 'flotilla-flips-'));
let specimen: Specimen;

/** As long as the prefix of a replica. */
const prefixOf = (generation: number): Uint8Array => utf8Encode(`replica-number-${generation}`);
const keyOf = (generation: number, at: number): Uint8Array =>
  Uint8Array.of(...prefixOf(generation), at >> 7, (2 * at) & 255);
const one = Uint8Array.of(1);

beforeAll(async () => {
  const directory = await openStore(path);
  await directory.establish('cluster');
  const { stateStore, logStore } = directory;
  const replica = {
    group,
    raftId: 1,
    generation: 1,
    start: { index: 0, term: 0, confState },
    removed: false,
  };
  await new Promise((resolve) => logStore.commit([{ group, replica }], resolve));
  for (const term of [1, 2, 3]) {
    for (let at = 0; at < KEYS; at++)
      stateStore.put(keyOf(2, at), new Uint8Array([4_096, 6_000][at % 50] ?? 101).fill(at + term));
    stateStore.put(keyOf(8, 0), one);
    await checkpoint(stateStore);
    const entries = [{ index: term, term, kind: 0 as const, data: one }];
    await new Promise((resolve) =>
      logStore.commit([{ group, entries, hardState: { term, vote: term, commit: 0 } }], resolve),
    );
  }
  await directory.close();
  specimen = await Specimen.read(path);
});
beforeEach(() => specimen.restore());
afterAll(() => rmSync(path, { recursive: true }));

function regionOf(part: string, index: number, table = 'records'): Region {
  return must(specimen.files.state.layout.find(table, part).at(index), 'a region');
}

test.each<[Environment, string, string]>([
  ['state', 'records', 'key'],
  ['state', 'records', 'key end'],
  ['state', 'records', 'node header'],
  ['state', 'records', 'node pointers'],
  ['state', 'records', 'entry count'],
  ['state', 'records', 'leaf header'],
  ['state', 'records', 'separator'],
  ['state', 'records', 'child pointer'],
  ['state', 'records', 'overflow reference'],
  ['state', 'records', 'overflow header'],
  ['state', 'tails', 'key'],
  ['state', 'tails', 'value'],
  ['state', 'main', 'root pointer'],
  ['log', 'segment', 'payload'],
])('flipped bits give no wrong answer: %s, table %s, %s', async (environment, table, part) => {
  const random = new Prng(1);
  const regions = specimen.files[environment].layout.find(table, part);
  const outcomes: Outcome[] = [];
  for (let round = 0; round < 4; round++) {
    const { at, bytes } = must(regions[random.below(regions.length)], 'a region');
    const isOpen = table === 'records' && round % 2 === 1;
    outcomes.push(await specimen.trial({ environment, bit: 8 * at + random.below(8 * bytes), isOpen }));
  }
  expect(outcomes.filter((outcome) => outcome !== 'harmless')).not.toEqual([]);
});

test.each(['segment header', 'frame header', 'directory'])(
  'a flipped bit in either copy of a %s of the log is harmless',
  async (part) => {
    const random = new Prng(1);
    const regions = specimen.files.log.layout.find('segment', part).slice(-4);
    expect(regions.length).toBeGreaterThan(1);
    for (const { at, bytes } of regions) {
      const bit = 8 * at + random.below(8 * bytes);
      expect(await specimen.trial({ environment: 'log', bit, isOpen: false })).toBe('harmless');
    }
  },
);

test('a changed transaction ID never undoes the last commit of the state', async () => {
  for (const { at } of specimen.files.state.layout.find('file', 'commit id')) {
    for (let bit = 8 * at; bit < 8 * at + 5; bit++) {
      expect(['start refused', 'harmless']).toContain(
        await specimen.trial({ environment: 'state', bit, isOpen: false }),
      );
    }
  }
});

test('a pointer to the freed former version of a leaf does not serve old values', async () => {
  await specimen.withStore(async ({ stateStore }) => {
    stateStore.put(keyOf(2, 5), one);
    await checkpoint(stateStore);
  });
  const newer = new FileImage(path, 'state');
  const former = regionOf('child pointer', 0).at;
  const { at } = must(newer.layout.find('records', 'child pointer')[0], 'a pointer');
  newer.overwrite(at, specimen.files.state.bytes.subarray(former, former + 6));
  await specimen.withStore(async ({ stateStore }) => {
    expect(() => stateStore.get(keyOf(2, 5))).toThrow('on the free list');
    expect(stateStore.get(keyOf(8, 0))).toEqual(one);
    stateStore.put(keyOf(2, 6), one);
    expect((await checkpoint(stateStore))?.message).toMatch(
      /Check the disk.*has a quorum.*move the directory away/,
    );
  });
});

test.each([
  ['between it and its original', keyAfter(keyOf(2, 5))],
  ['of the changed key itself', Uint8Array.of(...prefixOf(2), 0, 11)],
])('a changed key that still sorts correctly stays detected after a write %s', async (_, written) => {
  specimen.files.state.flip(8 * regionOf('key end', 5).at);
  await specimen.withStore(async ({ stateStore }) => {
    stateStore.put(written, one);
    expect(() => readRows(stateStore)).toThrow(CorruptionError);
    expect(await checkpoint(stateStore)).toBeUndefined();
    expect(() => stateStore.get(keyOf(2, 5))).toThrow(CorruptionError);
    expect(stateStore.get(written)).toEqual(one);
  });
});

test('a scan that stops at an unflushed write does not skip a record whose key has moved beyond it', async () => {
  specimen.files.state.flip(8 * regionOf('key end', 5).at);
  await specimen.withStore(({ stateStore }) => {
    stateStore.put(keyAfter(keyOf(2, 5)), one);
    expect(() => stateStore.scan(keyOf(2, 5), undefined, () => false)).toThrow(CorruptionError);
  });
});

test('a root pointer that changes under an open store is reported as corruption', async () => {
  const bit = 8 * regionOf('root pointer', 1, 'main').at + 20;
  expect(await specimen.trial({ environment: 'state', bit, isOpen: true })).toBe('start refused');
});

test('free space is still sampled when LMDB cannot count the pages of a corrupt file', async () => {
  await specimen.withStore(async ({ stateStore, disk }) => {
    specimen.files.state.flip(8 * regionOf('root pointer', 1, 'main').at + 20);
    stateStore.environment.refresh();
    const sample = vi.spyOn(stateStore, 'reusableBytes');
    await vi.waitFor(() => expect(sample.mock.results[0]?.type).toBe('throw'), 20_000);
    expect(disk.freeBytes()).toBeGreaterThan(0);
    expect(stateStore.compactor.usage().freeBytes).toBe(0);
  });
});

test('an impossible page count in a meta page of an open store is reported as corruption', async () => {
  for (const { at } of specimen.files.state.layout.find('file', 'commit id')) {
    // The number of the last page precedes the ID.
    expect(await specimen.trial({ environment: 'state', bit: 8 * at - 4, isOpen: true })).toBe(
      'start refused',
    );
  }
});

describe('a released replica', () => {
  const storedKeys = (store: StateStore): Uint8Array[] => readRows(store).map(({ key }) => key);

  test.each([
    ['value', 'value', -2, 40],
    ['key, still in order', 'key end', -2, 0],
    ['key, now in the next generation', 'key', -2, 8 * 15],
    ['key, now beyond the next generation', 'key', -2, 8 * 15 + 2],
    ['key, now out of order', 'key', -2, 6],
    ['key length', 'node header', -2, 8 * 6],
    ['entry count', 'entry count', -1, 1],
    ['key with a tail', 'key', 250, 7],
  ])('with a corrupt %s is removed and does not affect its successor', async (_, part, index, bit) => {
    specimen.files.state.flip(8 * regionOf(part, index).at + bit);
    await specimen.withStore(async ({ stateStore }) => {
      expect(() => readRows(stateStore)).toThrow(CorruptionError);
      stateStore.put(keyOf(3, 1), one);
      expect(await checkpoint(stateStore)).toBeUndefined();
      for (const at of [0, 2, KEYS - 1]) expect(stateStore.get(keyOf(3, at))).toBeUndefined();
      stateStore.release(prefixOf(2), prefixOf(3));
      await vi.waitFor(() => expect(storedKeys(stateStore)).toEqual([keyOf(3, 1), keyOf(8, 0)]), 20_000);
    });
    expect(new FileImage(path, 'state').layout.find('tails', 'key')).toEqual([]);
  });

  test('with a zeroed page is removed except around that page, and the store continues', async () => {
    const { state } = specimen.files;
    state.overwrite(regionOf('leaf header', 0).at, new Uint8Array(state.layout.pageBytes));
    await specimen.withStore(async ({ stateStore }) => {
      stateStore.release(prefixOf(2), prefixOf(3));
      const visit = (): never => expect.unreachable('the record is still stored');
      await vi.waitFor(() => stateStore.scan(keyOf(2, KEYS - 1), prefixOf(3), visit), 20_000);
      stateStore.put(keyOf(3, 1), one);
      expect(await checkpoint(stateStore)).toBeUndefined();
    });
  });
});
