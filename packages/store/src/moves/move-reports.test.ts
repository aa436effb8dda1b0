import type { AdminReply } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import type { InternalCommand } from '../admin/changes.ts';
import type { MoveContext } from './context.ts';
import { MoveReports } from './move-reports.ts';

const ok: AdminReply = { ok: true, result: {} };
const failed: AdminReply = { ok: false, code: 'no-leader', message: 'try again', retry: 'backoff' };
const moves = (count: number) => Array.from({ length: count }, (_, shard) => ({ moveId: 17, shard }));

let now: number;
let sent: { command: InternalCommand; done: (reply: AdminReply) => void }[];
let reports: MoveReports;

beforeEach(() => {
  now = 0;
  sent = [];
  const world = {
    now: () => now,
    command: (command: InternalCommand, done: (reply: AdminReply) => void) =>
      void sent.push({ command, done }),
  } as unknown as MoveContext;
  reports = new MoveReports(world, 'done');
});

test('sends one command at a time with at most 500 moves', () => {
  reports.report(moves(501));
  reports.report(moves(501));
  expect(sent.length).toBe(1);
  expect(sent[0]?.command).toMatchObject({ kind: 'done', moves: moves(500) });
  sent[0]?.done(ok);
  reports.report(moves(501));
  expect(sent[1]?.command).toEqual({ kind: 'done', moves: [{ moveId: 17, shard: 500 }] });
});

test('resends an accepted report only if no config reflects it within 500 ms', () => {
  reports.report(moves(1));
  sent[0]?.done(ok);
  now = 499;
  reports.report(moves(1));
  expect(sent.length).toBe(1);
  now = 500;
  reports.report(moves(1));
  expect(sent.length).toBe(2);
});

test('resends a failed report immediately', () => {
  reports.report(moves(1));
  sent[0]?.done(failed);
  reports.report(moves(1));
  expect(sent.length).toBe(2);
});

test('sends no empty report', () => {
  reports.report([]);
  expect(sent).toEqual([]);
});
