import { exitCodeAfter, forwardStopSignals } from '@flotilla/server/internal/signal-policy';
import { readLines } from '../data/transfer/line-reader.ts';
import type { Context } from '../framework/command-spec.ts';
import { CommandFailure, ExitCode, QuietExit } from '../framework/failure.ts';
import type { GlobalOptions } from '../framework/globals.ts';
import { openInput, STANDARD_INPUT } from '../framework/stdin.ts';
import { completeLine } from './complete-line.ts';
import type { ShellOptions } from './flags.ts';
import { History } from './history.ts';
import { Prompt } from './prompt.ts';
import { Session } from './session.ts';

export async function runShell(context: Context, options: ShellOptions & GlobalOptions): Promise<void> {
  const { stdin, stderr } = context.io;
  const isInteractive = stdin.isTTY && stderr.isTTY;
  const stop = new AbortController();
  let prompt: Prompt | undefined;
  const ask = isInteractive ? async (question: string) => prompt?.ask(question) : undefined;
  const session = new Session({ ...context, io: { ...context.io, ask } }, options);
  const unlisten = forwardStopSignals((signal) => {
    session.interrupt(signal);
    if (isInteractive && signal === 'SIGINT') prompt?.discardPending();
    else {
      stop.abort(signal);
      prompt?.close();
    }
  });
  try {
    let exitCode: number = ExitCode.done;
    if (isInteractive) {
      const history = options.history ? new History(context) : undefined;
      prompt = new Prompt(context.io, history?.load() ?? [], (line) =>
        completeLine(line, context, session.connection),
      );
      context.output.note('Type help to list the commands, Tab to complete, and exit or Ctrl-D to leave.');
      await converse(session, prompt, history);
    } else exitCode = await runScript(context, session, options.continueOnError, stop.signal);
    if (stop.signal.aborted) exitCode = exitCodeAfter(stop.signal.reason);
    if (exitCode !== ExitCode.done) throw new QuietExit(exitCode as ExitCode);
  } finally {
    unlisten();
    prompt?.close();
    session.connection.close();
  }
}

async function converse(session: Session, prompt: Prompt, history: History | undefined): Promise<void> {
  for (let status = ''; ;) {
    const line = await prompt.read(`flotilla${status}> `);
    if (line === undefined) return;
    const { exitCode, accepted, isLast } = await session.run(() => line);
    if (isLast) return;
    if (accepted !== undefined && !line.startsWith(' ')) await history?.add(accepted);
    status = exitCode === ExitCode.done ? '' : ` [${exitCode}]`;
  }
}

/** Resolves to the exit code of the first command that failed. */
async function runScript(
  { io, output }: Context,
  session: Session,
  continuesOnError: boolean,
  signal: AbortSignal,
): Promise<number> {
  const lines = readLines(openInput(STANDARD_INPUT, io));
  let firstFailure: number = ExitCode.done;
  for (;;) {
    const line = await nextUnlessAborted(lines, signal);
    if (line === undefined) return firstFailure;
    const { number, text, fault } = line;
    const { exitCode, isLast } = await session.run(() => {
      if (text === undefined) throw new CommandFailure(`the line is ${fault}`);
      return text;
    });
    if (isLast) return firstFailure;
    if (exitCode === ExitCode.done) continue;
    firstFailure ||= exitCode;
    const continues = continuesOnError && !signal.aborted;
    output.note(
      output.json
        ? JSON.stringify({ line: number, exitCode })
        : `line ${number} ended with exit code ${exitCode}${continues ? '' : '; later lines were not run'}`,
    );
    if (!continues) return firstFailure;
  }
}

function nextUnlessAborted<T>(items: AsyncIterator<T>, signal: AbortSignal): Promise<T | undefined> {
  if (signal.aborted) return Promise.resolve(undefined);
  return new Promise((resolve, reject) => {
    const abandon = (): void => resolve(undefined);
    signal.addEventListener('abort', abandon);
    void items
      .next()
      .then(({ value }) => resolve(value), reject)
      .finally(() => signal.removeEventListener('abort', abandon));
  });
}
