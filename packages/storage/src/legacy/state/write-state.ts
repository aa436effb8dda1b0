import { assert, EMPTY_BYTES, keyAfter } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { putCommit } from '../../lmdb/commit-record.ts';
import type { LmdbEnvironment } from '../../lmdb/environment.ts';
import type { Stored } from '../../memtable/table-stack.ts';
import { encodeState } from './state-format.ts';
import { stateTables } from './state-version.ts';

const TRANSACTION_BYTES = 8 * 1024 * 1024;

/** Fills an empty environment with a state file that versions 0.1.0 and 0.2.0 open. */
export async function writeLmdbState(
  environment: LmdbEnvironment,
  hasher: Hasher,
  source: Pick<Stored, 'walk'>,
  onProgress: (records: number) => void = () => {},
): Promise<void> {
  for (const name of stateTables) environment.table(name);
  const records = environment.table('records');
  let from: Uint8Array | undefined = EMPTY_BYTES;
  let count = 0;
  for (let counter = 1; from !== undefined; counter++) {
    const page: [Uint8Array, Uint8Array][] = [];
    let bytes = 0;
    source.walk(from, undefined, false, (key, read) => {
      const stored = encodeState(hasher, key, read());
      page.push([key.slice(), stored]);
      bytes += key.length + stored.length;
      return bytes < TRANSACTION_BYTES;
    });
    // LMDB would crash if its map could not grow.
    const fault = environment.file.checkBetweenCommits() ?? environment.growthFault();
    if (fault !== undefined) throw fault;
    const isDurable = await environment.batch(() => {
      for (const [key, stored] of page) records.put(key, stored);
      putCommit(environment.table('meta'), counter);
    });
    assert(isDurable, () => `${environment.path}: the records were not stored`);
    count += page.length;
    onProgress(count);
    const last = page.at(-1);
    from = last === undefined || bytes < TRANSACTION_BYTES ? undefined : keyAfter(last[0]);
  }
}
