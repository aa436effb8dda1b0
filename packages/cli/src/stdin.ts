import { constants, createReadStream, openSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { Socket } from 'node:net';
import type { Io } from './command-spec.ts';
import { CommandFailure } from './failure.ts';

/** Files named on the command line; `-` is standard input. */

export const STANDARD_INPUT = '-';

/** A value fits into memory; a file that is larger than any value need not be read to the end. */
const VALUE_BYTES_MAX = 1_048_576;

export function inputName(file: string): string {
  return file === STANDARD_INPUT ? 'standard input' : file;
}

/** A thread that waits for an idle pipe would keep the process from ending. Only Linux tells a poll where a named one ends. */
async function openFile(file: string): Promise<AsyncIterable<Uint8Array>> {
  if (process.platform !== 'linux' || !(await stat(file)).isFIFO())
    return createReadStream(file, { highWaterMark: 256 * 1024 });
  return new Socket({ fd: openSync(file, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
}

export async function* openInput(file: string, io: Io): AsyncGenerator<Uint8Array> {
  try {
    yield* file === STANDARD_INPUT ? io.stdin : await openFile(file);
  } catch (error) {
    // Node names the file if opening fails, but not if reading does; and an error without one passes for a defect.
    (error as NodeJS.ErrnoException).path ??= inputName(file);
    throw error;
  }
}

/** Size of a regular file; 0 for anything whose end nobody knows. Throws if there is no such file. */
export async function inputBytes(file: string): Promise<number> {
  if (file === STANDARD_INPUT) return 0;
  const facts = await stat(file);
  return facts.isFile() ? facts.size : 0;
}

export async function readAll(file: string, io: Io): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of openInput(file, io)) {
    parts.push(part);
    bytes += part.length;
    if (bytes > VALUE_BYTES_MAX) {
      throw new CommandFailure(`${inputName(file)} is larger than a value may be (${VALUE_BYTES_MAX} bytes)`);
    }
  }
  return new Uint8Array(Buffer.concat(parts));
}
