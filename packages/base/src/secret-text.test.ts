import { expect, test } from 'vitest';
import { firstToken } from './secret-text.ts';

test.each([
  ['new\nold\n', 'new'],
  ['\uFEFF# rotated in May\r\n\r\n  new \r\nold', 'new'],
  ['\uFFFD\uFFFDn\0e\0w\0\r\0\n\0', 'new'],
  ['#token\n', '#token'],
])('the first token of %j is %s', (text, token) => {
  expect(firstToken(text)).toBe(token);
});
