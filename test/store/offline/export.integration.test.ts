import { must, Prng, utf8Decode } from '@flotilla/base';
import { machinePrefix, metaKey } from '@flotilla/host';
import { groupMetadataRange, recordRange, storedCopies } from '@flotilla/kv';
import { exportRecords } from '@flotilla/store';
import { beforeAll, expect, test } from 'vitest';
import { SalvagedTables } from '../../../packages/storage/src/lsm/salvage/salvaged-tables.ts';
import { TableReaders } from '../../../packages/storage/src/lsm/table/table-reader.ts';
import { bytes, LsmRig, recordsOf, textOf } from '../../../packages/storage/src/lsm/test-harness.ts';
import { overlapping } from '../../../packages/storage/src/lsm/tree/version.ts';
import { firstSeed } from '../../support/seeds.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { offline, stopAll } from '../../support/store/recovery.ts';

// The export of a store with corrupt tables. Each round of writes becomes one run, or stays in the log.

const limits = { indexCacheBytes: 1 << 20, blockCacheBytes: 0, openFilesMax: 4 };
const KEYS = Array.from({ length: 100 }, (_, at) => `k${100 + at}`);
const CONFIG_KEY = '\xff\xff\xff\xff\x01';

async function specimen(rounds: number, runs: number) {
  const cluster = ClusterFixture.start({ count: 1, shardCount: 4, groups: [['s1'], ['s1']] });
  const store = cluster.store('s1');
  const shape = { ownerPrefixBytes: 16, blockEntriesMax: 1, sectionBlocks: 32, tableBytes: 1 << 20 };
  const rig = new LsmRig(
    1,
    { ...shape, excessMax: 100, mergeWidth: 9, runsMax: 99, idleMs: 1e9 },
    { memtableBytes: 1 << 22 },
  );
  const random = new Prng(1);
  const anyKey = () => KEYS[random.below(KEYS.length)] as string;
  const truth: Record<string, string> = {};
  let flushed = new Map<string, string>();
  await cluster.drive(async () => {
    const db = await cluster.connect();
    await db.putMany(KEYS.map((key) => [key, key] as const));
    for (let round = 0; round < rounds; round++) {
      for (let step = 0; step < 3; step++) {
        const [from, to] = [anyKey(), anyKey()];
        await db.transaction(async (tx) => {
          tx.put(to, `${(await tx.get(from))?.text()} moved`);
          tx.delete(from);
        });
        await db.deleteRange({ prefix: anyKey() });
        await db.append(anyKey(), `+${round}`);
        await db.put(anyKey(), `round ${round}`);
      }
      if (round >= runs) continue;
      cluster.run(120_000);
      const state = new Map(recordsOf(store.state));
      const keys = [...new Set([...state.keys(), ...flushed.keys()])];
      rig.write(
        keys.filter((key) => state.get(key) !== flushed.get(key)).map((key) => [key, state.get(key)]),
      );
      flushed = state;
    }
    for await (const record of db.scan({ prefix: '' })) truth[record.key] = record.text();
  });
  stopAll(cluster);
  let { version } = rig.disk.openCatalog();
  const { group, generation } = must(
    store.log.replicas().find(({ group }) => group.gid === 1),
    'the replica',
  );
  const shardsFrom = textOf(groupMetadataRange(machinePrefix(group, generation))[0]);
  const parts = {
    'the stored config': [CONFIG_KEY],
    'all configs': [CONFIG_KEY, ...[...flushed.keys()].filter((key) => key.startsWith('\0\0\0\0'))],
    'replica metadata': [textOf(metaKey(group, generation))],
    'shard metadata': [...flushed.keys()].filter((key) => key.startsWith(shardsFrom)),
  };

  /** The table and offset of the key's block in the newest run that spans it. */
  const placeOf = (key: string): [number, number] => {
    const range = { from: bytes(key), to: bytes(`${key}\0`) };
    const table = must(version.flatMap(({ slices }) => overlapping(slices, range))[0]?.table, 'a table');
    return [table.number, new TableReaders(rig.disk, limits).of(table).offsetOf(range.from)];
  };
  const exportWith = (flips: readonly (readonly [number, number])[], includeStale = false) => {
    const flip = (): void => {
      for (const [number, at] of flips) {
        const contents = rig.disk.contentsOf(number);
        contents[at] = (contents[at] as number) ^ (1 << (at % 8));
      }
    };
    flip();
    const salvaged = new SalvagedTables(rig.disk, version, limits, rig.time);
    const damage: string[] = [];
    const observer = { note: () => {}, damage: (text: string) => void damage.push(text) };
    const found = [
      ...exportRecords({ ...offline(store), salvage: () => salvaged }, observer, {
        includeStale,
      }),
    ];
    flip();
    const records = Object.fromEntries(found.map(({ key, value }) => [utf8Decode(key), utf8Decode(value)]));
    expect(Object.keys(records)).toHaveLength(found.length);
    return { records, damage };
  };
  /** Stores a record of group 1 again, as the key `dropped` of an older generation. Returns the keys of its shard. */
  const addDroppedCopy = (): string[] => {
    const prefix = machinePrefix(group, generation);
    const copy = must(storedCopies(rig.store, prefix)[0], 'a copy');
    const head = textOf(recordRange(prefix, copy)[0]);
    const records = [...flushed].filter(([key]) => key.startsWith(head));
    rig.write([[`${textOf(recordRange(prefix, { ...copy, generation: 0 })[0])}dropped`, records[0]?.[1]]]);
    version = rig.disk.openCatalog().version;
    return records.map(([key]) => key.slice(head.length));
  };
  return { disk: rig.disk, addDroppedCopy, truth, parts, placeOf, exportWith };
}

