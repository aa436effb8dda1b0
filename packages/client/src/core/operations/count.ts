import { keyAfter } from '@flotilla/base';
import { limits, ReadKind, Status, supports } from '@flotilla/wire';
import { TRIM_EVERY_MS } from '../batching/overload.ts';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, type FailureCode, failure } from '../failure.ts';
import type { ShardId } from '../routing/routes.ts';
import { unexpectedStatus } from './get-many.ts';
import { ReadOperation } from './operation.ts';
import { isEmptyRange, type KeyRange, taggedPrefix } from './range.ts';
import type { ScanOptions } from './scan.ts';

/** Reads in flight, and their largest share of the client's limit. */
const READS_MAX = 256;
const SHARE = 1 / 4;
/** Fewer records are not worth a round trip. */
const RECORDS_MIN = 16;
/** The size of a page of keys from a store that cannot count. */
const PAGE_BYTES = 262_144;
/** A count may plan to wait for this fraction of its time. It is below the limit of a queue, so most admitted counts finish. */
const WAIT_SHARE = 1 / 2;

type CountOptions = Pick<ScanOptions, 'level' | 'maxAgeMs' | 'limit' | 'timeoutMs'>;

/** Where the count of a shard continues. */
interface Position extends ShardId {
  readonly from: Uint8Array;
}

class CountRead extends ReadOperation {
  readonly #owner: RangeCount;
  constructor(owner: RangeCount) {
    super();
    this.#owner = owner;
  }
  settled(): void {
    this.#owner.readSettled(this);
  }
}

/**
 * Counts the keys of a range in every shard. Each read counts a bounded number and names the key at which to resume, so
 * no key is counted twice after a move or a split. Before format 4 it reads pages of keys instead.
 */
export class RangeCount {
  total = 0;
  failure: ClientFailure | undefined;
  readonly #core: ClientCore;
  readonly #range: KeyRange;
  readonly #options: CountOptions;
  readonly #done: () => void;
  readonly #waiting: Position[] = [];
  readonly #open = new Set<CountRead>();
  #hasResults = false;
  #isDone = false;

  constructor(core: ClientCore, range: KeyRange, options: CountOptions, done: () => void) {
    this.#core = core;
    this.#range = range;
    this.#options = options;
    this.#done = done;
  }

  start(): void {
    const core = this.#core;
    if (isEmptyRange(this.#range) || this.#options.limit === 0) {
      this.#finish(undefined);
      return;
    }
    core.whenRouted(core.deadlineMs(this.#options.timeoutMs), (reason) => {
      if (reason !== undefined) this.#finish(reason);
      else this.#admit(core.routes.shards(core.ports.hasher, taggedPrefix(this.#range)));
    });
  }

  /** Decides for all shards at once. Otherwise the groups with short queues would work for counts that another one refuses. */
  #admit(shards: readonly ShardId[]): void {
    const core = this.#core;
    const { clock, timers } = core.ports;
    const neededMs = shards.length > 1 ? Math.ceil(core.rangeBacklogMs) : 0;
    const allowedMs = WAIT_SHARE * (core.deadlineMs(this.#options.timeoutMs) - clock.monoMs());
    if (neededMs === 0 || neededMs <= allowedMs) {
      this.#continue(0, shards, this.#range.from);
      return;
    }
    const retryAfterMs = Math.ceil(neededMs / 2);
    const message = `this client's earlier calls need about ${neededMs} ms, which is too long for the timeout: reduce the load, or retry in ${retryAfterMs} ms`;
    timers.set(Math.min(TRIM_EVERY_MS, allowedMs), () =>
      this.#finish(failure('overloaded', message, 'not-applied', { retryAfterMs })),
    );
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.#finish(failure(code, message, 'not-applied', {}, cause));
  }

  readSettled(read: CountRead): void {
    const { result } = read;
    this.#open.delete(read);
    this.#hasResults = true;
    if (this.#isDone) return;
    if (read.failure !== undefined) {
      this.#finish(read.failure);
    } else if (result?.status === Status.counted) {
      this.#continue(result.count, result.next.length > 0 ? [read] : [], result.next.slice());
    } else if (result?.status === Status.split) {
      this.#continue(0, this.#core.routes.children(read), read.key);
    } else if (result?.status === Status.gap) {
      this.#continue(0, [read], result.next.slice());
    } else if (result?.status === Status.page && (result.records.length > 0 || !result.more)) {
      const { records, more } = result;
      this.#continue(records.length, more ? [read] : [], keyAfter((records.at(-1) ?? read).key));
    } else {
      this.#finish(unexpectedStatus('count', result?.status));
    }
  }

  /** Adds `count` to the total, and continues in `shards` at the key `from`. */
  #continue(count: number, shards: readonly ShardId[], from: Uint8Array): void {
    const { limit } = this.#options;
    this.total = Math.min(this.total + count, limit);
    for (const { shard, depth } of shards) this.#waiting.push({ shard, depth, from });
    const unfinished = this.#waiting.length + this.#open.size;
    if (unfinished === 0 || this.total === limit) this.#finish(undefined);
    const readsMax = Math.min(READS_MAX, this.#core.settings.operationsMax * SHARE);
    const records = Math.max(RECORDS_MIN, Math.ceil((limit - this.total) / unfinished));
    while (!this.#isDone && this.#waiting.length > 0 && this.#open.size < readsMax)
      this.#send(this.#waiting.pop() as Position, records);
  }

  #send({ shard, depth, from }: Position, records: number): void {
    const core = this.#core;
    const { to } = this.#range;
    const canCount = supports(core.routes.config?.format ?? 0, 'countReads');
    const read = new CountRead(this);
    read.kind = canCount ? ReadKind.count : ReadKind.scanKeys;
    read.isContinuation = this.#hasResults;
    read.shard = shard;
    read.depth = depth;
    read.key = from;
    read.hasEnd = to !== undefined;
    if (to !== undefined) read.to = to;
    read.limit = Math.min(records, canCount ? limits.countRecords : limits.scanPageRecords);
    read.bytesMax = canCount ? 0 : PAGE_BYTES;
    read.level = this.#options.level;
    read.maxAgeMs = this.#options.maxAgeMs;
    read.deadlineMs = core.deadlineMs(this.#options.timeoutMs);
    this.#open.add(read);
    core.submit(read);
  }

  #finish(reason: ClientFailure | undefined): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.failure = reason;
    for (const read of [...this.#open]) this.#core.giveUp(read, 'aborted', 'the count has ended');
    this.#done();
  }
}
