import type { StatusProblem } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { collectConditions, conditionList } from './conditions.ts';

test('the most severe conditions are kept, and the largest list can be decoded', () => {
  const advice: StatusProblem = {
    severity: 'advice',
    what: 'a',
    evidence: '€'.repeat(501),
    next: 'b',
    command: 'c',
  };
  const conditions = collectConditions([
    () => Array(16).fill(advice),
    () => [{ ...advice, severity: 'critical' }],
  ]);
  expect(conditions).toHaveLength(16);
  expect(conditions[0]).toEqual({ ...advice, severity: 'critical', evidence: '€'.repeat(500) });
  expect(conditionList.decode(conditionList.encode(conditions))).toEqual(conditions);
});

test('a command that is too long is omitted, not truncated', () => {
  const commands = [500, 501].map((length) => 'c'.repeat(length));
  const conditions = collectConditions([
    () => commands.map((command) => ({ severity: 'advice', what: 'a', evidence: '', next: 'b', command })),
  ]);
  expect(conditions.map(({ command }) => command)).toEqual([commands[0], '']);
});
