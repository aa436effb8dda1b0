import { destinationFlags } from '../backup/destination-flags.ts';
import type { CommandSpec, Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { addFlags } from '../flags.ts';
import { flagOf } from './arguments.ts';

const optionsByAction = {
  create: ['incremental', 'signKey'],
  list: [],
  verify: ['id', 'verifyKey'],
  prune: ['keep', 'plan'],
} as const;
type Action = keyof typeof optionsByAction;

/**
 * Parses the action, and rejects the options of others. An ignored option would be harmful: `create --plan` would
 * write, and `prune --id` would remove other backups.
 */
function actionOf(text: string, options: Options): Action {
  if (!Object.hasOwn(optionsByAction, text))
    throw new CommandFailure(`unknown action "${text}": use backup create, list, verify or prune`);
  for (const [action, names] of Object.entries(optionsByAction)) {
    const given = names.find((name) => options[name] !== undefined);
    if (given !== undefined && action !== text)
      throw new CommandFailure(`${flagOf(given)} is an option of backup ${action}, not of backup ${text}`);
  }
  return text as Action;
}

export const backupCommand: CommandSpec = {
  usage: 'backup <action> <dest>',
  summary: 'create, list, verify or prune the backups in a directory or s3://BUCKET/PREFIX',
  examples: [
    'backup create s3://backups/flotilla --incremental',
    'backup prune /mnt/backups --keep 7 --plan',
  ],
  choices: Object.keys(optionsByAction),
  options: (command) => {
    command
      .option('--incremental', 'create: store only the values changed since the latest backup, if possible')
      .option('--sign-key <file>', 'create: sign the backup with this private key from cert backup-key')
      .option('--id <id>', 'verify: the backup to check (default: the latest)')
      .option('--verify-key <file>', 'verify: require a signature by this public key')
      .option('--keep <count>', 'prune: keep this many backups of each cluster, and those they depend on')
      .option('--plan', 'prune: dry run; show which backups would be removed');
    addFlags(command, destinationFlags);
  },
  async run(context, [text = '', location = ''], options) {
    const action = actionOf(text, options);
    // Loaded lazily, because it imports the client.
    const { backupActions } = await import('../backup/actions.ts');
    await backupActions[action](context, location, options);
  },
};
