import { EMPTY_BYTES } from '@flotilla/base';
import { type Identity, Op } from '@flotilla/wire';
import { Admin } from './admin/admin.ts';
import { adminCall } from './calls/admin-call.ts';
import { type CloseOptions, close } from './calls/close.ts';
import { type DeleteRangeOptions, deleteRange } from './calls/delete-range.ts';
import {
  deleteMany,
  type Entries,
  getMany,
  type PutManyOptions,
  peekMany,
  putMany,
} from './calls/many-keys.ts';
import { admitted, type DrainDelay, delayDrain, refusal } from './calls/pending.ts';
import {
  type CountRange,
  count,
  type Expiry,
  expiryOf,
  type ScanRange,
  scan,
  scanKeys,
} from './calls/ranges.ts';
import { asScan, type Scan } from './calls/scan.ts';
import { type Scope, validated } from './calls/scope.ts';
import { exists, get, peek, valueSize, write } from './calls/single-key.ts';
import { setTimer } from './calls/timer.ts';
import { Collection } from './collections/collection.ts';
import { modelOf } from './collections/declaration.ts';
import type { CollectionOptions, CollectionShape } from './collections/types.ts';
import type { ClientCore } from './core/index.ts';
import type { JsonOptions } from './json/types.ts';
import { JsonView } from './json/view.ts';
import { KeySpace } from './key-space.ts';
import { DetachedLock } from './leases/detached-lock.ts';
import { Election } from './leases/election.ts';
import { checkedTerms, type KeyLeaseOptions, leaseKey } from './leases/key-lease.ts';
import type { Lease, LeaseOptions } from './leases/lease.ts';
import { NamedLock } from './leases/lock.ts';
import { Registration } from './leases/registration.ts';
import { checkOptions, limitArguments } from './options/check.ts';
import type { IncrementBounds, UpdateOptions } from './options/update.ts';
import { type ExpireOptions, expireRules, type WriteOptions } from './options/write.ts';
import type { CallOptions, IncrementResult, ReadOptions, WriteResult } from './promise-operations.ts';
import { Queue } from './queue/queue.ts';
import type { QueueOptions } from './queue/types.ts';
import { signalOf } from './sites/signal.ts';
import { Snapshot, type SnapshotOptions } from './snapshots/snapshot.ts';
import { type OperationMessage, traced, tracedScan } from './telemetry.ts';
import { type Absence, markAbsent } from './transactions/mark-absent.ts';
import { settle } from './transactions/receipt.ts';
import { OpenTransaction, runAtomic, runTransaction } from './transactions/run.ts';
import type {
  AtomicRequest,
  CommitOptions,
  CommitResult,
  OpenTx,
  SettleOptions,
  TransactionResult,
  Tx,
} from './transactions/types.ts';
import { type Bytes, bytesOf, type ColdRecord, type KeyInfo, type KeyRecord, wholeNumber } from './values.ts';
import { Mirror, type MirrorOptions } from './watch/mirror.ts';
import { type PolledWatch, type Watch, type WatchOptions, watch } from './watch/watch.ts';

/** The result of `deleteMany` and `deleteRange`. */
export interface DeletedRange {
  /** The number of keys that existed and were deleted. */
  readonly deleted: number;
}

/**
 * A connected client, created by `connect`. It routes, batches and retries calls, and applies each write at most once.
 * Close it, or declare it with `await using`.
 */
export class Db implements AsyncDisposable {
  /** Inspects and changes the cluster. */
  readonly admin: Admin;
  #scope: Scope;

  constructor(core: ClientCore) {
    this.#scope = { core, keys: KeySpace.root };
    this.admin = new Admin(core);
  }

  /**
   * Known after the first call.
   * @internal
   */
  get clusterId(): string {
    return this.#scope.core.clusterId;
  }

