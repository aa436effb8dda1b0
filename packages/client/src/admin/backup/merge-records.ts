import { compareBytes, must } from '@flotilla/base';
import type { BackupRecord } from '@flotilla/wire';
import { ancestorByOrigins } from '@flotilla/wire/internal/shard-map';
import { corruptFile } from './backup-error.ts';
import type { ManifestContents } from './manifest.ts';
import { shardFileName } from './names.ts';
import { readPageFile } from './page-file.ts';
import type { BackupStore } from './ports.ts';

/** Merges a shard's records through a chain of backups. It holds one block of each backup at a time. */

type Batch = readonly BackupRecord[];

/** A batch ends with the record that reaches this size. */
const BATCH_BYTES = 256 * 1024;

/**
 * Returns a record as its file stores it. An incremental backup stores only the key of an unchanged record. Its
 * other fields are constant, so that compression removes them.
 */
export function storedRecord(record: BackupRecord): BackupRecord {
  if (record.value !== undefined) return record;
  return { key: record.key, version: 0, createVersion: 0, expiresAt: 0, value: undefined };
}

/** A position in the records of a base backup. */
class BaseCursor {
  readonly #batches: AsyncGenerator<Batch>;
  #batch: Batch = [];
  #at = 0;

  constructor(batches: AsyncGenerator<Batch>) {
    this.#batches = batches;
  }

  /** Advances to the first record of the current batch at or after the key. */
  seek(key: Uint8Array): BackupRecord | undefined {
    for (; ; this.#at++) {
      const record = this.#batch[this.#at];
      if (record === undefined || compareBytes(record.key, key) >= 0) return record;
    }
  }

  /** Returns false at the end. */
  async nextBatch(): Promise<boolean> {
    const next = await this.#batches.next();
    this.#batch = next.done === true ? [] : next.value;
    this.#at = 0;
    return next.done !== true;
  }

  async close(): Promise<void> {
    await this.#batches.return(undefined);
  }
}

/** Yields the shard's records, or those with one of the prefixes, as of the first backup of the chain: in key order, with their values. */
export async function* mergeRecords(
  store: BackupStore,
  [manifest, ...bases]: readonly ManifestContents[],
  shard: number,
  prefixes?: readonly Uint8Array[],
): AsyncGenerator<Batch> {
  if (manifest === undefined) return;
  const name = shardFileName(manifest.id, shard, 'records');
  const file = must(manifest.shards[shard], 'the backup has no such shard').records;
  const ancestor = ancestorByOrigins(manifest.origins, shard, (bases[0] ?? manifest).shards.length);
  const base = new BaseCursor(mergeRecords(store, bases, ancestor, prefixes));
  let batch: BackupRecord[] = [];
  let bytes = 0;
  let previous: Uint8Array | undefined;
  try {
    for await (const page of readPageFile(store, name, file, prefixes)) {
      for (const stored of page.records) {
        const { key } = stored;
        if (previous !== undefined && compareBytes(previous, key) >= 0)
          throw corruptFile(name, 'its keys are out of order');
        previous = key;
        let record = stored.value === undefined ? base.seek(key) : stored;
        while (record === undefined && (await base.nextBatch())) {
          // Records are views of their blocks, so a batch must not span many of them.
          if (batch.length > 0) yield batch;
          batch = [];
          bytes = 0;
          record = base.seek(key);
        }
        if (record?.value === undefined || (record !== stored && compareBytes(record.key, key) !== 0)) {
          // A corrupt base is the more likely cause, and its checksum is checked only at its end.
          while (await base.nextBatch());
          throw corruptFile(name, 'it lists an unchanged record that no base backup contains');
        }
        batch.push(record);
        bytes += key.length + record.value.length;
        if (bytes < BATCH_BYTES) continue;
        yield batch;
        batch = [];
        bytes = 0;
      }
    }
    // Reads the bases to their ends, where their checksums are checked.
    while (await base.nextBatch());
    if (batch.length > 0) yield batch;
  } finally {
    await base.close();
  }
}
