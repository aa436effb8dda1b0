import { expect, test } from 'vitest';
import { SourceSelector } from './source-selector.ts';

const places = ['s1', 's2', 's3'].map((storeId, at) => ({
  raftId: at + 1,
  storeId,
  storeIncarnation: 'a',
}));

test('prefers the local replica and picks the leader last', () => {
  expect(new SourceSelector('s3', () => true).pick(places, 's1', 0)).toBe('s3');
  expect(new SourceSelector('s9', () => true).pick(places, 's1', 0)).toBe('s2');
  expect(new SourceSelector('s1', () => true).pick(places, 's1', 0)).toBe('s1');
});

test('temporarily avoids a failed store and falls back to the leader', () => {
  const sources = new SourceSelector('s9', () => true);
  sources.avoid('s2', 100);
  expect(sources.pick(places, 's1', 0)).toBe('s3');
  sources.avoid('s3', 50);
  expect(sources.pick(places, 's1', 0)).toBe('s1');
  sources.avoid('s1', 20);
  expect(sources.pick(places, 's1', 0)).toBeUndefined();
  expect(sources.pick(places, 's1', 60)).toBe('s3');
});

test('stays with the previous store while it is reachable', () => {
  const down = new Set<string>();
  const sources = new SourceSelector('s9', (storeId) => !down.has(storeId));
  sources.avoid('s2', 100);
  expect(sources.pick(places, 's1', 0)).toBe('s3');
  expect(sources.pick(places, 's1', 200)).toBe('s3');
  down.add('s3');
  expect(sources.pick(places, 's1', 200)).toBe('s2');
});
