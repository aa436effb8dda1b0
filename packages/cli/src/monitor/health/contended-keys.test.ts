import { utf8Encode } from '@flotilla/base';
import { expect, test } from 'vitest';
import { contentionAdvice } from './contended-keys.ts';

test('the advice names the keys with many waits', () => {
  const rare = { key: utf8Encode('rare'), waits: 19, longestWaitMs: 5 };
  expect(contentionAdvice([rare])).toEqual([]);
  const [advice] = contentionAdvice([{ key: utf8Encode('stock'), waits: 20, longestWaitMs: 2_000 }, rare]);
  expect(advice?.evidence).toMatch(/^in the last minute, stock had 20 waits of up to 2[^;]*$/);
});
