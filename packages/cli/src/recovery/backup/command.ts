import { quote } from '@flotilla/base';
import { rejectOtherOptions } from '../../framework/action-options.ts';
import { type ActionSpec, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { offline } from '../../framework/inapplicable-flags.ts';
import { destinationFlags } from '../destination/destination-flags.ts';
import { type BackupOptions, backupFlags } from './flags.ts';

const destinationOptions = Object.keys(destinationFlags);

function onDestination(summary: string, ...options: (keyof BackupOptions)[]): ActionSpec {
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
  verify: onDestination('check the latest backup and restore points', 'id', 'at', 'timeline', 'verifyKey'),
  prune: onDestination('remove old backups', 'keep', 'keepFor', 'removeTimeline', 'plan'),
  follow: onDestination('write restore points until stopped', 'every', 'fullEvery', 'heartbeat', 'signKey'),
  unfollow: { summary: 'stop keeping changes for follow', options: [] },
} satisfies Record<string, ActionSpec>;
type Action = keyof typeof actions;

/**
 * Parses the action, and rejects the options of others. An ignored option would be harmful: `create --plan` would
 * write, and `prune --id` would remove other backups.
 */
function actionOf(text: string, options: BackupOptions): Action {
  if (!Object.hasOwn(actions, text))
    throw new CommandFailure(
      `unknown action ${quote(text)}: use backup create, list, verify or prune, or backup follow, unfollow or history`,
    );
  rejectOtherOptions('backup', actions, text, options, destinationOptions);
  return text as Action;
}

export const backupCommand = defineCommand({
  usage: 'backup <action> [dest]',
  summary: 'manage backups in a directory or s3://BUCKET/PREFIX',
  examples: [
    'backup create s3://backups/flotilla --incremental',
    'backup prune /mnt/backups --keep 7 --plan',
  ],
  choices: Object.keys(actions),
  actions,
  flags: backupFlags,
  inapplicable: ([action]) => [
    ['list', 'history', 'verify', 'prune'].includes(action) && offline(`backup ${action}`),
  ],
  check([text, location], options) {
    const action = actionOf(text, options);
    if (action === 'unfollow' && location !== undefined)
      throw new CommandFailure('backup unfollow takes no destination: it changes only the cluster');
    if (action !== 'unfollow' && location === undefined)
      throw new CommandFailure(`backup ${action} needs a destination: a directory or s3://BUCKET/PREFIX`);
  },
  async run(context, [action, location], options) {
    // Loaded lazily, because it imports the client.
    const { backupActions } = await import('./actions.ts');
    await backupActions[action as Action](context, location ?? '', options);
  },
});
