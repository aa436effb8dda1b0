import { EMPTY_BYTES, type StoreId, VirtualTime, Xxh64 } from '@flotilla/base';
import { BackgroundScheduler } from '@flotilla/host';
import type { LogSink, PeerLinks } from '@flotilla/ports';
import {
  type CopyRequestBody,
  CopyRequestKind,
  type FrozenState,
  limits,
  MoveAnswer,
  type MoveEntry,
  type MoveReply,
  MoveReplyStatus,
  MoveStep,
  type MoveStepResult,
  MoveStepStatus,
  newGroupRecord,
  sealDelta,
  sealPage,
} from '@flotilla/wire';
import { beforeEach, describe, expect, test } from 'vitest';
import type { MoveContext } from '../context.ts';
import type { MoveCalls } from '../move-calls.ts';
import type { MoveOrder } from '../move-order.ts';
import { MoveStats } from '../stats.ts';
import { moveTuning } from '../tuning.ts';
import type { Chunk, CopyPosition } from './chunks.ts';
import { Copier } from './copier.ts';
import { MoveFacts } from './move-facts.ts';
import { MoveLog } from './move-log.ts';

const MIB = 1_048_576;
const { catchUpBytes, caughtUpBytes, closeBytes } = moveTuning;
const hasher = new Xxh64();
const order: MoveOrder = {
  moveId: 17,
  shard: 4,
  source: 1,
  target: 2,
  epoch: 3,
  isPaused: false,
  isCancelling: false,
};
const places = ['s1', 's2'].map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: 'a' }));
const source = newGroupRecord(1, 1, places);
const start: CopyPosition = { cursor: EMPTY_BYTES, isComplete: false, pos: 10 };
const frozen: FrozenState = {
  revision: 90,
  time: 1,
  digests: { records: { hi: 0, lo: 0 }, rows: { hi: 0, lo: 0 } },
};

let now: number;
let events: string[];
let requests: { to: StoreId; question: CopyRequestBody; answer: (reply: MoveReply | undefined) => void }[];
let steps: MoveEntry[];
let stepped: (reply: MoveStepResult) => void;
let proposed: { chunk: Chunk; settle: (reply: MoveStepResult) => void }[];
let time: VirtualTime;
let background: BackgroundScheduler;
let facts: MoveFacts;
let copier: Copier;

beforeEach(() => {
  now = 1_000;
  events = [];
  requests = [];
  steps = [];
  proposed = [];
  time = new VirtualTime();
  background = new BackgroundScheduler(time, () => now);
  const sink: LogSink = { log: (_level, event) => void events.push(event) };
  facts = new MoveFacts(new MoveLog(order, sink, new MoveStats(), now), now);
  const links = { isUp: () => true } as unknown as PeerLinks;
  const calls = {
    leaderOf: () => 's1',
    ask: (to: StoreId, _group: unknown, question: CopyRequestBody, answer: (reply?: MoveReply) => void) =>
      void requests.push({ to, question, answer }),
    step: (_group: unknown, step: MoveEntry, done: typeof stepped) => {
      steps.push(step);
      stepped = done;
    },
  } as unknown as MoveCalls;
  copier = new Copier(order, {
    context: {
      storeId: 's9',
      links,
      hasher,
      host: { background },
      now: () => now,
      tuning: moveTuning,
    } as unknown as MoveContext,
    calls,
    facts,
    propose: (chunk, settle) => void proposed.push({ chunk, settle }),
    wake: () => {},
  });
});

/** Also runs the steps that the scheduler allows now. */
function copy(...wanted: Parameters<Copier['copy']>): void {
  copier.copy(...wanted);
  time.advance(0);
}

function answer(reply: MoveReply | undefined): void {
  requests.pop()?.answer(reply);
}

function page(openBytes = 0, next = 5, cursor: Uint8Array = EMPTY_BYTES): MoveReply {
  const head = { moveId: 17, shard: 4, cursor, view: 10, next: Uint8Array.of(1, next) };
  const bytes = sealPage({ ...head, isLast: false, items: new Uint8Array(1_000) }, hasher);
  return { verdict: MoveReplyStatus.page, openBytes, totalBytes: 5_000, page: bytes };
}

function changes(from: number, to: number, openBytes: number, bytes = 1_000): MoveReply {
  const delta = sealDelta({ moveId: 17, shard: 4, from, to, items: new Uint8Array(bytes) }, hasher);
  return { verdict: MoveReplyStatus.changes, openBytes, frozen: undefined, delta };
}

