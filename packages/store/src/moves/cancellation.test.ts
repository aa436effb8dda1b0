import type { Host } from '@flotilla/host';
import {
  type AdminReply,
  type ClusterConfig,
  type GroupRecord,
  MoveAnswer,
  type MoveEntry,
  MoveStep,
  type MoveStepResult,
  MoveStepStatus,
} from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import type { InternalCommand } from '../admin/changes.ts';
import { CancellationDriver } from './cancellation.ts';
import type { MoveContext } from './context.ts';
import type { MoveCalls } from './move-calls.ts';
import type { MoveOrder } from './move-order.ts';

let now: number;
let leads: boolean;
let asked: { gid: number; step: MoveEntry; answer: (reply: MoveStepResult | undefined) => void }[];
let commands: InternalCommand[];
let logged: unknown[][];
let cancels: CancellationDriver;

beforeEach(() => {
  now = 0;
  leads = true;
  asked = [];
  commands = [];
  logged = [];
  const groups = [1, 2].map((gid) => ({ gid, incarnation: 1, replicas: [], leaving: false }));
  const world = {
    now: () => now,
    log: { log: (...line: unknown[]) => void logged.push(line) },
    config: () => ({ groups }) as unknown as ClusterConfig,
    host: { replica: () => ({ isServing: leads }) } as unknown as Host,
    command: (command: InternalCommand, done: (reply: AdminReply) => void) => {
      commands.push(command);
      done({ ok: true, result: {} });
    },
  } as unknown as MoveContext;
  const calls = {
    step: (group: GroupRecord, step: MoveEntry, answer: (reply: MoveStepResult | undefined) => void) =>
      void asked.push({ gid: group.gid, step, answer }),
  } as unknown as MoveCalls;
  cancels = new CancellationDriver(world, calls, () => {});
});

function order(shard: number, fields: Partial<MoveOrder> = {}): MoveOrder {
  const whole = { moveId: 17, shard, source: 1, target: 2, epoch: 3, isPaused: false, isCancelling: true };
  return { ...whole, ...fields };
}

function answered(
  answer:
    | typeof MoveAnswer.cancelled
    | typeof MoveAnswer.tooLate
    | typeof MoveAnswer.aborted
    | typeof MoveAnswer.active
    | typeof MoveAnswer.stale,
): MoveStepResult {
  return { status: MoveStepStatus.answered, outcome: { answer } };
}

test('sends the request to the source, or to the target of a first assignment', () => {
  cancels.tick([order(4), order(5, { source: 0 }), order(6, { isCancelling: false })]);
  expect(asked).toMatchObject([
    { gid: 1, step: { step: MoveStep.cancel, moveId: 17, shard: 4 } },
    { gid: 2, step: { step: MoveStep.abort, moveId: 17, shard: 5 } },
  ]);
});

test.each([
  [MoveAnswer.cancelled, 'cancelled'],
  [MoveAnswer.aborted, 'cancelled'],
  [MoveAnswer.tooLate, 'tooLate'],
  [MoveAnswer.active, 'tooLate'],
] as const)('reports response %i as %s', (answer, kind) => {
  cancels.tick([order(4)]);
  asked[0]?.answer(answered(answer));
  cancels.tick([order(4)]);
  expect(commands).toEqual([{ kind, moves: [{ moveId: 17, shard: 4 }] }]);
  expect(asked.length).toBe(1);
  const fields = { moveId: 17, shard: 4, source: 1, target: 2, answer: kind };
  expect(logged).toEqual([['info', 'move-cancel-answered', fields]]);
});

test.each([
  ['no response', undefined],
  ['an unknown outcome', { status: MoveStepStatus.unknown } as const],
  ['an inconclusive response', answered(MoveAnswer.stale)],
])('retries with backoff after %s', (_what, reply) => {
  const times: number[] = [];
  for (; now < 10_000; now += 25) {
    const before = asked.length;
    cancels.tick([order(4)]);
    if (asked.length === before) continue;
    times.push(now);
    asked.at(-1)?.answer(reply);
  }
  expect(commands).toEqual([]);
  expect(times.length).toBeGreaterThan(10);
  expect(times.length).toBeLessThan(20);
});

test('limits requests in flight and frees a slot on each response', () => {
  const orders = Array.from({ length: 65 }, (_, shard) => order(shard));
  cancels.tick(orders);
  expect(asked.length).toBe(64);
  asked[0]?.answer(answered(MoveAnswer.cancelled));
  cancels.tick(orders);
  expect(asked.length).toBe(65);
});

test('a store that loses controller leadership sends nothing and discards responses', () => {
  cancels.tick([order(4)]);
  asked[0]?.answer(answered(MoveAnswer.tooLate));
  leads = false;
  cancels.tick([order(4)]);
  expect(commands).toEqual([]);
  leads = true;
  cancels.tick([order(4)]);
  expect(asked.length).toBe(2);
});

test('sends a new request when a move is cancelled a second time', () => {
  cancels.tick([order(4)]);
  asked[0]?.answer(answered(MoveAnswer.tooLate));
  cancels.tick([order(4)]);
  cancels.tick([order(4, { isCancelling: false })]);
  cancels.tick([order(4)]);
  expect(asked.length).toBe(2);
});
