import { expect, test } from 'vitest';
import { groupsOf, moveOf } from './arguments.ts';

test('join takes stores from --stores or from gid=stores arguments', () => {
  expect(groupsOf(['3'], 's1,s2, s3')).toEqual({ 3: ['s1', 's2', 's3'] });
  expect(groupsOf(['3=s1,s2,s3', '4=s4'], undefined)).toEqual({ 3: ['s1', 's2', 's3'], 4: ['s4'] });
  expect(groupsOf(['3', '4=s4'], undefined)).toStrictEqual({ 3: undefined, 4: ['s4'] });
  const seven = ['s1', 's2', 's3', 's4', 's5', 's6', 's7'];
  expect(groupsOf([`9=${seven.join(',')}`], undefined)).toEqual({ 9: seven });
});

test.each([
  [['3', '3'], undefined, /group 3 is named twice/],
  [['3=s1'], 's1', /--stores and 3=s1 are mutually exclusive/],
  [['3', '4'], 's1', /--stores is for one group/],
  [['3=s1', '3=s2'], undefined, /group 3 is named twice/],
  [['3='], undefined, /3=: "" is not a store id/],
  [['0=s1'], undefined, /0 is reserved for the controller group/],
  [['x=s1'], undefined, /"x" is not the id of a data group/],
  [['3=s1,s1'], undefined, /3=s1,s1 names s1 twice/],
  [['3'], 's1,s2,s3,s4,s5,s6,s7,s8', /too many replicas \(8\)/],
])('join %j --stores %s is rejected', (args, stores, message) => {
  expect(() => groupsOf(args, stores)).toThrow(message);
});

test('a move ID is a config number with an optional shard', () => {
  expect([moveOf('17'), moveOf('17/4'), moveOf('17/0')]).toEqual([
    17,
    { moveId: 17, shard: 4 },
    { moveId: 17, shard: 0 },
  ]);
  for (const text of ['', '17/', '/4', '17/4/1', 'x', '-1', '1.5', '17/99999'])
    expect(() => moveOf(text)).toThrow(/is not a move: use 17 for all moves of config 17, or 17\/4/);
});
