import { binaryText, compareBytes, keyAfter } from '@flotilla/base';
import { CheckKind, ReadLevel, type TransactionWrite } from '@flotilla/wire';
import { getMany, listOf } from '../calls/many-keys.ts';
import { iterate } from '../calls/ranges.ts';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { type KeyRange, type PlacedCheck, ScanCursor } from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import { checkOptions, typeName } from '../options/check.ts';
import { txPutRules, txScanRules } from '../options/rules.ts';
import type { WriteOptions } from '../options/write.ts';
import { type CallOptions, recordOf } from '../promise-operations.ts';
import { type Bytes, KeyRecord, textOf, valueBytes, wholeNumber } from '../values.ts';
import { contains, type Known, ReadSet, type ScanLog } from './read-set.ts';
import type { Check, Tx, TxRange } from './types.ts';

const CONDITIONS = ['version', 'createVersion', 'value'];

/** The caller may reuse its bytes before the commit. A `Buffer`'s own `slice` would not copy. */
function copyOf(bytes: Uint8Array, given: Bytes): Uint8Array {
  return bytes === given ? new Uint8Array(bytes) : bytes;
}

/** One run of a transaction: it performs the reads and collects the checks and writes. */
export class TransactionBuffer implements Tx {
  readonly reads: ReadSet = new ReadSet();
  /** The caller's own checks. */
  readonly explicit: PlacedCheck[] = [];
  readonly writes: Map<string, TransactionWrite> = new Map();
  isOpen = true;
  readonly #scope: Scope;
  /** Returns the signal and the timeout for the next read. */
  readonly #callOptions: () => CallOptions;

  constructor(scope: Scope, callOptions: () => CallOptions) {
    this.#scope = scope;
    this.#callOptions = callOptions;
  }

