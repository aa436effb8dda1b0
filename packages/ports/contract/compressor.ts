import { DecodeError } from '@flotilla/base';
import type { Compressor } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';

/** Contract tests for a `Compressor`: data round-trips, and invalid input causes only decode errors. */
export function compressorContract(name: string, make: () => Compressor): void {
  describe(`compressor contract: ${name}`, () => {
    const repetitive = new Uint8Array(10_000).fill(7, 0, 9_000);
    const ascending = Uint8Array.from({ length: 300 }, (_, at) => at);
    const samples = [new Uint8Array(0), Uint8Array.of(1), repetitive, ascending];

    test('round-trips at every level', () => {
      const compressor = make();
      for (const sample of samples) {
        for (const level of [1, 3]) {
          const raw = compressor.decompress(compressor.compress(sample, level), sample.length);
          expect(Uint8Array.from(raw)).toEqual(sample);
        }
      }
    });

    test('returns plain arrays whose slice is a copy', () => {
      const compressor = make();
      const compressed = compressor.compress(repetitive, 1);
      for (const bytes of [compressed, compressor.decompress(compressed, repetitive.length)]) {
        expect(bytes.slice(0, 4).buffer.byteLength).toBe(4);
      }
    });

    test('makes repetitive bytes smaller', () => {
      expect(make().compress(repetitive, 1).length).toBeLessThan(repetitive.length / 10);
    });

    test('rejects input that does not decompress to the declared length', () => {
      const compressor = make();
      const compressed = compressor.compress(repetitive, 1);
      for (const length of [0, 1, repetitive.length - 1, repetitive.length + 1]) {
        expect(() => compressor.decompress(compressed, length)).toThrow(DecodeError);
      }
    });

    test('corrupt input yields a decode error or output of the declared length', () => {
      const compressor = make();
      const compressed = compressor.compress(repetitive, 1);
      for (let at = 0; at < compressed.length; at++) {
        const corrupt = compressed.slice();
        corrupt[at] = (corrupt[at] as number) ^ 0x41;
        try {
          expect(compressor.decompress(corrupt, repetitive.length).length).toBe(repetitive.length);
        } catch (cause) {
          expect(cause).toBeInstanceOf(DecodeError);
        }
      }
    });
  });
}
