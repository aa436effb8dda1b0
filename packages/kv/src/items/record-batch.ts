import { Writer } from '@flotilla/base';
import { type SortedRecords, writeRecord } from '@flotilla/ports';
import { ItemKind } from '@flotilla/wire';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';

/** Collects records in key order for `ItemWriter.insert`. The buffer never shrinks, so use one instance per process. */
export class RecordBatch {
  readonly #out = new Writer();

  clear(): void {
    this.#out.reset();
  }

  add(name: Uint8Array, stored: Uint8Array): void {
    writeRecord(this.#out, name, stored);
  }

  /** The records as all that a copy holds between two item cursors. Valid until the batch changes. */
  between({ recordHead }: ShardCopy, from: Uint8Array, to: Uint8Array): SortedRecords {
    const records = this.#out.bytes.subarray(0, this.#out.length);
    return { prefix: recordHead, from: boundAt(recordHead, from), to: boundAt(recordHead, to), records };
  }
}

/** Records come first, so a cursor of another kind lies after all of them. */
function boundAt(head: Uint8Array, cursor: Uint8Array): Uint8Array {
  return (cursor[0] ?? 0) > ItemKind.record ? kindPrefixEnd(head) : keyUnder(head, cursor.subarray(1));
}
