import { EMPTY_CONFIG } from '@flotilla/controller';
import {
  type ClusterConfig,
  MOVES_PER_PAGE,
  type MoveIntent,
  MovePhase,
  type MoveProgress,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { makeMovesPage } from './moves-page.ts';
import type { MovesReport } from './moves-report.ts';

const intent: MoveIntent = { moveId: 7, target: 2, phase: MovePhase.moving, paused: false, next: 0 };

/** A config 9 whose first shards, of group 1, have these intents. */
function configOf(...intents: readonly (MoveIntent | undefined)[]): ClusterConfig {
  const shards = intents.map((each) => ({ owner: 1, epoch: 1, intent: each, pinned: false }));
  return { ...EMPTY_CONFIG, number: 9, shards };
}

function reported(more: Partial<MoveProgress> = {}): MoveProgress {
  return {
    moveId: 7,
    shard: 0,
    source: 1,
    target: 2,
    state: 'copying',
    bytes: 5,
    totalBytes: 10,
    bytesPerSecond: 1,
    etaMs: 5,
    pauseMs: undefined,
    ageMs: 5,
    problem: '',
    ...more,
  };
}

function pageOf(config: ClusterConfig, reports: readonly Partial<MovesReport>[], all = false, after = '') {
  const known = new Map(
    reports.map((report, at) => [`s${at}`, { moves: [], leads: [], ...report }] as const),
  );
  return makeMovesPage({ config, reports: known, all, after });
}

describe('a move in the config', () => {
  test('shows the progress that its driver reports', () => {
    expect(pageOf(configOf(intent), [{ moves: [reported()], leads: [1, 2] }])).toEqual({
      configNumber: 9,
      moves: [reported()],
      next: '',
    });
  });

  test('is shown as waiting, with the reason, if it has no driver', () => {
    const problemOf = (leads: readonly number[], requested = intent) =>
      pageOf(configOf(requested), [{ leads }]).moves[0];
    expect(problemOf([1, 2])).toMatchObject({
      moveId: 7,
      shard: 0,
      source: 1,
      target: 2,
      state: 'waiting',
      bytes: 0,
      problem: 'the leader of group 2 has not started it yet',
    });
    expect(problemOf([1])?.problem).toBe('group 2 has no leader');
    expect(problemOf([2])?.problem).toBe('group 1 has no leader');
    expect(problemOf([])?.problem).toBe('group 1 has no leader, and group 2 has no leader');
    const paused = problemOf([1, 2], { ...intent, paused: true });
    expect(paused).toMatchObject({ state: 'paused', problem: '' });
    const unassigned = pageOf(
      { ...EMPTY_CONFIG, number: 9, shards: [{ owner: 0, epoch: 0, intent, pinned: false }] },
      [],
    );
    expect(unassigned.moves[0]).toMatchObject({ source: 0, problem: 'group 2 has no leader' });
  });

  test('shows a pause or cancellation immediately unless it is past the freeze', () => {
    const paused = { ...intent, paused: true };
    const cancelling = { ...paused, phase: MovePhase.cancelling };
    const state = (requested: MoveIntent, now: MoveProgress['state']) =>
      pageOf(configOf(requested), [{ moves: [reported({ state: now })] }]).moves[0]?.state;
    expect(state(paused, 'copying')).toBe('paused');
    expect(state(cancelling, 'copying')).toBe('cancelling');
    for (const requested of [paused, cancelling]) {
      expect(state(requested, 'cutting-over')).toBe('cutting-over');
      expect(state(requested, 'serving')).toBe('serving');
    }
  });

  test('is open even if a former driver reports it as ended', () => {
    const [move] = pageOf(
      configOf(intent),
      [{ moves: [reported({ state: 'cancelled' })], leads: [1, 2] }],
      true,
    ).moves;
    expect(move?.state).toBe('waiting');
  });

  test('is listed once, with the most advanced report', () => {
    const reports = [
      { moves: [reported({ state: 'waiting', bytes: 9 })] },
      { moves: [reported({ bytes: 3 })] },
      { moves: [reported({ bytes: 8 })] },
      { moves: [reported({ state: 'cancelled', bytes: 10 })] },
    ];
    for (const each of [reports, [...reports].reverse()]) {
      expect(pageOf(configOf(intent), each, true).moves).toEqual([reported({ bytes: 8 })]);
    }
  });
});

describe('a move that is not in the config', () => {
  const done = reported({ state: 'done', moveId: 5 });

  test('is listed once when ended moves are requested', () => {
    const reports = [{ moves: [done] }, { moves: [reported({ state: 'cancelled', moveId: 5 }), done] }];
    expect(pageOf(configOf(), reports).moves).toEqual([]);
    expect(pageOf(configOf(), reports, true).moves).toEqual([done]);
  });

  test('is open only if a newer config started it', () => {
    const [older, newer] = [reported({ moveId: 8 }), reported({ moveId: 10 })];
    expect(pageOf(configOf(), [{ moves: [older, newer] }]).moves).toEqual([newer]);
  });

  test('stays in the full list until its driver learns the outcome', () => {
    const serving = reported({ moveId: 8, state: 'serving' });
    expect(pageOf(configOf(), [{ moves: [serving] }], true).moves).toEqual([serving]);
  });
});

test('pages are ordered by move and shard, without duplicates when moves end between requests', () => {
  const count = 2 * MOVES_PER_PAGE + 1;
  const intents = Array.from({ length: count }, (_, shard) => ({
    ...intent,
    moveId: shard % 2 === 0 ? 7 : 8,
  }));
  const config = configOf(...intents);
  const found: string[] = [];
  const sizes: number[] = [];
  for (let after = ''; ;) {
    const page = pageOf(config, [], false, after);
    found.push(...page.moves.map(({ moveId, shard }) => `${moveId}.${shard}`));
    sizes.push(page.moves.length);
    after = page.next;
    if (after === '') break;
  }
  expect(sizes).toEqual([MOVES_PER_PAGE, MOVES_PER_PAGE, 1]);
  expect(new Set(found).size).toBe(count);
  const gone = configOf(...intents.map((each, shard) => (shard < 400 && shard % 2 === 0 ? undefined : each)));
  expect(pageOf(gone, [], false, found[MOVES_PER_PAGE - 1]).moves[0]).toMatchObject({
    moveId: 7,
    shard: 400,
  });
  expect(pageOf(config, [], false, 'nonsense').moves).toEqual([]);
});
