import { Readable, Writable } from 'node:stream';
import type { Io } from '../framework/command-spec.ts';
import { run } from '../program.ts';

/** The result of a command run inside the test process. */

export interface RunResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
  /** Raw stdout, for binary values. */
  readonly bytes: Uint8Array;
}

export interface Streams {
  readonly stdin?: Readable;
  readonly stdout?: Writable;
  readonly stderr?: Writable;
}

export async function runInProcess(
  argv: readonly string[],
  streams: Streams = {},
  environment: Io['environment'] = {},
): Promise<RunResult> {
  const [out, err]: [Buffer[], Buffer[]] = [[], []];
  const into = (chunks: Buffer[]): Writable =>
    new Writable({
      write(chunk, _encoding, done) {
        chunks.push(chunk);
        done();
      },
    });
  const io = { stdin: Readable.from([]), stdout: into(out), stderr: into(err), ...streams };
  const code = await run(argv, { ...io, environment } as Io);
  const bytes = Buffer.concat(out);
  return { code, out: bytes.toString(), err: Buffer.concat(err).toString(), bytes: new Uint8Array(bytes) };
}

export function inputOf(lines: readonly string[]): Readable {
  return Readable.from([Buffer.from(`${lines.join('\n')}\n`)]);
}
