// Passes a mentioned command through the parser of the command line, without running it.
import { Writable } from 'node:stream';
import { commandTable } from '../../packages/cli/src/command-table.ts';
import type { CommandSpec, Commands, Io } from '../../packages/cli/src/framework/command-spec.ts';
import { commandTree } from '../../packages/cli/src/framework/command-tree.ts';
import { ownConnections } from '../../packages/cli/src/framework/connections.ts';
import { dispatch, outputFor } from '../../packages/cli/src/framework/dispatch.ts';
import type { Flags } from '../../packages/cli/src/framework/flags.ts';
import { findOption, parseWords } from '../../packages/cli/src/framework/words.ts';
import { type Mention, VALUE } from './mentions.ts';

const specs: ReadonlyMap<string, CommandSpec> = new Map(
  commandTable.flatMap(({ commands }) => commands).map((spec) => [spec.usage.split(' ')[0] ?? '', spec]),
);

/** Leaves placeholders and variables unparsed. Every other value must pass the parser of its flag. */
function allowingPlaceholders(flags: Flags = {}): Flags {
  const entries = Object.entries(flags).map(([name, [syntax, help, settings]]) => {
    const parse = (text: string, flag: string): unknown =>
      PLACEHOLDER.test(text) || settings?.parse === undefined ? text : settings.parse(text, flag);
    return [name, [syntax, help, { ...settings, parse }]] as const;
  });
  return Object.fromEntries(entries);
}

function inert(spec: CommandSpec): CommandSpec {
  return {
    ...spec,
    flags: allowingPlaceholders(spec.flags),
    async run(_, [action]) {
      if (action !== undefined && spec.choices?.includes(action) === false)
        throw new Error(`unknown action "${action}": use ${spec.choices.join(', ')}`);
    },
  };
}

const commands: Commands = {
  loadLikely: async () => [],
  loadTable: async () => [{ heading: 'All', commands: [...specs.values()].map(inert) }],
};

/** The parser also reads the values of global options, so placeholders and variables get valid ones. */
const globalValues: Readonly<Record<string, string>> = {
  '--endpoints': '127.0.0.1:7401',
  '--timeout': '5s',
  '--read': 'stale',
  '--tls-post-quantum': 'require',
};
const PLACEHOLDER = /^[A-Z$<[…]/;
const ELLIPSIS = /^(?:…|\.\.\.)$/;
/** The largest number of arguments and values that a command requires. */
const REQUIRED_MAX = 3;

async function parserError(words: readonly string[]): Promise<string | undefined> {
  const argv = words.map((word, at) =>
    PLACEHOLDER.test(word) ? (globalValues[words[at - 1] ?? ''] ?? word) : word,
  );
  const discard = (): Writable => new Writable({ write: (_chunk, _encoding, done) => done() });
  // A page may have set the CA in an earlier step.
  const io = {
    stdout: discard(),
    stderr: discard(),
    environment: { FLOTILLA_TLS_CA: 'ca.crt' },
  } as unknown as Io;
  return dispatch(argv, { io, output: outputFor(argv, io), commands, connections: ownConnections }).then(
    () => undefined,
    (error: Error) => error.message,
  );
}

/** Drops the rest of the sentence, which starts at the first ordinary word that is neither an action nor a flag's value. */
async function commandInSentence(words: readonly string[]): Promise<readonly string[]> {
  const [name = ''] = words;
  const { roles } = parseWords((await commandTree(commands, words)).program, words);
  const hasAction = name === 'help' || specs.get(name)?.choices !== undefined;
  const end = roles.findIndex(
    (role, at) =>
      role.kind === 'argument' && /^[a-z][a-z'-]*$/.test(words[at] ?? '') && !(hasAction && at === 1),
  );
  return words.slice(0, end === -1 ? undefined : end).map((word) => word.replace(/^(['"])(.*)\1$/, '$2'));
}

/** Whether words without `flotilla` are one of its commands: a name, followed by a flag or an action. */
function isShortCommand([name = '', ...rest]: readonly string[]): boolean {
  const spec = specs.get(name);
  if (spec === undefined) return false;
  return rest.some((word) => word.startsWith('--')) || (spec.choices !== undefined && rest.length === 1);
}

/** Outside code blocks, a command may omit all of its arguments, the value of its last flag, or whatever `…` stands for. */
async function namingError(given: readonly string[]): Promise<string | undefined> {
  const isOpen = ELLIPSIS.test(given.at(-1) ?? '');
  const words = isOpen ? given.slice(0, -1) : given;
  const [name = '', action] = words;
  const choices = specs.get(name)?.choices;
  if (choices !== undefined && (words.length === 1 || (words.length === 2 && choices.includes(action ?? ''))))
    return undefined;
  const error = await parserError(words);
  if (error === undefined) return undefined;
  const { roles } = parseWords((await commandTree(commands, words)).program, words);
  const argumentCount =
    roles.filter(({ kind }) => kind === 'argument').length - (choices === undefined ? 0 : 1);
  const lacksValue = /argument missing/.test(error);
  const omittedMax = isOpen || argumentCount <= 0 ? REQUIRED_MAX : Number(lacksValue);
  for (let count = 1; count <= omittedMax; count++)
    if ((await parserError([...words, ...Array<string>(count).fill(VALUE)])) === undefined) return undefined;
  return error;
}

/** If a placeholder stands for the name, each flag must belong to some command. */
async function flagError(words: readonly string[]): Promise<string | undefined> {
  const { program } = await commandTree(commands, [VALUE, ...specs.keys()]);
  const unknown = words
    .filter((word) => /^--(?!help$)./.test(word))
    .find((flag) => program.commands.every((command) => findOption(program, command, flag) === undefined));
  return unknown === undefined ? undefined : `unknown option '${unknown}'`;
}

/** The parser prints help even for a command or an action that does not exist. */
function helpError([name = '', action = '']: readonly string[]): string | undefined {
  if (/^[a-z]/.test(name) && !specs.has(name)) return `unknown command '${name}'`;
  const isUnknown = /^[a-z]/.test(action) && specs.get(name)?.choices?.includes(action) === false;
  return isUnknown ? `unknown action "${action}"` : undefined;
}

/** Returns what is wrong with the command, if anything. */
export async function checkMention({ kind, words: all }: Mention): Promise<string | undefined> {
  if (kind === 'short' && !isShortCommand(all)) return undefined;
  const words = kind === 'sentence' ? await commandInSentence(all) : all;
  const [name = '', second] = words;
  if (PLACEHOLDER.test(name)) return flagError(words);
  if (name === 'help') return helpError(words.slice(1));
  if (words.includes('--help')) return helpError(words);
  const choices = specs.get(name)?.choices;
  const isPlaceholder = PLACEHOLDER.test(second ?? '');
  const variants =
    isPlaceholder && choices !== undefined ? choices.map((action) => words.with(1, action)) : [words];
  const errors = await Promise.all(variants.map(kind === 'command' ? parserError : namingError));
  return errors.includes(undefined) ? undefined : errors[0];
}
