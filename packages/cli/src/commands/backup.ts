import { destinationFlags } from '../backup/destination-flags.ts';
import type { ActionSpec, CommandSpec, Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { addFlags } from '../flags.ts';
import { flagOf } from './arguments.ts';

const destinationOptions = Object.keys(destinationFlags);

function onDestination(summary: string, ...options: string[]): ActionSpec {
  return { argument: '<dest>', summary, options: [...options, ...destinationOptions] };
}

const actions = {
  create: onDestination('back up the cluster', 'incremental', 'signKey'),
  list: onDestination('list backups and restore points'),
  history: onDestination(
    'list the restore points that changed a prefix',
    'prefix',
    'hex',
    'since',
    'timeline',
  ),
  verify: onDestination('check a backup', 'id', 'at', 'timeline', 'verifyKey'),
  prune: onDestination('remove old backups', 'keep', 'keepFor', 'removeTimeline', 'plan'),
  follow: onDestination('write restore points until stopped', 'every', 'fullEvery', 'signKey'),
  unfollow: { summary: 'stop keeping changes for follow', options: [] },
} satisfies Record<string, ActionSpec>;
type Action = keyof typeof actions;

/**
 * Parses the action, and rejects the options of others. An ignored option would be harmful: `create --plan` would
 * write, and `prune --id` would remove other backups.
 */
function actionOf(text: string, options: Options): Action {
  if (!Object.hasOwn(actions, text))
    throw new CommandFailure(
      `unknown action "${text}": use backup create, list, verify or prune, or backup follow, unfollow or history`,
    );
  const own = [...actions[text as Action].options, ...destinationOptions];
  for (const [action, { options: names }] of Object.entries<ActionSpec>(actions)) {
    const given = names.find((name) => options[name] !== undefined && !own.includes(name));
    if (given !== undefined)
      throw new CommandFailure(`${flagOf(given)} is an option of backup ${action}, not of backup ${text}`);
  }
  return text as Action;
}

export const backupCommand: CommandSpec = {
  usage: 'backup <action> [dest]',
  summary: 'manage backups in a directory or s3://BUCKET/PREFIX',
  examples: [
    'backup create s3://backups/flotilla --incremental',
    'backup prune /mnt/backups --keep 7 --plan',
  ],
  choices: Object.keys(actions),
  actions,
  options: (command) => {
    command
      .option('--incremental', 'store only the values changed since the latest backup, if possible')
      .option('--sign-key <file>', 'sign with this private key from cert backup-key')
      .option('--every <duration>', 'the interval between restore points (default: 10s)')
      .option('--full-every <duration>', 'the interval between full backups (default: 24h)')
      .option('--prefix <prefix>', 'the prefix of the keys that were written or deleted')
      .option('--hex', 'the prefix is hexadecimal')
      .option('--since <duration>', 'read only the points of this last period, like 2h')
      .option('--id <id>', 'the backup to check (default: the latest)')
      .option('--at <time>', 'check the last restore point at or before this time, or latest')
      .option('--timeline <name>', 'the timeline to read: its name or its cluster ID')
      .option('--verify-key <file>', 'require a signature by this public key')
      .option('--keep <count>', 'keep this many backups of each timeline, and those they depend on')
      .option('--keep-for <duration>', 'keep what a restore to any time in this period needs, like 7d')
      .option('--remove-timeline <name>', 'remove all backups of this timeline')
      .option('--plan', 'dry run; show which backups would be removed');
    addFlags(command, destinationFlags);
  },
  check([text = '', location], options) {
    const action = actionOf(text, options);
    if (action === 'unfollow' && location !== undefined)
      throw new CommandFailure('backup unfollow takes no destination: it changes only the cluster');
    if (action !== 'unfollow' && location === undefined)
      throw new CommandFailure(`backup ${action} needs a destination: a directory or s3://BUCKET/PREFIX`);
  },
  async run(context, [action, location], options) {
    // Loaded lazily, because it imports the client.
    const { backupActions } = await import('../backup/actions.ts');
    await backupActions[action as Action](context, location ?? '', options);
  },
};
