import { keyAfter, resultOf, type Task, utf8Decode, utf8Encode } from '@flotilla/base';
import {
  type ClientFailure,
  Contender,
  checksToReread,
  type Footprint,
  type PlacedCheck,
  pageCheck,
  prefixRange,
  ScanCursor,
  type ScannedPage,
  TransactionCommit,
} from '@flotilla/client/core';
import { CheckKind, ReadLevel, shardOf, type TransactionWrite } from '@flotilla/wire';
import { type Caller, type Found, formatFound } from './caller.ts';

/** One run of a transaction's body, on the client core. A body reads each key once, and before it writes it. */
export class SimTransaction {
  readonly client: string;
  readonly invokedAt: number;
  /** Undefined while the outcome is unknown. */
  respondedAt: number | undefined;
  /** Always what the application may assume, so it is also right if the client crashes. */
  outcome: 'committed' | 'not-applied' | 'unknown' = 'not-applied';
  readonly #caller: Caller;
  readonly #contender: Contender;
  readonly #reads: PlacedCheck[] = [];
  readonly #conditions: PlacedCheck[] = [];
  readonly #writes = new Map<string, TransactionWrite>();

  constructor(caller: Caller, contender: Contender) {
    this.#contender = contender;
    this.#caller = caller;
    this.client = caller.name;
    this.invokedAt = caller.mark();
  }

  get footprint(): Footprint {
    return { checks: [...this.#conditions, ...this.#reads], writes: [...this.#writes.values()] };
  }

  /** Reads the keys together, or one by one with pauses in which other transactions commit. */
  *getMany(keys: readonly string[]): Task<(Found | undefined)[]> {
    const caller = this.#caller;
    const records: (Found | undefined)[] = [];
    for (const some of caller.random.chance(0.7) ? [keys] : keys.map((key) => [key])) {
      if (records.length > 0) yield* caller.sleep(20 * caller.random.unit());
      yield* this.#awaitTickets(some);
      records.push(...(yield* caller.getMany(some)));
    }
    for (const [at, key] of keys.entries())
      this.#reads.push({ kind: CheckKind.version, key: utf8Encode(key), version: records[at]?.version ?? 0 });
    return records;
  }

  /** Scans in a random direction. A `limit` makes the pages small. */
  *scan(prefix: string, limit: number = Number.MAX_SAFE_INTEGER): Task<Found[]> {
    const caller = this.#caller;
    const range = prefixRange(utf8Encode(prefix));
    const reverse = caller.random.chance(0.5);
    yield* this.#awaitTickets([prefix]);
    const pages: ScannedPage[] = [];
    const records: Found[] = [];
    const cursor = new ScanCursor(caller.core, range, {
      level: ReadLevel.linearizable,
      maxAgeMs: 0,
      reverse,
      limit,
      timeoutMs: caller.timeoutMs(),
      onPage: (page) => pages.push(page),
    });
    let consumed = range;
    while (!cursor.isDone) {
      const record = cursor.take();
      if (record === undefined) {
        yield* resultOf((done) => cursor.fill(done));
        continue;
      }
      const { key, value } = record;
      if (records.push({ ...record, key: utf8Decode(key), value: utf8Decode(value) }) === limit)
        consumed = reverse ? { ...range, from: key } : { ...range, to: keyAfter(key) };
    }
    cursor.close();
    if (cursor.failure !== undefined) caller.failRead(cursor.failure);
    const checks = pages.flatMap((page) => pageCheck(page, consumed) ?? []);
    this.#reads.push(...checks.map((check) => ({ ...check, scanStart: range.from })));
    caller.completed(
      () => `scanned ${prefix}: ${records.map((each) => formatFound(each.key, each)).join(', ')}`,
    );
    return records;
  }

  /** Requires the record that was created at this version, or none if it is 0. */
  checkCreated(key: string, version: number): void {
    this.#conditions.push({ kind: CheckKind.createVersion, key: utf8Encode(key), version });
  }

  /** Deletes the key if `value` is undefined. */
  write(key: string, value: string | undefined, ttl = 0): void {
    this.#writes.set(key, {
      key: utf8Encode(key),
      value: value === undefined ? value : utf8Encode(value),
      ttl,
    });
  }

  /** Buffers an append or an increment. `operand` is as in the plain command. */
  update(update: 'append' | 'increment', key: string, operand: string): void {
    this.#writes.set(key, { key: utf8Encode(key), value: utf8Encode(operand), ttl: 'keep', update });
  }

