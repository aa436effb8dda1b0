import { DecodeError, EMPTY_BYTES, Reader, utf8Encode, Writer } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { limits } from '../limits.ts';
import {
  emptyRead,
  encodeOtherShards,
  everyShard,
  type Read,
  ReadKind,
  ReadLevel,
  readRead,
  readReadHead,
  writeRead,
  writeReadHead,
} from './reads.ts';

function readBack(read: Read): Read {
  const out = new Writer(8);
  writeRead(out, read);
  const from = new Reader(out.finish());
  const into = emptyRead();
  readRead(from, into);
  from.expectEnd();
  return into;
}

const get: Read = { ...emptyRead(), shard: 4095, epoch: 0xffff_ffff, key: utf8Encode('key') };
const scan: Read = {
  ...get,
  kind: ReadKind.scan,
  hasEnd: true,
  to: utf8Encode('to'),
  reverse: true,
  limit: 1000,
  bytesMax: limits.scanPageBytes,
};

describe('reads', () => {
  test('round-trip', () => {
    for (const read of [
      get,
      { ...get, kind: ReadKind.peek },
      scan,
      { ...scan, hasEnd: false, to: EMPTY_BYTES, reverse: false, key: EMPTY_BYTES },
    ]) {
      expect(readBack(read)).toEqual(read);
    }
  });

  test('allow keys one byte over the limit, for scan cursors', () => {
    const cursor = new Uint8Array(limits.keyBytes + 1);
    expect(readBack({ ...scan, key: cursor, to: cursor }).key).toHaveLength(limits.keyBytes + 1);
    const long = new Uint8Array(limits.keyBytes + 2);
    expect(() => readBack({ ...scan, key: long })).toThrow(DecodeError);
    expect(() => readBack({ ...scan, to: long })).toThrow(DecodeError);
    expect(() => readBack({ ...get, key: long })).toThrow(DecodeError);
  });

  test('cannot count in reverse or in several shards', () => {
    const count = { ...scan, kind: ReadKind.count, reverse: false };
    expect(readBack(count)).toEqual(count);
    expect(() => readBack({ ...count, reverse: true })).toThrow(DecodeError);
    expect(() => readBack({ ...count, otherShards: new Uint8Array(6) })).toThrow(DecodeError);
  });

  test('map a bounded number of entries, in one shard', () => {
    const mapping = { guard: utf8Encode('guard'), recordPrefix: utf8Encode('record/') };
    const mapped = { ...scan, kind: ReadKind.scanMapped, limit: limits.mappedScanEntries, mapping };
    expect(readBack(mapped)).toEqual(mapped);
    for (const limit of [0, limits.mappedScanEntries + 1])
      expect(() => readBack({ ...mapped, limit })).toThrow(/limit/);
    expect(() => readBack({ ...mapped, otherShards: new Uint8Array(6) })).toThrow(DecodeError);
  });

  test('are rejected if their kind is unknown', () => {
    expect(() => readBack({ ...scan, kind: 15 as ReadKind })).toThrow(/read kind 15/);
    expect(() => readBack({ ...scan, kind: 0 as ReadKind })).toThrow(DecodeError);
  });

  test('name the shards of a merged scan with their depths and epochs', () => {
    const otherShards = encodeOtherShards([
      { shard: 3, epoch: 9 },
      { shard: 5, depth: 1, epoch: 2 },
    ]);
    const read = readBack({ ...scan, otherShards });
    expect(read).toEqual({ ...scan, otherShards });
    const named: number[][] = [];
    expect(everyShard(read, (shard, epoch) => named.push([shard, epoch]) > 0)).toBe(true);
    expect(named).toEqual([
      [scan.shard, scan.epoch],
      [3, 9],
      [4101, 2],
    ]);
  });

  test('are rejected if they merge too many shards, part of one, or a get', () => {
    const merging = (shards: number): Read => ({ ...scan, otherShards: new Uint8Array(6 * (shards - 1)) });
    expect(readBack(merging(limits.mergedScanShards))).toEqual(merging(limits.mergedScanShards));
    expect(() => readBack(merging(limits.mergedScanShards + 1))).toThrow(DecodeError);
    expect(() => readBack({ ...scan, otherShards: new Uint8Array(7) })).toThrow(/list of shards/);
    expect(() => readBack({ ...merging(2), kind: ReadKind.get })).toThrow(/read kind 129/);
  });

  test('have a header that round-trips', () => {
    const head = {
      request: 0xffff_ffff,
      gid: 12,
      level: ReadLevel.stale,
      maxAgeMs: 5000,
      timeLeftMs: 250,
      count: 0xffff,
    };
    const out = new Writer(8);
    writeReadHead(out, head);
    expect(readReadHead(new Reader(out.finish()))).toEqual(head);
  });
});
