import { defineCommand } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { followDoubling } from '../shards/follow-doubling.ts';
import { SHARD_COUNT_MAX } from '../shards/limits.ts';
import { integerIn } from './arguments.ts';

export const shardsCommand = defineCommand({
  usage: 'shards <action>',
  summary: 'double the shard count while the cluster serves (irreversible)',
  examples: ['shards double --plan', 'shards double --from 64'],
  choices: ['double'],
  flags: {
    from: [
      '--from <n>',
      'double only this shard count, which makes the command safe to repeat',
      { parse: integerIn(1, SHARD_COUNT_MAX) },
    ],
    plan: ['--plan', 'dry run: check the cluster and show the cost'],
    force: ['--force', 'start even if protocol 1 clients may be connected; they cannot reconnect'],
    wait: ['--no-wait', 'return when the doubling has started'],
  },
  async run(context, [action], options) {
    if (action !== 'double') throw new CommandFailure(`unknown action "${action}": use shards double`);
    const { output } = context;
    const database = await context.database();
    const current = (await database.admin.config()).shards.length;
    const from = options.from ?? current;
    const { plan } = options;
    const { configNumber, changed, message } = await database.admin.doubleShards({
      from,
      plan,
      force: options.force,
    });
    if (!output.json)
      for (const line of message.split('\n')) await output.line(plan ? `plan: ${line}` : line);
    await output.flush();
    const waits = !plan && options.wait && from === current;
    const shardCount = waits ? await followDoubling(database, output, from, changed) : current;
    if (output.json) await output.value({ configNumber, changed, message, shardCount });
    else if (waits)
      await output.line(`the cluster has ${shardCount} shards; the next backup must be a full one`);
  },
});
