import { commonPrefixBytes, concatBytes } from '@flotilla/base';
import { limits, type Mapping, ReadKind, Status } from '@flotilla/wire';
import { hasHashTag } from '@flotilla/wire/internal/extent';
import { type ClientCore, type FailureCode, ReadOperation } from '../core/index.ts';
import { unexpectedStatus } from '../core/operations/get-many.ts';
import { type CallOptions, recordOf, runToEnd, timeoutOf } from '../promise-operations.ts';
import { type KeyRecord, textOf } from '../values.ts';
import type { Scope } from './scope.ts';

/** A range of entries whose values name records. All keys are relative to the scope. */
export interface MappedRange {
  /** The key of a record that is returned with the entries. */
  readonly guard: string;
  readonly from: string;
  /** Exclusive. */
  readonly to: string;
  readonly reverse: boolean;
  readonly limit: number;
  /** The key of an entry's record is this prefix followed by the entry's value. */
  readonly recordPrefix: string;
}

export interface MappedRecords {
  readonly guard: KeyRecord | undefined;
  /** In scan order. There are fewer than `limit` only if the range has no more. `id` is the value of an entry. */
  readonly entries: { readonly key: string; readonly id: string; readonly record: KeyRecord | undefined }[];
}

/** It is routed by the start of its range, so the client repeats it after a move or a split. */
class MappedScan extends ReadOperation {
  override kind: ReadKind = ReadKind.scanMapped;
  override hasEnd = true;
  override bytesMax: number = limits.scanPageBytes;
  override readonly mapping: Mapping;
  readonly #core: ClientCore;
  readonly #timeoutMs: number | undefined;
  readonly #done: () => void;

  constructor(core: ClientCore, mapping: Mapping, timeoutMs: number | undefined, done: () => void) {
    super();
    this.mapping = mapping;
    this.#core = core;
    this.#timeoutMs = timeoutMs;
    this.#done = done;
  }

  start(): void {
    this.deadlineMs = this.#core.deadlineMs(this.#timeoutMs);
    this.#core.submit(this);
    this.#core.sendEarly();
  }

  override measure(): void {
    super.measure();
    this.bytes += this.mapping.guard.length + this.mapping.recordPrefix.length;
  }

  override waitsForTransfers(): boolean {
    return this.#timeoutMs === undefined;
  }

  giveUp(code: FailureCode, message: string, cause?: unknown): void {
    this.#core.giveUp(this, code, message, cause);
  }

  settled(): void {
    const status = this.result?.status;
    if (status !== Status.mappedPage && status !== Status.notMerged)
      this.failure ??= unexpectedStatus('scan', status);
    this.#done();
  }
}

/**
 * Reads the guard, the entries and their records as of one instant, in one round trip. Returns undefined if the keys do not
 * share a hash tag, or if the store declines. The caller must then use a transaction.
 */
export async function scanMapped(
  { core, keys }: Scope,
  range: MappedRange,
  options: CallOptions,
): Promise<MappedRecords | undefined> {
  const from = keys.stored(range.from);
  const to = keys.stored(range.to);
  const guardKey = keys.stored(range.guard);
  const recordPrefix = keys.stored(range.recordPrefix);
  const shared = Math.min(
    commonPrefixBytes(from, to),
    commonPrefixBytes(from, guardKey),
    commonPrefixBytes(from, recordPrefix),
  );
  if (!hasHashTag(from.subarray(0, shared))) return undefined;
  if (range.limit < 1 || range.limit > limits.mappedScanEntries) return undefined;
  const { result } = await runToEnd(options.signal, (done) => {
    const scan = new MappedScan(core, { guard: guardKey, recordPrefix }, timeoutOf(options), done);
    scan.key = from;
    scan.to = to;
    scan.reverse = range.reverse;
    scan.limit = range.limit;
    return scan;
  });
  if (result?.status !== Status.mappedPage) return undefined;
  const { guard, entries } = result.page;
  const prefix = keys.visible(recordPrefix);
  return {
    guard: guard.version === 0 ? undefined : recordOf(keys.visible(guardKey), range.guard, guard),
    entries: entries.map((entry) => {
      const id = textOf(entry.name);
      const record =
        entry.version === 0
          ? undefined
          : recordOf(concatBytes(prefix, entry.name), range.recordPrefix + id, entry);
      return { key: textOf(keys.visible(entry.key)), id, record };
    }),
  };
}
