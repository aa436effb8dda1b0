import { expect, test } from 'vitest';
import type { Operation } from './history.ts';
import { checkStaleReads } from './stale-reads.ts';

function put(value: string, version: number, at: number): Operation {
  const span = { invokedAt: at, respondedAt: at + 1 };
  return { client: 'w', key: 'k', call: { kind: 'put', value }, ...span, outcome: { kind: 'ok', version } };
}

function read(value: string, version: number, since: number): Operation {
  const span = { invokedAt: since, respondedAt: 100 };
  return {
    client: 'r',
    key: 'k',
    call: { kind: 'get' },
    ...span,
    outcome: { kind: 'found', value, version },
  };
}

const writes = [put('a', 1, 10), put('b', 2, 20)];
const validReads = Array.from({ length: 100 }, () => read('a', 1, 15));

test('many concurrent stale reads may return a value overwritten within their maximum age', () => {
  expect(() => checkStaleReads(writes, [], validReads)).not.toThrow();
});

test.each([
  ['is too old', read('a', 1, 22)],
  ['was never written', read('c', 3, 15)],
])('detects one read among many whose value %s', (_title, bad) => {
  expect(() => checkStaleReads(writes, [], [...validReads, bad])).toThrow(/no order of the operations/);
});
