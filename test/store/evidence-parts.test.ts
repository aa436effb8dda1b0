import { type Entry, EntryKind, VirtualTime } from '@flotilla/base';
import type { LogStore } from '@flotilla/ports';
import { MemoryStateStore } from '@flotilla/storage';
import { nodeSigning } from '@flotilla/transport';
import { openBatch, type Statement, signBatch, topicOf } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { EntryDigests } from '../../packages/store/src/evidence/entry-digests.ts';
import { StatementWindow, WINDOW_BATCHES } from '../../packages/store/src/evidence/statement-window.ts';

const group = { gid: 1, incarnation: 1 };
const replica = { group, raftId: 1, applied: { index: 4_100, term: 2 } };

function entryAt(index: number): Entry {
  return { index, term: index < 4_099 ? 1 : 2, kind: EntryKind.normal, data: Uint8Array.of(index) };
}

function digestsFrom(first: number): EntryDigests {
  const digests = new EntryDigests(replica, nodeSigning, first);
  for (let index = first; index <= replica.applied.index; index++) digests.add(entryAt(index));
  return digests;
}

function logFrom(first: number, termAtEnd = 2): LogStore {
  const log: Partial<LogStore> = {
    span: () => ({ first, last: 4_100 }),
    term: () => termAtEnd,
    entries: (_, lo) => [entryAt(lo)],
  };
  return log as LogStore;
}

function ranges(digests: EntryDigests, first = 4_080, last = 9_999): string[] {
  return digests
    .statements({ first, last })
    .map((each) => ('first' in each ? `${each.kind} ${each.first}-${each.last}` : ''));
}

test('chains end at fixed indexes and with their term, whatever range is requested', () => {
  const digests = digestsFrom(4_090);
  expect(ranges(digests)).toEqual([
    'skipped 4080-4089',
    'chain 4090-4096',
    'chain 4097-4098',
    'chain 4099-4100',
  ]);
  expect(ranges(digests, 0, 1)).toEqual(['skipped 1-1']);
  expect([ranges(digests, 4_095, 4_094), ranges(digests, 4_101)]).toEqual([[], []]);
});

test('after a restart the log yields the same chains, unless it is about to be truncated', () => {
  const digests = digestsFrom(4_101);
  digests.extendFromLog(logFrom(4_090, 1), 4_080);
  expect(ranges(digests)).toEqual(['skipped 4080-4100']);
  digests.extendFromLog(logFrom(4_090), 4_080);
  const range = { first: 4_080, last: 4_100 };
  expect(digests.statements(range)).toEqual(digestsFrom(4_090).statements(range));
});

test('a digest that was dropped is never computed again', () => {
  const digests = digestsFrom(4_090);
  const kept = digests.chainOf({ first: 4_099, last: 4_100 });
  digests.trim(2);
  digests.extendFromLog(logFrom(1), 4_080);
  expect(ranges(digests)).toEqual(['skipped 4080-4098', 'chain 4099-4100']);
  expect(digests.chainOf({ first: 4_099, last: 4_100 })).toEqual(kept);
});

test('the window keeps its last batches across a restart, and none of another cluster', () => {
  const state = new MemoryStateStore({ timers: new VirtualTime(), delayMs: () => 0 });
  const signer = { publicKey: new Uint8Array(32), sign: () => new Uint8Array(64) };
  const author = { clusterId: 'c', storeId: 's1', incarnation: 'i', run: new Uint8Array(16) };
  const vote = (term: number) => ({ kind: 'vote', group, raftId: 1, term, candidate: 1 }) as const;
  const open = (clusterId: string, terms: readonly number[]): StatementWindow => {
    const window = new StatementWindow(state);
    window.load(clusterId, () => expect.unreachable());
    for (const term of terms)
      window.add(openBatch(signBatch(signer, author, [vote(term)]), { verify: () => true }), () =>
        expect.unreachable(),
      );
    window.save(() => expect.unreachable());
    return window;
  };
  const holds = (window: StatementWindow): number[] =>
    [1, 2, 3, WINDOW_BATCHES + 2].filter((term) => window.about(topicOf(vote(term))).length > 0);
  expect(
    holds(
      open(
        'c',
        Array.from({ length: WINDOW_BATCHES + 1 }, (_, at) => at + 1),
      ),
    ),
  ).toEqual([2, 3]);
  expect(holds(open('c', [WINDOW_BATCHES + 2]))).toEqual([3, WINDOW_BATCHES + 2]);
  expect(holds(open('c', []))).toEqual([3, WINDOW_BATCHES + 2]);
  expect(holds(open('recovered', []))).toEqual([]);
});

test('a store that answers one question in many ways causes a few comparisons per statement, also after a restart', () => {
  const state = new MemoryStateStore({ timers: new VirtualTime(), delayMs: () => 0 });
  const signer = { publicKey: new Uint8Array(32), sign: () => new Uint8Array(64) };
  const author = { clusterId: 'c', storeId: 's1', incarnation: 'i', run: new Uint8Array(16) };
  const vote = (candidate: number, raftId = 1) =>
    ({ kind: 'vote', group, raftId, term: 1, candidate }) as const;
  const window = new StatementWindow(state);
  let conflicts = 0;
  const add = (statement: Statement) =>
    window.add(openBatch(signBatch(signer, author, [statement]), { verify: () => true }), () => conflicts++);
  for (let candidate = 1; candidate <= 200; candidate++) add(vote(candidate));
  expect(conflicts).toBe(1 + 2 + 3 + 196 * 4);
  // They do not displace the statements about another replica.
  expect(add(vote(1, 2))).toHaveLength(1);
  expect(window.about(topicOf(vote(1)))).toHaveLength(5);

  window.save(() => expect.unreachable());
  conflicts = 0;
  new StatementWindow(state).load('c', () => conflicts++);
  expect(conflicts).toBe(1 + 2 + 3);
});

test('a store that sends many batches displaces only its own, also across a restart', () => {
  const state = new MemoryStateStore({ timers: new VirtualTime(), delayMs: () => 0 });
  const signer = { publicKey: new Uint8Array(32), sign: () => new Uint8Array(64) };
  const vote = (term: number) => ({ kind: 'vote', group, raftId: 1, term, candidate: 1 }) as const;
  let term = 0;
  for (const storeIds of [['s1'], Array(WINDOW_BATCHES).fill('s2'), ['s2', 's3'], []]) {
    const window = new StatementWindow(state);
    window.load('c', () => expect.unreachable());
    for (const storeId of storeIds) {
      const author = { clusterId: 'c', storeId, incarnation: 'i', run: new Uint8Array(16) };
      const batch = openBatch(signBatch(signer, author, [vote(++term)]), { verify: () => true });
      window.add(batch, () => expect.unreachable());
    }
    window.save(() => expect.unreachable());
    const held = Array.from({ length: term }, (_, at) => window.about(topicOf(vote(at + 1))).length);
    expect([held[0], held.at(-1)]).toEqual([1, 1]);
    expect(held.filter(Boolean)).toHaveLength(Math.min(term, WINDOW_BATCHES));
  }
});
