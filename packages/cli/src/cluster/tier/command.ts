import { formatChoices, quote } from '@flotilla/base';
import { flagOf } from '../../framework/arguments.ts';
import { type ActionSpec, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { isGiven } from '../../framework/flags.ts';
import { type TierOptions, tierFlags } from './flags.ts';

const argumentTexts: Readonly<Record<string, string>> = {
  '<dest>': 'a destination: s3://BUCKET/PREFIX or a directory',
  '<prefix>': "a prefix, or '' for all keys",
};

const actions = {
  init: { argument: '<dest>', summary: 'set the destination', options: ['plan'] },
  set: { argument: '<prefix>', summary: 'add or change a rule', options: ['after', 'plan'] },
  unset: { argument: '<prefix>', summary: 'remove a rule', options: ['plan'] },
  run: { summary: 'start a pass now', options: ['wait', 'plan'] },
  recall: {
    argument: '<prefix>',
    summary: 'bring cold values back, and wait for them',
    options: ['wait', 'plan'],
  },
  'take-over': { summary: 'let a recovered cluster upload and delete objects', options: ['plan'] },
  status: { summary: 'show the rules and their progress', options: [] },
} satisfies Record<string, ActionSpec>;
type Action = keyof typeof actions;

/**
 * Rejects an unknown action, and arguments that an action does not take. An ignored argument would mislead: `run logs/`
 * would offload under every rule.
 */
function checkAction([text, given]: readonly [string, string?], options: TierOptions): void {
  if (!Object.hasOwn(actions, text))
    throw new CommandFailure(
      `unknown action ${quote(text)}: use tier ${formatChoices(Object.keys(actions))}`,
    );
  const { argument, options: known }: ActionSpec = actions[text as Action];
  if ((argument === undefined) !== (given === undefined))
    throw new CommandFailure(`tier ${text} takes ${argumentTexts[argument ?? ''] ?? 'no argument'}`);
  const other = ['after', 'wait', 'plan'].find((name) => isGiven(options, name) && !known.includes(name));
  if (other !== undefined) throw new CommandFailure(`${flagOf(other)} is not an option of tier ${text}`);
}

export const tierCommand = defineCommand({
  usage: 'tier <action> [argument]',
  summary: 'keep old values in an object store',
  examples: ['tier init s3://cold/flotilla', 'tier set logs/ --after 30d'],
  choices: Object.keys(actions),
  actions,
  flags: tierFlags,
  inapplicable: (_, { plan }) => [plan && [['wait'], 'with --plan']],
  check: checkAction,
  async run(context, [action, argument], options) {
    const { tierActions } = await import('./actions.ts');
    await tierActions[action as Action](context, argument ?? '', options);
  },
});