  /**
   * Aborts when the application should connect again, because this client's cluster is no longer the primary. Its reason is then a
   * `ClusterClosedError`. It also aborts when the client is closed, with a `ClosedError`.
   */
  get signal(): AbortSignal {
    return signalOf(this.#scope.core);
  }

  /** The number of automatic retries since `connect`. */
  get retries(): number {
    return this.#scope.core.retries;
  }

  /**
   * Returns a view of the keys that start with `prefix`. It adds the prefix to the keys that it is given and
   * removes it from those that it returns. The view shares this client's connections, so its `close` throws.
   *
   * @example
   * ```ts
   * const shop = db.namespace('shop/');
   * await shop.put('status', 'open'); // Writes the key shop/status.
   * ```
   */
  namespace(prefix: Bytes): Db {
    const { core, keys } = this.#scope;
    const view = new Db(core);
    view.#scope = { core, keys: keys.nested(prefix) };
    return view;
  }

  /**
   * Returns the length of the prefix that this view adds to each key.
   * @internal
   */
  namespaceBytes(): number {
    return this.#scope.keys.prefixBytes;
  }

  /**
   * The connection and the namespace, for the functions of `internal/collections`.
   * @internal
   */
  get callScope(): Scope {
    return this.#scope;
  }

  /** Returns a typed view of the keys that start with `prefix`, whose values are JSON. The schema determines the types. */
  json<T, Input = T>(prefix: Bytes, options: JsonOptions<T, Input>): JsonView<T, Input>;
  /**
   * Returns a typed view that reads and writes values of the given type.
   *
   * @example
   * ```ts
   * const users = db.json<{ name: string }>('users/');
   * await users.put('ada', { name: 'Ada' });
   * console.log((await users.get('ada'))?.value.name); // Ada
   * ```
   */
  json<T = unknown>(prefix: Bytes, options?: JsonOptions<T, unknown>): JsonView<T>;
  json<T>(prefix: Bytes, options: JsonOptions<T, unknown> = {}): JsonView<T> {
    const raw = this.namespace(bytesOf(prefix, 'a prefix', ': use json(prefix, { schema })'));
    return new JsonView(this, raw, raw.#scope, options);
  }

  /**
   * Returns the collection with this name, whose keys start with `collection/`. It sends no request. The schema and the other options
   * determine the types. A name has 1 to 64 letters, digits, `_`, `.` or `-`.
   */
  collection<T, Input, const Shape extends CollectionShape<NoInfer<T>>>(
    name: string,
    options: CollectionOptions<T, Input, Shape>,
  ): Collection<T, Input, Shape> {
    return new Collection(modelOf(this.#scope, name, options));
  }

  /** Returns the work queue with this name. The schema determines the type of its jobs' data. */
  queue<T, Input = T>(name: string, options: QueueOptions<T, Input>): Queue<T, Input>;
  /**
   * Returns the work queue with this name, whose keys start with `queue/{NAME}/`. It sends no request. A name has 1 to 128 bytes,
   * without braces or control characters.
   *
   * @example
   * ```ts
   * const mail = db.queue<{ to: string }>('mail');
   * await mail.add({ to: 'ada@example.com' });
   * const worker = mail.work(async (job) => console.log(job.data.to));
   * await worker.close();
   * ```
   */
  queue<T = unknown>(name: string, options?: QueueOptions<T, unknown>): Queue<T>;
  queue<T>(name: string, options: QueueOptions<T, unknown> = {}): Queue<T> {
    return new Queue(this.#scope, name, options);
  }

  /** Returns the user that this client's token or certificate identifies. It needs no role. */
  whoami(options: CallOptions = {}): Promise<Identity> {
    return adminCall(this.#scope.core, 'whoami', {}, options);
  }

  /**
   * Sets the value of a key. Throws `ConflictError` if a condition in `options` does not hold. For objects, use `json`.
   *
   * @example
   * ```ts
   * const { version } = await db.put('greeting', 'hello');
   * // Writes only if the key has not changed since.
   * await db.put('greeting', 'hi', { ifVersion: version });
   * // Expires after one minute.
   * await db.put('sessions/42', 'ada', { ttl: 60_000 });
   * ```
   */
  put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<WriteResult> {
    return (
      refusal(this.#scope.core) ??
      traced(this.#scope, 'put', write(this.#scope, Op.put, key, value, options), key)
    );
  }

  /**
   * Sets many keys, in no particular order. Not atomic: after an error, some may be written.
   *
   * @example
   * ```ts
   * await db.putMany([
   *   ['colors/sky', 'blue'],
   *   ['colors/grass', 'green'],
   * ]);
   * ```
   */
  putMany(entries: Entries, options: PutManyOptions = {}): Promise<void> {
    return this.#call('putMany', () => putMany(this.#scope, entries, options), entries);
  }

  /** Atomically appends to the value of a key. An absent key is treated as empty. */
  append(key: Bytes, value: Bytes, options?: WriteOptions & UpdateOptions): Promise<WriteResult> {
    return (
      refusal(this.#scope.core) ??
      traced(this.#scope, 'append', write(this.#scope, Op.append, key, value, options), key)
    );
  }

  /**
   * Deletes a key. Succeeds if the key is absent.
   *
   * @example
   * ```ts
   * await db.delete('greeting');
   * // Throws ConflictError unless the key has this value.
   * await db.delete('jobs/7', { ifValue: 'done' });
   * ```
   */
  delete(key: Bytes, options?: Omit<WriteOptions, 'ttl' | 'keepTtl'>): Promise<WriteResult> {
    return (
      refusal(this.#scope.core) ??
      traced(this.#scope, 'delete', write(this.#scope, Op.delete, key, EMPTY_BYTES, options), key)
    );
  }

  /** Deletes many keys and counts those that existed. Not atomic: after an error, some may be deleted. */
  deleteMany(keys: Iterable<Bytes>, options: CallOptions = {}): Promise<DeletedRange> {
    return this.#call(
      'deleteMany',
      () => deleteMany(this.#scope, keys, options).then((deleted) => ({ deleted })),
      keys,
    );
  }

  /**
   * Atomically adds `by` (default: 1) to a value that is a decimal 64-bit integer. An absent key counts as 0.
   *
   * @example
   * ```ts
   * const { value } = await db.increment('visits');
   * console.log(value); // 1, if the key was absent
   * ```
   */
  increment(
    key: Bytes,
    by?: number | bigint,
    options?: WriteOptions & UpdateOptions & IncrementBounds,
  ): Promise<IncrementResult> {
    // biome-ignore lint/complexity/noArguments: Only an omitted amount is 1.
    const amount = arguments.length < 2 ? 1 : (by as number | bigint);
    return (
      refusal(this.#scope.core) ??
      traced(
        this.#scope,
        'increment',
        write<IncrementResult>(this.#scope, Op.increment, key, amount, options),
        key,
      )
    );
  }

  /** Sets the time to live of a key in ms, which changes its version. Returns false if the key is absent. */
  expire(key: Bytes, ttl: number, options: ExpireOptions = {}): Promise<boolean> {
    return (
      refusal(this.#scope.core) ??
      traced(
        this.#scope,
        'expire',
        this.#setTtl(key, options, () => ({ ...options, ttl: wholeNumber(ttl, 'ttl', 1) })),
        key,
      )
    );
  }

  /** Removes the expiry of a key, which changes its version. Returns false if the key is absent. */
  persist(key: Bytes, options: ExpireOptions = {}): Promise<boolean> {
    return (
      refusal(this.#scope.core) ??
      traced(
        this.#scope,
        'persist',
        this.#setTtl(key, options, () => options),
        key,
      )
    );
  }

  /** Returns the remaining time to live in ms: `Infinity` without an expiry, undefined if the key is absent. */
  ttl(key: Bytes, options: ReadOptions = {}): Promise<number | undefined> {
    return this.expiry(key, options).then((expiry) => expiry?.ttl);
  }

  /** Like `ttl`, but also returns the time at which the key expires. */
  expiry(key: Bytes, options: ReadOptions = {}): Promise<Expiry | undefined> {
    return this.#call('ttl', () => expiryOf(this.#scope, key, options), key);
  }

  /**
   * Returns the record of a key, or undefined if it is absent.
   *
   * @example
   * ```ts
   * const record = await db.get('greeting');
   * if (record !== undefined) console.log(record.text(), record.version);
   * ```
   */
  get(key: Bytes, options?: ReadOptions): Promise<KeyRecord | undefined> {
    return refusal(this.#scope.core) ?? traced(this.#scope, 'get', get(this.#scope, key, options), key);
  }

  /** Returns whether a key exists. */
  exists(key: Bytes, options?: ReadOptions): Promise<boolean> {
    return refusal(this.#scope.core) ?? traced(this.#scope, 'exists', exists(this.#scope, key, options), key);
  }

  /**
   * Returns the length of a value, or undefined if the key is absent. It does not read the value.
   * @internal
   */
  valueSize(key: Bytes, options?: ReadOptions): Promise<number | undefined> {
    return refusal(this.#scope.core) ?? valueSize(this.#scope, key, options);
  }

  /**
   * Returns the records in the order of `keys`. With the default `read`, they are those of one instant.
   *
   * @example
   * ```ts
   * const [sky, grass] = await db.getMany(['colors/sky', 'colors/grass']);
   * console.log(sky?.text(), grass?.text());
   * ```
   */
  getMany(keys: Iterable<Bytes>, options: ReadOptions = {}): Promise<(KeyRecord | undefined)[]> {
    return this.#call('getMany', () => getMany(validated(this.#scope), keys, options), keys);
  }

  /** Like `get`, but never waits for the object store of tiered storage. The record of a cold value has no `value`. */
  peek(key: Bytes, options?: ReadOptions): Promise<KeyRecord | ColdRecord | undefined> {
    return refusal(this.#scope.core) ?? traced(this.#scope, 'peek', peek(this.#scope, key, options), key);
  }

  /** Like `getMany`, but without cold values. See `peek`. */
  peekMany(
    keys: Iterable<Bytes>,
    options: ReadOptions = {},
  ): Promise<(KeyRecord | ColdRecord | undefined)[]> {
    return this.#call('peekMany', () => peekMany(validated(this.#scope), keys, options), keys);
  }

  /**
   * Returns the reads of several keys for a caller that needs no common instant. They validate nothing, and never delay a writer.
   * @internal
   */
  readingEachKey(): Pick<Tx, 'getMany' | 'peekMany'> {
    return {
      getMany: (keys) => this.#call('getMany', () => getMany(this.#scope, keys, {}), keys),
      peekMany: (keys) => this.#call('peekMany', () => peekMany(this.#scope, keys, {}), keys),
    };
  }

  /**
   * Lets a later transaction require that these keys have stayed absent. Returns undefined if they are not known to be absent now.
   * @internal
   */
  markAbsent(keys: readonly Bytes[]): Promise<Absence | undefined> {
    return this.#call('atomic', () => markAbsent(this.#scope, keys));
  }

  /**
   * Iterates over a range in key order, across all shards. Pages are fetched on demand, each within
   * `timeout`. Leaving the loop ends the scan. With the default `read`, a scan that fits in one page returns the state of one
   * instant: it has fewer than 1,000 records or a `limit` of at most 1,000, and at most 1 MiB. For more, use `snapshot`.
   *
   * @example
   * ```ts
   * for await (const record of db.scan({ prefix: 'users/' })) {
   *   console.log(record.key, record.text());
   * }
   * const firstTen = await db.scan({ prefix: 'users/', limit: 10 }).toArray();
   * ```
   */
  scan(options: ScanRange = {}): Scan<KeyRecord> {
    return asScan(
      tracedScan(this.#scope, 'scan', scan(validated(this.#scope), options), options?.prefix),
      this.#scope.core,
    );
  }

  /** Like `scan`, without transferring the values. */
  keys(options: ScanRange = {}): Scan<KeyInfo> {
    return asScan(
      tracedScan(this.#scope, 'keys', scanKeys(validated(this.#scope), options), options?.prefix),
      this.#scope.core,
    );
  }

  /** Counts the keys in a range. Like a scan, it reads one instant if the keys fit in one page. */
  count(options: CountRange = {}): Promise<number> {
    return this.#call('count', () => count(validated(this.#scope), options), options?.prefix);
  }

  /**
   * Opens a snapshot, which reads the keys with some prefixes as they were at one instant. It is for reports and exports, not
   * for each request: opening it holds the writes of the whole cluster for a moment. Once open, it delays nothing.
   *
   * @example
   * ```ts
   * const snapshot = await db.snapshot({ prefix: 'balance/' });
   * try {
   *   let total = 0;
   *   for await (const record of snapshot.scan()) total += Number(record.text());
   *   console.log(total);
   * } finally {
   *   await snapshot.close();
   * }
   * ```
   */
  snapshot(options: SnapshotOptions): Promise<Snapshot> {
    return this.#call('snapshot', () => Snapshot.open(this.#scope, options), options?.prefix);
  }

  /**
   * Deletes all keys in a range; an empty prefix matches every key. Not atomic: after an error, part of the
   * range may be deleted, and a retry deletes the rest. `timeout` applies to each step. Held locks, elections and the receipts
   * of request IDs stay, unless the range names them, as the prefix `flotilla/lock/` does. It refuses a range that has only a part
   * of a collection's partition.
   *
   * @example
   * ```ts
   * const { deleted } = await db.deleteRange({ prefix: 'sessions/' });
   * ```
   */
  deleteRange(options: DeleteRangeOptions): Promise<DeletedRange> {
    return this.#call(
      'deleteRange',
      () => deleteRange(this.#scope, options).then((deleted) => ({ deleted })),
      options?.prefix,
    );
  }

  /**
   * Like `deleteRange`, but it deletes every key, whatever its name.
   * @internal
   */
  deleteWholeRange(options: DeleteRangeOptions): Promise<DeletedRange> {
    return this.#call(
      'deleteRange',
      () => deleteRange(this.#scope, options, true).then((deleted) => ({ deleted })),
      options.prefix,
    );
  }

  /** With `applyOnce`, commits at most once for its `requestId`. With `results`, returns the results of its increments. */
  transaction<T>(body: (tx: Tx) => Promise<T>, options: CommitOptions): Promise<TransactionResult<T>>;
  /**
   * Runs `body` as a strictly serializable transaction and returns its result. If something that it read has changed
   * by the commit, `body` runs again. A run that will be repeated may see inconsistent data, so `body` must have no
   * side effects. `timeout` covers all runs.
   *
   * @example
   * ```ts
   * const isSold = await db.transaction(async (tx) => {
   *   const stock = Number((await tx.get('stock/tea'))?.text() ?? 0);
   *   if (stock === 0) return false;
   *   tx.put('stock/tea', String(stock - 1));
   *   tx.put('orders/17', 'tea');
   *   return true;
   * });
   * ```
   */
  transaction<T>(body: (tx: Tx) => Promise<T>, options?: CallOptions): Promise<T>;
  transaction<T>(body: (tx: Tx) => Promise<T>, options: CallOptions = {}): Promise<unknown> {
    return this.#call('transaction', () => runTransaction(this.#scope, body, options));
  }

  /** Starts a transaction that commits at most once (`applyOnce`), or returns the results of its increments. */
  begin(options: CommitOptions): OpenTx<CommitResult>;
  /** Starts a transaction that the caller commits. It takes no locks before then. */
  begin(options?: CallOptions): OpenTx;
  begin(options: CallOptions = {}): OpenTx<unknown> {
    return new OpenTransaction(this.#scope, options);
  }

  /**
   * With `applyOnce`, applies a request at most once for its `requestId`. With `results`, returns the results of its increments. Throws
   * `RequestIdReusedError` if a different request was applied with the ID.
   */
  atomic(request: AtomicRequest, options: CommitOptions): Promise<CommitResult>;
  /**
   * Applies all writes if all checks hold, and otherwise throws `ConflictError`.
   *
   * @example
   * ```ts
   * await db.atomic({
   *   checks: [{ key: 'users/ada', version: 0 }], // The key must be absent.
   *   writes: [
   *     { type: 'put', key: 'users/ada', value: 'Ada' },
   *     { type: 'increment', key: 'user-count', by: 1 },
   *   ],
   * });
   * ```
   */
  atomic(request: AtomicRequest, options?: CallOptions): Promise<void>;
  atomic(request: AtomicRequest, options: CallOptions = {}): Promise<unknown> {
    return this.#call('atomic', () => runAtomic(this.#scope, request, options));
  }

  /**
   * Returns whether a commit with `applyOnce` and this `requestId` was applied. If none was, it cancels the ID, so the answer is final.
   * An ID whose `requestTtl` has ended is unused again.
   */
  settle(requestId: string, options: SettleOptions = {}): Promise<'applied' | 'not-applied'> {
    return this.#call('settle', () => settle(this.#scope, requestId, options), requestId);
  }

  /**
   * Delivers every change of a key or prefix once, in order within each shard. Leaving the loop ends the watch.
   * Throws at once if the options are invalid.
   *
   * @example
   * ```ts
   * const watch = db.watch({ prefix: 'config/' });
   * await watch.ready; // Every later change is delivered.
   * for await (const event of watch) {
   *   console.log(event.type, event.key, event.text());
   * }
   * ```
   */
  watch(options: WatchOptions): Watch {
    return watch(this.#scope, options);
  }

  /**
   * Like `watch`, for a consumer that takes events in batches. It fetches up to `bufferBytes` whenever it holds less.
   * Its values are views of a reply, which the consumer must not change.
   * @internal
   */
  polledWatch(options: WatchOptions, bufferBytes: number): PolledWatch {
    return watch(this.#scope, options, bufferBytes);
  }

  /**
   * Loads the keys with a prefix into memory and keeps them current, until the mirror is closed.
   *
   * @example
   * ```ts
   * const config = await db.mirror({ prefix: 'config/' });
   * try {
   *   console.log(config.get('config/mode')?.text()); // Sends no request.
   * } finally {
   *   config.close();
   * }
   * ```
   */
  mirror(options: MirrorOptions): Promise<Mirror> {
    return traced(this.#scope, 'mirror', Mirror.open(this.#scope, options), options?.prefix);
  }

  /** Creates a record that this client renews until the lease is released. Without `wait`, throws `ConflictError` if the key exists. */
  async lease(key: Bytes, value: Bytes, options: KeyLeaseOptions): Promise<Lease> {
    const terms = checkedTerms('a lease', key, value, options);
    return traced(this.#scope, 'lease', leaseKey(this.#scope, terms, options), key);
  }

  /**
   * Like `lease`, but acquires the lease again after each loss, with a new token. For announcing that a service is up,
   * not for mutual exclusion.
   *
   * @example
   * ```ts
   * // If this process dies, the record expires within about 10 s.
   * const registration = await db.register('services/web/1', '10.0.0.7:8080', { ttl: 10_000 });
   * ```
   */
  register(key: Bytes, value: Bytes, options: KeyLeaseOptions): Promise<Registration> {
    return traced(this.#scope, 'register', Registration.open(this.#scope, key, value, options), key);
  }

  /**
   * Acquires a lock, which is a lease on the key `flotilla/lock/NAME`. Callers wait for it in order of arrival:
   * indefinitely, unless the options have a `timeout`.
   *
   * @example
   * ```ts
   * const lock = await db.lock('report', { ttl: 10_000 });
   * try {
   *   // The write fails if the lock has been lost.
   *   await db.atomic({
   *     checks: [lock.check],
   *     writes: [{ type: 'put', key: 'report', value: 'done' }],
   *   });
   * } finally {
   *   await lock.release();
   * }
   * ```
   */
  async lock(name: Bytes, options: LeaseOptions): Promise<Lease> {
    const lock = new NamedLock(this.#scope, 'lock', name);
    return traced(this.#scope, 'lock', lock.wait(EMPTY_BYTES, options), name);
  }

  /** Like `lock`, but returns undefined at once if the lock is held or has waiters. */
  async tryLock(name: Bytes, options: LeaseOptions): Promise<Lease | undefined> {
    const lock = new NamedLock(this.#scope, 'lock', name);
    return traced(this.#scope, 'tryLock', lock.attempt(options), name);
  }

  /**
   * Returns the election with this name, whose key is `flotilla/election/NAME`. It sends no request.
   *
   * @example
   * ```ts
   * const election = db.election('scheduler');
   * // Waits until this process is the leader.
   * const lease = await election.campaign('worker-1', { ttl: 10_000 });
   * lease.signal.addEventListener('abort', () => console.log('no longer the leader'));
   * ```
   */
  election(name: Bytes): Election {
    return new Election(this.#scope, name);
  }

  /**
   * Returns a lock or an election whose holder is another process. It sends no request.
   * @internal
   */
  detachedLock(kind: 'lock' | 'election', name: Bytes): DetachedLock {
    return new DetachedLock(this.#scope, kind, name);
  }

  /**
   * Closes all connections. Without `drain`, pending calls fail with `ClosedError`, and leases remain until they expire. It tells
   * the stores to free the client's sessions and its places in queues, but waits for no reply. A namespace cannot be closed.
   *
   * @example
   * ```ts
   * // Completes the pending calls first.
   * await db.close({ drain: true, timeout: 5_000 });
   * ```
   */
  close(options: CloseOptions = {}): Promise<void> {
    return close(this.#scope, options);
  }

  /**
   * Adds or removes a function that a drain awaits before it refuses calls.
   * @internal
   */
  delayDrain(delay: DrainDelay, isNeeded: boolean): void {
    delayDrain(this.#scope.core, delay, isNeeded);
  }

  /**
   * Calls back after a delay by the client's clock, unless the client closes first. The result cancels the timer.
   * @internal
   */
  setTimer(delayMs: number, callback: () => void): () => void {
    return setTimer(this.#scope.core, delayMs, callback);
  }

  /**
   * Returns a view for an adapter, whose small calls may wait behind the parts of its large values.
   * @internal
   */
  waitingForTransfers(): Db {
    const view = new Db(this.#scope.core);
    view.#scope = { ...this.#scope, waitsForTransfers: true };
    return view;
  }

  /** Calls `close` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs a call of several operations. */
  #call<T>(operation: OperationMessage['operation'], start: () => Promise<T>, subject?: unknown): Promise<T> {
    return traced(this.#scope, operation, admitted(this.#scope.core, start), subject);
  }

  async #setTtl(key: Bytes, options: ExpireOptions, withTtl: () => WriteOptions): Promise<boolean> {
    checkOptions('this write', options, expireRules);
    return (await write(this.#scope, Op.expire, key, EMPTY_BYTES, withTtl())).version > 0;
  }
}

limitArguments(Db.prototype, {
  async: {
    whoami: 1,
    put: 3,
    putMany: 2,
    append: 3,
    delete: 2,
    deleteMany: 2,
    increment: 3,
    expire: 3,
    persist: 2,
    ttl: 2,
    expiry: 2,
    get: 2,
    exists: 2,
    valueSize: 2,
    getMany: 2,
    peek: 2,
    peekMany: 2,
    markAbsent: 1,
    count: 1,
    snapshot: 1,
    deleteRange: 1,
    deleteWholeRange: 1,
    transaction: 2,
    atomic: 2,
    settle: 2,
    mirror: 1,
    lease: 3,
    register: 3,
    lock: 2,
    tryLock: 2,
    close: 1,
  },
  sync: {
    namespace: 1,
    namespaceBytes: 0,
    json: 2,
    collection: 2,
    queue: 2,
    readingEachKey: 0,
    scan: 1,
    keys: 1,
    begin: 1,
    watch: 1,
    polledWatch: 2,
    election: 1,
    detachedLock: 2,
    delayDrain: 2,
    setTimer: 2,
    waitingForTransfers: 0,
  },
});
