import { Readable, Writable } from 'node:stream';
import { type Io, run } from '../program.ts';

/** Runs a command in the process of the test, on streams that the test may bring. */

export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface Streams {
  readonly stdin?: Readable;
  readonly stdout?: Writable;
  readonly stderr?: Writable;
}

export async function runHere(argv: readonly string[], streams: Streams = {}): Promise<Ran> {
  const texts = { out: '', err: '' };
  const into = (name: keyof typeof texts): Writable =>
    new Writable({
      write(chunk, _encoding, done) {
        texts[name] += chunk;
        done();
      },
    });
  const io = { stdin: Readable.from([]), stdout: into('out'), stderr: into('err'), ...streams };
  const code = await run(argv, { ...io, environment: {} } as Io);
  return { code, ...texts };
}

export function inputOf(lines: readonly string[]): Readable {
  return Readable.from([Buffer.from(`${lines.join('\n')}\n`)]);
}
