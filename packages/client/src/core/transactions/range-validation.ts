import { EMPTY_BYTES, keyAfter } from '@flotilla/base';
import { CheckKind, ReadKind, Status } from '@flotilla/wire';
import { ReadOperation } from '../operations/operation.ts';
import type { MergedOrigin } from '../operations/scanned-pages.ts';
import { isOfPresentKey, type TransactionRequest } from './parts.ts';

/** The part of a merged page that a transaction has consumed. An empty `to` is unbounded. */
export interface MergedRange {
  readonly merged: MergedOrigin;
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/**
 * Returns the ranges of a transaction that has only read merged pages and present keys, which reads can validate. Any other
 * transaction checks its ranges in their shards, so that they hold at its commit point (docs/internals/transactions.md).
 */
export function rangesToValidate({ checks, writes, hasOnlyReads }: TransactionRequest): MergedRange[] {
  if (writes.length > 0) return [];
  const ranges: MergedRange[] = [];
  for (const check of checks) {
    if (hasOnlyReads === true && isOfPresentKey(check)) continue;
    if (check.merged === undefined || check.kind !== CheckKind.range) return [];
    const { merged, key: from, to } = check;
    // The checks of one merged page are adjacent, and share their bounds.
    const last = ranges.at(-1);
    if (last?.merged !== merged || last.from !== from || last.to !== to) ranges.push({ merged, from, to });
  }
  return ranges;
}

/** The fields of a read of one key that returns a stamp. Only a merged scan has one, so it merges its shard with no others. */
export function stampedScanOf(key: Uint8Array): Partial<ReadOperation> {
  const range = { key, hasEnd: true, to: keyAfter(key) };
  return { kind: ReadKind.scanKeys, ...range, limit: 1, otherShards: EMPTY_BYTES, wantsStamp: true };
}

/** The fields of a read that asks a group's leader whether a range is unchanged since its page was read. */
export function validationOf({ merged: { set, stamp }, from, to }: MergedRange): Partial<ReadOperation> {
  const { shard, depth, otherShards } = set;
  const range = { key: from, hasEnd: to.length > 0, to };
  return {
    kind: ReadKind.scan,
    shard,
    depth,
    otherShards,
    ...range,
    validation: { stamp, attempt: undefined },
  };
}

/** Validates one range of a commit. */
export class ValidationRead extends ReadOperation {
  readonly #done: () => void;

  constructor(range: MergedRange, done: () => void) {
    super();
    Object.assign(this, validationOf(range));
    this.isContinuation = true;
    this.#done = done;
  }

  get isConfirmed(): boolean {
    return this.result?.status === Status.ok;
  }

  settled(): void {
    this.#done();
  }
}
