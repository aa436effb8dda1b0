import { FlotillaError } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { setProcessKind } from '@flotilla/server/internal/signal-policy';
import { type Command, CommanderError } from 'commander';
import type { CommandSpec, Context, Io } from './command-spec.ts';
import { commandTree } from './command-tree.ts';
import type { Connections } from './connections.ts';
import {
  CommandFailure,
  ExitCode,
  type Failure,
  failureOf,
  failureText,
  outputFailure,
  QuietExit,
} from './failure.ts';
import { parseFlags } from './flags.ts';
import { type Globals, readGlobals } from './globals.ts';
import { rejectInapplicable } from './inapplicable-flags.ts';
import { invokedAs } from './invoked-as.ts';
import { misspeltVariables } from './misspelt-variables.ts';
import { Output } from './output.ts';
import { processKindOf } from './signals/process-kind.ts';
import { connectToSite } from './sites.ts';
import { usageMessage } from './suggestions.ts';

/** Command dispatch and error reporting. */

/** The commands that run servers. */
export const SERVERS: readonly (string | undefined)[] = ['store', 'dev', 'gateway'];

/** What a command runs in. */
export interface Surroundings extends Pick<Context, 'io' | 'output' | 'commands' | 'inShell'> {
  readonly connections: Connections;
}

/** Looks for --json before parsing, because parse errors must honour it too. */
export function outputFor(argv: readonly string[], { stdout, stderr }: Io): Output {
  const end = argv.indexOf('--');
  return new Output({ json: (end === -1 ? argv : argv.slice(0, end)).includes('--json'), stdout, stderr });
}

/** Runs the work, prints its error and flushes its output. Resolves to the exit code. */
export async function reported(output: Output, work: () => Promise<void>): Promise<number> {
  let exitCode: number = ExitCode.done;
  try {
    await work();
  } catch (error) {
    exitCode = error instanceof QuietExit ? error.exitCode : printFailure(failureOf(error), output);
  }
  await output.flush();
  if (output.failure === undefined || exitCode !== ExitCode.done) return exitCode;
  return printFailure(failureOf(outputFailure(output.failure)), output);
}

function printFailure(failure: Failure, output: Output): number {
  output.note(output.json ? JSON.stringify({ error: failure.report }) : failureText(failure));
  return failure.exitCode;
}

/** Parses the arguments and runs their command. */
export async function dispatch(
  argv: readonly string[],
  surroundings: Surroundings,
  onNamed?: (name: string) => void,
): Promise<void> {
  const { io, output } = surroundings;
  // The shell ignores a leading `flotilla`, but no other way to start the command.
  const invoked = surroundings.inShell ? 'flotilla' : invokedAs(io.environment);
  const { program, specs } = await commandTree(surroundings.commands, argv, invoked);
  for (const command of [program, ...program.commands]) {
    command.exitOverride().configureOutput({
      writeOut: (text) => void output.write(text),
      writeErr: (text) => output.draw(text),
      // `reported` prints the error in the requested format.
      outputError: () => {},
    });
  }
  program.hook('preSubcommand', (_, command) => onNamed?.(command.name()));
  for (const [command, spec] of specs) command.action(() => runSpec(spec, command, surroundings));
  try {
    await program.parseAsync([...argv], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return;
    if (error.code === 'commander.help') throw new QuietExit(ExitCode.refused);
    throw new CommandFailure(usageMessage(error, program, argv, invoked));
  }
}

/** Rewrites the message of a failure to connect, if the TLS settings caused it. */
async function withTlsAdvice(error: unknown, globals: Globals): Promise<unknown> {
  if (!(error instanceof FlotillaError) || !/^(no store could be used|tls: )/.test(error.message))
    return error;
  const { tlsAdvice } = await import('./tls-advice.ts');
  error.message = (await tlsAdvice(error, globals)) ?? error.message;
  return error;
}

async function runSpec(spec: CommandSpec, command: Command, surroundings: Surroundings): Promise<void> {
  const { connections, ...base } = surroundings;
  const texts = command.optsWithGlobals();
  // A shell or a supervisor has already warned.
  if (base.inShell !== true && texts.exitWithParent !== true)
    for (const warning of await misspeltVariables(command.name(), base.io.environment))
      base.output.warn(warning);
  const globals = readGlobals(texts, base.io.environment);
  const open: Db[] = [];
  const context: Context = {
    ...base,
    globals,
    database: (timeoutMs = globals.timeoutMs) =>
      connectToSite(command.name(), globals, async () => {
        const database = await connections.open(globals, timeoutMs);
        open.push(database);
        return database;
      }),
  };
  try {
    // A variadic argument (`<gids...>`) arrives as an array.
    const given = command.processedArgs.flat().filter((argument) => argument !== undefined);
    const args = given.map(String);
    const options = parseFlags(texts, spec.flags);
    if (base.inShell !== true) setProcessKind(processKindOf(command.name(), args, options));
    spec.check?.(args, options);
    rejectInapplicable(spec, command, args, options, base.io.environment);
    await spec.run(context, args, options);
  } catch (error) {
    throw await withTlsAdvice(error, globals);
  } finally {
    for (const database of open) await connections.release(database);
  }
}
