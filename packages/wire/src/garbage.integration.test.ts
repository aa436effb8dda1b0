import { DecodeError, Prng } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { decoders } from './testing/decoders.ts';

// Decoding arbitrary input must yield a value or a DecodeError: no other error, no endless loop, and no
// allocation out of proportion to the input.

function survives(decode: (bytes: Uint8Array) => unknown, bytes: Uint8Array): void {
  try {
    decode(bytes);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
}

describe('garbage', () => {
  test.each(decoders)('decoded as a %s yields a value or a DecodeError', (name, decode) => {
    const random = new Prng(101).fork(name);
    for (let round = 0; round < 1500; round++) {
      const bytes = Uint8Array.from({ length: random.below(120) }, () =>
        random.chance(0.3) ? random.below(4) : random.below(256),
      );
      survives(decode, bytes);
    }
  });

  test.each(decoders)('made by mutating a valid %s yields a value or a DecodeError', (name, decode, good) => {
    expect(() => decode(good)).not.toThrow();
    const random = new Prng(102).fork(name);
    for (let round = 0; round < 1500; round++) {
      let bytes = good.slice();
      for (let left = 1 + random.below(3); left > 0; left--) {
        const at = random.below(bytes.length);
        bytes[at] = random.chance(0.3) ? 0xff : random.below(256);
      }
      if (random.chance(0.3)) bytes = bytes.slice(0, random.below(bytes.length + 1));
      survives(decode, bytes);
    }
  });
});
