import { Writer } from '@flotilla/base';
import { expect, test } from 'vitest';
import { type ClusterConfig, defaultPolicy, newGroupRecord, readConfig, writeConfig } from './config.ts';
import { applyConfigDelta, diffConfig, readConfigDelta, writeConfigDelta } from './config-delta.ts';

const plain: ClusterConfig = {
  number: 1,
  cause: '',
  author: '',
  atMs: 0,
  shards: [],
  groups: [],
  controller: newGroupRecord(0, 0, []),
  stores: [],
  policy: defaultPolicy,
  format: 2,
};
const extended: ClusterConfig = {
  ...plain,
  number: 2,
  policy: { ...defaultPolicy, autoCompact: true, replaceAfterMs: 600_000, maintenance: false },
  extensions: { replicaTargets: [{ gid: 0, stores: ['a', 'b'], removeFirst: ['c'] }] },
};

function encoded(config: ClusterConfig): Uint8Array {
  const out = new Writer();
  writeConfig(out, config);
  return out.take();
}

function throughDelta(from: ClusterConfig, to: ClusterConfig): ClusterConfig | undefined {
  const out = new Writer();
  writeConfigDelta(out, diffConfig(from, to));
  return applyConfigDelta(from, readConfigDelta(out.take()));
}

test('a config keeps its optional fields', () => {
  expect(readConfig(encoded(extended))).toStrictEqual(extended);
});

test('deltas set, keep and remove optional fields', () => {
  expect(throughDelta(plain, extended)).toStrictEqual(extended);
  for (const next of [extended, plain]) {
    expect(throughDelta(extended, { ...next, number: 3 })).toStrictEqual({ ...next, number: 3 });
  }
});

test('an unknown field is skipped', () => {
  const bytes = encoded({ ...plain, policy: { ...defaultPolicy, autoCompact: true } });
  const firstTagAt = 6;
  bytes[firstTagAt] = 255;
  expect(readConfig(bytes)).toStrictEqual(plain);
});
