import { MovePhase } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { configLines, rangesText } from './text.ts';

test('a config shows shard ownership as ranges', () => {
  expect([rangesText([0, 1, 2, 5, 7, 8]), rangesText([]), rangesText([3])]).toEqual(['0-2,5,7-8', '', '3']);
  const replicas = [{ raftId: 1, storeId: 's1', storeIncarnation: 'i' }];
  const owned = (owner: number) => ({ owner, epoch: 1, pinned: false, intent: undefined });
  const group = { replicas, founders: replicas, nextRaftId: 2, change: undefined, leaving: false };
  const intent = { moveId: 3, target: 1, phase: MovePhase.moving, paused: false, next: 0 } as const;
  const lines = configLines({
    number: 3,
    cause: 'join 1',
    author: 'cli',
    atMs: 1_700_000_000_000,
    shards: [owned(1), owned(1), { owner: 0, epoch: 0, pinned: false, intent }],
    groups: [{ gid: 1, incarnation: 3, ...group }],
    controller: { gid: 0, incarnation: 0, ...group },
    stores: [
      { storeId: 's1', incarnation: 'i', address: 'h:1', zone: 'z', draining: false, addressVersion: 1 },
    ],
    policy: { auto: false, moveBytesPerSecond: 0, movesPerStore: 2 },
  });
  expect(lines[0]).toBe('config 3: join 1, by cli at 2023-11-14 22:13:20Z');
  expect(lines.join('\n')).toContain('    1  s1      2: 0-1      1 shard arriving');
  expect(lines).toContain('without owner: 1: 2');
});
