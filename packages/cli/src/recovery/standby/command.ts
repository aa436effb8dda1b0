import { quote } from '@flotilla/base';
import { rejectOtherOptions } from '../../framework/action-options.ts';
import { type ActionSpec, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { destinationFlags } from '../destination/destination-flags.ts';
import { type StandbyCommandOptions, standbyFlags } from './flags.ts';

function actionSpec(summary: string, ...options: (keyof StandbyCommandOptions)[]): ActionSpec {
  return { argument: '<dest>', summary, options: [...options, ...Object.keys(destinationFlags)] };
}

const actions = {
  follow: actionSpec(
    "apply another cluster's restore points until stopped",
    'timeline',
    'resync',
    'former',
    'primary',
    'verifyKey',
    'skipAuth',
    'skipPlacement',
  ),
  resync: actionSpec(
    'empty a demoted cluster, or a standby that cannot continue, and load the latest restore point',
    'timeline',
    'former',
    'primary',
    'acceptLoss',
    'verifyKey',
    'skipAuth',
    'skipPlacement',
  ),
  promote: actionSpec(
    'open a standby to clients',
    'plan',
    'acceptLoss',
    'takeOver',
    'force',
    'signKey',
    'id',
    'revisionFloor',
    'keepUsers',
    'verifyKey',
    'skipAuth',
    'skipPlacement',
  ),
  demote: actionSpec(
    'close a primary to clients, and wait for its last restore point',
    'undo',
    'force',
    'signKey',
  ),
  'take-over': actionSpec(
    'record that this cluster, which already serves, replaces another',
    'replaces',
    'id',
    'force',
    'signKey',
  ),
} satisfies Record<string, ActionSpec>;

function closesByForce(action: string, { force, undo }: StandbyCommandOptions): boolean {
  return action === 'demote' && force && !undo;
}

export const standbyCommand = defineCommand({
  usage: 'standby <action> [dest]',
  summary: 'keep a copy of a cluster at a second site, and switch to it',
  examples: ['standby follow s3://backups/flotilla', 'standby promote s3://backups/flotilla --plan'],
  choices: Object.keys(actions),
  actions,
  flags: standbyFlags,
  check([action, location], options) {
    if (!Object.hasOwn(actions, action))
      throw new CommandFailure(
        `unknown action ${quote(action)}: use standby follow, resync, promote, demote or take-over`,
      );
    rejectOtherOptions('standby', actions, action, options);
    if (action === 'follow' && !options.resync && (options.former ?? options.primary) !== undefined)
      throw new CommandFailure('--former and --primary need --resync');
    if (options.force && action === 'promote' && !options.takeOver)
      throw new CommandFailure('--force needs --take-over');
    if (location === undefined && !closesByForce(action, options))
      throw new CommandFailure(`missing required argument 'dest': run standby ${action} <dest>`);
  },
  async run(context, [action, location], options) {
    const stop = new AbortController();
    // Loaded lazily, because they import the client.
    if (location === undefined || closesByForce(action, options)) {
      const { close } = await import('./close.ts');
      return untilSignal(() => close(context, stop.signal), stop);
    }
    const { standbyActions } = await import('./actions.ts');
    const { openSession } = await import('./session.ts');
    const { warnOfOwnExpiry } = await import('../../framework/own-expiry.ts');
    const session = await openSession(context, location, options, stop.signal);
    using _ = action === 'follow' ? warnOfOwnExpiry(context.output, context.globals.access) : undefined;
    await untilSignal(() => standbyActions[action as keyof typeof actions](session, options), stop);
  },
});
