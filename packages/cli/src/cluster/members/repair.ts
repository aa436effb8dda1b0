import { switchOf } from '../../framework/arguments.ts';
import { defineCommand } from '../../framework/command-spec.ts';
import { configHistory } from '../config/history.ts';
import { timestampText } from '../config/text.ts';
import { automaticAction } from './automatic-actions.ts';

/** Commands that control and explain what the cluster does by itself. */

export const maintenance = defineCommand({
  usage: 'maintenance [switch]',
  summary: 'show maintenance mode, or turn it on or off; it suspends self-repair and automatic compaction',
  examples: ['maintenance on', 'maintenance off'],
  choices: ['on', 'off'],
  async run(context, args) {
    const { output } = context;
    const wanted = args[0] === undefined ? undefined : switchOf(args[0], 'maintenance');
    const database = await context.database();
    if (wanted !== undefined) await database.admin.policy({ maintenance: wanted });
    const isOn = wanted ?? (await database.admin.config()).policy.maintenance === true;
    if (output.json) await output.value({ maintenance: isOn });
    else
      await output.line(
        isOn
          ? 'maintenance mode is on: self-repair and automatic compaction are suspended'
          : 'maintenance mode is off',
      );
  },
});

export const actions = defineCommand({
  usage: 'actions',
  summary: 'list automatic repairs, rebuilds and rebalancing with their reasons, oldest first',
  examples: ['actions', 'actions --json'],
  async run(context) {
    const { output } = context;
    const database = await context.database();
    let count = 0;
    for await (const summary of configHistory(database.admin)) {
      const found = automaticAction(summary);
      if (found === undefined) continue;
      count++;
      const { config, atMs, kind, action, reason } = found;
      if (output.json) await output.value(found);
      else await output.line([config, timestampText(atMs), kind, `${action}, because ${reason}`].join('\t'));
    }
    if (count === 0 && !output.json) await output.line('the cluster has taken no automatic action');
  },
});
