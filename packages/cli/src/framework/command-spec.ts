import type { Db } from '@flotilla/client';
import type { Command } from 'commander';
import type { Flags, Options, OptionsOf } from './flags.ts';
import type { GlobalOptions, Globals } from './globals.ts';
import type { Output, OutputOptions } from './output.ts';

/** The interface between a command and the program that runs it. */

export interface Io {
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: OutputOptions['stdout'];
  readonly stderr: NodeJS.WriteStream;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Set by an interactive shell, which owns the terminal. Resolves to undefined at the end of the input. */
  readonly ask?: ((question: string) => Promise<string | undefined>) | undefined;
}

export interface Context {
  readonly io: Io;
  readonly output: Output;
  readonly globals: Globals;
  readonly commands: Commands;
  /** The command runs in `flotilla shell`, which owns standard input. */
  readonly inShell?: boolean;
  /** Connects to the cluster; released when the command ends. */
  database(timeoutMs?: number): Promise<Db>;
}

/** One value of a command's first argument. */
export interface ActionSpec {
  /** What follows the action, e.g. `<dest>`. */
  readonly argument?: string;
  readonly summary: string;
  /** The options that it takes, by their names in {@link Flags}. */
  readonly options: readonly string[];
}

/** The names of flags, and the end of the sentence "FLAG does not apply". */
export type Inapplicable = readonly [names: readonly string[], where: string];

export interface CommandSpec<Args = readonly string[], Values = Options> {
  /** Name and arguments, e.g. `put <key> [value]`. */
  readonly usage: string;
  readonly summary: string;
  /** Working argument lines, printed at the end of `--help`. */
  readonly examples: readonly [string, string];
  /** The values of the first argument, for completion. */
  readonly choices?: readonly string[];
  /** Describes the choices of a command whose actions differ in their arguments or options. */
  readonly actions?: Readonly<Record<string, ActionSpec>>;
  /** The format of the input, as lines of the help. */
  readonly input?: readonly string[];
  readonly flags?: Flags;
  /** Whether it obeys the global flag `--read`. */
  readonly takesReadLevel?: true;
  /** The flags, global or its own, that this form of the command must refuse. Those of other `actions` need no rule. */
  readonly inapplicable?: (args: Args, options: Values) => readonly (Inapplicable | false)[];
  /** Unknown flags and `--help` become arguments, for another program. */
  readonly passesFlagsOn?: boolean;
  /** Adds options that are slow to load. Called only for the selected command. */
  readonly prepare?: (command: Command) => Promise<void>;
  /**
   * Runs before `run`, and throws if the action is unknown, or if the arguments or options do not fit it. Performs no
   * I/O, because a test calls it for every command in the manual.
   */
  readonly check?: (args: Args, options: Values) => void;
  readonly run: (context: Context, args: Args, options: Values) => Promise<void>;
}

/** Commands that the help lists together. */
export interface Section {
  readonly heading: string;
  readonly commands: readonly CommandSpec[];
}

/** The commands of the program. The shell and completion are in the table, so they receive it instead of importing it. */
export interface Commands {
  /** Loads a few commands that may include the named one. If they do, the table is not loaded. */
  loadLikely(name: string | undefined): Promise<readonly CommandSpec[]>;
  loadTable(): Promise<readonly Section[]>;
}

/** The arguments in a usage line: `put <key> [value]` has `[string, string?]`. */
type ArgumentsOf<Usage> = Usage extends `${string}<${infer Name}>${infer Rest}`
  ? [string, ...(Name extends `${string}...` ? string[] : ArgumentsOf<Rest>)]
  : Usage extends `${string}[${infer Name}]${infer Rest}`
    ? Name extends `${string}...`
      ? string[]
      : [string?, ...ArgumentsOf<Rest>]
    : [];

/** Declares a command. `usage` gives the types of its arguments, and `flags` those of its options. */
export function defineCommand<const Usage extends string, const F extends Flags = Record<never, never>>(
  spec: { readonly usage: Usage; readonly flags?: F } & NoInfer<
    Omit<CommandSpec<Readonly<ArgumentsOf<Usage>>, OptionsOf<F> & GlobalOptions>, 'usage' | 'flags'>
  >,
): CommandSpec {
  // The dispatcher builds the arguments and the options from the same `usage` and `flags`.
  return spec as unknown as CommandSpec;
}
