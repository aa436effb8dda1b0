import { createHash } from 'node:crypto';
import type { Db } from '@flotilla/client';

export const VALUE_BYTES = 4_096;
export const COLD_PREFIX = 'cold/';
const HOT_PREFIX = 'hot/';
const HOT_SHARE = 0.1;
const RECORDS_PER_CALL = 2_048;

/** An incompressible value that depends only on its key. */
function valueAt(key: string): Buffer {
  return createHash('shake128', { outputLength: VALUE_BYTES }).update(key).digest();
}

function keysUnder(prefix: string, length: number): string[] {
  return Array.from({ length }, (_, at) => prefix + String(at).padStart(9, '0'));
}

/** Values of 4 KiB, of which 90% are under `COLD_PREFIX`. */
export class TierData {
  /** In ascending order, as is `hot`. */
  cold: readonly string[];
  readonly hot: readonly string[];

  constructor(bytes: number) {
    const count = Math.ceil(bytes / VALUE_BYTES);
    this.hot = keysUnder(HOT_PREFIX, Math.ceil(count * HOT_SHARE));
    this.cold = keysUnder(COLD_PREFIX, count - this.hot.length);
  }

  async load(db: Db): Promise<void> {
    const keys = [...this.cold, ...this.hot];
    for (let at = 0; at < keys.length; at += RECORDS_PER_CALL)
      await db.putMany(keys.slice(at, at + RECORDS_PER_CALL).map((key) => [key, valueAt(key)] as const));
  }

  /** Deletes every fourth cold value. Each object then has a third more bytes than it needs. */
  async thinOut(db: Db): Promise<void> {
    const deleted = this.cold.filter((_, at) => at % 4 === 0);
    for (let at = 0; at < deleted.length; at += RECORDS_PER_CALL)
      await Promise.all(deleted.slice(at, at + RECORDS_PER_CALL).map((key) => db.delete(key)));
    this.cold = this.cold.filter((_, at) => at % 4 !== 0);
  }

  /** Rejects unless scans return exactly the records. */
  async verify(db: Db): Promise<void> {
    for (const [prefix, keys] of [
      [COLD_PREFIX, this.cold],
      [HOT_PREFIX, this.hot],
    ] as const) {
      let at = 0;
      for await (const { key, value } of db.scan({ prefix })) {
        if (key !== keys[at]) throw new Error(`a scan returned ${key} instead of ${keys[at]}`);
        if (!valueAt(key).equals(value)) throw new Error(`${key} has a wrong value`);
        at++;
      }
      if (at < keys.length) throw new Error(`a scan ended before ${keys[at]}`);
    }
  }
}
