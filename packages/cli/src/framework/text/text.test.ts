import { describe, expect, test } from 'vitest';
import { bytesOfHex, bytesOfText, jsonField, jsonRecord, printable } from './bytes.ts';
import { progressLine } from './progress.ts';
import { tableLines } from './table.ts';

const bytes = (...values: number[]) => Uint8Array.from(values);

describe('formatted bytes', () => {
  test('are text if valid UTF-8, and otherwise hexadecimal in a separate field', () => {
    expect(jsonField('key', bytes(0xc3, 0xbc))).toEqual({ key: 'ü' });
    expect(jsonField('key', bytes(0xff))).toEqual({ keyHex: 'ff' });
    expect(jsonField('value', bytes())).toEqual({ value: '' });
    expect(jsonField('value', bytes(0x61), true)).toEqual({ valueHex: '61' });
    // A byte order mark must survive the round trip.
    expect(bytesOfText(String(jsonField('key', bytes(0xef, 0xbb, 0xbf, 0x61)).key), 'k')).toEqual(
      bytes(0xef, 0xbb, 0xbf, 0x61),
    );
  });

  test('of a record include both versions', () => {
    const record = { keyBytes: bytes(0x61), value: bytes(0xfe), version: 3, createVersion: 2 };
    expect(jsonRecord(record)).toEqual({ key: 'a', valueHex: 'fe', version: 3, createVersion: 2 });
  });

  test('contain no raw control characters', () => {
    expect([
      printable(bytes(0x61, 0x20)),
      printable(bytes(0x0a)),
      printable(bytes(0xff)),
      printable(bytes(0x1b)),
    ]).toEqual(['a ', '"\\n"', '0xff', '"\\u001b"']);
  });

  test('are parsed from hexadecimal with an optional prefix, in either case', () => {
    expect(bytesOfHex('0x00FF', 'key')).toEqual(bytes(0, 255));
    expect(bytesOfHex('', 'key')).toEqual(bytes());
    expect(() => bytesOfHex('xyz', 'the key')).toThrow(/the key "xyz" is not hexadecimal/);
    expect(() => bytesOfText('\ud800', 'the key')).toThrow(/a lone surrogate/);
  });
});

describe('tables', () => {
  test('align columns and have no trailing spaces', () => {
    const lines = tableLines(
      [{ title: 'STORE' }, { title: 'LEADS', align: 'right' }, { title: 'ZONE' }],
      [
        ['s1', '12', ''],
        ['store-2', '3', 'z'],
      ],
    );
    expect(lines).toEqual(['STORE    LEADS  ZONE', 's1          12', 'store-2      3  z']);
  });
});

describe('progress', () => {
  const state = { done: 50, total: 100, count: 10_412, elapsedMs: 2_000 };
  test('shows share, count, rate and time left', () => {
    expect(progressLine(state, 'records', 80)).toBe(
      '[==============>               ] 50 %  10,412 records  5,206/s  2.0 s left',
    );
  });
  test('handles narrow terminals and an unknown total', () => {
    expect(progressLine(state, 'records', 30).length).toBeLessThan(30);
    expect(progressLine({ ...state, total: 0 }, 'records', 80)).toBe('10,412 records  5,206/s');
  });
});
