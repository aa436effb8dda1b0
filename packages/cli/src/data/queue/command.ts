import { formatChoices, quote } from '@flotilla/base';
import { rejectOtherOptions } from '../../framework/action-options.ts';
import { type ActionSpec, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { type QueueOptions, queueFlags } from './flags.ts';

const actions = {
  stats: {
    argument: '[name]',
    summary: 'count the jobs of one queue or of all, and show how long the oldest has been due',
    options: ['namespace'],
  },
  list: {
    argument: '<name>',
    summary: 'list jobs with their attempts and last error',
    options: ['namespace', 'state', 'limit'],
  },
  show: { argument: '<name> <id>', summary: 'show one job with its data', options: ['namespace'] },
  retry: {
    argument: '<name> [id]',
    summary: 'make a failed job due, with all its attempts',
    options: ['namespace', 'failed'],
  },
  remove: {
    argument: '<name> [id]',
    summary: 'delete a job in any state',
    options: ['namespace', 'failed', 'yes'],
  },
} satisfies Record<string, ActionSpec>;
type Action = keyof typeof actions;

function checkAction([action, name, id]: readonly [string, string?, string?], options: QueueOptions): void {
  if (!Object.hasOwn(actions, action))
    throw new CommandFailure(
      `unknown action ${quote(action)}: use queue ${formatChoices(Object.keys(actions))}`,
    );
  rejectOtherOptions('queue', actions, action, options);
  if (action !== 'stats' && name === undefined)
    throw new CommandFailure(`queue ${action} takes the name of a queue: flotilla queue stats lists them`);
  const hasId = id !== undefined;
  if (action === 'stats' && hasId) throw new CommandFailure('queue stats takes only the name of a queue');
  if (action === 'list' && hasId)
    throw new CommandFailure('queue list takes only the name of a queue: choose a state with --state');
  if (action === 'show' && !hasId)
    throw new CommandFailure('queue show takes the name of a queue and the ID of a job');
  if ((action === 'retry' || action === 'remove') && hasId === options.failed)
    throw new CommandFailure(
      `queue ${action} takes the name of a queue, and either the ID of a job or --failed`,
    );
}

export const queueCommand = defineCommand({
  usage: 'queue <action> [name] [id]',
  summary: 'show, retry and remove the jobs of a work queue',
  examples: ['queue list mail --state failed', 'queue retry mail order-17 --namespace shop/'],
  choices: Object.keys(actions),
  actions,
  flags: queueFlags,
  inapplicable: (_, { failed }) => [!failed && [['yes'], 'without --failed']],
  check: checkAction,
  async run(context, [action, name, id], options) {
    if (name === undefined) {
      const { printAllQueues } = await import('./all-queues.ts');
      return await printAllQueues(context, options.namespace);
    }
    const { queueActions } = await import('./actions.ts');
    const queue = (await context.database()).namespace(options.namespace ?? '').queue(name);
    await queueActions[action as Action]({ context, queue, id, options });
  },
});
