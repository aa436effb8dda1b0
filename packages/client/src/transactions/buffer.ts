import { binaryText, compareBytes, keyAfter } from '@flotilla/base';
import {
  CheckKind,
  foldWrites,
  hasUpdates,
  type IncrementResults,
  ReadLevel,
  type TransactionWrite,
} from '@flotilla/wire';
import { markCheck } from '@flotilla/wire/internal/absence-marks';
import { iterate } from '../calls/iterate.ts';
import { getMany, listOf, peekMany } from '../calls/many-keys.ts';
import { asScan, type Scan } from '../calls/scan.ts';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import { type Contender, type KeyRange, type PlacedCheck, ScanCursor } from '../core/index.ts';
import { InvalidArgumentError } from '../errors.ts';
import type { KeySpace } from '../key-space.ts';
import { checkNoOptions, checkOptions, limitArguments, typeName } from '../options/check.ts';
import {
  boundedIncrementOf,
  type IncrementBounds,
  initialTtlOf,
  type UpdateOptions,
} from '../options/update.ts';
import { printable } from '../printable.ts';
import { type CallOptions, recordOf } from '../promise-operations.ts';
import { updateError } from '../update-errors.ts';
import {
  type Bytes,
  type ColdRecord,
  type KeyInfo,
  KeyRecord,
  textOf,
  valueBytes,
  wholeNumber,
} from '../values.ts';
import { waitOf } from './contention.ts';
import { leaseKeyOf } from './lease-check.ts';
import { Usage } from './limits.ts';
import {
  txAppendRules,
  txDeleteAdvice,
  txIncrementRules,
  txKeysRules,
  txPutRules,
  txScanRules,
} from './option-rules.ts';
import { PartialCopies } from './partial-copies.ts';
import { contains, type Known, ReadSet, type ScanLog } from './read-set.ts';
import type { Check, Tx, TxPutOptions, TxRange } from './types.ts';

const CONDITIONS = ['version', 'createVersion', 'value'];

/**
 * Copies bytes that belong to the caller. The caller may reuse its bytes before the commit. A `Buffer`'s own `slice`
 * would not copy.
 */
function copyOf(bytes: Uint8Array, given: Bytes): Uint8Array {
  return bytes === given ? new Uint8Array(bytes) : bytes;
}

function isCold(record: KeyRecord | ColdRecord | undefined): record is ColdRecord {
  return record !== undefined && record.value === undefined;
}

/** What a deferred step can do in its transaction. */
export interface LateTx {
  getMany(keys: readonly Bytes[]): Promise<(KeyRecord | undefined)[]>;
  put(key: Bytes, value: Bytes): void;
  delete(key: Bytes): void;
}

/** One run of a transaction: it performs the reads and collects the checks and writes. */
export class TransactionBuffer implements Tx {
  readonly reads: ReadSet = new ReadSet();
  readonly usage: Usage = new Usage();
  /** The caller's own checks. */
  readonly explicit: PlacedCheck[] = [];
  /** Asynchronous validations of written values, which must succeed before the commit. */
  readonly validations: Promise<unknown>[] = [];
  /** Set if the commit returns results. It has the increments in the caller's order, and the commit fills in their values. */
  results: IncrementResults | undefined;
  partialCopies: PartialCopies | undefined;
  isOpen = true;
  /** By key, in order. A key has several only if one is an increment or an append. */
  readonly #writes = new Map<string, TransactionWrite[]>();
  /** By key, the last deferred step. */
  #deferred: Map<string, Promise<unknown>> | undefined;
  readonly #scope: Scope;
  /** Returns the signal and the timeout for the next read. */
  readonly #callOptions: () => CallOptions;
  /** The transaction's state across runs. Only a transaction that can run again queues before its reads. */
  readonly #contender: Contender | undefined;

  constructor(scope: Scope, callOptions: () => CallOptions, contender?: Contender) {
    this.#contender = contender;
    this.#scope = scope;
    this.#callOptions = callOptions;
  }

