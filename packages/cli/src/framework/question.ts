import { createInterface } from 'node:readline';
import type { Context, Io } from './command-spec.ts';

/** Returns a function that asks the user, or undefined if a program supplies the input or reads the output. */
export function askerOf({ io, output }: Context): Io['ask'] {
  if (output.json || io.stdout.isTTY !== true || !io.stderr.isTTY) return undefined;
  if (!io.stdin.isTTY) return io.ask;
  return async (question) => {
    io.stderr.write(question);
    // The terminal edits the line, so Ctrl-C remains a signal.
    const lines = createInterface({ input: io.stdin, terminal: false });
    const { value } = await lines[Symbol.asyncIterator]().next();
    lines.close();
    return value;
  };
}
