import { expect, test } from 'vitest';

const { hexDump, jsonText, keyText, parseKey, valueText, viewsOf } = await import(
  new URL('../static/bytes.js', import.meta.url).href
);
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

test.each([
  [utf8('orders/é 1'), 'orders/é 1'],
  [utf8('a\\x41'), 'a\\\\x41'],
  [utf8(' a\n\u202e '), '\\x20a\\x0a\\xe2\\x80\\xae\\x20'],
  [utf8('\ufeffa'), '\\xef\\xbb\\xbfa'],
  [Uint8Array.of(0, 255, 97, 92), '\\x00\\xffa\\\\'],
])('a key is shown so that it can be typed as a prefix: %#', (key, text) => {
  expect(keyText(key)).toBe(text);
  expect(parseKey(text)).toEqual(key);
});

test('the first view of a value suits its contents', () => {
  const values = [utf8('{"a":1}'), utf8('12'), utf8('{'), utf8(''), utf8('a\0'), Uint8Array.of(255)];
  expect(values.map((value) => viewsOf(value).join())).toEqual([
    'json,text,hex',
    'text,json,hex',
    'text,hex',
    'text,hex',
    'hex,text',
    'hex,text',
  ]);
});

test('JSON keeps its numbers, duplicate members and strings', () => {
  expect(jsonText(utf8('{"a":12345678901234567890, "a":[1.0,{}],"b":"\\",{"}'), 100)).toBe(
    '{\n  "a": 12345678901234567890,\n  "a": [\n    1.0,\n    {}\n  ],\n  "b": "\\",{"\n}',
  );
});

test.each([
  ['a\\x01b', 'a\\\\x01b'],
  ['a\x01b', 'a\\x01b'],
  ['a\u00a0b\u200d\r\n\t', 'a\\xc2\\xa0b\\xe2\\x80\\x8d\\x0d\n\t'],
  ['👩🏽\u200d💻', '👩🏽\u200d💻'],
])('different values have different texts: %#', (value, text) => {
  expect(valueText(utf8(value), 100)).toBe(text);
  expect(parseKey(text)).toEqual(utf8(value));
});

test('hidden characters are shown as JSON of the same value', () => {
  const stored = '["a\u200b\u{e0001}\\\\",{\r}]';
  const text = jsonText(utf8(stored), 100);
  expect(text).toContain('"a\\u200b\\udb40\\udc01');
  expect(JSON.parse(text)).toEqual(JSON.parse(stored));
});

test('each view stops at its limit, between characters', () => {
  const value = utf8('["aéééé"]');
  expect([valueText(value, 6), jsonText(value, 6)]).toEqual(['["aé', '[\n  "aé']);
  expect(hexDump(value, 4, 4)).toBe('00000  5b 22 61 c3  ["a.');
});
