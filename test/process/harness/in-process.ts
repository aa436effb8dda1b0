import { Readable } from 'node:stream';
import { runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import type { Result, StartOptions } from './running.ts';

/**
 * The command as a function of the test's own process, against real stores. A process costs half a second before it does
 * anything: it is for tests about signals, pipes, the environment, or that a command starts and ends at all.
 */

export type CallOptions = Pick<StartOptions, 'input'>;

/** Runs one command to its end. Its lines are joined as those of a process: without the end of the last one. */
export async function call(args: readonly string[], { input = '' }: CallOptions = {}): Promise<Result> {
  const { code, out, err, bytes } = await runInProcess(args, { stdin: Readable.from([Buffer.from(input)]) });
  return { code, out: out.replace(/\n$/, ''), err: err.replace(/\n$/, ''), bytes };
}
