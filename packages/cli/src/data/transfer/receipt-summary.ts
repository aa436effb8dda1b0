import { hash } from 'node:crypto';
import { concatBytes, equalBytes, prefixEnd, startsWithBytes, utf8Encode } from '@flotilla/base';
import {
  type Db,
  type KeyRecord,
  PermissionDeniedError,
  type RangeOptions,
  type ReadOptions,
} from '@flotilla/client';
import { CANCELLED_RECEIPT } from '@flotilla/wire';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import { isReceipt, receiptsOf } from './receipts.ts';

/**
 * Summarizes the requests that can have written a prefix: those whose IDs start with it, and those whose IDs are directly under an
 * enclosing prefix, as `shop/7` is for `shop/account/`. A digest depends neither on the order of the receipts nor on the prefix.
 */

const SEPARATORS = utf8Encode('/:');
const CANCELLED = utf8Encode(CANCELLED_RECEIPT);
/** A scan starts again behind an unrelated prefix after this many of its receipts. */
const SKIP_AFTER = 1_000;

type Scan = (range: RangeOptions) => AsyncIterable<KeyRecord>;

/** A cancelled request has written nothing. */
export function isCancelled(value: Uint8Array): boolean {
  return equalBytes(value, CANCELLED);
}

/** Returns a prefix, and then each shorter one that ends with a separator. */
export function levelsOf(prefix: Uint8Array): Uint8Array[] {
  const levels = [prefix];
  for (let end = prefix.length - 1; end > 0; end--)
    if (SEPARATORS.includes(prefix[end - 1] as number)) levels.push(prefix.subarray(0, end));
  return levels;
}

export class ReceiptSummary {
  /** Whether the prefix has a receipt of its own, even a cancelled one. */
  hasOwn = false;
  readonly #levels: readonly Uint8Array[];
  readonly #sums: bigint[];

  constructor(prefix: Uint8Array) {
    this.#levels = isReceipt(prefix) ? [] : levelsOf(prefix);
    this.#sums = this.#levels.map(() => 0n);
  }

  /** The prefix of all keys that it needs, or undefined if the prefix names receipts itself. */
  get scope(): Uint8Array | undefined {
    const outermost = this.#levels.at(-1);
    return outermost && receiptsOf(outermost);
  }

  /** A digest for each of `levelsOf`. It is empty if no request was applied there, and omitted if also none further out. */
  get digests(): string[] {
    const used = this.#sums.slice(0, this.#sums.findLastIndex((sum) => sum !== 0n) + 1);
    return used.map((sum) => (sum === 0n ? '' : sum.toString(16)));
  }

  /** Accepts any record. For the receipt of an unrelated prefix, it returns where the receipts of that prefix are. */
  add(key: Uint8Array, value: Uint8Array): Uint8Array | undefined {
    if (!isReceipt(key)) return undefined;
    const id = key.subarray(RECEIPT_PREFIX.length);
    const at = this.#levels.findIndex((each) => startsWithBytes(id, each));
    const level = this.#levels[at];
    if (level === undefined) return undefined;
    const end = at === 0 ? -1 : id.indexOf(level.at(-1) as number, level.length);
    if (end !== -1) return key.subarray(0, RECEIPT_PREFIX.length + end + 1);
    this.hasOwn ||= at === 0;
    if (isCancelled(value)) return undefined;
    const digest = hash('sha256', concatBytes(id.subarray(level.length), Uint8Array.of(0), value), 'buffer');
    this.#sums[at] = BigInt.asUintN(64, (this.#sums[at] as bigint) + digest.readBigUInt64BE());
    return undefined;
  }

  /** Returns the largest part of `scope` that the user may read. */
  async readableScope(
    database: Db,
    read: ReadOptions & { signal: AbortSignal },
  ): Promise<Uint8Array | undefined> {
    for (const prefix of this.#levels.toReversed().flatMap((level) => receiptsOf(level) ?? [])) {
      try {
        await Array.fromAsync(database.scan({ prefix, limit: 1, ...read }));
        return prefix;
      } catch (error) {
        if (!(error instanceof PermissionDeniedError)) throw error;
      }
    }
    return undefined;
  }

  /** Adds the receipts within a scope. */
  async read(scope: Uint8Array | undefined, scan: Scan): Promise<void> {
    if (scope === undefined) return;
    let from = await this.#readSome(scan({ prefix: scope }));
    while (from !== undefined)
      from = await this.#readSome(scan({ from, to: prefixEnd(scope) as Uint8Array }));
  }

  /** Returns where to continue if it has stopped early. */
  async #readSome(records: AsyncIterable<KeyRecord>): Promise<Uint8Array | undefined> {
    let last: Uint8Array | undefined;
    let count = 0;
    for await (const { keyBytes, value } of records) {
      const unrelated = this.add(keyBytes, value);
      if (unrelated === undefined) continue;
      if (last === undefined || !equalBytes(unrelated, last)) [last, count] = [unrelated, 0];
      if (++count === SKIP_AFTER) return prefixEnd(unrelated);
    }
    return undefined;
  }
}
