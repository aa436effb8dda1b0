import type { Command, Help, Option } from 'commander';
import type { CommandSpec } from './command-spec.ts';
import type { CommandTree } from './command-tree.ts';
import {
  actionRows,
  CONCEPTS,
  commandOptionRow,
  optionGroups,
  optionRow,
  type Row,
  rowLines,
} from './text/help.ts';

const WIDTH = 120;

const HEAD = `# Command reference

\`flotilla help COMMAND\` also shows a command's input format and examples. This page is generated from the help; update it
with \`npm test -- packages/cli/src/framework/reference -u\`.`;

function block(lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [['```text', ...lines, '```'].join('\n')];
}

/** Describes each option once. Where a later command has several options of an earlier one, it refers to that one. */
class OptionRows {
  readonly #help: Help;
  /** The command that describes an option, by its flags and description. */
  readonly #owners = new Map<string, string>();

  constructor(help: Help) {
    this.#help = help;
  }

  of(command: Command, spec: CommandSpec, options: readonly Option[]): string[] {
    const rowOf = (option: Option): Row => commandOptionRow(this.#help, option, spec);
    const ownerOf = (option: Option): string | undefined => this.#owners.get(rowOf(option).join());
    const shared = [...Map.groupBy(options, ownerOf)].filter(
      ([owner, group]) => owner !== undefined && group.length > 1,
    );
    const own = options.filter((option) => !shared.some(([, group]) => group.includes(option)));
    for (const option of own) this.#owners.set(rowOf(option).join(), ownerOf(option) ?? command.name());
    return [
      ...rowLines(this.#help, own.map(rowOf)),
      ...shared.map(([owner, group]) => `  ${group.map(({ long }) => long).join(', ')}: as for ${owner}`),
    ];
  }
}

function chapter(command: Command, spec: CommandSpec, help: Help, rows: OptionRows): string[] {
  const actions = rowLines(help, actionRows(spec));
  const options = [...optionGroups(command.options)].flatMap(([heading, group]) => [
    ...(heading === 'Options:' ? (actions.length === 0 ? [] : ['']) : [heading]),
    ...rows.of(command, spec, group),
  ]);
  return [
    `### ${command.name()}`,
    help.boxWrap(`\`${spec.usage}\`: ${spec.summary}.`, WIDTH),
    ...block([...actions, ...options]),
  ];
}

/** Generates `docs/reference/cli.md`. */
export function referencePage({ program, specs }: CommandTree): string {
  const help = Object.assign(program.createHelp(), { helpWidth: WIDTH });
  const rows = new OptionRows(help);
  const globals = help.visibleOptions(program).map((option) => optionRow(help, option));
  const sections = [...Map.groupBy(specs, ([command]) => command.helpGroup())].flatMap(
    ([heading, commands]) => [
      `## ${heading.replace(/:$/, '')}`,
      ...commands.flatMap(([command, spec]) => chapter(command, spec, help, rows)),
    ],
  );
  const parts = [HEAD, help.boxWrap(CONCEPTS, WIDTH), '## Global options', ...block(rowLines(help, globals))];
  return `${[...parts, ...sections].join('\n\n')}\n`;
}
