import type { Writer } from '@flotilla/base';
import type { Proposal, Replica } from '@flotilla/host';
import { MoveAnswer, writeMoveOutcome } from '@flotilla/wire';
import { beforeEach, expect, test } from 'vitest';
import type { MoveContext } from '../context.ts';
import type { MoveOrder } from '../move-order.ts';
import { FirstAssignments } from './first-assignments.ts';

const order: MoveOrder = {
  moveId: 17,
  shard: 4,
  source: 0,
  target: 2,
  epoch: 1,
  isPaused: false,
  isCancelling: false,
};
const leader = {} as Replica;

let proposed: Proposal[];
let isOverloaded: boolean;
let wakes: number;
let assignments: FirstAssignments;

beforeEach(() => {
  proposed = [];
  isOverloaded = false;
  wakes = 0;
  const host = {
    propose: (_replica: Replica, proposal: Proposal) => {
      proposed.push(proposal);
      if (isOverloaded)
        proposal.refused({
          kind: 'overloaded',
          shortage: 'apply-lag',
          retryAfterMs: 50,
          what: 'too much waits',
        });
    },
  };
  const world = { host, stampFor: () => 0 } as unknown as MoveContext;
  assignments = new FirstAssignments(world, () => {
    wakes++;
  });
});

test('proposes one activation per shard at a time and wakes the driver when it is applied', () => {
  assignments.activate(leader, order);
  assignments.activate(leader, order);
  expect(proposed.length).toBe(1);
  writeMoveOutcome(proposed[0]?.out() as Writer, { answer: MoveAnswer.active });
  proposed[0]?.applied(1);
  expect(wakes).toBe(1);
});

test('does not retry an overloaded group before the next tick', () => {
  isOverloaded = true;
  assignments.activate(leader, order);
  expect(wakes).toBe(0);
  isOverloaded = false;
  assignments.activate(leader, order);
  expect(proposed.length).toBe(2);
});
