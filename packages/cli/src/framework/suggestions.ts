import { shellWord } from '@flotilla/base';
import type { Command, CommanderError } from 'commander';
import { parseWords } from './words.ts';

/** Explains the parser's errors. */

/** What other programs call our commands. The parser suggests only similar spellings, such as `get` for `set`. */
const usualNames: ReadonlyMap<string, string> = new Map([
  ['set', 'put'],
  ['version', '--version'],
  ['delete', 'del'],
  ['rm', 'del'],
  ['ls', 'scan'],
  ['list', 'scan'],
  ['keys', 'scan --keys'],
  ['import', 'load'],
  ['export', 'dump'],
  ['health', 'status'],
  ['info', 'status'],
  ['ping', 'status'],
  ['repl', 'shell'],
]);

export function usageMessage(
  error: CommanderError,
  program: Command,
  argv: readonly string[],
  invoked: string,
): string {
  const [problem = '', ...spelling] = error.message.replace(/^error: |\.$/g, '').split('\n');
  const { name = '', command, roles } = parseWords(program, argv);
  const help = `See ${invoked} ${command === undefined ? '' : `${name} `}--help.`;
  if (error.code === 'commander.unknownCommand') {
    const lowerCase = name.toLowerCase();
    const meant = program.commands.some((each) => each.name() === lowerCase)
      ? lowerCase
      : usualNames.get(lowerCase);
    if (meant !== undefined) return `${problem} (Did you mean ${meant}?). ${help}`;
  }
  if (error.code === 'commander.unknownOption' && !argv.includes('--')) {
    const start = roles.findIndex((role) => role.kind === 'argument' && role.argument?.name() === 'command');
    const before = argv.slice(0, start + 1);
    // Otherwise the unknown option precedes the command, and was meant for `lock`.
    if (start !== -1 && !before.some((word, at) => word.startsWith('-') && roles[at]?.kind === 'argument')) {
      const corrected = argv.toSpliced(start, 0, '--').map(shellWord).join(' ');
      return `${problem}. Put -- before the command to run: ${invoked} ${corrected}`;
    }
  }
  return `${[problem, ...spelling].join(' ')}. ${help}`;
}
