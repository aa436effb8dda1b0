import { expect, test } from 'vitest';
import { checkHistory } from '../check-history.ts';
import { HistoryReader, type RecordedHistory } from '../history-lines.ts';
import { TransactionReader } from './reader.ts';

const get = (result: unknown, key = 'x') => ({ call: 'get', key, result });
const append = (value: unknown, key = 'x') => ({ call: 'append', key, value });

function transaction(invoked: number, steps: unknown, more: object = {}): object {
  return { client: 'c', call: 'transaction', invoked, responded: invoked + 1, outcome: 'ok', steps, ...more };
}

function read(...lines: readonly unknown[]): RecordedHistory {
  const reader = new HistoryReader();
  for (const line of lines) reader.line(line === '' ? '' : JSON.stringify(line));
  return reader.end();
}

test('null is an empty list, and a number equals its digits', () => {
  const { transactions } = read('', transaction(1, [get(null), append(7), get(['7'])]));
  const steps = [
    { kind: 'read', key: 'x', list: [] },
    { kind: 'append', key: 'x', element: '7' },
    { kind: 'read', key: 'x', list: ['7'] },
  ];
  expect(transactions).toEqual([
    { client: 'c', line: 2, invokedAt: 1, respondedAt: 2, outcome: 'committed', steps },
  ]);
});

test.each(['conflict', 'not-applied'])('an append with the outcome %s must not be read', (outcome) => {
  const history = read(
    transaction(1, [get(undefined), append('a')], { outcome }),
    transaction(3, [get(['a'])]),
  );
  expect(() => checkHistory(history)).toThrow('aborted read');
});

test('an append with an unknown outcome may take effect after its response time', () => {
  const doubtful = transaction(1, [append('a')], { outcome: 'unknown' });
  expect(() =>
    checkHistory(read(doubtful, transaction(3, [get([])]), transaction(5, [get(['a'])]))),
  ).not.toThrow();
});

test('equal times overlap, and later ones do not', () => {
  const missedAt = (time: number) => () =>
    checkHistory(read(transaction(time, [get([])]), transaction(1, [append('a')])));
  expect(missedAt(2)).not.toThrow();
  expect(missedAt(2.001)).toThrow('stale read');
});

const single = { client: 'c', call: 'get', key: 'x', invoked: 1, responded: 2, outcome: 'ok', result: null };

test.each<[string, ...unknown[]]>([
  ['steps: a list is required', transaction(1, undefined)],
  ['steps[0]: an object is required', transaction(1, [['r', 'x', []]])],
  ['steps[0].call: "put" is none of get, append', transaction(1, [{ call: 'put' }])],
  ['steps[0]: there is no field "value"', transaction(1, [{ ...get([]), value: 'a' }])],
  ['steps[0].key: a string is required', transaction(1, [{ ...get([]), key: 1 }])],
  ['steps[0].result: required for a read', transaction(1, [get(undefined)])],
  ['steps[0].result: a list is required', transaction(1, [get('a;b;')])],
  ['steps[0].result[1]: a string or a whole number', transaction(1, [get(['a', null])])],
  ['steps[1].value: a string or a whole number', transaction(1, [append(1), append(2 ** 53)])],
  ['responded: a number from 1', transaction(1, [], { responded: 0 })],
  ['there is no field "key"', transaction(1, [], { key: 'x' })],
  [
    'line 2 already appends "1" to "x"',
    '',
    transaction(1, [append(1), append(1, 'y')]),
    transaction(3, [append('1')]),
  ],
  ['line 1 is a transaction', transaction(1, []), single],
  ['line 1 is a single call', single, transaction(1, [])],
])('rejects invalid input: %s', (message, ...lines) => {
  expect(() => read(...lines)).toThrow(message);
});

test.each([
  ['steps', 3],
  ['elements', 4],
  ['characters', 4 * 33],
] as const)('accepts %s up to the limit', (what, needed) => {
  const readWithin = (limit: number) => () => {
    const reader = new TransactionReader({ steps: 999, elements: 999, characters: 999, [what]: limit });
    reader.add(transaction(1, [get(['a', 'b']), get(['a', 'b'])]), 1);
    reader.add(transaction(3, []), 2);
  };
  expect(readWithin(needed)).not.toThrow();
  expect(readWithin(needed - 1)).toThrow(`at most ${needed - 1} ${what}`);
});
