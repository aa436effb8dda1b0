import { expect, test } from 'vitest';
import { breakingChanges, type Surface } from './surface.ts';

const older: Surface = new Map([
  ['type Db', ['get']],
  ['required Options', ['endpoints', 'token']],
]);
const newer: Surface = new Map([
  ['type Db', ['get', 'put']],
  ['value connect', []],
  ['required Options', ['endpoints']],
]);

test('additions and relaxed requirements are compatible', () => {
  expect(breakingChanges(older, newer)).toEqual([]);
});

test('removals and new requirements are reported by name', () => {
  expect(breakingChanges(newer, older)).toEqual([
    'type Db: put is missing',
    'value connect is missing',
    'Options: token must be optional',
  ]);
});
