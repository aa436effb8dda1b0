import { CorruptionError, Xxh64 } from '@flotilla/base';
import type { StateView } from '@flotilla/ports';
import type { KeyRange } from '../../key-range.ts';
import { COMMIT_KEY, noteOf } from '../../lmdb/commit-record.ts';
import type { LmdbTable } from '../../lmdb/environment.ts';
import { readShared, type Visit } from '../reader/range.ts';
import type { LmdbReader } from '../reader/reader.ts';
import { outside } from './key-ranges.ts';
import { decodeAhead, decodeState } from './state-format.ts';
import { TailJoiner } from './value-tails.ts';

/** A view of an LMDB state that reports and skips corrupt records. */
export class IntactRecordsView implements StateView {
  readonly #reader: LmdbReader;
  readonly #records: LmdbTable;
  readonly #tails: TailJoiner | undefined;
  readonly #hasher = new Xxh64();
  readonly #onCorruption: (why: CorruptionError) => void;
  /** Ranges written ahead of a checkpoint that did not complete. */
  readonly #ahead: readonly KeyRange[];

  constructor(reader: LmdbReader, records: LmdbTable, onCorruption: (why: CorruptionError) => void) {
    this.#reader = reader;
    this.#records = records;
    this.#onCorruption = onCorruption;
    const tails = this.#attempt(() => reader.table('tails', true));
    this.#tails = tails && new TailJoiner(reader.pageBytes(), (key) => readShared(tails, key));
    const meta = this.#attempt(() => reader.table('meta'));
    const ahead =
      meta &&
      this.#attempt(() => reader.guard(() => decodeAhead(this.#hasher, noteOf(meta.get(COMMIT_KEY)))));
    this.#ahead = ahead ?? [];
  }

  get(key: Uint8Array): Uint8Array | undefined {
    let found: Uint8Array | undefined;
    this.scan(key, Uint8Array.of(...key, 0), (_key, value) => {
      found = value.slice();
      return false;
    });
    return found;
  }

  scan(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: Visit,
    options?: { readonly reverse?: boolean },
  ): void {
    const reverse = options?.reverse === true;
    const pairs = outside(this.#ahead, from, to, reverse, (begin, end) =>
      this.#reader.range(this.#records, begin, end, reverse),
    );
    for (;;) {
      const next = this.#attempt(() => pairs.next());
      if (next === undefined || next.done === true) return;
      const { key, value } = next.value;
      const verified = this.#attempt(() =>
        this.#reader.guard(() => decodeState(this.#hasher, key, this.#tails?.join(key, value) ?? value)),
      );
      if (verified === undefined || visit(key, verified)) continue;
      pairs.return(undefined);
      return;
    }
  }

  #attempt<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      this.#onCorruption(error);
      return undefined;
    }
  }
}
