import { writeFile } from 'node:fs/promises';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';

export const VALUE_BYTES = 1024;
const LINES_PER_WRITE = 1_000;
/** One in this many keys is overwritten between the full and the incremental backup. */
const CHANGED_EVERY = 100;

export class DataSet {
  readonly keys: readonly string[];
  /** The only keys that are written after the load. */
  readonly changing: readonly string[];

  constructor(bytes: number) {
    const length = Math.ceil(bytes / VALUE_BYTES);
    this.keys = Array.from({ length }, (_, at) => `key-${String(at).padStart(12, '0')}`);
    this.changing = this.keys.filter((_, at) => at % CHANGED_EVERY === 0);
  }

  /** Writes the records as `flotilla dump` would. */
  write(path: string): Promise<void> {
    const { keys } = this;
    function* chunks(): Generator<string> {
      for (let at = 0; at < keys.length; at += LINES_PER_WRITE) {
        const part = keys.slice(at, at + LINES_PER_WRITE);
        yield part
          .map(
            (key) =>
              `${JSON.stringify({ key, valueHex: Buffer.from(randomValue(VALUE_BYTES)).toString('hex') })}\n`,
          )
          .join('');
      }
    }
    return writeFile(path, chunks());
  }
}
