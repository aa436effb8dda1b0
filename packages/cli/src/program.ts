import type { Db } from '@flotilla/client';
import { Command, CommanderError } from 'commander';
import type { CommandSpec, Context, Io } from './command-spec.ts';
import { adviseCommand } from './commands/advise.ts';
import { authCommands } from './commands/auth.ts';
import { backupCommand } from './commands/backup.ts';
import { benchCommand } from './commands/bench.ts';
import { certCommand } from './commands/cert.ts';
import { checkCommand } from './commands/check.ts';
import { clusterCommands } from './commands/cluster.ts';
import { compactCommand } from './commands/compact.ts';
import { dataCommands } from './commands/data.ts';
import { debugCommand } from './commands/debug.ts';
import { devCommand } from './commands/dev.ts';
import { gatewayCommand } from './commands/gateway.ts';
import { healthCommands } from './commands/health.ts';
import { inspectCommand } from './commands/inspect.ts';
import { transferCommands } from './commands/load-dump.ts';
import { lockCommands } from './commands/locks.ts';
import { memberCommands } from './commands/members.ts';
import { moveCommands } from './commands/moves.ts';
import { recoverCommand } from './commands/recover.ts';
import { restoreCommand } from './commands/restore.ts';
import { shardsCommand } from './commands/shards.ts';
import { simCommand } from './commands/sim.ts';
import { storeCommand } from './commands/store.ts';
import { txnCommand } from './commands/txn.ts';
import { upgradeCommand } from './commands/upgrade.ts';
import { verifyCommand } from './commands/verify.ts';
import { watchCommand } from './commands/watch.ts';
import { connector } from './connect.ts';
import {
  CommandFailure,
  ExitCode,
  type Failure,
  failureOf,
  failureText,
  outputFailure,
  QuietExit,
} from './failure.ts';
import { addGlobals, readGlobals } from './globals.ts';
import { invokedAs } from './invoked-as.ts';
import { Output } from './output.ts';
import { version } from './version.ts';

/** Command registration, dispatch and error reporting. */

const EXIT_CODES =
  'Exit codes: 0 success, 1 usage error or request rejected, 2 cluster degraded, 3 unavailable.';

/** Commands that run unattended. Their supervisor may never read stderr, so exit must not block on it. */
const SERVICES: readonly (string | undefined)[] = ['store', 'dev', 'gateway'];
const SERVICE_NOTES_WAIT_MS = 1_000;

const specs: readonly CommandSpec[] = [
  devCommand,
  storeCommand,
  gatewayCommand,
  certCommand,
  ...dataCommands,
  watchCommand,
  txnCommand,
  ...lockCommands,
  ...transferCommands,
  backupCommand,
  restoreCommand,
  ...healthCommands,
  adviseCommand,
  verifyCommand,
  compactCommand,
  ...clusterCommands,
  shardsCommand,
  ...moveCommands,
  ...memberCommands,
  ...authCommands,
  upgradeCommand,
  recoverCommand,
  inspectCommand,
  debugCommand,
  benchCommand,
  simCommand,
  checkCommand,
];

/** Runs one command; resolves to its exit code after everything was printed. */
export async function run(argv: readonly string[], io: Io): Promise<number> {
  const json = wantsJson(argv);
  const output = new Output({ json, stdout: io.stdout, stderr: io.stderr });
  let exitCode: number = ExitCode.done;
  let program: Command | undefined;
  try {
    program = await build(argv, io, output);
    await program.parseAsync([...argv], { from: 'user' });
  } catch (error) {
    exitCode = report(error, output, invokedAs(io.environment));
  }
  await output.flush();
  if (output.failure !== undefined && exitCode === ExitCode.done)
    exitCode = printFailure(failureOf(outputFailure(output.failure)), output);
  const flushed = output.notesFlushed();
  await (SERVICES.includes(program?.args[0]) ? atMost(SERVICE_NOTES_WAIT_MS, flushed) : flushed);
  return exitCode;
}

function atMost(ms: number, work: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    void work.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}

/** Checked before parsing, because parse errors must honour --json too. */
function wantsJson(argv: readonly string[]): boolean {
  const end = argv.indexOf('--');
  return (end === -1 ? argv : argv.slice(0, end)).includes('--json');
}

function report(error: unknown, output: Output, invoked: string): number {
  if (error instanceof QuietExit) return error.exitCode;
  if (error instanceof CommanderError) {
    if (error.exitCode === 0 || error.code === 'commander.help') return error.exitCode;
    const message = error.message.replace(/^error: /, '').replace('\n', ' ');
    return printFailure(failureOf(new CommandFailure(`${message}. See ${invoked} --help.`)), output);
  }
  return printFailure(failureOf(error), output);
}

function printFailure(failure: Failure, output: Output): number {
  output.note(output.json ? JSON.stringify({ error: failure.report }) : failureText(failure));
  return failure.exitCode;
}

/** Builds the command tree, with all options of the named commands, without running anything. */
export function describeCommands(names: readonly string[]): Promise<Command> {
  const { stdin, stdout, stderr } = process;
  const output = new Output({ json: false, stdout, stderr });
  return build(names, { stdin, stdout, stderr, environment: {} }, output);
}

async function build(argv: readonly string[], io: Io, output: Output): Promise<Command> {
  const invoked = invokedAs(io.environment);
  const program = new Command('flotilla');
  program
    .description(
      'Flotilla: a sharded multi-Raft key-value store.\n\n' +
        'Keys are hashed to shards. Each shard belongs to a data group (a Raft group, identified by its gid), ' +
        'whose replicas run on stores (server processes). Group 0, the controller, holds the cluster config.',
    )
    .version(version, '--version', 'print the version')
    .exitOverride()
    .configureHelp({ showGlobalOptions: true })
    .configureOutput({
      writeOut: (text) => void output.write(text),
      writeErr: (text) => output.draw(text),
      // `report` prints the error in the requested format.
      outputError: () => {},
    })
    .addHelpText('after', `\nExamples:\n  ${invoked} dev\n  ${invoked} put greeting hello\n\n${EXIT_CODES}`);
  addGlobals(program);
  for (const spec of specs) {
    const command = program.command(spec.usage).summary(spec.summary).description(spec.summary);
    spec.options?.(command);
    if (argv.includes(command.name())) await spec.prepare?.(command);
    const examples = spec.examples.map((example) => `  ${invoked} ${example}`).join('\n');
    command.addHelpText('after', `\nExamples:\n${examples}\n\n${EXIT_CODES}`);
    command.action(async () => {
      const globals = readGlobals(program.opts(), io.environment);
      await runSpec(spec, { io, output, globals }, command);
    });
  }
  return program;
}

async function runSpec(spec: CommandSpec, base: Omit<Context, 'database'>, command: Command): Promise<void> {
  const open: Db[] = [];
  const context: Context = {
    ...base,
    async database(timeoutMs = base.globals.timeoutMs) {
      const database = await connector.open(
        base.globals.endpoints,
        timeoutMs,
        base.globals.access,
        base.globals.region,
      );
      open.push(database);
      return database;
    },
  };
  try {
    // A variadic argument (`<gids...>`) arrives as an array.
    const args = command.processedArgs.flat().filter((argument) => argument !== undefined);
    await spec.run(context, args.map(String), command.optsWithGlobals());
  } finally {
    for (const database of open) await database.close();
  }
}
