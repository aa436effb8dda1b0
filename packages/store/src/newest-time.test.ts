import type { Replica } from '@flotilla/host';
import { DataGroup } from '@flotilla/kv';
import { expect, test } from 'vitest';
import { NewestTime } from './newest-time.ts';

function replicaAt(time: number, isQuiesced: boolean): Replica {
  const machine: unknown = Object.create(DataGroup.prototype, { newestTime: { value: time } });
  return { machine, quiet: { isQuiesced } } as Replica;
}

function hostOf(...replicas: Replica[]): Parameters<NewestTime['of']>[0] {
  return { replicas: () => replicas, awakeReplicas: () => replicas.filter(({ quiet }) => !quiet.isQuiesced) };
}

test('the time of a group counts at once, and goes on counting when the group has quiesced', () => {
  const newest = new NewestTime();
  expect(newest.of(hostOf(replicaAt(5, false)))).toBe(5);
  expect(newest.of(hostOf(replicaAt(9, false)))).toBe(9);
  for (let look = 0; look < 50; look++)
    expect(newest.of(hostOf(replicaAt(9, true), replicaAt(7, false)))).toBe(9);
});

test('a group that went on and quiesced between two looks counts twenty looks later', () => {
  const newest = new NewestTime();
  newest.of(hostOf(replicaAt(5, false)));
  const seen = Array.from({ length: 20 }, () => newest.of(hostOf(replicaAt(9, true))));
  expect(seen.indexOf(9)).toBe(19);
});
