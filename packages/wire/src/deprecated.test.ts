import { expect, test } from 'vitest';
import { decodeMoveStepReply, encodeMoveStepReply } from './index.ts';
import { encodeMoveStepResult, MoveStepStatus } from './moves/move-messages.ts';

test('the former codec of step results calls the status `fate`, and writes the same bytes', () => {
  const reply = { fate: MoveStepStatus.notLeader, leader: 's2' };
  const bytes = encodeMoveStepReply(7, reply);
  expect(bytes).toEqual(encodeMoveStepResult(7, { status: MoveStepStatus.notLeader, leader: 's2' }));
  expect(decodeMoveStepReply(bytes)).toEqual({ id: 7, reply });
});
