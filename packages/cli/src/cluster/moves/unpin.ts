import { numberOf } from '../../framework/arguments.ts';
import { defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { printChange } from '../config/change.ts';

export const unpinCommand = defineCommand({
  usage: 'unpin [shard]',
  summary: 'let rebalancing move a shard that move has pinned; it starts no move',
  examples: ['unpin 17', 'unpin --all'],
  flags: { all: ['--all', 'remove the pins of all shards'] },
  check([shard], { all }) {
    if (shard === undefined && !all)
      throw new CommandFailure('unpin needs a shard or --all: to list the pins, run flotilla shards');
    if (shard !== undefined && all) throw new CommandFailure('unpin takes a shard or --all, but not both');
  },
  async run(context, [text]) {
    const shard = text === undefined ? 'all' : numberOf(text, 'a shard');
    const { admin } = await context.database();
    await printChange(context, await admin.unpin(shard), false);
  },
});
