import { describe, expect, test } from 'vitest';
import { drawSchedule } from './schedule.ts';
import { caseOptions, caseText, readCase, type SimCase } from './sim-case.ts';
import { faultKinds } from './world/faults.ts';

const options = { seed: 9, seconds: 60, movesMs: 700, clients: 2, workersPerClient: 4 };
const found = { story: 'for this test', checker: 'leases', message: 'it broke', commit: 'abc1234' };

/** A schedule with every kind of fault in it. */
const schedule = drawSchedule({ ...options, faults: faultKinds });
const whole: SimCase = { found, options, schedule };

test('a case round-trips through its file format', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const each: SimCase = {
      ...whole,
      schedule: drawSchedule({ seed, seconds: 30, movesMs: 500, tieringPercent: 50 }),
    };
    expect(readCase(caseText(each))).toEqual(each);
  }
});

test('a case file has one action per line', () => {
  const lines = caseText(whole)
    .split('\n')
    .filter((line) => line.includes('"atMs"'));
  expect(lines.length).toBe(schedule.founding.length + schedule.faults.length);
});

test('caseOptions combines the options and the schedule', () => {
  expect(caseOptions(whole)).toEqual({ ...options, schedule });
});

describe('an invalid case is rejected with the path of the invalid value', () => {
  type Json = Record<string, unknown>;
  const fault = { atMs: 5, kind: 'crash', strike: 'crash 1', store: 's1' };
  const change = (at: 'found' | 'options' | 'schedule', fields: Json): string =>
    JSON.stringify({ ...whole, [at]: { ...whole[at], ...fields } });
  const faults = (...actions: readonly Json[]): string => change('schedule', { faults: actions });
  const shape = (fields: Json): string => change('schedule', { shape: { ...schedule.shape, ...fields } });

  const wrong: [string, string, string][] = [
    ['invalid JSON', '{', 'invalid JSON'],
    ['not an object', '7', 'an object is required, got 7'],
    ['an unknown field', change('options', { sed: 1 }), 'options: there is no field "sed"'],
    ['a negative seed', change('options', { seed: -1 }), 'options.seed: a whole number from 0'],
    ['no seconds', change('options', { seconds: undefined }), 'options.seconds: a whole number from 1'],
    ['a non-string story', change('found', { story: 3 }), 'found.story: a string is required, got 3'],
    ['too many stores', shape({ stores: 99 }), 'schedule.shape.stores: a whole number from 1 to 9'],
    ['a negative pause', shape({ thinkMs: -4 }), 'schedule.shape.thinkMs: a number from 0'],
    ['a burst of zero', shape({ bursts: [4, 0] }), 'schedule.shape.bursts[1]: a whole number from 1'],
    ['no bursts', shape({ bursts: [] }), 'schedule.shape.bursts: a list of at least one number'],
    ['a pause of zero', shape({ operatorPauseMs: 0 }), 'schedule.shape.operatorPauseMs: a number from 1'],
    ['unknown tuning', shape({ moveTuning: { x: 1 } }), 'schedule.shape.moveTuning: there is no field "x"'],
    [
      'a tiering interval of zero',
      shape({ tiering: { tuning: { passIntervalMs: 0 }, faults: {} } }),
      'schedule.shape.tiering.tuning.passIntervalMs: a whole number from 1',
    ],
    ['non-array faults', change('schedule', { faults: {} }), 'schedule.faults: a list is required'],
    [
      'an unknown kind',
      faults({ ...fault, kind: 'flood' }),
      'schedule.faults[0].kind: "flood" is none of crash',
    ],
    [
      'an unknown store',
      faults({ ...fault, store: 's77' }),
      'schedule.faults[0].store: there is no store "s77"',
    ],
    [
      'a missing field',
      faults(fault, { ...fault, store: undefined }),
      'schedule.faults[1].store: a string is required',
    ],
    ['a field of another kind', faults({ ...fault, gid: 4 }), 'schedule.faults[0]: there is no field "gid"'],
    [
      'actions out of order',
      faults(fault, { ...fault, atMs: 4 }),
      'schedule.faults[1].atMs: 4 comes after 5',
    ],
    [
      'a probability above one',
      faults({ atMs: 1, strike: 'x', kind: 'damage', probability: 2 }),
      'schedule.faults[0].probability: a probability from 0 to 1',
    ],
    [
      'a clock rate of zero',
      faults({ atMs: 1, strike: 'x', kind: 'drift', store: 's1', factor: 0 }),
      'schedule.faults[0].factor: a number from 0.6 is required, got 0',
    ],
    [
      'an excessive clock rate',
      faults({ atMs: 1, strike: 'x', kind: 'drift', store: 's1', factor: 3 }),
      'schedule.faults[0].factor: a clock rate must be from 0.6 to 1.8, not 3',
    ],
    [
      'a non-string direction',
      faults({ atMs: 1, strike: 'x', kind: 'cut', name: 'x', directions: ['s1>s2', 4] }),
      'schedule.faults[0].directions[1]: a string is required, got 4',
    ],
    [
      'an unknown store in the frozen list',
      change('schedule', { frozen: [{ store: 's77', harm: 'pause' }] }),
      'schedule.frozen[0].store: "s77" is none of s1',
    ],
    [
      'a failpoint that always fires',
      change('schedule', { rare: { 'apply-later': 1 } }),
      'schedule.rare.apply-later: a failpoint probability must be at most 0.5, not 1',
    ],
    [
      'an unknown failpoint name',
      change('schedule', { rare: { x: 1 } }),
      'schedule.rare: there is no field "x"',
    ],
  ];
  test.each(wrong)('%s', (_title, text, message) => {
    expect(() => readCase(text)).toThrow(message);
  });
});
