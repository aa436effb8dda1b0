import { CorruptionError, Prng, VirtualTime } from '@flotilla/base';
import { expect, test } from 'vitest';
import { firstSeed } from '../../../../../test/support/seeds.ts';
import { runJob } from '../jobs/jobs.ts';
import { ALL_KEYS } from '../keys.ts';
import { MemoryDisk } from '../memory-disk.ts';
import { bytes, textOf, tinyTuning } from '../test-harness.ts';
import { TreeReader } from '../tree/tree-reader.ts';
import { slicesOf } from '../tree/version.ts';
import { BlockKind, contentsOf, headerOf } from './block.ts';
import { BlockFile } from './block-file.ts';
import { BlockIndex } from './block-index.ts';
import { buildFilter, filterHash, mayContain } from './bloom-filter.ts';
import { sealBlock, type TableFormat } from './format.ts';
import { TableReaders } from './table-reader.ts';
import { TableWriter } from './table-writer.ts';

const identity = { number: 1, salt: 0x9abcdef0 };
const keys = Array.from({ length: 60 }, (_, at) => `${at < 25 ? 'a' : 'b'}${100 + at}`);
const limits = { indexCacheBytes: 0, blockCacheBytes: 0, openFilesMax: 1 };

function entryOf(key: string, value: string | undefined) {
  const valueLength = value?.length ?? -1;
  return {
    key: bytes(key),
    keyLength: key.length,
    bytes: bytes(value ?? ''),
    valueAt: 0,
    valueLength,
    formerLength: 5,
    isSeparate: false,
  };
}

function written(records: readonly (readonly [string, string | undefined])[], format: TableFormat = 1) {
  const disk = new MemoryDisk(new VirtualTime(), new Prng(1));
  const writer = new TableWriter(disk, { ...identity, format }, tinyTuning);
  for (const [key, value] of records) writer.add(entryOf(key, value));
  const table = writer.finish();
  if (table === undefined) throw new Error('no table');
  return { disk, table, contents: disk.contentsOf(identity.number) };
}

test('format 1 is stable', () => {
  const { contents, table } = written([
    ['ab', 'x'],
    ['ac', undefined],
    ['b', ''],
  ]);
  expect(Buffer.from(contents).toString('hex')).toMatchInlineSnapshot(
    `"000202616278010100639bc4ab45000101625e6625230200000000000000000000000e000000230000000e0000000800000025000000616300620080004000800200800000000000000000800024010000000020100000000000000000020800000000000000000004080000000000800000000010000000002000dd5f90df0100000002000000160000006900000016000000620026e7a6f0"`,
  );
  expect(table.extents.map(({ from, to }) => [textOf(from), textOf(to)])).toEqual([
    ['ab', 'ac\0'],
    ['b', 'b\0'],
  ]);
});

test('format 2 is stable', () => {
  const { contents, table } = written(
    [
      ['ab', 'x'.repeat(200)],
      ['ac', undefined],
      ['bcd', ''],
    ],
    2,
  );
  expect(Buffer.from(contents).toString('hex')).toMatchInlineSnapshot(
    `"c3000000c80000001f780100ae6078787878787834ca2ad731010000340000008f0002c9010d61627801000cd000000000180000000101000c63d8ffa2cd780000000003010c626364ab470f336403000002000000010000001800000026000000210000003e0000000f000000240000006263640080005000000200800000000000000000800020010000001020100000000008000000128800000000000000000000000000800000000000000000000000002000ae3e91a00401000001000000040000004d0000006c00000018000000626364000cff0e64"`,
  );
  expect(table.extents.map(({ usage }) => usage)).toEqual([
    { dataBytes: 204, obsoleteBytes: 16 },
    { dataBytes: 3, obsoleteBytes: 8 },
  ]);
});

test('incompressible data blocks suspend compression for at most seven blocks', () => {
  const random = new Prng(1);
  const file = new BlockFile(new MemoryDisk(new VirtualTime(), random), { ...identity, format: 2 }, 65_536);
  const isCompressed = (kind: BlockKind) => file.add(new Uint8Array(1_000), kind).bytes < 1_000;
  for (let count = 0; count < 41; count++)
    file.add(
      Uint8Array.from({ length: 1_000 }, () => random.below(256)),
      BlockKind.data,
    );
  expect(isCompressed(BlockKind.value)).toBe(true);
  const later = Array.from({ length: 20 }, () => isCompressed(BlockKind.data));
  expect(later).toEqual(later.map((_, at) => at >= 7));
});

