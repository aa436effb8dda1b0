import { shellWord } from '@flotilla/base';
import { decidePromotion, type PromotionPlan } from '@flotilla/client/internal/standby';
import { flagOf } from '../../framework/arguments.ts';
import { type GlobalOptions, globalArguments } from '../../framework/globals.ts';
import type { StandbyCommandOptions } from './flags.ts';

/** Chooses what an operator does after `standby promote --plan`. */

export interface NextStep {
  readonly advice: string;
  /** Absent if nothing is left to do, or if the step could close a primary that is running. */
  readonly command?: string | undefined;
}

export interface Invocation {
  readonly location: string;
  readonly clusterId: string;
  readonly options: StandbyCommandOptions & GlobalOptions;
}

type Option = keyof StandbyCommandOptions;
const SOURCE: readonly Option[] = ['encryptionKey', 's3Addressing'];
const LOADING: readonly Option[] = ['verifyKey', 'skipAuth', 'skipPlacement'];
/** The options of the plan that each command repeats. */
const repeated = {
  promote: [...SOURCE, ...LOADING, 'signKey', 'id', 'revisionFloor', 'keepUsers'],
  resync: [...SOURCE, ...LOADING],
  'take-over': [...SOURCE, 'signKey'],
} as const satisfies Record<string, readonly Option[]>;

const CHECK_SILENCE =
  'check that the primary does not answer, because it is also silent while only its archiver is stopped';

/** The shell refuses the command while the variable is unset. */
const SIGN_KEY = `--sign-key "\${SIGN_KEY:?set it to the file of the signing key}"`;

/** `added` is already quoted. The ID makes any other cluster refuse the command. */
function commandOf(
  { location, clusterId, options }: Invocation,
  action: keyof typeof repeated,
  ...added: readonly string[]
): string {
  const given = repeated[action].flatMap((name) => {
    const value = options[name];
    if (value === undefined || value === false) return [];
    return value === true ? [flagOf(name)] : [flagOf(name), String(value)];
  });
  const globals = globalArguments({ ...options, json: undefined, clusterId });
  const quoted = (words: readonly string[]): string[] => words.map(shellWord);
  return ['flotilla standby', action, ...quoted([location, ...given]), ...added, ...quoted(globals)].join(
    ' ',
  );
}

export function nextStep(plan: PromotionPlan, invocation: Invocation): NextStep {
  const { state, point, activity, problem, laterBackup, successorClusterId } = plan;
  const { id, signKey } = invocation.options;
  const signing = plan.isSigned === true && signKey === undefined ? [SIGN_KEY] : [];
  const promote = (...added: string[]): string => commandOf(invocation, 'promote', ...added);
  if (state === 'promoted') return { advice: 'nothing; this cluster is the primary' };
  if (activity?.kind === 'alive')
    return {
      advice:
        state === 'standby'
          ? 'the primary is running, so make a planned switch: demote it at its own site, and repeat this plan. If it cannot be demoted, stop its stores instead. A promotion now would be a drill'
          : 'the primary is running, so keep using it. This cluster can only be a drill, and `flotilla status` names its next step',
    };
  const named = ['--id', shellWord(point.id)];
  if (state === 'drill' && activity?.isDemoted === true)
    return {
      advice:
        'this drill cluster lacks the later writes of the primary, so a switch would lose them. Reopen the primary with `flotilla standby demote --undo`, and end the drill as `flotilla status` here shows',
    };
  if (state === 'drill')
    return activity?.kind === 'silent'
      ? {
          advice: `${CHECK_SILENCE}. If it is lost, make this drill cluster the primary. It keeps the writes of the drill, and gives up the later ones of the primary, which only a restore or a resync would keep`,
          command: commandOf(invocation, 'take-over', ...named, ...signing),
        }
      : {
          advice: `the destination does not show that the primary is silent. Only if it is stopped, make this drill cluster the primary with \`flotilla standby take-over\` and the flags ${named.join(' ')} --force`,
        };
  const { kind } = decidePromotion(plan, { id, acceptLoss: true });
  if (kind === 'switch') return { advice: 'finish the planned switch', command: promote(...signing) };
  if (id === undefined && (successorClusterId ?? (laterBackup && problem)) !== undefined)
    return {
      advice: 'load the later data, and repeat this plan',
      command: commandOf(invocation, 'resync'),
    };
  if (laterBackup !== undefined)
    return {
      advice: `no restore point leads to backup ${laterBackup.id}. To keep its data, load it into an empty cluster with \`flotilla restore\`. To give it up, repeat this plan at the last point`,
      command: promote('--plan', ...named),
    };
  // An unfinished promotion cannot apply the points that the primary has stored since.
  const omitsPoints = kind === 'refuse' || (state === 'committed' && id === undefined);
  const atPoint = omitsPoints ? named : [];
  if (activity?.kind !== 'silent')
    return {
      advice: `${
        activity === undefined
          ? 'the destination does not show the primary, so check the location, the key and the credentials, and repeat this plan'
          : `the primary may be running (${activity.text}). If it answers, make a planned switch`
      }. Only if you know that the primary is stopped, replace --plan with ${['--accept-loss --take-over --force', ...atPoint].join(' ')}`,
    };
  if (kind === 'refuse')
    return {
      advice:
        'make the later points readable, and repeat this plan. To give them up, repeat it at the last point',
      command: promote('--plan', ...named),
    };
  return {
    advice:
      plan.isReplica === true
        ? 'repeat this plan with the bucket that the demotion used. If that is lost, make sure that the primary is demoted or stopped, and take over'
        : `${CHECK_SILENCE}. If it is lost, accept the loss and take over`,
    command: promote('--accept-loss', '--take-over', ...atPoint, ...signing),
  };
}
