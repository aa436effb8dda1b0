import type { ClusterConfig } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { missingShards } from './reported-shards.ts';

/** A range cluster before its first split. */
const config = { shards: [{}], origins: [] } as unknown as ClusterConfig;

test.each([
  ['splits that the config lacks', [2, 1, 0, 0], []],
  ['a new shard in a group that was not asked', [1, 1], [2]],
  ['a parent that is being moved', [1, undefined, 0], [1]],
  ['a parent from before its split', [0, 0], [1]],
  ['no shard', [], [0]],
])('reports with %s', (_, depths, missing) => {
  const reported = depths.flatMap((divisions, shard) =>
    divisions === undefined ? [] : { shard, divisions },
  );
  expect(missingShards(config, reported)).toEqual(missing);
});
