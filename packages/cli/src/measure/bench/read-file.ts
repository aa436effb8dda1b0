import { createReadStream } from 'node:fs';
import { fileProblemOf, withPath } from '@flotilla/base';
import { resolvePath } from '@flotilla/server/texts';
import { decodeInput } from '../../data/transfer/decode.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { BenchFile } from './result.ts';

const FILE_BYTES_MAX = 2 ** 20;

async function readText(path: string): Promise<string> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of decodeInput(createReadStream(resolvePath(path)))) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > FILE_BYTES_MAX) throw new Error('it is larger than 1 MiB');
  }
  return bytes.toString();
}

/** Reads a file of `bench --out`. `use` completes the message "FILE cannot be …". */
export async function readBenchFile(path: string, use: string): Promise<BenchFile> {
  // The histogram library is slow to load.
  const { parseBenchFile } = await import('./result.ts');
  try {
    return parseBenchFile(await readText(path));
  } catch (cause) {
    const problem = fileProblemOf(withPath(cause, path));
    if (problem !== undefined) throw new CommandFailure(problem.text);
    const why = (cause as Error).message;
    throw new CommandFailure(`${path} cannot be ${use}: ${why}. Use a file written by bench --out`);
  }
}
