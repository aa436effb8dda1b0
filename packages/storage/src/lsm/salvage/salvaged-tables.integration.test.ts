import { must, Prng, Scratch } from '@flotilla/base';
import { expect, test } from 'vitest';
import { firstSeed } from '../../../../../test/support/seeds.ts';
import { filterHash, mayContain } from '../table/bloom-filter.ts';
import { EntryCursor } from '../table/entries.ts';
import { TableReaders } from '../table/table-reader.ts';
import { bytes, LsmRig, recordsOf, textOf } from '../test-harness.ts';
import { corruptSlice, tablesOf, type Version } from '../tree/version.ts';
import { SalvagedTables } from './salvaged-tables.ts';

const limits = { indexCacheBytes: 1 << 20, blockCacheBytes: 0, openFilesMax: 4 };
const KEYS = Array.from({ length: 120 }, (_, at) => `a${100 + at}`);
const SEEDS = Array.from({ length: 60 }, (_, at) => at + firstSeed);

/** Three runs of puts and deletes. `runs` has their entries, newest first. */
function specimen(seed: number, valueBytesMax = 40) {
  const random = new Prng(seed);
  const rig = new LsmRig(
    seed,
    { excessMax: 1e9, mergeWidth: 9, runsMax: 99, idleMs: 1e9 },
    { memtableBytes: 1 << 20 },
  );
  rig.storageFormat = 3 + (seed % 2);
  const runs = [0, 1, 2].map((age) => {
    const entryOf = (key: string) =>
      [
        key,
        age < 2 && random.below(4) === 0 ? undefined : `${age}`.padEnd(random.below(valueBytesMax)),
      ] as const;
    return new Map(KEYS.filter(() => random.below(3) <= age).map(entryOf));
  });
  for (const run of runs.toReversed()) rig.write(run);
  const { version } = rig.disk.openCatalog();
  expect(version).toHaveLength(3);
  return { random, rig, runs, version, ...layoutOf(rig, version) };
}

function layoutOf(rig: LsmRig, version: Version) {
  const readers = new TableReaders(rig.disk, limits);
  const indexes: { number: number; offset: number; length: number }[] = [];
  const blocks = [];
  for (const [age, run] of version.entries()) {
    for (const [number, table] of tablesOf([[run]])) {
      const reader = readers.of(table);
      const footer = reader.footer();
      indexes.push({ number, offset: table.footerAt, length: table.bytes - table.footerAt });
      let previous: string | undefined;
      for (let sectionAt = 0; sectionAt < footer.count; sectionAt++) {
        const section = reader.section(footer, sectionAt);
        indexes.push({ number, offset: footer.offsetOf(sectionAt), length: footer.bytesOf(sectionAt) });
        for (let at = 0; at < section.count; at++) {
          const block = reader.block(section, at, new Scratch(), false);
          const entry = new EntryCursor();
          entry.reset(block, table.format);
          entry.next();
          const from = previous ?? textOf(entry.key.subarray(0, entry.keyLength));
          const to = textOf(section.limitOf(at));
          const mayHave = (key: string) =>
            from <= key &&
            key < to &&
            run.slices.some((slice) => textOf(slice.from) <= key && key < textOf(slice.to)) &&
            mayContain(section.filter, filterHash(bytes(key), key.length));
          blocks.push({ number, offset: section.offsetOf(at), length: section.bytesOf(at), age, mayHave });
          previous = to;
        }
      }
    }
  }
  return { blocks, indexes };
}

/** The records that count as current, which must be the same for scans in both directions and for lookups. */
function currentRecords(rig: LsmRig, version: Version): [string, string][] {
  const [forward = [], ...others] = ['forward', 'reverse', 'get'].map((how) => {
    const tables = new SalvagedTables(rig.disk, version, limits, rig.time);
    const lookUp = (key: string): [string, string][] => {
      const value = tables.get(bytes(key));
      return value === undefined ? [] : [[key, textOf(value)]];
    };
    const found =
      how === 'get' ? KEYS.flatMap(lookUp) : recordsOf(tables.stateStore, { reverse: how === 'reverse' });
    return found.filter(([key]) => !tables.mayBeStale(bytes(key))).sort();
  });
  expect(others).toEqual([forward, forward]);
  return forward;
}

function expected(
  runs: readonly Map<string, string | undefined>[],
  isLost = (_key: string, _age: number) => false,
) {
  return KEYS.flatMap((key) => {
    const age = runs.findIndex((run) => run.has(key));
    const value = runs[age]?.get(key);
    return value === undefined || isLost(key, age) ? [] : [[key, value]];
  });
}

test('flipped bits in data blocks withhold exactly the keys whose newest entry may be in one', () => {
  for (const seed of SEEDS) {
    const { random, rig, runs, version, blocks } = specimen(seed);
    const bad = blocks.filter(() => random.below(8) === 0);
    for (const { number, offset, length } of bad)
      rig.disk.flipBit(number, offset + random.below(length), random.below(8));
    expect(currentRecords(rig, version), `seed ${seed}`).toEqual(
      expected(runs, (key, age) => bad.some((block) => block.age <= age && block.mayHave(key))),
    );
  }
});

test.each([1, 2])('a flipped bit in any index or footer loses nothing (seed %i)', (seed) => {
  const { random, rig, runs, version, indexes } = specimen(seed, 150);
  for (const { number, offset, length } of indexes) {
    const contents = rig.disk.contentsOf(number);
    const at = offset + random.below(length);
    const byte = must(contents[at], 'a byte');
    contents[at] = byte ^ (1 << random.below(8));
    expect(currentRecords(rig, version)).toEqual(expected(runs));
    contents[at] = byte;
  }
});

test('no mix of faults makes an outdated value count as current, or hides a newer run', () => {
  for (const seed of SEEDS) {
    const { random, rig, runs, version } = specimen(seed, 150);
    for (const [number, table] of tablesOf([version.slice(1)])) {
      const offset = () => random.below(table.bytes);
      if (random.below(2) === 0) rig.disk.flipBit(number, offset(), random.below(8));
      if (random.below(3) === 0) rig.disk.makeUnreadable(number, offset());
      if (random.below(3) === 0) rig.disk.contentsOf(number).fill(0, offset());
      if (random.below(8) === 0) rig.disk.remove(number);
    }
    const found = currentRecords(rig, version);
    const keys = new Set(found.map(([key]) => key));
    expect(found, `seed ${seed}`).toEqual(expected(runs, (key, age) => age > 0 && !keys.has(key)));
  }
});

test('a range that is recorded as corrupt withholds only the entries of older runs', () => {
  const { rig, runs, version } = specimen(2);
  const lost = corruptSlice({ from: bytes('a130'), to: bytes('a190') });
  const recorded = version.map((run, age) => (age === 1 ? { ...run, slices: [lost] } : run));
  expect(currentRecords(rig, recorded)).toEqual(
    expected(runs.with(1, new Map()), (key, age) => age > 0 && key >= 'a130' && key < 'a190'),
  );
});
