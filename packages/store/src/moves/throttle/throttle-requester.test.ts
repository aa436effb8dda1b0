import type { StoreId } from '@flotilla/base';
import {
  type CopyRequestBody,
  type MoveEntry,
  type MoveReply,
  MoveReplyStatus,
  MoveStep,
  newGroupRecord,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import type { MoveCalls } from '../move-calls.ts';
import type { MoveOrder } from '../move-order.ts';
import { ThrottleRequester } from './throttle-requester.ts';

const source = newGroupRecord(1, 1, []);
const order: MoveOrder = {
  moveId: 17,
  shard: 4,
  source: 1,
  target: 2,
  epoch: 3,
  isPaused: false,
  isCancelling: false,
};

test('renews the limit periodically and rediscovers the leader when it changes', () => {
  let leader: StoreId | undefined;
  const requests: {
    to: StoreId;
    question: CopyRequestBody;
    answer: (reply: MoveReply | undefined) => void;
  }[] = [];
  const steps: { step: MoveEntry; found: () => void }[] = [];
  const calls = {
    leaderOf: () => leader,
    ask: (to: StoreId, _group: unknown, question: CopyRequestBody, answer: (reply?: MoveReply) => void) =>
      void requests.push({ to, question, answer }),
    step: (_group: unknown, step: MoveEntry, found: () => void) => void steps.push({ step, found }),
  } as unknown as MoveCalls;
  const requester = new ThrottleRequester(calls);
  expect(requester.isOn).toBe(false);

  requester.renew(source, order, 500, 1_000);
  requester.renew(source, order, 500, 1_001);
  expect(steps.map(({ step }) => step)).toEqual([
    { step: MoveStep.beginExport, moveId: 17, shard: 4, epoch: 3 },
  ]);
  leader = 's1';
  steps[0]?.found();
  requester.renew(source, order, 400, 1_010);
  expect(requests).toMatchObject([{ to: 's1', question: { bytesPerSecond: 400, shard: 4 } }]);
  requests[0]?.answer({ verdict: MoveReplyStatus.noted });
  requester.renew(source, order, 300, 3_009);
  expect(requests.length).toBe(1);
  requester.renew(source, order, 300, 3_010);
  expect(requests.length).toBe(2);

  requests[1]?.answer({ verdict: MoveReplyStatus.notSource });
  requester.renew(source, order, 300, 3_020);
  expect(steps.length).toBe(2);
  leader = 's2';
  steps[1]?.found();
  requester.renew(source, order, 300, 3_030);
  expect(requests.at(-1)?.to).toBe('s2');
});