test('keys that do not ascend are refused', () => {
  for (const second of ['ab', 'a', 'aa'])
    expect(() =>
      written([
        ['ab', ''],
        [second, ''],
      ]),
    ).toThrow('must ascend');
});

test('the filter hash is MurmurHash3', () => {
  const hashOf = (text: string) => filterHash(bytes(text), text.length) >>> 0;
  expect(['', 'test', 'Hello, world!'].map(hashOf)).toEqual([0, 0xba6bd213, 0xc0363e43]);
});

test('a filter passes every stored key, and under 1 % of the others', () => {
  const hashOf = (at: number) => filterHash(bytes(`key/${100_000 + at}`), 10);
  const stored = Int32Array.from({ length: 3_000 }, (_, at) => hashOf(at));
  const filter = buildFilter(stored);
  expect(stored.every((hash) => mayContain(filter, hash))).toBe(true);
  const absent = Array.from({ length: 30_000 }, (_, at) => hashOf(3_000 + at));
  expect(absent.filter((hash) => mayContain(filter, hash)).length).toBeLessThan(300);
});

test.each([1, 2] as const)(
  'malformed blocks of format %i with valid checksums give a result or are refused',
  (format) => {
    const { disk, table, contents } = written(
      keys.map((key, at) => [key, at % 7 === 0 ? undefined : key.repeat(at % 9 === 0 ? 50 : at % 4)]),
      format,
    );
    const original = contents.slice();
    const blocksOf = ([offset, length]: readonly [number, number]) => {
      const index = new BlockIndex(contentsOf(original.slice(offset, offset + length), format), offset);
      return Array.from({ length: index.count }, (_, at) => [index.offsetOf(at), index.bytesOf(at)] as const);
    };
    const footer = [table.info.footerAt, table.info.bytes - table.info.footerAt] as const;
    const blocks = [footer, ...blocksOf(footer), ...blocksOf(footer).flatMap(blocksOf)];
    for (let at = 0; format === 2 && at < original.length;) {
      const { kind, bytes: length } = headerOf(original.subarray(at));
      if (kind === BlockKind.value) blocks.push([at, length]);
      at += length;
    }
    expect(
      blocks.reduce((sum, [, length]) => sum + length, 0),
      'every byte is in a block',
    ).toBe(original.length);

    const version = [{ id: 1, slices: slicesOf(table) }];
    const random = new Prng(firstSeed);
    let refused = 0;
    for (let round = 0; round < 1_500; round++) {
      contents.set(original);
      const [offset, length] = blocks[random.below(blocks.length)] as [number, number];
      for (let left = 1 + random.below(3); left > 0; left--)
        contents[offset + random.below(length)] = [0, 1, 0x7f, 0x80, 0xff, random.below(256)][
          random.below(6)
        ] as number;
      sealBlock(contents.subarray(offset, offset + length), table.info, offset);
      const reader = new TreeReader(new TableReaders(disk, limits));
      const key = bytes(keys[random.below(keys.length)] as string);
      const reads = [
        () => reader.get(version, key),
        ...[false, true].map((isReverse) => () => {
          let visits = 0;
          reader.scan(
            version,
            isReverse ? ALL_KEYS.from : key,
            undefined,
            isReverse,
            () => ++visits < original.length,
          );
          expect(visits).toBeLessThan(original.length);
        }),
        () => {
          const output = { identity: { number: 2, salt: 2, format }, shape: tinyTuning };
          runJob(disk, {
            kind: 'merge',
            inputs: version,
            range: ALL_KEYS,
            dropsTombstones: false,
            ...output,
          });
        },
      ];
      for (const read of reads) {
        try {
          read();
        } catch (error) {
          // Intact blocks in the wrong order mean a bug. A merge then stops the store instead of discarding data.
          if (!(error instanceof CorruptionError) && !`${error}`.includes('must ascend')) throw error;
          refused++;
        }
      }
    }
    expect(refused).toBeGreaterThan(100);
  },
);
