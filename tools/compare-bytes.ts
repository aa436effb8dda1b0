// Recognizes equal byte arrays natively, because vitest's own comparison is slow: it visits each byte as a value and as
// a property. vitest still decides every other case.
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';

expect.addEqualityTesters([
  (left, right) => (left instanceof Uint8Array && isDeepStrictEqual(left, right)) || undefined,
]);
