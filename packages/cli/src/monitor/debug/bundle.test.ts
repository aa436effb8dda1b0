import type { ClusterConfig } from '@flotilla/client';
import { expect, test } from 'vitest';
import { status, store } from '../../testing/status.ts';
import { type BundleSources, gatherBundle, withoutBoundaries } from './bundle.ts';

const sources = (change: Partial<BundleSources> = {}): BundleSources => ({
  status: () => Promise.resolve(status({ configNumber: 450 })),
  moves: () => Promise.resolve([{ moveId: 3 }]),
  config: () => Promise.resolve({ number: 450 }),
  configs: async function* (first) {
    for (let number = first; number <= 450; number++) yield { number };
  },
  transitions: (id) => Promise.resolve([`of ${id}`]),
  metrics: (address) => Promise.resolve(`up 1\naddress ${address}\n`),
  ...change,
});

test('a bundle of a healthy cluster has all parts and the latest configs', async () => {
  const bundle = await gatherBundle(sources());
  expect(bundle).toMatchObject({ moves: [{ moveId: 3 }], config: { number: 450 }, missing: [] });
  expect(bundle.configs).toHaveLength(200);
  expect(bundle.configs).toMatchObject({ 0: { number: 251 }, 199: { number: 450 } });
  expect(Object.keys(bundle.stores)).toEqual(['s1', 's2', 's3']);
  expect(bundle.stores.s2).toEqual({
    transitions: ['of s2'],
    metrics: ['up 1', 'address 127.0.0.1:7402'],
  });
});

test('unavailable parts are listed with the reason, and the others are included', async () => {
  const refuse = (why: string) => (): Promise<never> => Promise.reject(new Error(why));
  const asked: string[] = [];
  const bundle = await gatherBundle(
    sources({
      status: () => Promise.resolve(status({ stores: [store('s1'), store('s2', false)] })),
      config: refuse('no leader'),
      metrics: refuse('refused'),
      transitions: (id) => Promise.resolve(asked.push(id)),
    }),
  );
  expect(bundle.missing).toEqual([
    'current config: no leader',
    'metrics of store s1: refused',
    'store s2: not responding',
  ]);
  expect(bundle.moves).toEqual([{ moveId: 3 }]);
  expect(asked).toEqual(['s1']);
});

test('a config loses the boundaries of finished and open splits', () => {
  const rule = { kind: 'key', key: 'abcd' };
  const config = { shards: [], origins: [{ parent: 0, rule }], extensions: { split: { shard: 1, rule } } };
  expect(withoutBoundaries(config as unknown as ClusterConfig)).toEqual({
    shards: [],
    origins: [{ parent: 0, rule: { kind: 'key' } }],
    extensions: { split: { shard: 1, rule: { kind: 'key' } } },
  });
});
