import { CorruptionError, must, Prng } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { firstSeed } from '../../../../test/support/seeds.ts';
import { bytes, LsmRig, recordsOf, textOf } from './test-harness.ts';

const OWNERS = ['a', 'c', 'e'];
const keysOf = (owner: string) => Array.from({ length: 40 }, (_, at) => `${owner}${100 + at}`);
const allKeys = OWNERS.flatMap(keysOf);

/** Three runs, in which the newer ones overwrite and delete. Returns the rig and the expected records. */
function specimen(seed = 1) {
  const rig = new LsmRig(
    seed,
    { excessMax: 100, idleExcessMax: 100, mergeWidth: 9, runsMax: 99, idleMs: 1e9 },
    { memtableBytes: 1 << 20 },
  );
  const model = new Map<string, string | undefined>();
  for (const [stride, value] of [
    [1, 'oldest'],
    [2, 'newer'],
    [3, undefined],
  ] as const) {
    const records = allKeys
      .filter((_, at) => at % stride === 0)
      .map((key) => [key, value && `${value} ${key}`] as const);
    rig.write(records);
    for (const [key, each] of records) model.set(key, each);
  }
  expect(rig.store.stats().runs).toBe(3);
  return { rig, model };
}

function orCorrupt<T>(read: () => T): T | 'corrupt' {
  try {
    return read();
  } catch (error) {
    if (error instanceof CorruptionError) return 'corrupt';
    throw error;
  }
}

/** Checks that no read is wrong, and returns the owners for which some read fails. */
function failingOwners(rig: LsmRig, model: ReadonlyMap<string, string | undefined>): string[] {
  return OWNERS.filter((owner) => {
    const keys = keysOf(owner);
    const expected = keys.flatMap((key) => (model.get(key) === undefined ? [] : [[key, model.get(key)]]));
    const range = { from: owner, to: `${owner}\xff` };
    const reads = [
      ...keys.map((key) => [orCorrupt(() => rig.get(key)), model.get(key)]),
      [orCorrupt(() => recordsOf(rig.store, range)), expected],
      [orCorrupt(() => recordsOf(rig.store, { ...range, reverse: true }).reverse()), expected],
    ];
    const answered = reads.filter(([found]) => found !== 'corrupt');
    expect(answered.map(([found]) => found)).toEqual(answered.map(([, wanted]) => wanted));
    return answered.length < reads.length;
  });
}

describe.each<[string, (rig: LsmRig, number: number, offset: number, random: Prng) => void]>([
  [
    'a flipped bit',
    (rig, number, offset, random) => {
      const contents = rig.disk.contentsOf(number);
      contents[offset] = (contents[offset] as number) ^ (1 << random.below(8));
    },
  ],
  ['an unreadable byte', (rig, number, offset) => rig.disk.makeUnreadable(number, offset)],
  [
    'a missing file',
    (rig, number) => {
      rig.disk.remove(number);
      rig.disk.syncDirectory();
    },
  ],
])('%s', (name, inject) => {
  test('fails reads, gives no wrong answer before or after a merge, and ends with a release', () => {
    const random = new Prng(firstSeed);
    const rounds = name === 'a flipped bit' ? 150 : 20;
    for (let round = 0; round < rounds; round++) {
      const { rig, model } = specimen();
      const numbers = rig.disk.list();
      const number = numbers[random.below(numbers.length)] as number;
      rig.reopen(() => inject(rig, number, random.below(rig.disk.contentsOf(number).length), random));
      const failing = failingOwners(rig, model);
      expect(failing).not.toEqual([]);
      // Keys between the owners stay usable, so a replica can be rebuilt under a new prefix.
      for (const key of ['b', 'd1']) expect(rig.get(key)).toBeUndefined();

      rig.mergeAll();
      rig.time.advance(200);
      expect(rig.store.lostRanges().map(({ from }) => textOf(from).charAt(0))).toEqual(failing);
      rig.crash();
      expect(rig.disk.list().includes(number)).toBe(name !== 'a missing file');
      expect(rig.events).toContain('state-table-corrupt');
      expect(failingOwners(rig, model)).toEqual(failing);

      for (const owner of failing) rig.store.release(bytes(owner), bytes(`${owner}\xff`));
      rig.write([['b', 'rebuilt']]);
      rig.mergeAll();
      const kept = [...model].filter(
        ([key, value]) => value !== undefined && !failing.includes(key.charAt(0)),
      );
      expect(recordsOf(rig.store)).toEqual([...kept, ['b', 'rebuilt']].sort());
      expect(rig.store.stats()).toMatchObject({ runs: 1, corruptRanges: 0 });
      expect(rig.disk.list()).not.toContain(number);
    }
  });
});

test('a bad data block affects only the keys whose newest entry it holds', () => {
  const { rig, model } = specimen();
  const first = Math.min(...rig.disk.list());
  rig.reopen(() => rig.disk.makeUnreadable(first, 0));
  rig.mergeAll();
  expect(failingOwners(rig, model)).toEqual(['a']);
  expect(allKeys.filter((key) => orCorrupt(() => rig.get(key)) === 'corrupt')).toEqual(['a101']);
});

