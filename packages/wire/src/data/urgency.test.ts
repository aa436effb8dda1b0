import { expect, test } from 'vitest';
import { NO_SESSION, transactionFields } from '../index.ts';
import { type Command, emptyCommand, Op } from './commands.ts';
import { type Urgency, urgencyOf } from './urgency.ts';

const attempt = { session: NO_SESSION, floor: 1, seq: 2 };
const parts = [{ shard: 0, checks: [], writes: [] }];
const commit = { op: Op.commit, attempt, priority: Number.MAX_SAFE_INTEGER, parts };

test.each<[string, Urgency, Partial<Command>]>([
  ['a commit with participants', 'urgent', transactionFields(0, { ...commit, participants: [0] })],
  ['a commit in one group', 'normal', transactionFields(0, { ...commit, participants: [] })],
  ['a truncated commit', 'normal', { op: Op.commit }],
  ['an abort', 'cleanup', transactionFields(0, { op: Op.resolve, attempt, commits: false })],
  ['an oversized abort', 'normal', { op: Op.resolve, value: new Uint8Array(100_000) }],
  ['the end of a session', 'cleanup', { op: Op.closeSession, value: NO_SESSION }],
])('the urgency of %s is %s', (_, urgency, fields) => {
  expect(urgencyOf({ ...emptyCommand(), ...fields })).toBe(urgency);
});
