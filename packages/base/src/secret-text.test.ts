import { expect, test } from 'vitest';
import { firstToken } from './secret-text.ts';

test.each([
  ['new\nold\n', 'new'],
  ['\uFEFF# rotated in May\r\n\r\n  new \r\nold', 'new'],
  ['#token\n', '#token'],
])('the first token of %j is %s', (text, token) => {
  expect(firstToken(text)).toBe(token);
});
