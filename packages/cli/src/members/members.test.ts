import type { ClusterConfig, ClusterStatus } from '@flotilla/client';
import { expect, test } from 'vitest';
import type { Output } from '../output.ts';
import { activeReplacements, progressText, type ReplicaProgress, type Watched } from './progress.ts';
import { watchReplicas } from './watch.ts';

const places = ['s1', 's2', 's3'].map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: 'i' }));
const add = { raftId: 4, storeId: 's4', storeIncarnation: 'i' };

/** Group 1 is replacing its replica on s1. Group 2 has no change in progress. */
function progressLines(
  cancelling: boolean,
  incoming: object | undefined,
  watched: Watched = { gid: 1 },
): readonly string[] {
  const change = { id: 5, add, remove: 1, cancelling };
  const groups = [
    { gid: 1, replicas: places, change },
    { gid: 2, replicas: places },
  ];
  const config = { controller: { gid: 0, replicas: places.slice(1) }, groups } as unknown as ClusterConfig;
  const status = {
    groups: [{ gid: 1, leader: 's2', commitIndex: 3_200, incoming }],
  } as unknown as ClusterStatus;
  return activeReplacements(config, status, watched).map(progressText);
}

test('progress shows the phase and log lag of a replacement', () => {
  expect(progressLines(false, undefined)).toEqual(['group 1  s1 -> s4  waiting for the new store']);
  expect(progressLines(false, { role: 'unknown', match: 0 })).toEqual([
    'group 1  s1 -> s4  waiting for the new store',
  ]);
  expect(progressLines(false, { role: 'learner', match: 200 })).toEqual([
    'group 1  s1 -> s4  copying, 3,000 entries to go',
  ]);
  expect(progressLines(false, { role: 'follower', match: 3_200 })).toEqual(['group 1  s1 -> s4  joining']);
  expect(progressLines(true, { role: 'learner', match: 0 })).toEqual(['group 1  s1 -> s4  cancelling']);
  expect(progressLines(false, undefined, { gid: 2 })).toEqual([]);
});

test("drain progress lists all remaining replicas, including the controller's", () => {
  expect(progressLines(false, undefined, { store: 's1' })).toEqual([
    'group 1  s1 -> s4  waiting for the new store',
    'group 2  s1  queued',
  ]);
  expect(progressLines(false, undefined, { store: 's2' })).toEqual([
    'controller  s2  queued',
    'group 1  s2  queued',
    'group 2  s2  queued',
  ]);
});

test('a lost quorum is reported with the missing stores, but an election is not', () => {
  const groups = [{ gid: 1, replicas: places }];
  const config = { controller: { gid: 0, replicas: [] }, groups } as unknown as ClusterConfig;
  const linesFor = (...roles: readonly string[]): readonly string[] => {
    const replicas = places.map((place, at) => ({ ...place, role: roles[at] }));
    const status = { groups: [{ gid: 1, leader: '', replicas }] } as unknown as ClusterStatus;
    return activeReplacements(config, status, { store: 's1' }).map(progressText);
  };
  expect(linesFor('candidate', 'unknown', 'unknown')).toEqual([
    'group 1  s1  waiting for a quorum: the replicas on s2, s3 are unavailable; see flotilla doctor',
  ]);
  expect(linesFor('candidate', 'follower', 'unknown')).toEqual(['group 1  s1  queued']);
});

const copying: ReplicaProgress = { gid: 1, from: 's1', to: 's4', phase: 'copying', lag: 9 };

test('an addition is distinguished from a replacement', () => {
  expect(progressText({ ...copying, from: '' })).toBe('group 1  add s4  copying, 9 entries to go');
});

async function watch(polls: readonly (readonly ReplicaProgress[] | Error)[], stopAfter = 99) {
  const lines: string[] = [];
  const stop = new AbortController();
  let pollCount = 0;
  const output = {
    terminal: undefined,
    json: false,
    line: async (text: string) => void lines.push(text),
    flush: async () => {},
  } as unknown as Output;
  const source = {
    signal: stop.signal,
    pause: async () => {},
    poll: async () => {
      const found = polls[pollCount++] as readonly ReplicaProgress[] | Error;
      if (pollCount >= stopAfter) stop.abort();
      if (found instanceof Error) throw found;
      return found;
    },
  };
  return { isOver: await watchReplicas(source, output), lines };
}

test('each phase is printed once, and transient errors are retried', async () => {
  const transient = Object.assign(new Error('no leader'), { retry: 'backoff' });
  const polls = [
    [copying],
    [{ ...copying, lag: 4 }],
    transient,
    [{ ...copying, phase: 'joining' as const }],
    [],
  ];
  expect(await watch(polls)).toEqual({
    isOver: true,
    lines: ['group 1  s1 -> s4  copying, 9 entries to go', 'group 1  s1 -> s4  joining'],
  });
  await expect(watch([[copying], new Error('refused')])).rejects.toThrow('refused');
});

test('an interrupted watch reports that it is incomplete', async () => {
  expect((await watch([[copying], [copying], [copying]], 2)).isOver).toBe(false);
});
