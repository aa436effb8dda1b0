import { DecodeError, Prng } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';

/** Returns nested lists; the innermost is empty. */
function nested(depth: number): ControlValue {
  let value: ControlValue = [];
  for (let level = 1; level < depth; level++) value = [value];
  return value;
}

/** Any plain value, of bounded size. */
function randomValue(random: Prng, depth: number): ControlValue {
  const kind = random.below(depth > 0 ? 9 : 6);
  if (kind === 0) return null;
  if (kind === 1) return random.chance(0.5);
  if (kind === 2) return random.below(1000) - 500;
  if (kind === 3) return (random.unit() - 0.5) * 2 ** random.below(60);
  if (kind === 4) return randomText(random);
  if (kind === 5) return Uint8Array.from({ length: random.below(40) }, () => random.below(256));
  const count = random.below(6);
  if (kind <= 7) return Array.from({ length: count }, () => randomValue(random, depth - 1));
  const object: Record<string, ControlValue> = Object.create(null);
  for (let at = 0; at < count; at++) object[randomText(random)] = randomValue(random, depth - 1);
  return object;
}

function randomText(random: Prng): string {
  const alphabet = ['a', 'key', 'ä', '€', '😀', '\0', '"', '__proto__', 'constructor', ' '];
  return Array.from({ length: random.below(12) }, () => alphabet[random.below(alphabet.length)]).join('');
}

export function controlCodecContract(name: string, makeCodec: () => ControlCodec): void {
  describe(`control codec contract: ${name}`, () => {
    const codec = makeCodec();
    const roundTrip = (value: ControlValue): ControlValue => codec.decode(codec.encode(value));

    test.each([0, 61, 62, 300])('a text of U+FEFF and %i further bytes round-trips', (length) => {
      const text = `\ufeff${'x'.repeat(length)}`;
      expect(roundTrip({ [text]: text })).toEqual({ [text]: text });
    });

    test('plain values round-trip', () => {
      const values: ControlValue[] = [
        null,
        true,
        false,
        0,
        1,
        -1,
        127,
        128,
        255,
        65_535,
        65_536,
        2 ** 31,
        2 ** 32,
      ];
      values.push(
        -128,
        -129,
        -(2 ** 31),
        Number.MAX_SAFE_INTEGER,
        Number.MIN_SAFE_INTEGER,
        0.1,
        1e300,
        Infinity,
      );
      values.push('', 'x', 'ä€😀', 'y'.repeat(300), 'z'.repeat(70_000), [], [[], [1, [2]]]);
      for (const value of values) expect(roundTrip(value)).toEqual(value);
      expect(roundTrip(Number.NaN)).toBeNaN();
    });

    test('decoded bytes do not share memory with the input', () => {
      for (const length of [0, 1, 255, 256, 65_536]) {
        const sent = new Uint8Array(length).fill(length & 255);
        const encoded = codec.encode(sent);
        const received = codec.decode(encoded) as Uint8Array;
        encoded.fill(0);
        expect(Object.getPrototypeOf(received)).toBe(Uint8Array.prototype);
        expect(Buffer.compare(received, sent)).toBe(0);
      }
    });

    test('encode does not overwrite its previous result', () => {
      const first = codec.encode('first');
      const copy = first.slice();
      codec.encode('second, and longer');
      expect(first).toEqual(copy);
    });

    test('decoded objects have no prototype and no special keys', () => {
      const sent = JSON.parse(
        '{"__proto__":{"polluted":1},"constructor":"c","toString":[2],"hasOwnProperty":null,"7":8}',
      );
      const received = roundTrip(sent) as Record<string, ControlValue>;
      expect(Object.getPrototypeOf(received)).toBe(null);
      expect(Object.keys(received).sort()).toEqual([
        '7',
        '__proto__',
        'constructor',
        'hasOwnProperty',
        'toString',
      ]);
      const proto = received[['__proto', '__'].join('')];
      expect({ ...(proto as object) }).toEqual({ polluted: 1 });
      expect(({} as Record<string, unknown>).polluted).toBeUndefined();
    });

    test('an undefined member is left out, any other undefined becomes null', () => {
      expect(Object.keys(roundTrip({ here: 1, gone: undefined }) as object)).toEqual(['here']);
      expect(roundTrip([undefined, 1])).toEqual([null, 1]);
      expect(roundTrip(undefined)).toBe(null);
    });

    test('depth 16 round-trips and depth 17 is rejected', () => {
      expect(roundTrip(nested(16))).toEqual(nested(16));
      expect(() => codec.encode(nested(17))).toThrow(/deeper than 16/);
      expect(() => codec.encode(nested(20_000))).toThrow(/deeper than 16/);
    });

    test('4,096 elements round-trip and 4,097 are rejected', () => {
      const full = Array.from({ length: 64 }, () => new Array(63).fill(0));
      expect(roundTrip(full)).toEqual(full);
      expect(() => codec.encode([...full, 1])).toThrow(/4096 elements/);
    });

    test('encode rejects values that are not plain data', () => {
      class Thing {}
      for (const value of [new Map(), new Set(), new Thing(), new Date(0), 1n, Symbol('s'), () => 1]) {
        expect(() => codec.encode(value as unknown as ControlValue)).toThrow(/cannot be sent|can be sent/);
      }
    });

    test('random values round-trip', () => {
      const random = new Prng(11);
      for (let round = 0; round < 2000; round++) {
        const value = randomValue(random, 5);
        expect(roundTrip(value)).toEqual(value);
      }
    });

    test('every truncation and every trailing byte is a decode error', () => {
      const encoded = codec.encode({ a: [1, 'two', Uint8Array.of(3)], b: { c: null, d: 1.5 } });
      for (let length = 0; length < encoded.length; length++) {
        expect(() => codec.decode(encoded.subarray(0, length))).toThrow(DecodeError);
      }
      expect(() => codec.decode(Uint8Array.of(...encoded, 0))).toThrow(DecodeError);
    });

    test('random and corrupt input yields only a value or a decode error', () => {
      const random = new Prng(12);
      for (let round = 0; round < 5000; round++) {
        const corrupt = random.chance(0.5)
          ? codec.encode(randomValue(random, 4))
          : Uint8Array.from({ length: random.below(60) }, () => random.below(256));
        for (let flips = random.below(3); flips >= 0 && corrupt.length > 0; flips--) {
          corrupt[random.below(corrupt.length)] = random.below(256);
        }
        try {
          codec.encode(codec.decode(corrupt));
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError);
        }
      }
    });
  });
}