let compacted: Awaited<ReturnType<typeof specimen>>;
beforeAll(async () => {
  compacted = await specimen(1, 1);
});

test.each(['the stored config', 'all configs', 'replica metadata', 'shard metadata'] as const)(
  'corruption of %s is reported and loses no record',
  (part) => {
    const { truth, parts, placeOf, exportWith } = compacted;
    const { records, damage } = exportWith(parts[part].map(placeOf));
    expect(records).toEqual(truth);
    expect(damage).not.toEqual([]);
  },
);

test('corrupt footers do not affect the export', () => {
  const { disk, truth, exportWith } = compacted;
  const flips = disk.list().map((number) => [number, disk.contentsOf(number).length - 1] as const);
  expect(exportWith(flips)).toEqual({ records: truth, damage: [] });
});

test('the records below a missing table are exported only on request, with the writes that the log still has', async () => {
  const { disk, truth, exportWith } = await specimen(2, 2);
  disk.remove(Math.max(...disk.list()));
  const { records, damage } = exportWith([]);
  expect(records).toEqual({});
  expect(damage).toContainEqual(expect.stringContaining('--include-stale'));
  expect(exportWith([], true).records).toEqual(truth);
});

test('without shard metadata, a shard with two copies is exported only on request', async () => {
  const { truth, parts, placeOf, exportWith, addDroppedCopy } = await specimen(1, 1);
  const keys = addDroppedCopy();
  expect(exportWith([]).records).toEqual(truth);
  const flips = parts['shard metadata'].map(placeOf);
  const others = Object.entries(truth).filter(([key]) => !keys.includes(key));
  expect(exportWith(flips).records).toEqual(Object.fromEntries(others));
  expect(exportWith(flips, true).records).toEqual({ ...truth, dropped: expect.any(String) });
});

test('flipped bits never cause a wrong value or an unreported omission', async () => {
  const { disk, truth, exportWith } = await specimen(4, 3);
  expect(exportWith([])).toEqual({ records: truth, damage: [] });
  const random = new Prng(firstSeed);
  const rounds = 100;
  const tables = disk.list();
  const total = Object.keys(truth).length;
  let exported = 0;
  for (let round = 0; round < rounds; round++) {
    const flips = Array.from({ length: 1 + random.below(6) }, () => {
      const number = tables[random.below(tables.length)] as number;
      return [number, random.below(disk.contentsOf(number).length)] as const;
    });
    const { records, damage } = exportWith(flips);
    const { length } = Object.keys(records);
    expect(truth, `round ${round}`).toMatchObject(records);
    expect(length === total || damage.length > 0, `round ${round}`).toBe(true);
    exported += length;
  }
  expect(exported / rounds).toBeGreaterThan(0.75 * total);
});
