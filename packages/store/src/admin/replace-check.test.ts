import type { ClusterConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { replaceProblem } from './replace-check.ts';
import type { StoreReport } from './report.ts';

const stores = ['s1', 's2', 's3'];

/** A group on these stores; some of its replicas are damaged, and all stores answer. */
function problemOf(
  members: readonly string[],
  damaged: readonly string[],
  from: string,
  { absent = '', newDisk = '' } = {},
) {
  const replicas = members.map((storeId, at) => ({ raftId: at + 1, storeId, storeIncarnation: storeId }));
  const group = { gid: 1, incarnation: 1, replicas };
  const config = {
    controller: { gid: 0, incarnation: 0, replicas: [] },
    groups: [group],
    stores: stores.map((storeId) => ({ storeId, incarnation: storeId === newDisk ? 'new' : storeId })),
  } as unknown as ClusterConfig;
  const reports = new Map(
    members.map((storeId, at) => {
      const broken = damaged.includes(storeId) ? 'a checksum does not fit' : '';
      const held = storeId === absent ? [] : [{ gid: 1, incarnation: 1, raftId: at + 1, broken }];
      return [storeId, { storeId, replicas: held }];
    }),
  ) as unknown as ReadonlyMap<string, StoreReport>;
  const wish = { requestId: 'r', plan: false, gid: 1, from, to: from };
  return replaceProblem(config, reports, () => true, wish);
}

test('a damaged replica is replaced where it stands only while the others are a majority', () => {
  expect(problemOf(stores, ['s2'], 's2')).toBeUndefined();
  expect(problemOf(stores, [], 's2')).toMatchObject({ code: 'replica-sound' });
  for (const problem of [problemOf(stores, ['s2', 's3'], 's2'), problemOf(['s1'], ['s1'], 's1')]) {
    expect(problem).toMatchObject({
      code: 'quorum-endangered',
      message: expect.stringMatching(/keep the data directory of s[12]$/),
    });
  }
});

test('a replica that its store has not made yet is not taken for a damaged one', () => {
  expect(problemOf(stores, [], 's2', { absent: 's2' })).toMatchObject({
    code: 'replica-pending',
    message: expect.stringContaining('is not made yet'),
  });
});

test('a replica that went with the disk of its store is replaced where it stood', () => {
  expect(problemOf(stores, [], 's2', { absent: 's2', newDisk: 's2' })).toBeUndefined();
});
