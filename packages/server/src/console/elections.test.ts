import type { Replica } from '@flotilla/host';
import { expect, test } from 'vitest';
import { electionsSince } from './elections.ts';

test('each leader change after the given time becomes one event', () => {
  const seen = (...transitions: readonly [atMs: number, term: number, leaderId: number][]) => ({
    transitions: transitions.map(([atMs, term, leaderId]) => ({ atMs, term, leaderId })),
  });
  const storeOf = (raftId: number) => (raftId > 3 ? undefined : `s${raftId}`);
  const replicas = [
    { group: { gid: 0 }, storeOf, seen: seen([10, 1, 1]) },
    { group: { gid: 4 }, storeOf, seen: seen([10, 1, 1], [20, 2, 0], [21, 2, 2], [22, 2, 2], [30, 3, 9]) },
  ] as unknown as Replica[];
  const eventsSince = (sinceMs: number) =>
    electionsSince(replicas, sinceMs).map(({ atMs, what }) => `${atMs} ${what}`);
  expect(eventsSince(0)).toEqual([
    '10 s1 leads the controller group in term 1',
    '10 s1 leads group 4 in term 1',
    '21 s2 leads group 4 in term 2',
  ]);
  expect(eventsSince(10)).toEqual(['21 s2 leads group 4 in term 2']);
});
