import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { EMPTY_BYTES, Xxh64 } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import { realTimers } from '../lmdb/test-harness.ts';
import { commit, entriesOf, replicaOf } from '../wal/test-harness.ts';
import { type DataDirectory, type DirectoryOptions, openDataDirectory } from './data-directory.ts';
import { readDataDirectory } from './read-directory.ts';

/** Helpers of the conversion tests. Not exported by the package. */

const group = { gid: 1, incarnation: 1 };

export async function withDirectory<T>(
  path: string,
  use: (directory: DataDirectory) => Promise<T> | T,
  options: Partial<DirectoryOptions> = {},
): Promise<T> {
  const all = { timers: realTimers, segmentBytes: 256 * 1024, ...options };
  const directory = await openDataDirectory(path, { storeId: 's1' }, all);
  try {
    return await use(directory);
  } finally {
    await directory.close();
  }
}

export function keyOf(replica: number, at: number): Uint8Array {
  return Uint8Array.of(0, 0, 0, replica, ...new Uint8Array(12), at >> 8, at);
}

/** Creates a directory of this storage format with a log, and the records of replicas 1 to 3. */
export function fill(path: string, format: number, recordsPerReplica: number): Promise<void> {
  return withDirectory(path, async (directory) => {
    const { logStore, stateStore } = directory;
    await directory.establish('c');
    await directory.raiseFormat(format);
    await commit(logStore, { group, replica: replicaOf(group), entries: entriesOf(1, 9) });
    for (const replica of [1, 2, 3]) {
      for (let at = 0; at < recordsPerReplica; at++)
        stateStore.put(keyOf(replica, at), new Uint8Array((at * 97) % 9_000).fill(at + replica));
      // Its tombstone lies in a newer run than the record.
      stateStore.delete(keyOf(replica - 1, 1));
      await new Promise((resolve) => stateStore.commit(resolve, 'soon'));
    }
  });
}

export function digestOf(state: StateView, from: Uint8Array = EMPTY_BYTES, to?: Uint8Array): string {
  const hash = createHash('sha1');
  let count = 0;
  state.scan(from, to, (key, value) => {
    hash.update(key).update(String(value.length)).update(value);
    return ++count > 0;
  });
  return `${count} records, ${hash.digest('hex')}`;
}

/** Reads whichever form counts, and leaves the other in place. */
export function contentsOf(path: string): Promise<unknown> {
  return readDataDirectory(path, { timers: realTimers, hasher: new Xxh64() }, (contents) => ({
    identity: contents.identity,
    entries: contents.logStore.entries(group, 1, 10, 1e9),
    state: digestOf(contents.stateStore),
  }));
}

/** The digests of all files but the locks, by name. */
export function filesOf(path: string): Record<string, string> {
  const names = readdirSync(path, { recursive: true, encoding: 'utf8' });
  return Object.fromEntries(
    names
      .filter((name) => !name.includes('lock') && statSync(join(path, name)).isFile())
      .map((name) => [
        name,
        createHash('sha1')
          .update(readFileSync(join(path, name)))
          .digest('hex'),
      ]),
  );
}
