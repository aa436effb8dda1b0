import { formatChoices } from '@flotilla/base';
import type { CommandSpec, Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { flagOf } from './arguments.ts';

interface Syntax {
  readonly argument?: string;
  readonly options: readonly string[];
}

const PREFIX = "a prefix, or '' for all keys";

const syntaxes = {
  init: { argument: 'a destination: s3://BUCKET/PREFIX or a directory', options: ['plan'] },
  set: { argument: PREFIX, options: ['after', 'plan'] },
  unset: { argument: PREFIX, options: ['plan'] },
  run: { options: ['wait', 'plan'] },
  recall: { argument: PREFIX, options: ['wait', 'plan'] },
  'take-over': { options: ['plan'] },
  status: { options: [] },
} as const satisfies Record<string, Syntax>;
type Action = keyof typeof syntaxes;

/**
 * Parses the action, and rejects arguments that it does not take. An ignored argument would mislead: `run logs/`
 * would offload under every rule.
 */
function actionOf(text: string, given: string | undefined, options: Options): Action {
  if (!Object.hasOwn(syntaxes, text))
    throw new CommandFailure(`unknown action "${text}": use tier ${formatChoices(Object.keys(syntaxes))}`);
  const { argument, options: known }: Syntax = syntaxes[text as Action];
  if ((argument === undefined) !== (given === undefined))
    throw new CommandFailure(`tier ${text} takes ${argument ?? 'no argument'}`);
  const other = ['after', 'wait', 'plan'].find(
    (name) => options[name] !== undefined && !known.includes(name),
  );
  if (other !== undefined) throw new CommandFailure(`${flagOf(other)} is not an option of tier ${text}`);
  return text as Action;
}

export const tierCommand: CommandSpec = {
  usage: 'tier <action> [argument]',
  summary:
    'keep old values in an object store: init DEST, set, unset or recall PREFIX, run, take-over, status',
  examples: ['tier init s3://cold/flotilla', 'tier set logs/ --after 30d'],
  choices: Object.keys(syntaxes),
  options: (command) => {
    command
      .option('--after <time>', 'set: offload values that have not been written for this long, like 30d')
      .option('--wait', 'run, recall: show progress until the pass has finished')
      .option('--plan', 'dry run: check the change and describe it');
  },
  async run(context, [text = '', argument], options) {
    const action = actionOf(text, argument, options);
    const { tierActions } = await import('../tier/actions.ts');
    await tierActions[action](context, argument ?? '', options);
  },
};
