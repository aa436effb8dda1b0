import { DecodeError } from '@flotilla/base';
import { controlCodecContract } from '@flotilla/ports/contract';
import { Packr } from 'msgpackr/pack';
import { describe, expect, test } from 'vitest';
import { MsgpackControlCodec } from './msgpack-codec.ts';
import { PlainControlCodec } from './plain-codec.ts';

controlCodecContract('the MessagePack codec', () => new MsgpackControlCodec());
controlCodecContract('the plain codec', () => new PlainControlCodec());

describe('untrusted MessagePack', () => {
  const codec = new MsgpackControlCodec();
  const bytes = (...values: readonly number[]): Uint8Array => Uint8Array.from(values);

  test('rejects a message 10,000 levels deep before decoding it', () => {
    const deep = new Uint8Array(10_001).fill(0x91);
    deep[10_000] = 0xc0;
    expect(() => codec.decode(deep)).toThrow(/deeper than 16/);
  });

  test('rejects a megabyte of empty maps by its element count', () => {
    const many = new Uint8Array(1024 * 1024).fill(0x80);
    many.set([0xdd, 0x00, 0x0f, 0xff, 0xfb]);
    expect(() => codec.decode(many)).toThrow(/4096 elements/);
  });

  test('rejects declared lengths of 2^32-1', () => {
    for (const code of [0xdd, 0xdf, 0xdb, 0xc6, 0xc9]) {
      expect(() => codec.decode(bytes(code, 0xff, 0xff, 0xff, 0xff))).toThrow(DecodeError);
    }
  });

  test('rejects every extension, including record definitions', () => {
    const record = bytes(0xd4, 0x72, 0x40, 0x91, 0xa1, 0x61, 0x01);
    expect(() => codec.decode(record)).toThrow(/not plain data/);
    for (const code of [0xc7, 0xc8, 0xc9, 0xd4, 0xd5, 0xd6, 0xd7, 0xd8]) {
      expect(() => codec.decode(bytes(code, ...new Array(20).fill(1)))).toThrow(/not plain data/);
    }
    const packr = new Packr({ structuredClone: true });
    for (const value of [/x/, new Error('x'), new Set([1]), new Float32Array(2), new Date(0), undefined]) {
      expect(() => codec.decode(packr.pack(value))).toThrow(/not plain data/);
    }
    // A definition refused here must not change how the next message is read.
    expect(codec.decode(bytes(0x40))).toBe(0x40);
  });

  test('rejects the reserved opcode', () => {
    expect(() => codec.decode(bytes(0xc1))).toThrow(/0xc1/);
  });

  test('rejects non-string and duplicate keys', () => {
    expect(() => codec.decode(bytes(0x81, 0x01, 0x02))).toThrow(/not text/);
    expect(() => codec.decode(bytes(0x81, 0x90, 0x02))).toThrow(/not text/);
    expect(() => codec.decode(bytes(0x82, 0xa1, 0x61, 0x01, 0xa1, 0x61, 0x02))).toThrow(/twice/);
  });

  test('accepts 64-bit integers only within the safe range', () => {
    expect(codec.decode(bytes(0xcf, 0, 0x1f, 255, 255, 255, 255, 255, 255))).toBe(Number.MAX_SAFE_INTEGER);
    expect(() => codec.decode(bytes(0xcf, 0, 0x20, 0, 0, 0, 0, 0, 0))).toThrow(/2\^53/);
    expect(codec.decode(bytes(0xd3, 255, 0xe0, 0, 0, 0, 0, 0, 1))).toBe(Number.MIN_SAFE_INTEGER);
    expect(() => codec.decode(bytes(0xd3, 255, 0xe0, 0, 0, 0, 0, 0, 0))).toThrow(/2\^53/);
    expect(codec.decode(bytes(0xd3, 255, 255, 255, 255, 255, 255, 255, 255))).toBe(-1);
  });

  test('both codecs round-trip a value identically', () => {
    const plain = new PlainControlCodec();
    const value = { list: [1, 'x', null, { deep: true }], bytes: Uint8Array.of(1, 2) };
    expect(codec.decode(codec.encode(value))).toEqual(plain.decode(plain.encode(value)));
  });
});
