import { constants, createReadStream, openSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { Socket } from 'node:net';
import { withPath } from '@flotilla/base';
import { resolvePath } from '@flotilla/server/texts';
import { limits } from '@flotilla/wire';
import type { Io } from './command-spec.ts';
import { CommandFailure } from './failure.ts';
import { checkStandardInputUnused, namesStandardInput } from './secret-path.ts';

/** Files named on the command line; `-` is standard input. */

export const STANDARD_INPUT = '-';

/** Reading stops once the input exceeds the value size limit. */

export function inputName(file: string): string {
  return file === STANDARD_INPUT ? 'standard input' : file;
}

/**
 * Polls FIFOs, because a thread blocked on an idle one would prevent exit. Only Linux reports their EOF to
 * poll.
 */
async function openFile(file: string): Promise<AsyncIterable<Uint8Array>> {
  if (process.platform !== 'linux' || !(await stat(file)).isFIFO())
    return createReadStream(file, { highWaterMark: 256 * 1024 });
  return new Socket({ fd: openSync(file, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
}

export async function* openInput(file: string, io: Io): AsyncGenerator<Uint8Array> {
  if (namesStandardInput(file)) checkStandardInputUnused();
  try {
    yield* file === STANDARD_INPUT ? io.stdin : await openFile(resolvePath(file));
  } catch (error) {
    throw withPath(error, inputName(file));
  }
}

/** Returns the size of a regular file, or 0 for a stream. Throws if the file does not exist. */
export async function inputBytes(file: string): Promise<number> {
  if (file === STANDARD_INPUT) return 0;
  const stats = await stat(resolvePath(file));
  return stats.isFile() ? stats.size : 0;
}

export async function readAll(file: string, io: Io): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const part of openInput(file, io)) {
    parts.push(part);
    bytes += part.length;
    if (bytes > limits.valueBytes) {
      throw new CommandFailure(
        `${inputName(file)} exceeds the value size limit (${limits.valueBytes} bytes)`,
      );
    }
  }
  return new Uint8Array(Buffer.concat(parts));
}
