import type { Command } from 'commander';

const WIDTH = 110;

const HEAD = `# Reference of the command line

What \`flotilla help\` says of each command. This page is made from the code and checked by a test; after a change there,
\`npm test -- packages/cli/src/text/reference -u\` writes it anew.

Flags of a store are also environment variables and keys of its YAML file; a flag wins over a variable, a variable over the file, the file
over the default.
`;

function helpOf(command: Command, hasGlobals: boolean): string {
  command.configureHelp({ helpWidth: WIDTH, showGlobalOptions: hasGlobals });
  return command.helpInformation().trimEnd();
}

function chapter(title: string, text: string): string {
  return `## ${title}\n\n\`\`\`text\n${text}\n\`\`\`\n`;
}

/** The page for people: `docs/reference/cli.md`. */
export function referencePage(program: Command): string {
  const chapters = program.commands.map((command) => chapter(command.name(), helpOf(command, false)));
  return [HEAD, chapter('All commands', helpOf(program, false)), ...chapters].join('\n');
}
