import { hash } from 'node:crypto';
import { benchKey } from '../../../packages/cli/src/measure/bench/operations.ts';
import { randomValue } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Load } from '../lib/load.ts';

/** The contents of a data set, by record number. */
export interface Records {
  /** Distinguishes the directories of data sets. */
  readonly name: string;
  keyAt(number: number): Uint8Array | string;
  valueAt(number: number): Uint8Array;
}

export function randomRecords({ valueBytes }: Load): Records {
  return { name: 'random', keyAt: benchKey, valueAt: () => randomValue(valueBytes) };
}

export function expectRecords(found: number, expected: number): void {
  if (found !== expected) throw new Error(`read ${found} records instead of ${expected}: keys are missing`);
}

/** With 64 shards, one copy then fills eight blocks of 4 KiB in each. */
const COPY_MIB_MIN = 2;

function parseRecord(line: string, at: number): { key: string; value: Buffer } {
  try {
    const { key, value } = JSON.parse(line);
    if (typeof key !== 'string' || value === undefined) throw new Error('it needs "key" and "value"');
    return { key, value: Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)) };
  } catch (cause) {
    throw new Error(`line ${at + 1} is not a record: ${(cause as Error).message}`, { cause });
  }
}

/**
 * Repeats the records of a JSON Lines text. Each key starts with the number of its copy, so a whole copy lies between two
 * instances of a record, and block compression gains nothing from the repetition.
 */
export function repeatedRecords(text: string): Records {
  const records = text.trimEnd().split('\n').map(parseRecord);
  if (Buffer.byteLength(text) < COPY_MIB_MIN * 2 ** 20)
    throw new Error(`copies of a record could share a block: use at least ${COPY_MIB_MIN} MiB of records`);
  const recordAt = (number: number) => records[number % records.length] as ReturnType<typeof parseRecord>;
  return {
    name: hash('sha256', text).slice(0, 8),
    keyAt: (number) => `${Math.floor(number / records.length)}/${recordAt(number).key}`,
    valueAt: (number) => recordAt(number).value,
  };
}