test.each([false, true])('a scan fails only when it reaches a corrupt range (reverse: %s)', (reverse) => {
  const rig = new LsmRig(1, { excessMax: 100, mergeWidth: 9, runsMax: 99, idleMs: 1e9 });
  rig.write([['c1', 'lost']]);
  const [corrupted] = rig.disk.list() as [number];
  rig.write(['a1', 'a2', 'e1', 'e2'].map((key) => [key, 'intact']));
  rig.reopen(() => rig.disk.flipBit(corrupted, 0, 0));
  const reached = reverse ? ['e2', 'e1'] : ['a1', 'a2'];
  const check = (): void => {
    expect(recordsOf(rig.store, { reverse, limit: 2 }).map(([key]) => key)).toEqual(reached);
    const visited: string[] = [];
    const visit = (key: Uint8Array): boolean => visited.push(textOf(key)) > 0;
    expect(() => rig.store.scan(bytes(''), undefined, visit, { reverse })).toThrow(CorruptionError);
    expect(visited).toEqual(reached);
  };
  check();
  rig.mergeAll();
  check();
});

test('a scan of a snapshot notices every changed byte, also in cached blocks and in hidden entries', () => {
  const { rig, model } = specimen();
  rig.write([...model].map(([key]) => [key, 'newest']));
  const scan = () => {
    const snapshot = must(rig.store.snapshot(), 'a snapshot');
    const result = orCorrupt(() => recordsOf(snapshot).length);
    snapshot.close();
    return result;
  };
  for (const number of rig.disk.list()) {
    const contents = rig.disk.contentsOf(number);
    for (let offset = 0; offset < contents.length; offset += 23) {
      expect(recordsOf(rig.store, { limit: 5 })).toHaveLength(5);
      const intact = contents[offset] as number;
      contents[offset] = intact ^ 1;
      expect(scan(), `table ${number}, offset ${offset}`).toBe('corrupt');
      contents[offset] = intact;
    }
  }
  expect(scan()).toBe(allKeys.length);
});

test('the file of another table is not accepted', () => {
  const rigs = [1, 2].map((seed) => specimen(seed).rig) as [LsmRig, LsmRig];
  const number = Math.min(...rigs[0].disk.list());
  rigs[0].reopen(() => rigs[0].disk.contentsOf(number).set(rigs[1].disk.contentsOf(number)));
  expect(() => rigs[0].get('a101')).toThrow('wrong checksum');
});

describe('the catalog is corrupt', () => {
  test('if any entry is lost or changed', () => {
    const { rig } = specimen();
    const { catalog } = rig.disk;
    for (const [name, entry] of [...catalog]) {
      catalog.delete(name);
      expect(() => rig.crash()).toThrow(CorruptionError);
      catalog.set(name, { ...entry, value: entry.value?.map((byte, at) => byte ^ Number(at === 3)) });
      expect(() => rig.crash()).toThrow(CorruptionError);
      catalog.set(name, entry);
    }
    rig.crash();
    expect(rig.get('a101')).toBe('oldest a101');
  });

  test('if any entry of an earlier commit returns', () => {
    const { rig } = specimen();
    const { catalog } = rig.disk;
    const earlier = [...catalog];
    rig.mergeAll();
    const current = [...catalog];
    for (const [name, entry] of earlier) {
      catalog.clear();
      for (const pair of current) catalog.set(...pair);
      catalog.set(name, entry);
      expect(() => rig.crash()).toThrow('missing or out of date');
    }
  });
});

test.each(['before', 'after'])(
  'a key without an owner survives if it is overwritten %s a merge finds it corrupt',
  (when) => {
    const rig = new LsmRig(1, { ownerPrefixBytes: 16, excessMax: 100, idleMs: 1e9 });
    rig.write([['config', 'old']]);
    const [number] = rig.disk.list();
    rig.reopen(() => rig.disk.makeUnreadable(must(number, 'a table'), 0));
    if (when === 'after') {
      rig.mergeAll();
      expect(() => rig.get('config')).toThrow(CorruptionError);
    }
    rig.write([['config', 'new']]);
    rig.mergeAll();
    rig.crash();
    expect([rig.get('config'), rig.store.stats().corruptRanges]).toEqual(['new', 0]);
  },
);

test('a bad value block fails only reads of that value, and no merge copies or drops it', () => {
  const rig = new LsmRig();
  rig.write([
    ['a1', 'x'.repeat(500)],
    ['a2', 'y'.repeat(500)],
  ]);
  const tables = rig.disk.list();
  rig.disk.flipBit(must(tables[0], 'a table'), 10, 0);
  expect([orCorrupt(() => rig.get('a1')), rig.get('a2')]).toEqual(['corrupt', 'y'.repeat(500)]);
  expect(rig.store.getHead(bytes('a1'))).toHaveLength(500);
  rig.write([['a15', '']]);
  rig.mergeAll();
  rig.time.advance(200);
  expect(rig.store.lostRanges().map(({ from, to }) => [textOf(from), textOf(to)])).toEqual([['a1', 'a1\0']]);
  expect(rig.disk.list()).toContain(tables[0]);
});

test('a key that is deleted while its table cannot be read stays deleted', () => {
  const { rig } = specimen();
  rig.reopen();
  rig.disk.failsRead = () => true;
  rig.write([['a101', undefined]]);
  rig.disk.failsRead = () => false;
  rig.mergeAll();
  expect([rig.get('a101'), rig.disk.pausedMs]).toEqual([undefined, 0]);
});