  async get(key: Bytes): Promise<KeyRecord | undefined> {
    const stored = this.#stored(key);
    const known = this.#find(stored);
    return known === undefined
      ? this.reads.addGet(stored, await get(this.#scope, key, this.#callOptions()))
      : known.record;
  }

  async getMany(keys: readonly Bytes[]): Promise<(KeyRecord | undefined)[]> {
    const wanted = listOf('getMany', keys).map((name) => {
      const key = this.#stored(name);
      return { name, key, known: this.#find(key) };
    });
    const names = wanted.filter(({ known }) => known === undefined).map(({ name }) => name);
    const records = await getMany(this.#scope, names, this.#callOptions());
    let next = 0;
    return wanted.map(({ key, known }) =>
      known === undefined ? this.reads.addGet(key, records[next++]) : known.record,
    );
  }

  async *scan(options: TxRange = {}): AsyncGenerator<KeyRecord, void, undefined> {
    this.#checkOpen();
    checkOptions('a scan in a transaction', options, txScanRules);
    const range = this.#scope.keys.range(options);
    const reverse = options.reverse === true;
    let left =
      options.limit === undefined ? Number.POSITIVE_INFINITY : wholeNumber(options.limit, 'limit', 0);
    if (left === 0) return;
    const log = this.reads.beginScan();
    for await (const { key, record } of this.#merge(range, reverse, left, log)) {
      log.consumed = reverse ? { from: key, to: range.to } : { from: range.from, to: keyAfter(key) };
      const visible = (this.#written(key) ?? { record }).record;
      if (visible === undefined) continue;
      yield visible;
      this.#checkOpen();
      if (--left === 0) return;
    }
    log.consumed = range;
  }

  put(key: Bytes, value: Bytes, options: Pick<WriteOptions, 'ttl' | 'keepTtl'> = {}): void {
    const stored = this.#stored(key);
    checkOptions('a put in a transaction', options, txPutRules);
    const given = options.ttl === undefined ? 0 : wholeNumber(options.ttl, 'ttl', 1);
    if (options.keepTtl === true && given > 0)
      throw new InvalidArgumentError('give either ttl or keepTtl, not both');
    const ttl = options.keepTtl === true ? this.#keptTtl(stored) : given;
    this.writes.set(binaryText(stored), { key: stored, value: copyOf(valueBytes(value), value), ttl });
  }

  delete(key: Bytes): void {
    const stored = this.#stored(key);
    this.writes.set(binaryText(stored), { key: stored, value: undefined, ttl: 0 });
  }

  check(check: Check): void {
    const names = typeName(check) === 'an object' ? Object.keys(check).filter((name) => name !== 'key') : [];
    if (names.length !== 1 || !CONDITIONS.includes(names[0] as string)) {
      throw new InvalidArgumentError(
        'a check needs a key and exactly one of version, createVersion and value; version: 0 means absent',
      );
    }
    const key = this.#stored(check.key);
    if ('value' in check)
      this.explicit.push({
        kind: CheckKind.value,
        key,
        value: copyOf(valueBytes(check.value, 'an expected value'), check.value),
      });
    else if ('version' in check)
      this.explicit.push({ kind: CheckKind.version, key, version: wholeNumber(check.version, 'version', 0) });
    else
      this.explicit.push({
        kind: CheckKind.createVersion,
        key,
        version: wholeNumber(check.createVersion, 'createVersion', 0),
      });
  }

  /** Yields the stored records of a range merged with the keys that are already known, whose first result stands. */
  async *#merge(range: KeyRange, reverse: boolean, limit: number, log: ScanLog): AsyncGenerator<Known> {
    const { core, keys } = this.#scope;
    const order = (left: Uint8Array, right: Uint8Array): number =>
      reverse ? compareBytes(right, left) : compareBytes(left, right);
    const own = [...this.writes.values()]
      .filter(({ key }) => contains(range, key))
      .map(({ key }) => ({ key, record: undefined }));
    const byName = new Map(
      [...own, ...this.reads.within(range)].map((known) => [binaryText(known.key), known]),
    );
    const pending = [...byName.values()].sort((left, right) => order(right.key, left.key));
    const options = this.#callOptions();
    // The cursor has no limit: the body may delete records ahead of it, and its end must prove that the range has ended.
    const choice = {
      level: ReadLevel.linearizable,
      maxAgeMs: 0,
      reverse,
      limit: Number.POSITIVE_INFINITY,
      expected: limit + pending.length,
      timeoutMs: options.timeout,
    };
    const open = (): ScanCursor =>
      new ScanCursor(core, range, { ...choice, onPage: (page) => log.pages.push(page) });
    for await (const found of iterate(open, options, (record) => record)) {
      const key = found.key.slice();
      for (
        let next = pending.at(-1);
        next !== undefined && order(next.key, key) <= 0;
        next = pending.at(-1)
      ) {
        pending.pop();
        if (order(next.key, key) < 0) yield next;
      }
      yield {
        key,
        record: this.reads.addScanned(key, recordOf(keys.visible(key).slice(), undefined, found)),
      };
    }
    yield* pending.reverse();
  }

  /** The check of the read proves that the stored record had not expired when the transaction was validated. */
  #keptTtl(key: Uint8Array): TransactionWrite['ttl'] {
    const known = this.#find(key);
    if (known === undefined)
      throw new InvalidArgumentError('keepTtl needs a key that the transaction has read: call get() first');
    return this.writes.get(binaryText(key))?.ttl ?? (known.record === undefined ? 0 : 'keep');
  }

  #find(key: Uint8Array): Known | undefined {
    return this.#written(key) ?? this.reads.find(key);
  }

  #written(key: Uint8Array): Known | undefined {
    const write = this.writes.size === 0 ? undefined : this.writes.get(binaryText(key));
    if (write?.value === undefined) return write && { key, record: undefined };
    const name = this.#scope.keys.visible(key).slice();
    return { key, record: new KeyRecord(textOf(name), name, write.value.slice(), 0, 0) };
  }

  #stored(key: Bytes): Uint8Array {
    this.#checkOpen();
    return copyOf(this.#scope.keys.stored(key), key);
  }

  #checkOpen(): void {
    if (!this.isOpen)
      throw new InvalidArgumentError(
        'the transaction has ended: await every call inside it, or start a new one',
      );
  }
}
