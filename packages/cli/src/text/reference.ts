import type { Command } from 'commander';

const WIDTH = 110;

const HEAD = `# Command reference

This page is generated from \`flotilla help\`; update it with \`npm test -- packages/cli/src/text/reference -u\`.

Store settings come from flags, environment variables and a YAML file, in that order of precedence.
`;

function helpOf(command: Command, hasGlobals: boolean): string {
  command.configureHelp({ helpWidth: WIDTH, showGlobalOptions: hasGlobals });
  return command.helpInformation().trimEnd();
}

function chapter(title: string, text: string): string {
  return `## ${title}\n\n\`\`\`text\n${text}\n\`\`\`\n`;
}

/** Generates `docs/reference/cli.md`. */
export function referencePage(program: Command): string {
  const chapters = program.commands.map((command) => chapter(command.name(), helpOf(command, false)));
  return [HEAD, chapter('All commands', helpOf(program, false)), ...chapters].join('\n');
}
