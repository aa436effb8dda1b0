import { hash } from 'node:crypto';
import { concatBytes, equalBytes, startsWithBytes, utf8Encode } from '@flotilla/base';
import { type Db, type KeyRecord, PermissionDeniedError, type ReadOptions } from '@flotilla/client';
import { CANCELLED_RECEIPT } from '@flotilla/wire';
import { RECEIPT_PREFIX } from '@flotilla/wire/internal/placed-ranges';
import { isReceipt, receiptsOf } from './receipts.ts';

/** Summarizes the applied requests of a cluster. A digest does not depend on the order of the receipts, and is "0" for none. */

const CANCELLED = utf8Encode(CANCELLED_RECEIPT);

export interface RequestDigests {
  /** Of the IDs that start with the prefix. It stays the same if they are renamed. */
  readonly own: string;
  readonly all: string;
}

/** A cancelled request has written nothing. */
export function isCancelled(value: Uint8Array): boolean {
  return equalBytes(value, CANCELLED);
}

function digestOf(id: Uint8Array, value: Uint8Array): bigint {
  return hash('sha256', concatBytes(id, Uint8Array.of(0), value), 'buffer').readBigUInt64BE();
}

const textOf = (sum: bigint): string => BigInt.asUintN(64, sum).toString(16);

export class ReceiptSummary {
  /** Whether the prefix has a receipt of its own, even a cancelled one. */
  hasOwn = false;
  readonly #prefix: Uint8Array;
  readonly #sums = { own: 0n, all: 0n, others: 0n };

  constructor(prefix: Uint8Array) {
    this.#prefix = prefix;
  }

  get digests(): RequestDigests {
    return { own: textOf(this.#sums.own), all: textOf(this.#sums.all) };
  }

  /** The digest of the IDs that do not start with the prefix. */
  get others(): string {
    return textOf(this.#sums.others);
  }

  /** Accepts any record. */
  add(key: Uint8Array, value: Uint8Array): void {
    if (!isReceipt(key)) return;
    const id = key.subarray(RECEIPT_PREFIX.length);
    const isOwn = startsWithBytes(id, this.#prefix);
    this.hasOwn ||= isOwn;
    if (isCancelled(value)) return;
    const digest = digestOf(id, value);
    this.#sums.all += digest;
    if (isOwn) this.#sums.own += digestOf(id.subarray(this.#prefix.length), value);
    else this.#sums.others += digest;
  }

  /** Returns `RECEIPT_PREFIX` if the user may read all receipts, or else where those of the prefix are. */
  async readableScope(
    database: Db,
    read: ReadOptions & { signal: AbortSignal },
  ): Promise<Uint8Array | undefined> {
    try {
      await Array.fromAsync(database.scan({ prefix: RECEIPT_PREFIX, limit: 1, ...read }));
      return RECEIPT_PREFIX;
    } catch (error) {
      if (!(error instanceof PermissionDeniedError)) throw error;
      return receiptsOf(this.#prefix);
    }
  }

  /** Adds the receipts within a scope. */
  async read(
    prefix: Uint8Array | undefined,
    scan: (range: { prefix: Uint8Array }) => AsyncIterable<KeyRecord>,
  ): Promise<void> {
    if (prefix !== undefined)
      for await (const { keyBytes, value } of scan({ prefix })) this.add(keyBytes, value);
  }
}
