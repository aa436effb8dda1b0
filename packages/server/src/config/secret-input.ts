import { readFileSync, readSync } from 'node:fs';
import { UsageError, usingFile } from '@flotilla/base';

export const STANDARD_INPUT_PATH = '/dev/stdin';

const INPUT_BYTES_MAX = 1024 * 1024;
const POLL_MS = 10;

let standardInput: Buffer | undefined;

/** Reads a file of tokens, keys or certificates. Standard input is read once, and later calls return the same bytes. */
export function readSecretBytes(path: string): Buffer {
  if (path !== STANDARD_INPUT_PATH) return usingFile(path, () => readFileSync(path));
  standardInput ??= usingFile(path, readStandardInput);
  return standardInput;
}

/** Uses the descriptor, because the path cannot be opened if the input is a socket, or a pipe of another user. */
function readStandardInput(): Buffer {
  if (process.stdin.readableDidRead)
    throw new UsageError('standard input is already in use: pass the secret in a file');
  const bytes = Buffer.alloc(INPUT_BYTES_MAX + 1);
  for (let length = 0; length <= INPUT_BYTES_MAX;) {
    try {
      const count = readSync(0, bytes.subarray(length));
      if (count === 0) return bytes.subarray(0, length);
      length += count;
    } catch (error) {
      // Node.js has made the descriptor non-blocking.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
    }
  }
  throw new UsageError(`standard input has more than ${INPUT_BYTES_MAX} bytes: pass only the secret`);
}
