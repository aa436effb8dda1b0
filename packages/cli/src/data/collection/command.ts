import { formatChoices, quote } from '@flotilla/base';
import { rejectOtherOptions } from '../../framework/action-options.ts';
import { type ActionSpec, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { type CollectionOptions, collectionFlags, importFlags } from './flags.ts';

/** Long enough to survive an election or a store restart. */
const WORK_TIMEOUT_MS = 30_000;

const actions = {
  list: { summary: 'list the collections and their indexes', options: ['namespace'] },
  get: {
    argument: '<name> <field=value...>',
    summary: 'print the records with these values of the key or of an index; exits 1 if there is none',
    options: ['namespace'],
  },
  verify: {
    argument: '[name]',
    summary: 'compare the records of one collection or of all with their indexes; exits 1 on a fault',
    options: ['namespace'],
  },
  repair: {
    argument: '<name>',
    summary: 'correct index entries and build incomplete partitions; deletes no record',
    options: ['namespace'],
  },
  import: {
    argument: '<name> <file>',
    summary: 'add the rows of a JSON or CSV export, with their index entries; - is standard input',
    options: ['namespace', ...Object.keys(importFlags)],
  },
  'drop-index': { argument: '<name> <index>', summary: 'delete an index', options: ['namespace', 'yes'] },
  drop: {
    argument: '<name>',
    summary: 'delete a collection with all its records',
    options: ['namespace', 'yes'],
  },
} satisfies Record<string, ActionSpec>;
export type Action = keyof typeof actions;

function checkAction([action, ...args]: readonly [string, ...string[]], options: CollectionOptions): void {
  if (!Object.hasOwn(actions, action))
    throw new CommandFailure(
      `unknown action ${quote(action)}: use collection ${formatChoices(Object.keys(actions))}`,
    );
  rejectOtherOptions('collection', actions, action, options);
  const { argument = '' }: ActionSpec = actions[action as Action];
  const [least, most] = [/</g, /[<[]/g].map((start) => argument.match(start)?.length ?? 0) as [
    number,
    number,
  ];
  if (args.length < least || (args.length > most && !argument.includes('...')))
    throw new CommandFailure(`collection ${action} takes ${argument || 'no arguments'}`);
  if (options.key === undefined && (options.partition ?? options.index ?? options.unique) !== undefined)
    throw new CommandFailure(
      '--partition, --index and --unique describe a new collection: add --key, or omit them',
    );
}

export const collectionCommand = defineCommand({
  usage: 'collection <action> [arguments...]',
  summary: 'list, read, verify, repair and import collections',
  examples: [
    'collection get issues tenant=acme number=17',
    'collection import users users.csv --key id --unique byEmail=email --types id=number',
  ],
  choices: Object.keys(actions),
  actions,
  flags: collectionFlags,
  check: checkAction,
  async run(context, [action, ...args], options) {
    const { collectionActions } = await import('./actions.ts');
    const { timeoutGiven, timeoutMs } = context.globals;
    const database = await context.database(
      timeoutGiven || action === 'list' || action === 'get' ? timeoutMs : WORK_TIMEOUT_MS,
    );
    const scope = database.namespace(options.namespace ?? '').callScope;
    await collectionActions[action as Action]({ context, scope, args, options });
  },
});
