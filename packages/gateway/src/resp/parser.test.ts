import { expect, test } from 'vitest';
import { ELEMENT_BYTES, limits } from '../limits.ts';
import { type Request, RequestParser } from './parser.ts';

function parse(text: string, chunkBytes = text.length): Request[] {
  const parser = new RequestParser();
  const requests: Request[] = [];
  for (let at = 0; at < text.length; at += chunkBytes) {
    parser.push(Buffer.from(text.slice(at, at + chunkBytes), 'latin1'));
    for (let request = parser.next(); request !== undefined; request = parser.next()) requests.push(request);
  }
  return requests;
}

test('parses arrays and inline commands in chunks of any size', () => {
  const text = `*2\r\n$4\r\n\xff\r\n\0\r\n$0\r\n\r\n*0\r\n\r\n set  "a b\\x41\\n" 'it\\'s' ""\r\nPING\n`;
  for (let size = 1; size <= text.length; size++)
    expect(parse(text, size)).toEqual([['\xff\r\n\0', ''], ['set', 'a bA\n', "it's", ''], ['PING']]);
});

test.each([
  ['*\r\n', 'invalid multibulk length'],
  ['*4194305\r\n', 'more than 4194304 arguments'],
  ['*1\r\n:1\r\n', "expected '$', got ':'"],
  ['*1\r\n$-1\r\n', 'invalid bulk length'],
  ['*1\r\n$1\r\nab\r\n', 'expected CRLF'],
  ['get "a"b\n', 'unbalanced quotes'],
  ['POST / HTTP/1.1\r\n', 'does not serve HTTP'],
])('refuses %j', (text, problem) => {
  expect(() => parse(text)).toThrow(problem);
});

test.each([
  ['arguments', (count: number) => `*${count}\r\n$4\r\nMGET\r\n$1\r\n`],
  ['deleteRequestBytes', (count: number) => `*100000\r\n$3\r\nDel\r\n$${count - 3 - ELEMENT_BYTES}\r\n`],
  ['requestBytes', (count: number) => `*1\r\n$${count}\r\n`],
  ['lineBytes', (count: number) => `"${'x'.repeat(count - 3)}"\n`],
] as const)('enforces the limit on %s', (name, input) => {
  expect(() => parse(input(limits[name]))).not.toThrow();
  expect(() => parse(input(limits[name] + 1))).toThrow('Protocol error');
});
