import { Readable } from 'node:stream';
import { runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import type { Result, StartOptions } from './running.ts';

/**
 * Runs the CLI in the test process against real stores. A child process takes half a second to start, so use
 * one only to test signals, pipes, the environment, startup or exit.
 */

export type CallOptions = Pick<StartOptions, 'input'>;

/** Runs one command to completion. Strips the trailing newline, as the harness does for a child process. */
export async function call(args: readonly string[], { input = '' }: CallOptions = {}): Promise<Result> {
  const { code, out, err, bytes } = await runInProcess(args, { stdin: Readable.from([Buffer.from(input)]) });
  return { code, out: out.replace(/\n$/, ''), err: err.replace(/\n$/, ''), bytes };
}