/** Applies the oldest proposed chunk. */
function apply(): void {
  const next = proposed.shift();
  if (next === undefined) throw new Error('nothing was proposed');
  next.settle({
    status: MoveStepStatus.answered,
    outcome: { answer: MoveAnswer.staged, ...next.chunk.after },
  });
}

/** Lets the window grow to two pages, and leaves their requests unanswered. */
function widen(): void {
  for (copy('page', source, start); requests.length === 1; copy('page', source, start)) {
    answer(page());
    apply();
  }
}

describe('a copy', () => {
  test('requests changes once on resume without counting that as a round', () => {
    copier.resume();
    expect(copier.isCatchingUp).toBe(true);
    copy('changes', source, start);
    answer(changes(10, 11, 0));
    expect(copier.isCatchingUp).toBe(false);
    for (const openBytes of [8 * MIB, 2 * MIB, MIB / 2]) {
      copier.rounds.recordApplied(8 * MIB);
      copier.rounds.recordBacklog(openBytes, now);
    }
    expect(copier.rounds.writeLimit).toBeUndefined();
  });

  test('catches up between pages from a backlog of 8 MiB down to 1 MiB', () => {
    copy('page', source, start);
    answer(page(catchUpBytes));
    expect(copier.isCatchingUp).toBe(false);
    apply();
    copy('page', source, start);
    answer(page(catchUpBytes + 1));
    expect(copier.isCatchingUp).toBe(true);
    apply();
    copy('changes', source, start);
    answer(changes(10, 20, caughtUpBytes + 1));
    expect(copier.isCatchingUp).toBe(true);
    copy('changes', source, start);
    expect(requests).toMatchObject([{ question: { kind: CopyRequestKind.changes, from: 20 } }]);
    answer(changes(20, 30, caughtUpBytes));
    expect(copier.isCatchingUp).toBe(false);
  });

  test('does not throttle writers while every catch-up between pages succeeds', () => {
    let place = start;
    for (let race = 0; race < 5; race++) {
      // The backlog grows to 8 MiB during 30 s of pages and is copied in 2 s.
      now += 30_000;
      for (let left = 7; left >= 1; left--) {
        now += 250;
        copy('changes', source, place);
        answer(changes(place.pos, place.pos + 1, left * MIB, MIB));
        place = { ...place, pos: place.pos + 1 };
        apply();
      }
    }
    expect(copier.rounds.writeLimit).toBeUndefined();
  });

  test('trims the source every 8 MiB and repeats an incomplete trim', () => {
    let place = start;
    for (let round = 1; round <= 8; round++) {
      copy('changes', source, place);
      answer(changes(place.pos, place.pos + 1, 9 * MIB, MIB));
      place = { ...place, pos: place.pos + 1 };
      expect(steps).toEqual([]);
      apply();
    }
    expect(steps).toEqual([{ step: MoveStep.trimExport, moveId: 17, shard: 4, to: 18 }]);
    // The source trims a limited number of changes per entry.
    const again = [12, 19].map((r0) => {
      steps = [];
      stepped({ status: MoveStepStatus.answered, outcome: { answer: MoveAnswer.trimmed, r0 } });
      copy('changes', source, place);
      answer(changes(place.pos, place.pos + 1, 9 * MIB));
      place = { ...place, pos: place.pos + 1 };
      apply();
      return steps;
    });
    expect(again).toMatchObject([[{ to: 19 }], []]);
  });

  test('reduces a freezable backlog in small deltas until one remains', () => {
    const ask = (openBytes: number): CopyRequestBody | undefined => {
      copy('changes', source, { ...start, isComplete: true });
      const question = requests[0]?.question;
      answer(changes(10, 20, openBytes));
      apply();
      return question;
    };
    ask(limits.freezeBytes + 1);
    expect(ask(limits.freezeBytes)).toMatchObject({ bytesMax: limits.importPieceBytes });
    expect(ask(closeBytes + 1)).toMatchObject({ bytesMax: closeBytes });
    expect(copier.isClosingIn).toBe(true);
    ask(closeBytes);
    expect(copier.isClosingIn).toBe(false);
  });

  test('doubles final deltas that do not shrink the backlog, ignoring the rate limit', () => {
    background.setRate('move', 100);
    copier.openBytes = limits.freezeBytes;
    for (const times of [1, 2, 4, 8]) {
      copy('changes', source, { ...start, isComplete: true });
      expect(requests).toMatchObject([{ question: { bytesMax: times * closeBytes } }]);
      answer(changes(10, 20, limits.freezeBytes));
      apply();
    }
    expect(copier.isClosingIn).toBe(false);
  });

  test('skips the final catch-up after four refused freezes', () => {
    for (let freeze = 0; freeze < 4; freeze++) copier.onFreezeRefused(source, 2 * limits.freezeBytes);
    copier.openBytes = limits.freezeBytes;
    expect(copier.isClosingIn).toBe(false);
  });

  test.each([
    ['continues with the next', page(0, 6, Uint8Array.of(1, 5)), 2],
    ['drops the next if it leaves a gap', page(0, 7, Uint8Array.of(1, 6)), 1],
  ])('requests pages ahead, and %s', (_what, second, count) => {
    widen();
    expect(requests.map(({ question }) => 'isNext' in question)).toEqual([false, true]);
    requests.shift()?.answer(page());
    answer(second);
    expect(proposed).toHaveLength(count);
  });

  test('ignores the pages that follow a lost one', () => {
    widen();
    requests.shift()?.answer(undefined);
    answer(page());
    expect(proposed).toEqual([]);
    copy('page', source, start);
    expect(requests).toMatchObject([{ to: 's1', question: { cursor: EMPTY_BYTES, bytesMax: 65_536 } }]);
  });

  test('stops requesting ahead from the leader once a follower is available again', () => {
    widen();
    for (const request of requests.splice(0)) request.answer({ verdict: MoveReplyStatus.notSource });
    copy('page', source, start);
    answer(page());
    apply();
    copy('page', source, start);
    expect(requests).toMatchObject([{ to: 's1' }, { to: 's1' }]);
    now += 20;
    requests.shift()?.answer(page());
    apply();
    copy('page', source, start);
    expect(requests).toHaveLength(1);
  });

  test('sends no request that the task has withdrawn', () => {
    copier.copy('page', source, start);
    copier.withdraw();
    time.advance(0);
    expect(requests).toEqual([]);
  });

  test('obeys the rate limit unless the source may be frozen', () => {
    background.setRate('move', 100);
    copy('page', source, start);
    answer(page());
    apply();
    copy('page', source, start);
    expect(requests).toEqual([]);
    facts.freezeSentAtMs = now;
    copy('page', source, start);
    expect(requests.length).toBe(1);
  });

  test('checks for an earlier freeze after being rate-limited for a second', () => {
    background.setRate('move', 100);
    copy('page', source, start);
    answer(page());
    apply();
    const complete = { ...start, isComplete: true };
    now += 999;
    copy('changes', source, complete);
    expect(requests).toEqual([]);
    now += 1;
    copy('changes', source, complete);
    answer({ ...changes(10, 20, 0), frozen } as MoveReply);
    expect(facts.frozen).toEqual(frozen);
    expect(proposed).toEqual([]);
    copy('changes', source, complete);
    expect(requests).toMatchObject([{ question: { kind: CopyRequestKind.changes, from: 10 } }]);
  });

  test.each<[string, MoveReply | undefined, number]>([
    ['does not respond', undefined, 1_000],
    ['holds no replica', { verdict: MoveReplyStatus.noReplica }, 1_000],
    ['has not applied the export', { verdict: MoveReplyStatus.notSource }, 20],
    ['is behind', { verdict: MoveReplyStatus.behind, revision: 3 }, 20],
    ['is busy', { verdict: MoveReplyStatus.busy, retryAfterMs: 70 }, 70],
    ['sends a corrupt page', { ...page(), page: new Uint8Array(50) } as MoveReply, 20],
  ])('temporarily falls back to the source leader when a follower %s', (_what, reply, ms) => {
    copy('page', source, start);
    answer(reply);
    copy('page', source, start);
    expect(requests).toMatchObject([{ to: 's1' }]);
    answer(page());
    apply();
    now += ms - 1;
    copy('page', source, start);
    expect(requests.pop()?.to).toBe('s1');
    expect(facts.isSourceUnsure).toBe(false);
  });

  test('reconfirms an export that the leader does not recognize', () => {
    for (let turn = 0; turn < 2; turn++) {
      copy('page', source, start);
      answer({ verdict: MoveReplyStatus.notSource });
    }
    expect(facts.isSourceUnsure).toBe(true);
    copy('page', source, start);
    expect(requests).toEqual([]);
    expect(facts.log.problem).toMatch(/no replica of group 1/);
  });

  test('fetches a chunk that the target rejected from another store', () => {
    copy('page', source, start);
    answer(page());
    // The position is unchanged because an item did not match its hash.
    proposed
      .shift()
      ?.settle({ status: MoveStepStatus.answered, outcome: { answer: MoveAnswer.staged, ...start } });
    now += 900;
    copy('page', source, start);
    expect(requests).toMatchObject([{ to: 's1', question: { cursor: EMPTY_BYTES } }]);
  });

  test('honours the retry delay of an overloaded leader', () => {
    copy('page', source, start);
    answer(page());
    proposed.shift()?.settle({ status: MoveStepStatus.overloaded, retryAfterMs: 80 });
    now += 79;
    copy('page', source, start);
    expect(requests).toEqual([]);
    now += 1;
    copy('page', source, start);
    expect(requests.length).toBe(1);
  });

  test('learns of a freeze from a changes response and avoids a lagging replica', () => {
    const last: CopyPosition = { ...start, isComplete: true };
    copy('changes', source, last);
    answer({ verdict: MoveReplyStatus.changes, openBytes: 0, frozen, delta: EMPTY_BYTES });
    expect(facts.frozen).toEqual(frozen);
    expect(events).toContain('move-frozen');
    copy('changes', source, last);
    expect(requests).toMatchObject([{ to: 's1' }]);
  });

  test('sends no request once the final delta of a frozen source is proposed', () => {
    const last: CopyPosition = { ...start, isComplete: true };
    facts.sourceFroze(frozen, now);
    copy('changes', source, last);
    answer({ ...changes(10, 90, 0), frozen } as MoveReply);
    copy('changes', source, last);
    expect(requests).toEqual([]);
    expect(proposed.length).toBe(1);
    // A leader change loses the delta, so it is requested again.
    proposed.shift()?.settle({ status: MoveStepStatus.unknown });
    copy('changes', source, last);
    expect(requests).toMatchObject([{ question: { kind: CopyRequestKind.changes, from: 10 } }]);
  });

  test('polls for a freeze once a second while suspended, and imports nothing', () => {
    copier.pollFreeze(source, start);
    answer({ ...changes(10, 20, 0), frozen } as MoveReply);
    expect(facts.frozen).toEqual(frozen);
    expect(proposed).toEqual([]);
    now += 999;
    copier.pollFreeze(source, start);
    expect(requests).toEqual([]);
    now += 1;
    copier.pollFreeze(source, start);
    expect(requests.length).toBe(1);
  });

  test('polls the replicas in rotation while suspended', () => {
    const looked = [0, 1, 2, 3].map(() => {
      copier.pollFreeze(source, start);
      const to = requests[0]?.to;
      answer(changes(10, 20, 0));
      now += 1_000;
      return to;
    });
    expect(looked).toEqual(['s2', 's1', 's2', 's1']);
  });

  test('polls other stores while suspended if the first has lost its replica', () => {
    const looked = [0, 1, 2, 3].map(() => {
      copier.pollFreeze(source, start);
      const to = requests[0]?.to;
      answer({ verdict: MoveReplyStatus.noReplica });
      now += 1_000;
      return to;
    });
    expect(looked).toEqual(['s2', 's1', 's2', 's1']);
  });

  test('ignores responses after it is stopped', () => {
    copy('page', source, start);
    copier.stop();
    answer(page());
    expect(proposed).toEqual([]);
  });
});

test('drops a page requested after a failed one without avoiding its store', () => {
  widen();
  requests.shift()?.answer(page());
  proposed.shift()?.settle({ status: MoveStepStatus.unknown });
  answer(page(0, 6, Uint8Array.of(1, 5)));
  expect(proposed).toEqual([]);
  copy('page', source, start);
  answer(page());
  expect(proposed).toHaveLength(1);
});

test('does not avoid the store of a page proposed after a failed one', () => {
  widen();
  requests.shift()?.answer(page());
  const reader = requests[0]?.to;
  answer(page(0, 6, Uint8Array.of(1, 5)));
  proposed.shift()?.settle({ status: MoveStepStatus.unknown });
  proposed
    .shift()
    ?.settle({ status: MoveStepStatus.answered, outcome: { answer: MoveAnswer.staged, ...start } });
  copy('page', source, start);
  expect(requests.map(({ to }) => to)).toEqual([reader]);
});

test('drops a page requested before the copy restarted', () => {
  copy('page', source, start);
  copier.reset();
  answer(page());
  expect(proposed).toEqual([]);
});
