// @module-tag release
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must, Prng, utf8Encode } from '@flotilla/base';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CATALOG } from './directory-image.ts';
import { commit, type Outcome, Specimen, spreadOverTables, withStore } from './specimen.ts';

const KEYS = 400;
const group = { gid: 1, incarnation: 1 };
const confState = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
const path = mkdtempSync(join(tmpdir(), 'flotilla-flips-'));
let specimen: Specimen;

/** The text is as long as the prefix of a replica. */
const keyOf = (at: number): Uint8Array =>
  Uint8Array.of(...utf8Encode(`replica-number-${at % 3}`), at >> 7, (2 * at) & 255);
const one = Uint8Array.of(1);

beforeAll(async () => {
  await withStore(path, async (directory) => {
    await directory.establish('cluster');
    await directory.raiseFormat(4);
    const { stateStore, logStore } = directory;
    const start = { index: 0, term: 0, confState };
    const replica = { group, raftId: 1, generation: 1, start, removed: false };
    await new Promise((resolve) => logStore.commit([{ group, replica }], resolve));
    for (const term of [1, 2, 3]) {
      const entries = [{ index: term, term, kind: 0 as const, data: one }];
      await new Promise((resolve) =>
        logStore.commit([{ group, entries, hardState: { term, vote: term, commit: 0 } }], resolve),
      );
    }
    for (let at = 0; at < KEYS; at++)
      stateStore.put(keyOf(at), new Uint8Array(at % 50 ? 200 : 6_000).fill(at));
    await commit(stateStore);
  });
  await spreadOverTables(path);
  specimen = await Specimen.read(path);
});
afterAll(() => rmSync(path, { recursive: true }));

/** Flips one bit before the start, and one after it. */
async function outcomesIn(table: string, part: string): Promise<Outcome[]> {
  const random = new Prng(1);
  const regions = specimen.image.find(table, part);
  const outcomes: Outcome[] = [];
  for (const isOpen of [false, true]) {
    const { file, at, bytes } = must(regions[random.below(regions.length)], 'a region');
    outcomes.push(await specimen.trial({ file, bit: 8 * at + random.below(8 * bytes), isOpen }));
  }
  return outcomes;
}

test.each(['data block', 'index block', 'footer', 'checksum'])(
  'a flipped bit in a %s of a table fails reads, and the store continues',
  async (part) => expect(await outcomesIn('table', part)).toEqual(['read failed', 'read failed']),
);

test('a flipped bit in a value block fails reads, unless the value was replaced', async () => {
  const outcomes = new Set<Outcome>();
  for (const { file, at } of specimen.image.find('table', 'value block').slice(0, 4))
    outcomes.add(await specimen.trial({ file, bit: 8 * at, isOpen: false }));
  outcomes.delete('harmless');
  expect([...outcomes]).toEqual(['read failed']);
});

test.each([
  ['catalog', 'key'],
  ['catalog', 'value'],
  ['catalog', 'node header'],
  ['catalog', 'node pointers'],
  ['catalog', 'entry count'],
  ['catalog', 'child pointer'],
  ['main', 'root pointer'],
  ['segment', 'payload'],
])('flipped bits give no wrong answer: %s, %s', async (table, part) => {
  expect(await outcomesIn(table, part)).not.toEqual(['harmless', 'harmless']);
});

test.each(['segment header', 'frame header', 'directory'])(
  'a flipped bit in either copy of a %s of the log is harmless',
  async (part) => {
    const random = new Prng(1);
    const regions = specimen.image.find('segment', part).slice(-4);
    expect(regions.length).toBeGreaterThan(1);
    for (const { file, at, bytes } of regions) {
      const bit = 8 * at + random.below(8 * bytes);
      expect(await specimen.trial({ file, bit, isOpen: false })).toBe('harmless');
    }
  },
);

test('a changed transaction ID never undoes the last commit of the catalog', async () => {
  for (const { file, at } of specimen.image.find('file', 'commit id')) {
    for (let bit = 8 * at; bit < 8 * at + 3; bit++)
      expect(['start refused', 'harmless']).toContain(await specimen.trial({ file, bit, isOpen: false }));
  }
});

test('an impossible page count in a meta page of an open store is reported', async () => {
  for (const { file, at } of specimen.image.find('file', 'commit id')) {
    // The number of the last page precedes the ID.
    expect(await specimen.trial({ file, bit: 8 * at - 4, isOpen: true })).toBe('commit refused');
  }
});

test.each([0, 0xa5])(
  'a catalog page filled with %i under an open store fails the next commit',
  async (byte) => {
    specimen.image.restore();
    await withStore(path, async ({ stateStore }) => {
      for (const { at } of specimen.image.find('catalog', 'leaf header'))
        specimen.image.overwrite(CATALOG, at, new Uint8Array(4_096).fill(byte));
      stateStore.put(keyOf(1), one);
      expect((await commit(stateStore))?.message).toMatch(
        /catalog .* cannot be written.*Check the disk.*has a quorum.*move the directory away/,
      );
    });
  },
);
