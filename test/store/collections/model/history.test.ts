import { expect, test } from 'vitest';
import { constantRows } from './choices.ts';
import { type Call, checkHistory, type Outcome } from './history.ts';
import { Table } from './steps.ts';

const initial = Table.of(constantRows(1));

function removal(start: number, end: number, outcome: Outcome): Call {
  return {
    steps: [{ text: 'delete', apply: (table) => table.delete({ tenant: 'a', id: 2 }) }],
    start,
    end,
    outcome,
  };
}

function count(start: number, total: number): Call {
  return {
    steps: [{ text: 'count', apply: ({ rows }) => rows.length }],
    start,
    end: start + 1,
    outcome: { results: [total] },
  };
}

test('a read may miss a concurrent write, but not one that has returned', () => {
  expect(checkHistory(initial, [removal(1, 4, { results: [true] }), count(2, 1), count(5, 0)])).toBe(0);
  expect(() => checkHistory(initial, [removal(1, 2, { results: [true] }), count(3, 1)])).toThrow('explains');
});

test('a write with an unknown outcome takes effect late or never, and is not undone', () => {
  const unknown = removal(1, 2, 'unknown');
  expect(checkHistory(initial, [unknown, count(3, 1)])).toBe(0);
  expect(checkHistory(initial, [unknown, count(3, 1), count(5, 0)])).toBe(1);
  expect(() => checkHistory(initial, [unknown, count(3, 0), count(5, 1)])).toThrow('explains');
});
