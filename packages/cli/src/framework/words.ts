import type { Argument, Command, Option } from 'commander';

/** Finds the role of each word of a command line that may be incomplete or wrong. */

type Role =
  | { readonly kind: 'name' }
  | { readonly kind: 'separator' }
  | { readonly kind: 'option' }
  | { readonly kind: 'option-value'; readonly option: Option }
  /** `argument` is undefined for a word that the command does not take. */
  | { readonly kind: 'argument'; readonly argument: Argument | undefined; readonly position: number };

export interface ParsedWords {
  /** The word in the place of the command's name. */
  readonly name: string | undefined;
  readonly command: Command | undefined;
  readonly roles: readonly Role[];
}

/** Finds the option that a word such as `--ttl` or `--ttl=5s` names. */
export function findOption(program: Command, command: Command | undefined, word: string): Option | undefined {
  const flag = word.split('=')[0];
  return [...program.options, ...(command?.options ?? [])].find(({ long }) => long === flag);
}

/**
 * Finds the command of a line, and the role of each word. An unknown option counts as an argument, as a negative
 * number does.
 */
export function parseWords(program: Command, words: readonly string[]): ParsedWords {
  let name: string | undefined;
  let command: Command | undefined;
  let awaitingValue: Option | undefined;
  let hasSeparator = false;
  let position = 0;
  const roles = words.map((word): Role => {
    if (awaitingValue !== undefined) {
      const option = awaitingValue;
      awaitingValue = undefined;
      return { kind: 'option-value', option };
    }
    if (!hasSeparator) {
      hasSeparator = word === '--';
      if (hasSeparator) return { kind: 'separator' };
      const option = findOption(program, command, word);
      if (option?.required === true && !word.includes('=')) awaitingValue = option;
      const isHelp = name !== undefined && (word === '--help' || word === '-h');
      if (option !== undefined || isHelp) return { kind: 'option' };
    }
    if (name === undefined) {
      name = word;
      command = program.commands.find((each) => each.name() === word);
      return { kind: 'name' };
    }
    const declared = command?.registeredArguments ?? [];
    const last = declared.at(-1);
    const argument = declared[position] ?? (last?.variadic === true ? last : undefined);
    return { kind: 'argument', argument, position: position++ };
  });
  return { name, command, roles };
}
