import type { Option } from 'commander';
import type { Commands } from '../../framework/command-spec.ts';
import { commandTree } from '../../framework/command-tree.ts';
import { findOption, parseWords } from '../../framework/words.ts';

/** Finds what can follow on a command line, for the completion scripts and for `flotilla shell`. */

interface Candidate {
  readonly word: string;
  readonly description?: string;
}

export type Candidates =
  | { readonly kind: 'words'; readonly words: readonly Candidate[] }
  /** `lead` is the part of the word before the path, such as `--file=`. */
  | { readonly kind: 'files'; readonly lead: string }
  | { readonly kind: 'keys' };

/** The names that usage texts give to paths and to keys. */
const PATHS = /^(files?|dirs?|directory|dest|command|before,after)$/;
const KEYS = /^(key|prefix)$/;

/** Values of options that parse them themselves, by flag or by the name of the value. */
const knownValues: Readonly<Record<string, readonly string[]>> = {
  '--read': ['linearizable', 'follower', 'stale'],
  '--tls-post-quantum': ['prefer', 'require'],
  '--log-level': ['debug', 'info', 'warn', 'error'],
  '--access': ['read', 'write', 'read-write'],
  '--s3-addressing': ['path', 'virtual'],
  'on|off': ['on', 'off'],
  switch: ['on', 'off'],
};

function matching(typed: string, all: readonly Candidate[]): Candidates {
  return { kind: 'words', words: all.filter(({ word }) => word.startsWith(typed)) };
}

function valuesOf({ flags, long = '', argChoices }: Option, typed: string, lead: string): Candidates {
  const name = /<(.*?)(\.\.\.)?>/.exec(flags)?.[1] ?? '';
  if (PATHS.test(name)) return { kind: 'files', lead };
  const values = argChoices ?? knownValues[long] ?? knownValues[name] ?? [];
  return matching(
    typed,
    values.map((value) => ({ word: `${lead}${value}` })),
  );
}

/**
 * Returns what can follow on a command line. `before` are the words after `flotilla`, and `typed` is the start of
 * the next one.
 */
export async function candidatesFor(
  commands: Commands,
  before: readonly string[],
  typed: string,
): Promise<Candidates> {
  const { program, specs } = await commandTree(commands, before);
  const { name, command, roles } = parseWords(program, [...before, typed]);
  const role = roles.at(-1);
  const help = program.createHelp();
  if (role?.kind === 'option-value') return valuesOf(role.option, typed, '');
  if (typed.startsWith('-') && !before.includes('--')) {
    const option = typed.includes('=') ? findOption(program, command, typed) : undefined;
    if (option !== undefined) return valuesOf(option, typed, `${option.long}=`);
    const options =
      command === undefined
        ? help.visibleOptions(program)
        : [...help.visibleOptions(command), ...program.options];
    return matching(
      typed,
      options.map(({ long = '', description }) => ({ word: long, description })),
    );
  }
  if (role?.kind !== 'argument' || (name === 'help' && role.position === 0)) {
    return matching(
      typed,
      help.visibleCommands(program).map((each) => ({ word: each.name(), description: each.description() })),
    );
  }
  const argument = role.argument?.name() ?? '';
  if (PATHS.test(argument)) return { kind: 'files', lead: '' };
  if (KEYS.test(argument)) return { kind: 'keys' };
  const choices = role.position === 0 && command !== undefined ? specs.get(command)?.choices : undefined;
  return matching(
    typed,
    (choices ?? knownValues[argument] ?? []).map((word) => ({ word })),
  );
}
