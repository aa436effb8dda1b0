import { quote } from '@flotilla/base';
import type { Db } from '../db.ts';
import type { Bytes, KeyRecord } from '../values.ts';
import { warnOnce } from '../warnings.ts';
import { Collector } from './collector.ts';
import { adapterError, limitError } from './errors.ts';
import {
  adapterPrefixOf,
  EXPIRY_MARGIN_MS,
  PART_BYTES,
  referenceIn,
  VALUE_BYTES_MAX,
} from './part-layout.ts';
import { Parts, writeOf } from './parts.ts';
import { type Change, type Key, lastOfEachKey, mapInSteps, type StoredRange } from './shared.ts';

const KEY_BYTES_MAX = 1_024;
const TRANSACTION_BYTES_MAX = 2 * PART_BYTES;
/** What a transaction, each of its writes, and at most a reference or the check of a lease, add to its size. */
const OVERHEAD_BYTES = { transaction: 6, write: 16, upload: 1_200 };
/** In a batch that exceeds a transaction, larger values are stored in parts. */
const BATCH_VALUE_BYTES_MAX = 16_384;
const READ_ATTEMPTS_MAX = 10;

/** How an adapter represents its entries as records. */
export interface Encoding<V> {
  /** Whether a value that 0.6.0 stored can have the form of a reference. */
  readonly isBinary: boolean;
  key(key: Key, bytesMax: number): Key;
  change(change: Change<V>, keyBytesMax: number): Change<Bytes>;
  value(storedKey: Uint8Array, stored: Uint8Array): V;
}

/** A quick test that a value is valid, and is stored as it is. A UTF-16 code unit takes at most three bytes. */
export function isSmall(value: Bytes | undefined, bytesMax: number = PART_BYTES): boolean {
  if (typeof value === 'string') return 3 * value.length <= bytesMax && value.isWellFormed();
  return value === undefined || (value.length <= bytesMax && referenceIn(value) === undefined);
}

function replacedTooOften(): Error {
  const message =
    'a large value was replaced 10 times while it was being read: retry, or write it less often';
  return limitError('FLOTILLA_VALUE_REPLACED', 'backoff', message);
}

/** Reads and writes the entries under one prefix, whatever their size. It does not order concurrent calls. */
export class Records<V> {
  readonly db: Db;
  readonly parts: Parts;
  readonly collector: Collector;
  /** A scan has met reserved keys. Later scans avoid them, at the cost of another request. */
  hasParts = false;
  readonly #encoding: Encoding<V>;
  readonly #keyBytesMax: number;

  constructor(client: Db, prefix: string, encoding: Encoding<V>) {
    const db = client.waitingForTransfers();
    this.db = db;
    this.parts = new Parts(db, prefix);
    this.collector = new Collector(db, this.parts);
    this.#encoding = encoding;
    this.#keyBytesMax = KEY_BYTES_MAX - db.namespaceBytes();
  }

