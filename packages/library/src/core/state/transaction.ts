import {
  compareBytes,
  concatBytes,
  must,
  prefixEnd,
  UsageError,
  utf8Decode,
  utf8Encode,
  type Writer,
} from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import type { ScanRange } from '../../api.ts';
import type { Versions } from '../formats.ts';

interface Row {
  readonly key: string;
  readonly stored: Uint8Array;
  readonly value: Uint8Array;
}

/** Keeps the cost of a scan independent of the number of earlier writes in its command. */
interface WriteIndex {
  /** The buffered values, in the order of their stored keys. */
  readonly rows: Row[];
  /** The keys that were written since `rows` was updated. */
  readonly changed: string[];
  /** For the direction and first bound of a scan: up to where all stored keys are overwritten or deleted. */
  readonly skips: Map<string, Uint8Array>;
}

/**
 * A stack overflow inside the store would count as its fault, and stop every replica. A command that keeps reading
 * therefore checks for 128 KiB of free stack, by passing these arguments, and a runaway recursion fails in that check.
 */
const STACK_PROBE: readonly number[] = new Array(16_384).fill(0);
const READS_PER_PROBE = 32;

/** The access of one command or query to the application's keys. Writes are buffered until `commit`. */
export class Transaction {
  /** Those that the cluster uses. */
  readonly versions: Versions;
  readonly #store: StateStore;
  readonly #prefix: Uint8Array;
  /** Undefined stands for a deletion. */
  readonly #writes = new Map<string, Uint8Array | undefined>();
  /** The hashes that represent written values in the digest. */
  #hashes: Map<string, number> | undefined;
  /** Created by the first scan that follows a write. */
  #index: WriteIndex | undefined;
  #fault: { readonly cause: unknown } | undefined;
  #isOpen = true;
  #reads = 0;

  constructor(store: StateStore, prefix: Uint8Array, versions: Versions) {
    this.versions = versions;
    this.#store = store;
    this.#prefix = prefix;
  }

  /** The result is valid until the next call. */
  get(key: string): Uint8Array | undefined {
    this.#checkOpen();
    if (this.#writes.has(key)) return this.#writes.get(key);
    return this.#read(() => this.#store.get(this.#storedKey(key)));
  }

  /** Deletes the key if the value is undefined. If a hash is given, the digest covers that instead of the bytes. */
  set(key: string, value: Uint8Array | undefined, hash?: number): void {
    this.#checkOpen();
    this.#writes.set(key, value);
    this.#index?.changed.push(key);
    if (hash === undefined) this.#hashes?.delete(key);
    else this.#hashes = (this.#hashes ?? new Map<string, number>()).set(key, hash);
  }

  scan(range: ScanRange): readonly Pick<Row, 'key' | 'value'>[] {
    this.#checkOpen();
    const { reverse = false, limit = Number.POSITIVE_INFINITY } = range;
    const { from, to } = this.#boundsOf(range);
    if (limit === 0 || compareBytes(from, to) >= 0) return [];
    if (this.#writes.size === 0) return this.#scanStore(from, to, reverse, limit).rows;
    const { rows: written, skips } = this.#updatedIndex();
    const origin = reverse ? `<${to.toHex()}` : from.toHex();
    const { rows, skipped } = reverse
      ? this.#scanStore(from, skips.get(origin) ?? to, reverse, limit)
      : this.#scanStore(skips.get(origin) ?? from, to, reverse, limit);
    if (skipped !== undefined) skips.set(origin, this.#storedKey(skipped));
    const [first, end] = [positionOf(written, from), positionOf(written, to)];
    const count = Math.min(limit, end - first);
    const direction = reverse ? -1 : 1;
    return rows
      .concat(reverse ? written.slice(end - count, end) : written.slice(first, first + count))
      .sort((left, right) => direction * compareBytes(left.stored, right.stored))
      .slice(0, limit);
  }

  /**
   * Ends the application's access. Throws the error of a failed read, even if the application has caught it: other
   * replicas did not get that error, so it must not decide the outcome of a command.
   */
  close(): void {
    this.#isOpen = false;
    if (this.#fault !== undefined) throw this.#fault.cause;
  }

  /** Stores the writes, and describes them in `digest` independently of their order. */
  commit(digest: Writer): void {
    for (const key of [...this.#writes.keys()].sort()) {
      const stored = this.#storedKey(key);
      const value = this.#writes.get(key);
      digest.bytes16(stored.subarray(this.#prefix.length));
      digest.bool(value !== undefined);
      if (value === undefined) {
        this.#store.delete(stored);
      } else {
        describeValue(digest, value, this.#hashes?.get(key));
        this.#store.put(stored, value);
      }
    }
  }

  /** Omits the keys that were written. `skipped` is the last of them before the first row. */
  #scanStore(
    from: Uint8Array,
    to: Uint8Array,
    reverse: boolean,
    limit: number,
  ): { rows: Row[]; skipped: string | undefined } {
    const rows: Row[] = [];
    let skipped: string | undefined;
    const visit = (stored: Uint8Array, value: Uint8Array): boolean => {
      const key = utf8Decode(stored.subarray(this.#prefix.length));
      if (!this.#writes.has(key))
        rows.push({ key, stored: new Uint8Array(stored), value: new Uint8Array(value) });
      else if (rows.length === 0) skipped = key;
      return rows.length < limit;
    };
    if (compareBytes(from, to) < 0) this.#read(() => this.#store.scan(from, to, visit, { reverse }));
    return { rows, skipped };
  }

  #updatedIndex(): WriteIndex {
    this.#index ??= { rows: [], changed: [...this.#writes.keys()], skips: new Map() };
    const { rows, changed } = this.#index;
    // In this order, a bulk of new keys moves few rows.
    for (const key of changed.splice(0).sort()) {
      const stored = this.#storedKey(key);
      const value = this.#writes.get(key);
      const at = positionOf(rows, stored);
      rows.splice(
        at,
        rows[at]?.key === key ? 1 : 0,
        ...(value === undefined ? [] : [{ key, stored, value }]),
      );
    }
    return this.#index;
  }

  #boundsOf({ prefix = '', start = '', end }: ScanRange): { from: Uint8Array; to: Uint8Array } {
    let from = this.#storedKey(prefix);
    let to = must(prefixEnd(from), 'the prefix of a state has an end');
    if (compareBytes(this.#storedKey(start), from) > 0) from = this.#storedKey(start);
    if (end !== undefined && compareBytes(this.#storedKey(end), to) < 0) to = this.#storedKey(end);
    return { from, to };
  }

  #storedKey(key: string): Uint8Array {
    return concatBytes(this.#prefix, utf8Encode(key));
  }

  #read<T>(read: () => T): T {
    if (++this.#reads % READS_PER_PROBE === 0) Reflect.apply(Boolean, undefined, STACK_PROBE);
    try {
      return read();
    } catch (cause) {
      this.#fault ??= { cause };
      throw cause;
    }
  }

  #checkOpen(): void {
    if (this.#isOpen) return;
    throw new UsageError('the state was used after its function had returned: use it only synchronously');
  }
}

function describeValue(digest: Writer, value: Uint8Array, hash: number | undefined): void {
  if (hash === undefined) {
    digest.bytes32(value);
  } else {
    digest.u32(value.length);
    digest.u32(hash);
  }
}

/** The number of rows before the key. */
function positionOf(rows: readonly Row[], stored: Uint8Array): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes((rows[middle] as Row).stored, stored) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
