import type { ClusterStatus, GroupStatus, StoreStatus } from '@flotilla/client';

/** Status fixtures for a healthy cluster with three stores and two data groups. */

export const store = (storeId: string, up = true): StoreStatus => ({
  storeId,
  address: `127.0.0.1:740${storeId.slice(1)}`,
  incarnation: storeId,
  zone: '',
  up,
  replicas: 3,
  leaders: 1,
  version: '0.1.0',
  clockAheadMs: 0,
  roundTripMs: 0.4,
  syncMs: 1.25,
  writeMs: 5,
  readMs: 0.5,
  diskFreeBytes: 2 ** 30,
  diskTotalBytes: 2 ** 31,
});

export const group = (gid: number, change: Partial<GroupStatus> = {}): GroupStatus => ({
  gid,
  incarnation: gid,
  leader: 's1',
  term: 2,
  replicas: ['s1', 's2', 's3'].map((storeId, at) => ({
    storeId,
    raftId: at + 1,
    role: at === 0 ? 'leader' : 'follower',
    match: 10,
  })),
  shards: gid === 0 ? 0 : 32,
  operations: 0,
  commitIndex: 10,
  appliedIndex: 10,
  shardsNotServing: [],
  ...change,
});

export const status = (change: Partial<ClusterStatus> = {}): ClusterStatus => ({
  health: 'healthy',
  headline: 'Healthy: 3 stores up.',
  clusterId: 'c',
  configNumber: 4,
  shardCount: 64,
  problems: [],
  stores: [store('s1'), store('s2'), store('s3')],
  groups: [group(0), group(1), group(2)],
  moves: [],
  hottest: [],
  ...change,
});
