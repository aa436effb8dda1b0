import { utf8Encode } from '@flotilla/base';
import type { ClusterConfig, ShardInfo } from '@flotilla/client';
import { expect, test } from 'vitest';
import { boundText, shardJson, shardLines } from './list.ts';

const boundary = Uint8Array.of(0x61, 0xc3);
const first: ShardInfo = {
  shard: 0,
  gid: 1,
  from: new Uint8Array(),
  to: boundary,
  modulus: 1,
  residue: 0,
  usage: { keys: 1_200, bytes: 100, operations: 7 },
  obstacle: 'hot-key',
  pinned: false,
};
const last = { ...first, shard: 1, from: boundary, to: undefined, usage: undefined };

test.each([
  ['end', '"end"'],
  ['0x61', '"0x61"'],
  ['<b> "é" ', '"<b> \\"é\\" "'],
  ['\u001b[2J', '0x1b5b324a'],
  ['\u202e', '0xe280ae'],
])('the bound %j is shown as %s', (key, text) => expect(boundText(utf8Encode(key), false)).toBe(text));

test('the table shows an open split and a reason, and no size for a shard that was not reported', () => {
  const config = { shards: [], origins: [], extensions: { split: { shard: 1 } } } as unknown as ClusterConfig;
  expect(shardLines([first, last], config, false)).toEqual([
    'SHARD  FROM    TO      GROUP   KEYS   SIZE  OPS/S  NOTE',
    '    0  start   0x61c3      1  1,200  100 B      7  not split: hot-key',
    '    1  0x61c3  end         1      ?      ?      ?  splitting',
  ]);
});

test('a pin is shown in both layouts, also beside another note', () => {
  const shards = [first, { ...last, obstacle: undefined }].map((shard) => ({ ...shard, pinned: true }));
  for (const origins of [[], undefined]) {
    expect(shardLines(shards, { shards: [], origins } as unknown as ClusterConfig, false).slice(1)).toEqual([
      expect.stringMatching(/ {2}pinned, not split: hot-key$/),
      expect.stringMatching(/ {2}pinned$/),
    ]);
  }
  expect(shardJson({ ...first, pinned: true }, false)).toHaveProperty('pinned', true);
});

test('JSON names binary bounds differently, and omits what is absent', () => {
  expect(shardJson(first, false)).toMatchObject({ from: '', toHex: '61c3', keys: 1_200 });
  expect(Object.keys(shardJson(last, false)).join()).toBe(
    'shard,fromHex,gid,modulus,residue,obstacle,pinned',
  );
});
