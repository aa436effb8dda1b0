import { type ClusterConfig, features } from '@flotilla/wire';
import { plural } from '../text.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Removes the pin that `move` has set. It starts no move, and open moves continue. */
export interface UnpinCommand {
  readonly kind: 'unpin';
  readonly shard: number | 'all';
}

export const unpinCommands: CommandSpecs<UnpinCommand> = {
  unpin: {
    since: features.unpinning,
    read: field.all({ shard: (value, where) => (value === 'all' ? value : field.shard(value, where)) }),
    decide: ({ config }, { shard }) => (shard === 'all' ? unpinAll(config) : unpinOne(config, shard)),
  },
};

function unpinOne({ shards }: ClusterConfig, shard: number): Decision {
  const record = shards[shard];
  if (record === undefined)
    return refused('unknown-shard', `shard ${shard} does not exist: see flotilla shards`);
  if (!record.pinned) return unchanged(`shard ${shard} is not pinned`);
  return {
    kind: 'changed',
    cause: `unpin shard ${shard}`,
    message: `shard ${shard} is no longer pinned, so rebalancing may move it`,
    shards: shards.with(shard, { ...record, pinned: false }),
  };
}

function unpinAll({ shards }: ClusterConfig): Decision {
  const count = shards.filter(({ pinned }) => pinned).length;
  if (count === 0) return unchanged('no shard is pinned');
  return {
    kind: 'changed',
    cause: `unpin ${plural(count, 'shard')}`,
    message: `removed ${plural(count, 'pin')}, so rebalancing may move every shard`,
    shards: shards.map((record) => (record.pinned ? { ...record, pinned: false } : record)),
  };
}
