import type { ClusterConfig, ClusterStatus } from '@flotilla/client';
import { expect, test } from 'vitest';
import type { Output } from '../../framework/output.ts';
import { activeReplacements, progressText, type ReplicaProgress, type Watched } from './progress.ts';
import { watchPhases, watchReplicas } from './watch.ts';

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

test('progress shows the phase of a replacement', () => {
  expect(progressLines(false, undefined)).toEqual(['group 1  s1 -> s4  waiting for the new store']);
  expect(progressLines(false, { role: 'unknown', match: 0 })).toEqual([
    'group 1  s1 -> s4  waiting for the new store',
  ]);
  expect(progressLines(false, { role: 'learner', match: 200 })).toEqual(['group 1  s1 -> s4  copying']);
  expect(progressLines(false, { role: 'follower', match: 3_200 })).toEqual(['group 1  s1 -> s4  joining']);
  expect(progressLines(false, { role: 'follower', match: 0 })).toEqual(['group 1  s1 -> s4  copying']);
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
  expect(progressText({ ...copying, from: '' })).toBe('group 1  add s4  copying');
});

/** Polls every five seconds. */
async function watch(
  follow: typeof watchReplicas,
  polls: readonly (readonly ReplicaProgress[] | Error)[],
  stopAfter = 99,
) {
  const lines: string[] = [];
  const stop = new AbortController();
  let pollCount = 0;
  const output = {
    value: async (value: object) => void lines.push(JSON.stringify(value)),
    note: (text: string) => void lines.push(text),
    line: async (text: string) => void lines.push(text),
    flush: async () => {},
  } as unknown as Output;
  const source = {
    signal: stop.signal,
    pause: async () => {},
    nowMs: () => 5_000 * pollCount,
    poll: async () => {
      const found = polls[pollCount++] as readonly ReplicaProgress[] | Error;
      if (pollCount >= stopAfter) stop.abort();
      if (found instanceof Error) throw found;
      return found;
    },
  };
  return { isOver: await follow(source, output), lines };
}

const sending = (mebibytes: number): ReplicaProgress => ({
  ...copying,
  snapshot: { bytes: mebibytes * 2 ** 20, totalBytes: 100 * 2 ** 20 },
});

test('JSON has each phase once, and transient errors are retried', async () => {
  const transient = Object.assign(new Error('no leader'), { retry: 'backoff' });
  const joining = { ...copying, phase: 'joining' as const };
  expect(
    await watch(watchPhases, [[sending(1)], [{ ...copying, lag: 4 }], transient, [joining], []]),
  ).toEqual({
    isOver: true,
    lines: [JSON.stringify(copying), JSON.stringify(joining)],
  });
  await expect(watch(watchPhases, [[copying], new Error('refused')])).rejects.toThrow('refused');
});

test('the progress of several groups is combined, and ends with a summary', async () => {
  const queued: ReplicaProgress = { ...copying, gid: 2, to: '', phase: 'queued' };
  const second = { ...sending(50), gid: 2 };
  const polls = [[copying, queued], [sending(50), queued], [sending(100), queued], [second], [second], []];
  expect((await watch(watchReplicas, polls)).lines).toEqual([
    '0 %  0 of 2 groups  time left unknown',
    '23 %  0 of 2 groups  10 MiB/s  16 s left',
    '47 %  0 of 2 groups  10 MiB/s  11 s left',
    '73 %  1 of 2 groups  10 MiB/s  5.3 s left',
    'group 2  s1 -> s4  copying',
    '73 %  1 of 2 groups  7.5 MiB/s  7.1 s left',
    'finished 2 groups (150 MiB) in 30 s, 5.0 MiB/s',
  ]);
});

test.each([watchPhases, watchReplicas])(
  'an interrupted watch reports that it is incomplete',
  async (follow) => {
    expect((await watch(follow, [[copying], [copying], [copying]], 2)).isOver).toBe(false);
  },
);