  /** Returns a read that was stale, if another run may succeed. */
  *commit(deadlineMs: number): Task<PlacedCheck | undefined> {
    const caller = this.#caller;
    const { counts } = caller.context;
    const isReadOnly = this.#writes.size + this.#conditions.length === 0;
    const reread = isReadOnly ? checksToReread(this.#reads) : undefined;
    const conflict = yield* reread === undefined ? this.#send(deadlineMs) : this.#reread(reread);
    if (this.outcome === 'committed') counts.commits++;
    if (this.outcome === 'unknown') counts.unknownCommits++;
    else this.respondedAt = caller.mark();
    if (conflict !== undefined) counts.conflicts++;
    caller.completed(() => {
      const writes = [...this.#writes].map(
        ([key, { value, update }]) =>
          `${key}${update ? ` ${update} ` : '='}${value ? utf8Decode(value) : 'deleted'}`,
      );
      return `transaction [${writes.join(', ')}]: ${conflict === undefined ? this.outcome : 'conflict'}`;
    });
    return conflict === undefined || this.#conditions.includes(conflict) ? undefined : conflict;
  }

  *#awaitTickets(keys: readonly string[]): Task {
    const { tickets } = this.#contender;
    if (!tickets.wantHot(keys.map(utf8Encode))) return;
    const failure = yield* resultOf<ClientFailure | undefined>((done) => tickets.acquire(done));
    if (failure !== undefined) this.#caller.failRead(failure);
  }

  *#reread(checks: NonNullable<ReturnType<typeof checksToReread>>): Task<PlacedCheck | undefined> {
    const records =
      checks.length === 0 ? [] : yield* this.#caller.getMany(checks.map(({ key }) => utf8Decode(key)));
    const conflict = checks.find(({ version }, at) => version !== (records[at]?.version ?? 0));
    if (conflict === undefined) this.outcome = 'committed';
    return conflict;
  }

  *#send(deadlineMs: number): Task<PlacedCheck | undefined> {
    const caller = this.#caller;
    const { core } = caller;
    const { priority, tickets } = this.#contender;
    const request = { ...this.footprint, priority, tickets, hasOnlyReads: this.#conditions.length === 0 };
    this.outcome = 'unknown';
    caller.onCommit();
    const { failure, conflict, failedUpdate } = yield* resultOf<TransactionCommit>((done) =>
      new TransactionCommit(core, request, deadlineMs, done).start(),
    );
    if (failure !== undefined) this.outcome = caller.outcomeOf(failure);
    else this.outcome = (conflict ?? failedUpdate) === undefined ? 'committed' : 'not-applied';
    const { owner, shardCount } = core.routes;
    const groupOf = ({ key, shard }: { key: Uint8Array; shard?: number }): number | undefined =>
      owner[shard ?? shardOf(key, shardCount, core.ports.hasher)];
    if (this.outcome === 'committed' && new Set([...request.checks, ...request.writes].map(groupOf)).size > 1)
      caller.context.counts.distributed++;
    return conflict?.check;
  }
}

/** Runs the body until it commits, and returns its result. Returns undefined unless it is known to have committed. */
export function* transact<T>(caller: Caller, body: (tx: SimTransaction) => Task<T>): Task<T | undefined> {
  const { core } = caller;
  const timeoutMs = caller.timeoutMs();
  const contender = new Contender(core, timeoutMs);
  const deadlineMs = core.deadlineMs(timeoutMs);
  let committed: Footprint | undefined;
  try {
    while (core.ports.clock.monoMs() < deadlineMs) {
      const tx = new SimTransaction(caller, contender);
      const result = yield* body(tx);
      const stale = yield* tx.commit(deadlineMs);
      if (tx.outcome === 'committed') committed = tx.footprint;
      if (stale === undefined) return committed && result;
      const failure = yield* resultOf<ClientFailure | undefined>((done) =>
        contender.afterConflict(tx.footprint, stale, done),
      );
      if (failure !== undefined) caller.failRead(failure);
    }
    return undefined;
  } finally {
    contender.end(committed);
  }
}

/** Runs a transaction without reads, once. Returns whether it is known to have committed. */
export function* atomic(caller: Caller, fill: (tx: SimTransaction) => void): Task<boolean> {
  const { core } = caller;
  const timeoutMs = caller.timeoutMs();
  const contender = new Contender(core, timeoutMs);
  const tx = new SimTransaction(caller, contender);
  fill(tx);
  yield* tx.commit(core.deadlineMs(timeoutMs));
  contender.end(tx.outcome === 'committed' ? tx.footprint : undefined);
  return tx.outcome === 'committed';
}
