import { Prng, type StoreId, VirtualTime, Xxh64 } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import type { Lane, PeerLinks } from '@flotilla/ports';
import {
  CopyRequestKind,
  decodeCopyRequest,
  decodeMoveStepRequest,
  encodeMoveReply,
  encodeMoveStepRequest,
  encodeMoveStepResult,
  FrameKind,
  MoveAnswer,
  type MoveEntry,
  type MoveReply,
  MoveReplyStatus,
  MoveStep,
  type MoveStepResult,
  MoveStepStatus,
  newGroupRecord,
} from '@flotilla/wire';
import { beforeEach, describe, expect, test } from 'vitest';
import { MoveCalls } from './move-calls.ts';
import { CopyHandler } from './source/copy-handler.ts';
import { WriteThrottle } from './throttle/write-throttle.ts';

const places = ['s1', 's2', 's3'].map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: 'a' }));
const group = newGroupRecord(7, 3, places);
const question = { kind: CopyRequestKind.changes, moveId: 17, shard: 4, from: 9, bytesMax: 4_096 } as const;
const freeze: MoveEntry = { step: MoveStep.freeze, moveId: 17, shard: 4, epoch: 2, pos: 9, target: 8 };
const noted: MoveReply = { verdict: MoveReplyStatus.noted };
const opened: MoveStepResult = {
  status: MoveStepStatus.answered,
  outcome: { answer: MoveAnswer.opened, r0: 5 },
};

let time: VirtualTime;
let sent: { to: StoreId; lane: Lane; kind: number; body: Uint8Array }[];
let down: Set<StoreId>;
let calls: MoveCalls;

function callsOf(storeId: StoreId, seed = 1): MoveCalls {
  const links = {
    isUp: (to: StoreId) => !down.has(to),
    send: (to: StoreId, lane: Lane, kind: number, body: Uint8Array) => {
      sent.push({ to, lane, kind, body });
      return !down.has(to);
    },
  } as unknown as PeerLinks;
  const host = { replica: () => undefined } as unknown as Host;
  const timers = time;
  const throttle = new WriteThrottle(() => time.monoMs());
  const copyHandler = new CopyHandler({ host, timers, hasher: new Xxh64(), throttle });
  return new MoveCalls({ storeId, host, links, timers, stampFor: () => 0 }, new Prng(seed), copyHandler);
}

beforeEach(() => {
  time = new VirtualTime();
  sent = [];
  down = new Set();
  calls = callsOf('s9');
});

describe('a copy request', () => {
  function ask(storeId = 's2'): (MoveReply | undefined)[] {
    const replies: (MoveReply | undefined)[] = [];
    calls.ask(storeId, group, question, (reply) => replies.push(reply));
    return replies;
  }

  test('goes to the chosen store and completes once', () => {
    const replies = ask();
    const { id, question: asked } = decodeCopyRequest(sent[0]?.body as Uint8Array);
    expect(sent).toMatchObject([{ to: 's2', kind: FrameKind.moveAsk }]);
    expect(asked).toEqual(question);
    calls.onFrame('s3', FrameKind.moveReply, encodeMoveReply(id, noted));
    expect(replies).toEqual([]);
    calls.onFrame('s2', FrameKind.moveReply, encodeMoveReply(id, noted));
    calls.onFrame('s2', FrameKind.moveReply, encodeMoveReply(id, noted));
    time.advance(5_000);
    expect(replies).toEqual([noted]);
  });

  test('completes without a response on timeout, disconnect or send failure', () => {
    const late = ask();
    time.advance(1_001);
    expect(late).toEqual([undefined]);
    const cut = ask();
    calls.peerDown('s1');
    expect(cut).toEqual([]);
    calls.peerDown('s2');
    expect(cut).toEqual([undefined]);
    down.add('s2');
    const unsent = ask();
    expect(unsent).toEqual([]);
    time.advance(0);
    expect(unsent).toEqual([undefined]);
  });

  test('to the local store bypasses the network and completes asynchronously', () => {
    const replies = ask('s9');
    expect(replies).toEqual([]);
    time.advance(0);
    expect(replies).toEqual([{ verdict: MoveReplyStatus.noReplica }]);
    expect(sent).toEqual([]);
  });

  test('ignores a response meant for a previous process run', () => {
    ask();
    const other = callsOf('s9', 2);
    const replies: (MoveReply | undefined)[] = [];
    other.ask('s2', group, question, (reply) => replies.push(reply));
    const [former, present] = sent.map(({ body }) => decodeCopyRequest(body).id);
    expect(former).not.toBe(present);
    other.onFrame('s2', FrameKind.moveReply, encodeMoveReply(former as number, noted));
    expect(replies).toEqual([]);
  });

  test('is not sent when too many are pending', () => {
    const replies = Array.from({ length: 4_097 }, () => ask());
    time.advance(0);
    expect(replies.map((each) => each.length).filter((length) => length > 0)).toEqual([1]);
    expect(sent.length).toBe(4_096);
  });
});

