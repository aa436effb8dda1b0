import { evidenceLimits, provenFaulty } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ControllerHarness, storeRecord } from '../testing/harness.ts';
import { parseControllerCommand } from './command.ts';

const SAME = {
  kind: 'policy',
  auto: undefined,
  moveBytesPerSecond: undefined,
  movesPerStore: undefined,
} as const;

function started(count: number): ControllerHarness {
  const harness = new ControllerHarness();
  const stores = Array.from({ length: count }, (_, at) => storeRecord(`s${at + 1}`));
  const replicas = stores
    .slice(0, 3)
    .map(({ storeId, incarnation }, at) => ({ raftId: at + 1, storeId, storeIncarnation: incarnation }));
  harness.ok({ kind: 'found', clusterId: 'c1', shardCount: 4, replicas, stores, format: 3 });
  harness.ok({ ...SAME, extensions: { evidence: true } });
  return harness;
}

function incarnationOf(storeId: string): { storeId: string; incarnation: string } {
  return { storeId, incarnation: storeRecord(storeId).incarnation };
}

test('a key is registered once per incarnation, and only while evidence is on', () => {
  const harness = started(3);
  const register = (byte: number, incarnation = incarnationOf('s1').incarnation): string | undefined => {
    harness.ok({ kind: 'registerKey', storeId: 's1', incarnation, publicKey: new Uint8Array(32).fill(byte) });
    harness.reload();
    return harness.config.stores[0]?.publicKey?.slice(0, 2);
  };
  expect([register(1, 'other'), register(2), register(3)]).toEqual([undefined, '02', '02']);
  harness.ok({ kind: 'registerStore', ...storeRecord('s1'), addressVersion: 99, format: 3 });
  expect(register(4)).toBe('02');
  harness.ok({ kind: 'registerStore', ...storeRecord('s1'), incarnation: 'new', format: 3 });
  expect([register(5), register(6, 'new')]).toEqual([undefined, '06']);
  harness.ok({ ...SAME, extensions: { evidence: false } });
  expect(register(7, 'new')).toBeUndefined();
  expect(() => parseControllerCommand({ kind: 'registerKey' }, 2)).toThrow('command.kind');
});

test('at the limit, a proof replaces only one against an incarnation that has left', () => {
  const harness = started(evidenceLimits.proofs + 1);
  const record = (number: number) =>
    harness.run({
      kind: 'recordProof',
      ...incarnationOf(`s${number}`),
      proof: Uint8Array.of(number),
      isReplacement: false,
    });
  for (let number = 1; number <= evidenceLimits.proofs; number++) record(number);
  expect([record(1), record(33)]).toMatchObject([{ changed: false }, { code: 'limit-reached' }]);
  harness.ok({ kind: 'registerStore', ...storeRecord('s5'), incarnation: 'new', format: 3 });
  expect(record(33)).toMatchObject({ changed: true });
  const { config } = harness;
  harness.reload();
  expect(harness.config).toEqual(config);
  expect(provenFaulty(config)).toHaveLength(evidenceLimits.proofs);
});

test('self-repair skips its delay only for a store with a proof, and never in maintenance mode', () => {
  const harness = started(4);
  const repair = (from: string) => harness.ok({ kind: 'repair', gid: 0, from, to: 's4', downMs: 0 }).changed;
  harness.ok({ kind: 'recordProof', ...incarnationOf('s1'), proof: Uint8Array.of(1), isReplacement: false });
  harness.ok({ ...SAME, extensions: { maintenance: true } });
  expect(repair('s1')).toBe(false);
  harness.ok({ ...SAME, extensions: { maintenance: false } });
  expect([repair('s2'), repair('s1')]).toEqual([false, true]);
});
