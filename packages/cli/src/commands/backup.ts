import { destinationFlags } from '../backup/destination-flags.ts';
import type { CommandSpec, Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { addFlags } from '../flags.ts';
import { flagOf } from './arguments.ts';

const optionsByAction = {
  create: ['incremental', 'signKey'],
  list: [],
  history: ['prefix', 'hex', 'since'],
  verify: ['id', 'at', 'verifyKey'],
  prune: ['keep', 'keepFor', 'plan'],
  follow: ['every', 'fullEvery', 'signKey'],
  unfollow: [],
} as const;
type Action = keyof typeof optionsByAction;

/**
 * Parses the action, and rejects the options of others. An ignored option would be harmful: `create --plan` would
 * write, and `prune --id` would remove other backups.
 */
function actionOf(text: string, options: Options): Action {
  if (!Object.hasOwn(optionsByAction, text))
    throw new CommandFailure(
      `unknown action "${text}": use backup create, list, verify or prune, or backup follow, unfollow or history`,
    );
  const own: readonly string[] = optionsByAction[text as Action];
  for (const [action, names] of Object.entries(optionsByAction)) {
    const given = names.find((name) => options[name] !== undefined && !own.includes(name));
    if (given !== undefined)
      throw new CommandFailure(`${flagOf(given)} is an option of backup ${action}, not of backup ${text}`);
  }
  return text as Action;
}

export const backupCommand: CommandSpec = {
  usage: 'backup <action> [dest]',
  summary: 'create, list, verify or prune backups in a directory or S3; follow, unfollow, history',
  examples: [
    'backup create s3://backups/flotilla --incremental',
    'backup prune /mnt/backups --keep 7 --plan',
  ],
  choices: Object.keys(optionsByAction),
  options: (command) => {
    command
      .option('--incremental', 'create: store only the values changed since the latest backup, if possible')
      .option('--sign-key <file>', 'create, follow: sign with this private key from cert backup-key')
      .option('--every <duration>', 'follow: the interval between restore points (default: 10s)')
      .option('--full-every <duration>', 'follow: the interval between full backups (default: 24h)')
      .option(
        '--prefix <prefix>',
        'history: list the restore points that wrote or deleted keys with this prefix',
      )
      .option('--hex', 'history: the prefix is hexadecimal')
      .option('--since <duration>', 'history: read only the points of this last period, like 2h')
      .option('--id <id>', 'verify: the backup to check (default: the latest)')
      .option('--at <time>', 'verify: check the last restore point at or before this time, or latest')
      .option('--verify-key <file>', 'verify: require a signature by this public key')
      .option('--keep <count>', 'prune: keep this many backups of each cluster, and those they depend on')
      .option('--keep-for <duration>', 'prune: keep what a restore to any time in this period needs, like 7d')
      .option('--plan', 'prune: dry run; show which backups would be removed');
    addFlags(command, destinationFlags);
  },
  async run(context, [text = '', location], options) {
    const action = actionOf(text, options);
    if (action === 'unfollow' && location !== undefined)
      throw new CommandFailure('backup unfollow takes no destination: it changes only the cluster');
    if (action !== 'unfollow' && location === undefined)
      throw new CommandFailure(`backup ${action} needs a destination: a directory or s3://BUCKET/PREFIX`);
    // Loaded lazily, because it imports the client.
    const { backupActions } = await import('../backup/actions.ts');
    await backupActions[action](context, location ?? '', options);
  },
};
