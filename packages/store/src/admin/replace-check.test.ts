import type { ClusterConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { replaceProblem } from './replace-check.ts';
import type { StoreReport } from './status/report.ts';

const stores = ['s1', 's2', 's3'];

/** Checks an in-place replacement in a group with some corrupt replicas, while all stores respond. */
function problemOf(
  members: readonly string[],
  corrupt: readonly string[],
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
      const broken = corrupt.includes(storeId) ? 'checksum mismatch' : '';
      const held = storeId === absent ? [] : [{ gid: 1, incarnation: 1, raftId: at + 1, broken }];
      return [storeId, { storeId, replicas: held }];
    }),
  ) as unknown as ReadonlyMap<string, StoreReport>;
  const params = { requestId: 'r', plan: false, gid: 1, from, to: from };
  return replaceProblem(config, reports, () => true, params);
}

test('a corrupt replica is replaced in place only while the others form a quorum', () => {
  expect(problemOf(stores, ['s2'], 's2')).toBeUndefined();
  expect(problemOf(stores, [], 's2')).toMatchObject({ code: 'replica-sound' });
  for (const problem of [problemOf(stores, ['s2', 's3'], 's2'), problemOf(['s1'], ['s1'], 's1')]) {
    expect(problem).toMatchObject({
      code: 'quorum-endangered',
      message: expect.stringMatching(/keep the data directory of s[12]$/),
    });
  }
});

test('a replica that is not created yet is not treated as corrupt', () => {
  expect(problemOf(stores, [], 's2', { absent: 's2' })).toMatchObject({
    code: 'replica-pending',
    message: expect.stringContaining('is not created yet'),
  });
});

test('a replica lost with its disk is replaced in place', () => {
  expect(problemOf(stores, [], 's2', { absent: 's2', newDisk: 's2' })).toBeUndefined();
});