  get(key: Key): Promise<V | undefined> {
    return this.db.get(this.#stored(key)).then(this.#valueOf);
  }

  async getMany(keys: readonly Key[], isAtomic: boolean): Promise<(V | undefined)[]> {
    const stored = keys.map((key) => this.#stored(key));
    if (isAtomic) return this.#getAtOneInstant(stored);
    const values: (V | undefined)[] = [];
    for (const record of await this.db.readingEachKey().getMany(stored)) {
      const value = this.#valueOf(record);
      values.push(value instanceof Promise ? await value : value);
    }
    return values;
  }

  has(key: Key): Promise<boolean> {
    return this.db.exists(this.#stored(key));
  }

  /** Returns false if it was the delete of an absent key. */
  write(change: Change<V>): Promise<boolean> {
    return this.#write(this.#encoded(change));
  }

  /** Returns the result of each write. It uploads one large value at a time. */
  writeEach(changes: readonly Change<V>[]): Promise<boolean[]> {
    let upload = Promise.resolve(true);
    return mapInSteps(changes, (change) => {
      const encoded = this.#encoded(change);
      if (!this.#needsParts(encoded)) return this.#write(encoded);
      upload = upload.then(() => this.#write(encoded));
      return upload;
    });
  }

  /** Writes changes without a TTL. Only the last change of each key counts. */
  async batch(changes: readonly Change<V>[], isAtomic: boolean): Promise<void> {
    const encoded = changes.map((change) => this.#encoded(change));
    try {
      await (isAtomic ? this.#commit(encoded) : this.#writeInBulk(lastOfEachKey(encoded)));
    } finally {
      this.collector.afterWrite();
    }
  }

  /** Leaves the parts to the collector, because another process may be about to commit a reference to them. */
  async clear(range: StoredRange): Promise<void> {
    try {
      for (const section of this.withoutParts(range)) await this.db.deleteWholeRange(section);
    } finally {
      this.collector.afterWrite();
    }
  }

  /** Returns the sections of a range before and after the reserved keys. */
  withoutParts({ from, to }: StoredRange): StoredRange[] {
    const reserved = this.parts.range;
    if (reserved.from.length > this.#keyBytesMax) return [{ from, to }];
    return [
      { from, to: to.compare(reserved.from) < 0 ? to : reserved.from },
      { from: from.compare(reserved.to) > 0 ? from : reserved.to, to },
    ].filter((section) => section.from.compare(section.to) < 0);
  }

  /** Returns the whole value of a record that may hold a reference. It can be a later value of its key. */
  async resolve(first: KeyRecord): Promise<Uint8Array | undefined> {
    for (let attempt = 0; attempt < READ_ATTEMPTS_MAX; attempt++) {
      const record = attempt === 0 ? first : await this.db.get(first.keyBytes);
      const value = record && (await this.#wholeValue(record));
      if (value !== 'replaced') return value;
    }
    throw replacedTooOften();
  }

  /** Parts never change, so they belong to the instant of their reference. If some are gone, all keys are read again. */
  async #getAtOneInstant(stored: readonly Key[]): Promise<(V | undefined)[]> {
    for (let attempt = 0; attempt < READ_ATTEMPTS_MAX; attempt++) {
      const values: (V | undefined)[] = [];
      for (const record of await this.db.getMany(stored)) {
        const value = record && referenceIn(record.value) ? await this.#wholeValue(record) : record?.value;
        if (value === 'replaced') break;
        values.push(record && value && this.#encoding.value(record.keyBytes, value));
      }
      if (values.length === stored.length) return values;
    }
    throw replacedTooOften();
  }

  /** Returns `replaced` if the key has changed and the parts of this version are gone. */
  async #wholeValue(record: KeyRecord): Promise<Uint8Array | undefined | 'replaced'> {
    const reference = referenceIn(record.value);
    if (reference === undefined) return record.value;
    const isOwner = adapterPrefixOf(record.keyBytes, reference) !== undefined;
    const value = isOwner ? await this.parts.read(reference) : undefined;
    if (value !== undefined) return value;
    if ((await this.db.get(record.keyBytes))?.version !== record.version) return 'replaced';

    // The key has not changed, so no collection has deleted the parts.
    if (((await this.db.ttl(record.keyBytes)) ?? 0) <= EXPIRY_MARGIN_MS) return undefined;
    const code = 'FLOTILLA_MISSING_PARTS';
    const message = `${quote(record.key)} refers to parts that are missing: finish a restore or load of the adapter's whole prefix, or write the key again`;
    warnOnce(code, message);
    if (!isOwner && this.#encoding.isBinary) return record.value;
    throw adapterError(code, 'never', message);
  }

  readonly #valueOf = (record: KeyRecord | undefined): V | undefined | Promise<V | undefined> => {
    if (record === undefined) return undefined;
    if (referenceIn(record.value) === undefined) return this.#encoding.value(record.keyBytes, record.value);
    return this.resolve(record).then((value) => value && this.#encoding.value(record.keyBytes, value));
  };

  async #write(change: Change<Bytes>): Promise<boolean> {
    const { key, value, ttl } = change;
    try {
      if (value === undefined) return (await this.db.delete(key)).version !== 0;
      if (this.#needsParts(change)) await this.#upload([change], []);
      else await this.db.put(key, value, ttl === undefined ? undefined : { ttl });
      return true;
    } finally {
      this.collector.afterWrite();
    }
  }

  #commit(changes: readonly Change<Bytes>[]): Promise<void> {
    if (changes.every(({ value }) => isSmall(value, BATCH_VALUE_BYTES_MAX)))
      return this.db.atomic({ writes: changes.map(writeOf) });
    const last = lastOfEachKey(changes);
    const bytes = last.reduce((sum, change) => sum + this.#sizeOf(change), OVERHEAD_BYTES.transaction);
    const bytesMax = bytes > TRANSACTION_BYTES_MAX ? BATCH_VALUE_BYTES_MAX : PART_BYTES;
    const large = last.filter((change) => this.#needsParts(change, bytesMax));
    const others = last.filter((change) => !this.#needsParts(change, bytesMax));
    return large.length > 0 ? this.#upload(large, others) : this.db.atomic({ writes: others.map(writeOf) });
  }

  #sizeOf(change: Change<Bytes>): number {
    const keyBytes = KEY_BYTES_MAX - this.#keyBytesMax + Buffer.byteLength(change.key);
    const valueBytes = this.#needsParts(change)
      ? OVERHEAD_BYTES.upload
      : Buffer.byteLength(change.value ?? '');
    return OVERHEAD_BYTES.write + keyBytes + valueBytes;
  }

  async #writeInBulk(changes: readonly Change<Bytes>[]): Promise<void> {
    const puts = changes.filter((change) => change.value !== undefined && !this.#needsParts(change));
    await this.db.putMany(puts.map(({ key, value }) => [key, value as Bytes]));
    for (const change of changes) if (this.#needsParts(change)) await this.#upload([change], []);
    await this.db.deleteMany(changes.filter(({ value }) => value === undefined).map(({ key }) => key));
  }

  async #upload(large: readonly Change<Bytes>[], others: readonly Change<Bytes>[]): Promise<void> {
    await this.parts.commit(large, others);
    await this.collector.afterUpload();
  }

  /** False for an invalid key or value, which the client then refuses with its own class of error. */
  #needsParts({ key, value }: Change<Bytes>, bytesMax = PART_BYTES): boolean {
    if (value === undefined || isSmall(value, bytesMax)) return false;
    const bytes = Buffer.byteLength(value);
    if (bytes > VALUE_BYTES_MAX || Buffer.byteLength(key) > this.#keyBytesMax) return false;
    return typeof value !== 'string' || (bytes > bytesMax && value.isWellFormed());
  }

  #stored(key: Key): Key {
    return this.#encoding.key(key, this.#keyBytesMax);
  }

  #encoded(change: Change<V>): Change<Bytes> {
    return this.#encoding.change(change, this.#keyBytesMax);
  }
}
