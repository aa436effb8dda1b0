import type { Command, Help, Option } from 'commander';
import type { ActionSpec, CommandSpec } from '../command-spec.ts';

/** The help pages of the program and its commands. */

export const CONCEPTS: string =
  'Keys are hashed to shards. Each shard belongs to a data group (a Raft group, identified by its gid), ' +
  'whose replicas run on stores (server processes). Group 0, the controller, holds the cluster config.';

const TITLE = 'Flotilla: a sharded multi-Raft key-value store.';
const EXIT_CODES =
  'Exit codes: 0 success, 1 usage error or request rejected, 2 cluster degraded, 3 unavailable.';
const EVERYDAY = ['dev', 'put', 'get', 'del', 'scan', 'watch', 'load', 'dump', 'shell', 'status', 'doctor'];
const EXAMPLES = ['dev', 'put greeting hello'];

export type Row = readonly [term: string, text: string];

export function rowLines(help: Help, rows: readonly Row[]): string[] {
  const width = Math.max(...rows.map(([term]) => term.length));
  return rows.map(([term, text]) => help.formatItem(term, width, text, help));
}

export function optionRow(help: Help, option: Option): Row {
  return [option.flags, help.optionDescription(option)];
}

/** The options that the help lists, by heading. */
export function optionGroups(options: readonly Option[]): Map<string, Option[]> {
  const visible = options.filter(({ hidden }) => !hidden);
  return Map.groupBy(visible, ({ helpGroupHeading }) => helpGroupHeading ?? 'Options:');
}

export function actionRows({ actions = {} }: CommandSpec): Row[] {
  return Object.entries(actions).map(([name, action]) => [actionUsage(name, action), action.summary]);
}

/** Like {@link optionRow}, but names the actions that take the option, unless all do. */
export function commandOptionRow(help: Help, option: Option, { actions = {} }: CommandSpec): Row {
  const [term, text] = optionRow(help, option);
  const all = Object.entries(actions);
  const names = all.filter(([, action]) => takes(action, option)).map(([name]) => name);
  return [term, names.length === all.length ? text : `${names.join(', ')}: ${text}`];
}

function actionUsage(name: string, action: ActionSpec): string {
  return action.argument === undefined ? name : `${name} ${action.argument}`;
}

function takes({ options }: ActionSpec, option: Option): boolean {
  return options.includes(option.attributeName());
}

function section(heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [[heading, ...lines].join('\n')];
}

function wrapped(help: Help, text: string, indent = ''): string {
  return help.boxWrap(text, (help.helpWidth ?? 80) - indent.length).replace(/^/gm, indent);
}

function page(parts: readonly string[], examples: readonly string[], invoked: string): string {
  const lines = examples.map((example) => `  ${invoked} ${example}`);
  return `${[...parts, ...section('Examples:', lines), EXIT_CODES].join('\n\n')}\n`;
}

/** The text of `flotilla --help`, which fits a screen. */
export function overview(program: Command, help: Help, invoked: string): string {
  const summaries = new Map(program.commands.map((command) => [command.name(), command.summary()]));
  const others = [...summaries.keys()].filter((name) => !EVERYDAY.includes(name));
  const everyday = EVERYDAY.map((name): Row => [name, summaries.get(name) ?? '']);
  const more: Row[] = [
    [`${invoked} help <command>`, "a command's options, input and examples"],
    [`${invoked} help --all`, 'every command, and global options like --endpoints'],
  ];
  const parts = [
    `Usage: flotilla [options] <command>\n${TITLE}`,
    ...section('Everyday commands:', rowLines(help, everyday)),
    ...section('Other commands:', [wrapped(help, others.join(', '), '  ')]),
    ...section('More help:', rowLines(help, more)),
  ];
  return page(parts, EXAMPLES, invoked);
}

/** The text of `flotilla help --all`. */
export function fullHelp(program: Command, help: Help, invoked: string): string {
  const groups = Map.groupBy(help.visibleCommands(program), (command) => command.helpGroup());
  const options = help.visibleOptions(program).map((option) => optionRow(help, option));
  const parts = [
    `Usage: flotilla [options] <command>\n${TITLE}`,
    wrapped(help, CONCEPTS),
    ...[...groups].flatMap(([heading, commands]) => {
      const rows = commands.map((command): Row => [command.name(), help.subcommandDescription(command)]);
      return section(heading, rowLines(help, rows));
    }),
    ...section('Global options:', rowLines(help, options)),
  ];
  return page(parts, EXAMPLES, invoked);
}

/** The help of a command. If `word` names one of its actions, it covers only that action. */
export function commandHelp(
  command: Command,
  spec: CommandSpec,
  word: string | undefined,
  help: Help,
  invoked: string,
): string {
  const [name, action] = Object.entries(spec.actions ?? {}).find(([name]) => name === word) ?? [];
  const isAction = name !== undefined && action !== undefined;
  const usage = isAction
    ? `flotilla ${command.name()} ${actionUsage(`${name} [options]`, action)}`
    : help.commandUsage(command);
  const groups = optionGroups(command.options.filter((option) => !isAction || takes(action, option)));
  const rowOf = (option: Option): Row =>
    isAction ? optionRow(help, option) : commandOptionRow(help, option, spec);
  const globals = (command.parent?.options ?? [])
    .map(({ long }) => long)
    .filter((flag) => flag !== '--version');
  const parts = [
    `Usage: ${usage}`,
    wrapped(help, (action ?? spec).summary),
    ...section('Actions:', isAction ? [] : rowLines(help, actionRows(spec))),
    ...section('Input:', spec.input?.map((line) => `  ${line}`) ?? []),
    ...[...groups].flatMap(([heading, options]) => section(heading, rowLines(help, options.map(rowOf)))),
    ...section(`Global options (see ${invoked} help --all):`, [wrapped(help, globals.join(', '), '  ')]),
  ];
  const examples = spec.examples.filter((example) => !isAction || example.split(' ')[1] === name);
  return page(parts, examples, invoked);
}
