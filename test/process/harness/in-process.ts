import { Readable, Writable } from 'node:stream';
import { type Io, run } from '@flotilla/cli';
import type { Result, StartOptions } from './running.ts';

/**
 * The command as a function of the test's own process, against real stores. A process costs half a second before it does
 * anything: it is for tests about signals, pipes, the environment, or that a command starts and ends at all.
 */

export type CallOptions = Pick<StartOptions, 'input'>;

class Sink extends Writable {
  readonly #chunks: Buffer[] = [];

  get bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  /** As the lines of a process are joined: without the end of the last one. */
  get text(): string {
    return this.bytes.toString().replace(/\n$/, '');
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#chunks.push(chunk);
    done();
  }
}

/** Runs one command to its end. */
export async function call(args: readonly string[], { input = '' }: CallOptions = {}): Promise<Result> {
  const stdin = Readable.from([Buffer.from(input)]);
  const [stdout, stderr] = [new Sink(), new Sink()];
  // Like pipes, these streams lack what only terminals have.
  const code = await run(args, { stdin, stdout, stderr, environment: {} } as unknown as Io);
  return { code, out: stdout.text, err: stderr.text, bytes: new Uint8Array(stdout.bytes) };
}