describe('a step for another group', () => {
  function step(): (MoveStepResult | undefined)[] {
    const replies: (MoveStepResult | undefined)[] = [];
    calls.step(group, freeze, (reply) => replies.push(reply));
    return replies;
  }

  function answer(reply: MoveStepResult): void {
    const last = sent.at(-1);
    if (last === undefined) throw new Error('nothing was sent');
    calls.onFrame(
      last.to,
      FrameKind.moveStepReply,
      encodeMoveStepResult(decodeMoveStepRequest(last.body).id, reply),
    );
  }

  const to = (): readonly StoreId[] => sent.map((frame) => frame.to);

  test('follows the hints to the leader, and remembers it', () => {
    const replies = step();
    answer({ status: MoveStepStatus.notLeader, leader: 's3' });
    answer(opened);
    expect(to()).toEqual(['s1', 's3']);
    expect(replies).toEqual([opened]);
    expect(calls.leaderOf(group)).toBe('s3');
    step();
    expect(to().at(-1)).toBe('s3');
  });

  test('forgets a deposed leader', () => {
    step();
    answer(opened);
    expect(calls.leaderOf(group)).toBe('s1');
    const replies = step();
    for (let hop = 0; hop < 5; hop++) answer({ status: MoveStepStatus.notLeader, leader: '' });
    time.advance(0);
    expect(replies).toEqual([undefined]);
    expect(calls.leaderOf(group)).toBeUndefined();
  });

  test('tries reachable replicas a bounded number of times when there are no hints', () => {
    down.add('s2');
    const replies = step();
    for (let hop = 0; hop < 5; hop++) answer({ status: MoveStepStatus.notLeader, leader: '' });
    time.advance(0);
    expect(replies).toEqual([undefined]);
    expect(new Set(to())).toEqual(new Set(['s1', 's3']));
    expect(to().length).toBe(5);
  });

  test('tries the next replica when one does not respond', () => {
    const replies = step();
    time.advance(1_501);
    calls.peerDown('s2');
    answer(opened);
    expect(to()).toEqual(['s1', 's2', 's3']);
    expect(replies).toEqual([opened]);
  });

  test('terminates when two replicas name each other as leader', () => {
    const replies = step();
    for (let hop = 0; hop < 5; hop++) {
      answer({ status: MoveStepStatus.notLeader, leader: to().at(-1) === 's1' ? 's2' : 's1' });
    }
    time.advance(0);
    expect(replies).toEqual([undefined]);
  });

  test.each<MoveStepResult>([
    { status: MoveStepStatus.unknown },
    { status: MoveStepStatus.overloaded, retryAfterMs: 50 },
  ])('leaves the retry to the caller after %o', (reply) => {
    const replies = step();
    answer(reply);
    expect(replies).toEqual([reply]);
    expect(sent.length).toBe(1);
  });

  test('fails when no replica is reachable', () => {
    for (const storeId of ['s1', 's2', 's3']) down.add(storeId);
    const replies = step();
    expect(replies).toEqual([]);
    time.advance(0);
    expect(replies).toEqual([undefined]);
    expect(sent).toEqual([]);
  });
});

describe('the step handler', () => {
  test.each([
    ['forget', { step: MoveStep.forget, moveId: 17, shard: 4 }],
    ['activate empty', { step: MoveStep.activateEmpty, moveId: 17, shard: 4, epoch: 2 }],
    ['import', { step: MoveStep.importChunk, moveId: 17, shard: 4, page: new Uint8Array(3) }],
  ] as const)('rejects a remote request to %s', (_what, step) => {
    const frame = encodeMoveStepRequest({ id: 1, group, step });
    expect(() => calls.onFrame('s2', FrameKind.moveStep, frame)).toThrow(
      /cannot be requested by another store/,
    );
  });
});
