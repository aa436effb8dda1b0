import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { exitCodeAfter } from '@flotilla/server/internal/signal-policy';
import { SAME_SIGNAL_MS } from '@flotilla/server/signals';
import { ownInvocation } from '../child-command.ts';
import type { Commands, Context, Io } from '../framework/command-spec.ts';
import { commandTree } from '../framework/command-tree.ts';
import { dispatch, outputFor, reported, SERVERS } from '../framework/dispatch.ts';
import { CommandFailure, ExitCode, failureOf, QuietExit } from '../framework/failure.ts';
import { type GlobalOptions, globalArguments } from '../framework/globals.ts';
import { SHELL_FLAGS } from '../framework/inapplicable-flags.ts';
import type { Output } from '../framework/output.ts';
import { isAwaitingSignal } from '../framework/signals/until-signal.ts';
import { parseWords } from '../framework/words.ts';
import { SharedConnection } from './shared-connection.ts';
import { argumentsOf } from './split-line.ts';

/**
 * The commands that work on files for a long time. Closing the connection would not stop them, so each runs as a
 * child process.
 */
const SEPARATE = ['backup', 'restore', 'dump', 'check', 'inspect', 'recover', 'sim'];

export interface LineResult {
  readonly exitCode: number;
  /** The arguments, unless the line was empty or ended with an error. */
  readonly accepted: readonly string[] | undefined;
  /** The line was `exit`. */
  readonly isLast: boolean;
}

interface RunningCommand {
  readonly output: Output;
  readonly child?: ChildProcess;
  signalledAtMs?: number;
  /** The signal for which its connections were closed. */
  closedBy?: NodeJS.Signals;
}

/** Runs the lines of a shell, one at a time. */
export class Session {
  readonly connection: SharedConnection;
  readonly #io: Io;
  readonly #commands: Commands;
  /** The shell's global options. They precede each line, which can therefore override them. */
  readonly #inherited: readonly string[];
  #running: RunningCommand | undefined;

  constructor({ io, globals, commands }: Context, options: GlobalOptions) {
    this.connection = new SharedConnection(globals);
    this.#io = { ...io, environment: { ...io.environment, [SHELL_FLAGS]: Object.keys(options).join() } };
    this.#commands = commands;
    this.#inherited = globalArguments(options);
  }

  /** Runs one line. `read` returns the line, and may throw. */
  async run(read: () => string): Promise<LineResult> {
    let words: readonly string[] = [];
    let failure: unknown;
    try {
      words = argumentsOf(read());
    } catch (error) {
      failure = error;
    }
    const isLast = words.length === 1 && (words[0] === 'exit' || words[0] === 'quit');
    if (failure === undefined && (isLast || words.length === 0))
      return { exitCode: ExitCode.done, accepted: undefined, isLast };

    const argv = [...this.#inherited, ...words];
    const output = outputFor(argv, this.#io);
    let accepted: readonly string[] | undefined;
    this.#running = { output };
    const exitCode = await reported(output, async () => {
      if (failure !== undefined) throw failure;
      try {
        await this.#execute(argv, output);
        accepted = words;
      } catch (error) {
        if (error instanceof QuietExit && this.#running?.child === undefined) accepted = words;
        throw this.#explained(error);
      }
    });
    this.#running = undefined;
    await output.notesFlushed();
    output.detach();
    // The cluster may have been replaced, and a client never changes its cluster.
    if (exitCode === ExitCode.unavailable) this.connection.close();
    return { exitCode, accepted, isLast };
  }

  /** Ends the running command. One that handles signals may first end in order, for example to release its lock. */
  interrupt(signal: NodeJS.Signals): void {
    const running = this.#running;
    if (running === undefined) return;
    running.signalledAtMs ??= performance.now();
    // `backup follow` ignores SIGHUP, but must end with its shell.
    if (running.child !== undefined) running.child.kill(signal === 'SIGHUP' ? 'SIGTERM' : signal);
    else if (!isAwaitingSignal() || performance.now() - running.signalledAtMs > SAME_SIGNAL_MS) {
      running.closedBy = signal;
      const error = interruption(signal, 'not-applied');
      this.connection.close(error);
      running.output.interrupt(error);
    }
  }

  async #execute(argv: readonly string[], output: Output): Promise<void> {
    const { name = '' } = parseWords((await commandTree(this.#commands, argv)).program, argv);
    if (name === 'shell' || SERVERS.includes(name))
      throw new CommandFailure(`${name} cannot run in the shell: start it in another terminal`);
    if (SEPARATE.includes(name)) return this.#runChild(argv, output);
    const connections = {
      open: (...settings: Parameters<SharedConnection['open']>) => {
        const signal = this.#running?.closedBy;
        if (signal !== undefined) throw interruption(signal, 'not-applied');
        return this.connection.open(...settings);
      },
      release: this.connection.release.bind(this.connection),
    };
    const io = { ...this.#io, stdin: noInput() };
    return dispatch(argv, { io, output, commands: this.#commands, connections, inShell: true });
  }

  async #runChild(argv: readonly string[], output: Output): Promise<void> {
    const { file, args } = ownInvocation(argv);
    const child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit'], env: this.#io.environment });
    this.#running = { output, child };
    const [code, signal] = (await once(child, 'exit')) as [ExitCode | null, NodeJS.Signals];
    if (code !== ExitCode.done) throw new QuietExit(code ?? (exitCodeAfter(signal) as ExitCode));
  }

  /** Replaces "the client was closed" with its cause. */
  #explained(error: unknown): unknown {
    const signal = this.#running?.closedBy;
    if (signal === undefined) return error;
    const { code, outcome } = failureOf(error).report;
    return code === 'FLOTILLA_CLOSED' ? interruption(signal, outcome) : error;
  }
}

function interruption(signal: NodeJS.Signals, outcome: string): CommandFailure {
  return new CommandFailure(
    'the command was interrupted',
    exitCodeAfter(signal) as ExitCode,
    'FLOTILLA_ABORTED',
    {
      retry: 'never',
      outcome,
    },
  );
}

function noInput(): NodeJS.ReadStream {
  return new Readable({
    read() {
      this.destroy(new CommandFailure('a command in the shell cannot read standard input: name a file'));
    },
  }) as NodeJS.ReadStream;
}
