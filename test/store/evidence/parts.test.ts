import { EMPTY_BYTES, type Entry, EntryKind, must, VirtualTime } from '@flotilla/base';
import type { GroupMachine } from '@flotilla/host';
import { MemoryStateStore } from '@flotilla/storage';
import { nodeSigning } from '@flotilla/transport';
import { type ClusterConfig, openBatch, type Statement, signBatch, topicOf } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { chainOf, chainsAfter, startChainEntry } from '../../../packages/store/src/evidence/chains.ts';
import { StatementWindow, WINDOW_BATCHES } from '../../../packages/store/src/evidence/statement-window.ts';

const group = { gid: 1, incarnation: 1 };

/** Applies a log, in which a number stands for the entry that starts that epoch. */
function annotationAfter(
  log: readonly (number | string)[],
  [number, evidenceEpoch]: readonly [number, number?],
  before: Uint8Array = EMPTY_BYTES,
): Uint8Array {
  const config = { number, extensions: { evidenceEpoch } } as ClusterConfig;
  return log.reduce((annotation, each, at) => {
    const data = typeof each === 'number' ? startChainEntry(each) : Buffer.from(each);
    const entry: Entry = { index: at + 1, term: 1, kind: EntryKind.normal, data };
    return chainsAfter(nodeSigning, config, { annotation, machine: {} as GroupMachine }, entry);
  }, before);
}

test('a chain covers every entry from its start, whichever config the store knows', () => {
  const chain = (log: readonly (number | string)[], config: readonly [number, number?] = [12, 12]): string =>
    must(chainOf(annotationAfter(log, config), 12), 'a chain').toHex();
  const log = ['a', 5, 9, 12, 'b', 9, 12, 'c'];
  for (const config of [[0], [5, 5], [7], [9, 9], [11], [20, 12]] as const)
    expect(chain(log, config)).toBe(chain(log));
  expect(chain(log.with(0, 'x'))).toBe(chain(log));
  expect(chain(log.with(4, 'x'))).not.toBe(chain(log));
  expect(annotationAfter(log, [0])).toHaveLength(88);
});

test('an epoch that has ended does not start again on a store with an older config', () => {
  const ended = annotationAfter([5, 'a'], [7]);
  expect(chainOf(annotationAfter([5, 'b'], [5, 5], ended), 5)).toBeUndefined();
  expect(chainOf(annotationAfter([9, 'b'], [5, 5], ended), 9)).toHaveLength(32);
  expect(annotationAfter(['a', 'b'], [7])).toHaveLength(0);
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
