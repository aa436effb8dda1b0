import { assert, binaryText, compareBytes, equalBytes, keyAfter } from '@flotilla/base';
import { type StateView, VALUE_HEAD_BYTES } from '@flotilla/ports';
import type { Read } from '@flotilla/wire';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import type { Shard } from '../shards/shard.ts';
import { CACHED_RECORD_BYTES_MAX } from './range-chunk.ts';

interface Visited {
  readonly shard: Shard;
  readonly held: Uint8Array;
  readonly storedBytes: number;
}

function heldOf(record: Uint8Array): Uint8Array {
  return record.length > CACHED_RECORD_BYTES_MAX ? record.subarray(0, VALUE_HEAD_BYTES) : record;
}

function expect(condition: boolean, what: string): void {
  assert(condition, `a cached scan differs from the stored records: ${what}`);
}

/** Compares the records that a read took from the range cache with an uncached scan of the same keys. */
export class CacheCheck {
  readonly #read: Read;
  readonly #visited = new Map<string, Visited>();
  #last: Uint8Array | undefined;

  constructor(read: Read) {
    this.#read = read;
  }

  add(shard: Shard, name: Uint8Array, record: Uint8Array): void {
    const direction = this.#read.reverse ? -1 : 1;
    expect(this.#last === undefined || direction * compareBytes(this.#last, name) < 0, 'it is out of order');
    this.#last = name;
    this.#visited.set(binaryText(name), { shard, held: heldOf(record).slice(), storedBytes: record.length });
  }

  /** Unless the read has seen its whole range, the comparison ends at its last record. */
  compare(store: StateView, shards: readonly Shard[], isWhole: boolean): void {
    const { key: start, hasEnd, to: readEnd, reverse } = this.#read;
    const last = isWhole ? undefined : this.#last;
    if (!isWhole && last === undefined) return;
    const from = reverse ? (last ?? start) : start;
    const end = !reverse && last !== undefined ? keyAfter(last) : hasEnd ? readEnd : undefined;
    let storedCount = 0;
    for (const shard of shards) {
      const head = shard.recordHead;
      const to = end === undefined ? kindPrefixEnd(head) : keyUnder(head, end);
      const visit = (key: Uint8Array, stored: Uint8Array, readWhole?: () => Uint8Array): boolean => {
        const cached = this.#visited.get(binaryText(key.subarray(head.length)));
        expect(cached?.shard === shard, `it omits a key of shard ${shard.number}`);
        const record =
          readWhole === undefined || stored.length > CACHED_RECORD_BYTES_MAX ? stored : readWhole();
        const isEqual = cached?.storedBytes === record.length && equalBytes(cached.held, heldOf(record));
        expect(isEqual, `it has an outdated record of shard ${shard.number}`);
        storedCount++;
        return true;
      };
      store.scan(keyUnder(head, from), to, visit, { isLazy: true });
    }
    expect(storedCount === this.#visited.size, 'it has a key that is not stored');
  }
}
