import { expect, test } from 'vitest';
import { chooseStore, type PlacementCandidate, quorumDomain } from './failure-domains.ts';

/** Parses `zone/node/replicas` for the stores s1, s2 and so on. */
function stores(...places: readonly string[]): PlacementCandidate[] {
  return places.map((place, at) => {
    const [zone = '', node, replicas = 0] = place.split('/');
    return { storeId: `s${at + 1}`, zone, node, replicas: Number(replicas) };
  });
}

test.each([
  [['a', 'b', 'c'], undefined],
  [['', '', ''], undefined],
  [['a', '', ''], undefined],
  [['a', 'a'], undefined],
  [['a', 'a', 'b', 'b', 'c'], undefined],
  [['a', 'b', 'a'], { level: 'zone', name: 'zone a', stores: ['s1', 's3'] }],
  [['a', 'b', 'c', 'c'], { level: 'zone', name: 'zone c', stores: ['s3', 's4'] }],
  [['a/m', 'a/n', 'a/n'], { level: 'node', name: 'node n', stores: ['s2', 's3'] }],
  [['/m', '/m', '/n'], { level: 'node', name: 'node m', stores: ['s1', 's2'] }],
])('the domain that holds a quorum of %j is %j', (places, domain) => {
  expect(quorumDomain(stores(...places))).toEqual(domain);
});

test.each([
  ['another zone over fewer replicas', ['a/m', 'a/n/0', 'b/o/9'], 's3'],
  ['another node within one zone', ['a/m', 'a/m/0', 'a/n/9'], 's3'],
  ['fewer replicas among equals', ['a/m', 'b/n/2', 'c/o/1'], 's3'],
  ['the first without other differences', ['', '', ''], 's2'],
  ['no member', ['a/m'], undefined],
])('the second replica prefers %s', (_, places, storeId) => {
  const candidates = stores(...places);
  expect(chooseStore(candidates, candidates.slice(0, 1))?.storeId).toBe(storeId);
});