  get writes(): TransactionWrite[] {
    const all: TransactionWrite[] = [];
    for (const ofKey of this.#writes.values()) for (const write of ofKey) all.push(write);
    return all;
  }

  /** Returns the space that maps the keys of `scope` to those of this transaction, if it can reach them. */
  locate({ core, keys }: Scope): KeySpace | undefined {
    return core === this.#scope.core ? keys.within(this.#scope.keys) : undefined;
  }

  require(validation: Promise<unknown>): void {
    // The transaction may end without a commit.
    validation.catch(() => {});
    this.validations.push(validation);
  }

  /**
   * Runs a step that reads and writes, also after the body has returned. The commit waits for it. Steps with the same `key` run
   * one after another. `space`, from `locate`, maps `key` and the keys of the step to those of the transaction.
   */
  defer<R>(space: KeySpace, key: Bytes, step: (tx: LateTx, options: CallOptions) => Promise<R>): Promise<R> {
    const name = binaryText(this.#stored(space.stored(key)));
    const options = this.#callOptions();
    const stored = (inner: Bytes): Uint8Array => this.#scope.keys.stored(space.stored(inner));
    const tx: LateTx = {
      getMany: async (keys) => {
        const records = await this.#getMany(
          keys.map((inner) => ({ name: space.stored(inner), key: stored(inner) })),
        );
        return records.map((record) => {
          if (record === undefined) return undefined;
          const inner = space.visible(record.keyBytes);
          return new KeyRecord(textOf(inner), inner, record.value, record.version, record.createVersion);
        });
      },
      put: (inner, value) => this.#write({ key: stored(inner), value: valueBytes(value), ttl: 0 }),
      delete: (inner) => this.#write({ key: stored(inner), value: undefined, ttl: 0 }),
    };
    this.#deferred ??= new Map();
    const done = this.#deferred.get(name)?.then(() => step(tx, options)) ?? step(tx, options);
    this.#deferred.set(name, done);
    this.require(done);
    return done;
  }

  async get(key: Bytes): Promise<KeyRecord | undefined> {
    const stored = this.#stored(key);
    const known = this.#find(stored);
    if (known !== undefined) return known.record;
    this.usage.addRead(stored);
    const writes = this.#writesOf(stored);
    if (this.#contender?.tickets.wantHot([stored])) await this.#awaitTickets(this.#contender);
    const record = this.reads.addGet(stored, await get(this.#scope, key, this.#callOptions()));
    return this.#view(stored, record, writes);
  }

  /** Whether a read has returned a stored record for the key. */
  hasRead(key: Bytes): boolean {
    return this.reads.find(this.#stored(key))?.record !== undefined;
  }

  /** Returns what `get` would for a key that it has returned before. */
  currentOf(key: Bytes): KeyRecord | undefined {
    return this.#find(this.#stored(key))?.record;
  }

  async getMany(keys: readonly Bytes[]): Promise<(KeyRecord | undefined)[]> {
    return await this.#getMany(listOf('getMany', keys).map((name) => ({ name, key: this.#stored(name) })));
  }

  async #getMany(keys: readonly { name: Bytes; key: Uint8Array }[]): Promise<(KeyRecord | undefined)[]> {
    const wanted = keys.map(({ name, key }) => ({
      name,
      key,
      known: this.#find(key),
      writes: this.#writesOf(key),
    }));
    const missing = wanted.filter(({ known }) => known === undefined);
    for (const { key } of missing) this.usage.addRead(key);
    // A deferred step can outlast its transaction, which would then never release the tickets.
    if (this.isOpen && this.#contender?.tickets.wantHot(missing.map(({ key }) => key)))
      await this.#awaitTickets(this.#contender);
    const names = missing.map(({ name }) => name);
    const records = await getMany(this.#scope, names, this.#callOptions());
    let next = 0;
    return wanted.map(({ key, known, writes }) =>
      known === undefined ? this.#view(key, this.reads.addGet(key, records[next++]), writes) : known.record,
    );
  }

  async peekMany(keys: readonly Bytes[]): Promise<(KeyRecord | ColdRecord | undefined)[]> {
    const wanted = listOf('peekMany', keys).map((name) => {
      const key = this.#stored(name);
      const known = this.#find(key);
      const cold = known === undefined ? this.reads.findCold(key) : undefined;
      return { name, key, known, cold, writes: this.#writesOf(key) };
    });
    const missing = wanted.filter(({ known, cold }) => known === undefined && cold === undefined);
    for (const { key } of missing) this.usage.addRead(key);
    if (this.#contender?.tickets.wantHot(missing.map(({ key }) => key)))
      await this.#awaitTickets(this.#contender);
    const names = missing.map(({ name }) => name);
    const records = await peekMany(this.#scope, names, this.#callOptions());
    const results: (KeyRecord | ColdRecord | undefined)[] = [];
    let next = 0;
    for (const { name, key, known, cold, writes } of wanted) {
      if (known !== undefined) {
        results.push(known.record);
        continue;
      }
      let record = cold ?? records[next++];
      if (isCold(record) && writes.length > 0) record = await get(this.#scope, name, this.#callOptions());
      results.push(
        isCold(record)
          ? this.reads.addCold(key, record)
          : this.#view(key, this.reads.addGet(key, record), writes),
      );
    }
    return results;
  }

  scan(options: TxRange = {}): Scan<KeyRecord> {
    return asScan(this.scanOf(this.#scope.keys, options));
  }

  /** Scans a range of `keys`, which lie within those of the transaction. The records have the transaction's keys. */
  async *scanOf(keys: KeySpace, options: TxRange): AsyncGenerator<KeyRecord, void, undefined> {
    this.#checkOpen();
    checkOptions('a scan in a transaction', options, txScanRules);
    yield* this.#scan(keys.range(options), options, false);
  }

  keys(options: TxRange & { readonly after?: Bytes } = {}): Scan<KeyInfo> {
    return asScan(this.#scanKeys(options));
  }

  async *#scanKeys(options: TxRange & { readonly after?: Bytes }): AsyncGenerator<KeyInfo, void, undefined> {
    this.#checkOpen();
    checkOptions('a scan in a transaction', options, txKeysRules);
    const { keys } = this.#scope;
    const whole = keys.range(options);
    const range =
      options.after === undefined ? whole : keys.after(whole, options.after, options.reverse === true);
    for await (const { key, keyBytes, version, createVersion } of this.#scan(range, options, true))
      yield printable({ key, keyBytes, version, createVersion });
  }

  /** Scans a range as the transaction sees it. With `keysOnly`, the values of the records are meaningless. */
  async *#scan(
    range: KeyRange,
    options: TxRange,
    keysOnly: boolean,
  ): AsyncGenerator<KeyRecord, void, undefined> {
    const reverse = options.reverse === true;
    let left =
      options.limit === undefined ? Number.POSITIVE_INFINITY : wholeNumber(options.limit, 'limit', 0);
    if (left === 0) return;
    const start = range.from.slice();
    if (this.#contender?.tickets.wantHot([start])) await this.#awaitTickets(this.#contender);
    const log = this.reads.beginScan(start, keysOnly);
    for await (const { key, record } of this.#merge(range, reverse, left, log)) {
      log.consumed = reverse ? { from: key, to: range.to } : { from: range.from, to: keyAfter(key) };
      const writes = this.#writesOf(key);
      // An update leaves the key present, as a put does, but a put needs no stored value.
      const visible = this.#view(key, record, keysOnly ? writes.map(({ update: _, ...put }) => put) : writes);
      if (visible === undefined) continue;
      yield visible;
      this.#checkOpen();
      if (--left === 0) return;
    }
    log.consumed = range;
  }

  put(key: Bytes, value: Bytes, options: TxPutOptions = {}): void {
    const stored = this.#stored(key);
    checkOptions('a put in a transaction', options, txPutRules);
    const given = options.ttl === undefined ? 0 : wholeNumber(options.ttl, 'ttl', 1);
    if (options.keepTtl === true && given > 0)
      throw new InvalidArgumentError('give either ttl or keepTtl, not both');
    const ttl = options.keepTtl === true ? this.#keptTtl(stored) : given;
    const write = { key: stored, value: copyOf(valueBytes(value), value), ttl };
    const alignTo = this.#alignment(stored, options);
    this.#write(alignTo === undefined || ttl === 'keep' ? write : { ...write, alignTo });
  }

  /** Notes that the last put of `key` has only a part of the record whose stored key is `source`. */
  notePartial(key: Bytes, source: string): void {
    this.partialCopies ??= new PartialCopies();
    this.partialCopies.add(this.#writesOf(this.#stored(key)).at(-1) as TransactionWrite, source);
  }

  delete(key: Bytes, options?: unknown): void {
    checkNoOptions('a delete in a transaction', options, txDeleteAdvice);
    this.#write({ key: this.#stored(key), value: undefined, ttl: 0 });
  }

  increment(key: Bytes, amount?: number | bigint, options: UpdateOptions & IncrementBounds = {}): void {
    // biome-ignore lint/complexity/noArguments: Only an omitted amount is 1.
    const by = arguments.length < 2 ? 1 : amount;
    const stored = this.#stored(key);
    checkOptions('an increment in a transaction', options, txIncrementRules);
    if (typeof by !== 'number' && typeof by !== 'bigint')
      throw new InvalidArgumentError(
        `an increment must be a number, not ${typeName(by)}: use increment(key, 1, options)`,
      );
    this.#update('increment', stored, boundedIncrementOf(by, options), options);
  }

  append(key: Bytes, value: Bytes, options: UpdateOptions = {}): void {
    const stored = this.#stored(key);
    checkOptions('an append in a transaction', options, txAppendRules);
    this.#update('append', stored, copyOf(valueBytes(value), value), options);
  }

  check(check: Check): void {
    const names = typeName(check) === 'an object' ? Object.keys(check).filter((name) => name !== 'key') : [];
    if (names.length !== 1 || !CONDITIONS.includes(names[0] as string)) {
      throw new InvalidArgumentError(
        'a check needs a key and exactly one of version, createVersion and value; version: 0 means absent',
      );
    }
    this.#checkOpen();
    const key = leaseKeyOf(check.key) ?? this.#stored(check.key);
    const placed: PlacedCheck =
      'value' in check
        ? {
            kind: CheckKind.value,
            key,
            value: copyOf(valueBytes(check.value, 'an expected value'), check.value),
          }
        : 'version' in check
          ? { kind: CheckKind.version, key, version: wholeNumber(check.version, 'version', 0) }
          : {
              kind: CheckKind.createVersion,
              key,
              version: wholeNumber(check.createVersion, 'createVersion', 0),
            };
    this.usage.addCheck(placed);
    this.explicit.push(placed);
  }

  /** `key` is a stored key. */
  assumeAbsent(key: Uint8Array, mark: number): void {
    const check = markCheck(key, mark);
    this.usage.addCheck(check);
    this.explicit.push(check);
    this.reads.addChecked(key, undefined);
  }

  #awaitTickets(contender: Contender): Promise<void> {
    return waitOf(contender, this.#callOptions().signal, (done) => contender.tickets.acquire(done));
  }

  /** Yields the stored records of a range merged with the keys that are already known, whose first result stands. */
  async *#merge(range: KeyRange, reverse: boolean, limit: number, log: ScanLog): AsyncGenerator<Known> {
    const { core, keys } = this.#scope;
    const order = (left: Uint8Array, right: Uint8Array): number =>
      reverse ? compareBytes(right, left) : compareBytes(left, right);
    const own = this.writes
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
      keysOnly: log.keysOnly,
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
      const record = recordOf(keys.visible(key).slice(), undefined, found);
      this.usage.addScanned(core, key, record.value.length);
      if (log.keysOnly) yield this.reads.find(key) ?? { key, record };
      else yield { key, record: this.reads.addChecked(key, record) };
    }
    yield* pending.reverse();
  }

  /** The check of the read proves that the stored record had not expired when the transaction was validated. */
  #keptTtl(key: Uint8Array): TransactionWrite['ttl'] {
    const writes = this.#writesOf(key);
    if (hasUpdates(writes)) return 'keep';
    const known = this.#find(key);
    if (known === undefined && this.reads.findCold(key) !== undefined) return 'keep';
    if (known === undefined)
      throw new InvalidArgumentError('keepTtl needs a key that the transaction has read: call get() first');
    return writes[0]?.ttl ?? (known.record === undefined ? 0 : 'keep');
  }

  #alignment(key: Uint8Array, { ttl, keepTtl, alignTo }: TxPutOptions): number | undefined {
    if (alignTo === undefined) return keepTtl === true ? this.#writesOf(key)[0]?.alignTo : undefined;
    if (ttl === undefined)
      throw new InvalidArgumentError('alignTo needs a ttl: add ttl: alignTo - Date.now()');
    return wholeNumber(alignTo, 'alignTo', 1);
  }

  #update(update: 'append' | 'increment', key: Uint8Array, value: Uint8Array, options: UpdateOptions): void {
    const initialTtl = initialTtlOf(options);
    const ttl = options.ttl === undefined ? initialTtl || 'keep' : wholeNumber(options.ttl, 'ttl', 1);
    let write: TransactionWrite = { key, value, ttl, update, isTtlInitial: initialTtl > 0 };
    if (update === 'increment' && this.results !== undefined) {
      write = { ...write, returnsResult: true };
      this.results.set(write, 0n);
    }
    this.#write(write);
  }

  /** Buffers a write. An update is never replaced, because it can fail the transaction. */
  #write(write: TransactionWrite): void {
    const name = binaryText(write.key);
    const earlier = this.#writes.get(name);
    const isAdded = earlier !== undefined && (write.update !== undefined || hasUpdates(earlier));
    this.usage.addWrite(write, isAdded ? undefined : earlier?.[0]);
    if (isAdded) earlier.push(write);
    else this.#writes.set(name, [write]);
  }

  /** Returns a copy, which later writes do not change. */
  #writesOf(key: Uint8Array): readonly TransactionWrite[] {
    return this.#writes.size === 0 ? [] : [...(this.#writes.get(binaryText(key)) ?? [])];
  }

  /** Returns undefined if the key must be read first. */
  #find(key: Uint8Array): Known | undefined {
    const writes = this.#writesOf(key);
    const isReplaced = writes.some(({ update }) => update === undefined);
    const known = isReplaced ? { record: undefined } : this.reads.find(key);
    return known && { key, record: this.#view(key, known.record, writes) };
  }

  /** Returns the record as the transaction's own writes leave it. */
  #view(
    key: Uint8Array,
    record: KeyRecord | undefined,
    writes: readonly TransactionWrite[],
  ): KeyRecord | undefined {
    if (writes.length === 0) return record;
    const replacedAt = writes.findLastIndex(({ update }) => update === undefined);
    const result = foldWrites(key, record?.value, writes.slice(Math.max(0, replacedAt)));
    const name = this.#scope.keys.visible(key).slice();
    if ('reason' in result)
      throw updateError(result.reason, textOf(name), result.write.value as Uint8Array, result.current);
    return result.value && new KeyRecord(textOf(name), name, result.value, 0, 0);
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

limitArguments<Pick<TransactionBuffer, keyof Tx>>(TransactionBuffer.prototype, {
  async: { get: 1, getMany: 1, peekMany: 1 },
  sync: { scan: 1, keys: 1, put: 3, delete: 2, increment: 3, append: 3, check: 1 },
});
