import { binaryText, formatBytes } from '@flotilla/base';
import {
  CheckKind,
  partBytes,
  resultCount,
  type TransactionCheck,
  type TransactionWrite,
  transactionLimits,
} from '@flotilla/wire';
import type { ClientCore, TransactionRequest } from '../core/index.ts';
import { SNAPSHOT_ADVICE } from '../core/transactions/commit.ts';
import { InvalidArgumentError } from '../errors.ts';

type Size = Record<'writes' | 'checks' | 'bytes' | 'results', number>;

function bytesOf(checks: readonly TransactionCheck[], writes: readonly TransactionWrite[]): number {
  return partBytes({ shard: 0, checks, writes });
}

const HEAD_BYTES = bytesOf([], []);

function problemOf({ writes, checks, bytes, results }: Size): string | undefined {
  if (writes > transactionLimits.writes) return `${writes} writes (limit ${transactionLimits.writes})`;
  if (checks > transactionLimits.checks)
    return `${checks} reads and checks (limit ${transactionLimits.checks})`;
  if (bytes > transactionLimits.bytes)
    return `${formatBytes(bytes)} (limit ${formatBytes(transactionLimits.bytes)})`;
  if (results > transactionLimits.results)
    return `${results} increments with results (limit ${transactionLimits.results})`;
  return undefined;
}

function tooLarge(problem: string, readsTooMuch: boolean): InvalidArgumentError {
  const advice = `split it into smaller ones${readsTooMuch ? `; ${SNAPSHOT_ADVICE}` : ''}`;
  return new InvalidArgumentError(`the transaction has ${problem}: nothing was applied; ${advice}`, {
    details: { reason: 'transaction-too-large' },
  });
}

function errorOf(size: Size): InvalidArgumentError | undefined {
  const problem = problemOf(size);
  if (problem === undefined) return undefined;
  return tooLarge(problem, size.writes === 0 || size.checks > transactionLimits.checks);
}

/** A commit also has the checks of scanned pages, and the receipt. */
export function checkLimits({ checks, writes }: TransactionRequest): void {
  const bytes = bytesOf(checks, writes);
  const error = errorOf({
    writes: writes.length,
    checks: checks.length,
    bytes,
    results: resultCount(writes),
  });
  if (error !== undefined) throw error;
}

/** Measures a running transaction, so that the call that passes a limit throws. */
export class Usage {
  /** The first limit that was passed. The transaction must not commit, even if its body has caught this error. */
  error: InvalidArgumentError | undefined;
  readonly #size: Size = { writes: 0, checks: 0, bytes: HEAD_BYTES, results: 0 };
  readonly #readKeys = new Set<string>();
  /** By group. */
  readonly #scanned = new Map<number | undefined, { records: number; bytes: number }>();

  get bytes(): number {
    return this.#size.bytes;
  }

  addWrite(write: TransactionWrite, replaced: TransactionWrite | undefined): void {
    const size = this.#size;
    size.bytes += bytesOf([], [write]) - (replaced === undefined ? HEAD_BYTES : bytesOf([], [replaced]));
    if (replaced === undefined) size.writes++;
    if (write.returnsResult === true) size.results++;
    this.#check(errorOf(size));
  }

  addCheck(check: TransactionCheck): void {
    this.#size.checks++;
    this.#size.bytes += bytesOf([check], []) - HEAD_BYTES;
    this.#check(errorOf(this.#size));
  }

  /** Called before the read is sent. Concurrent reads of one key count once. */
  addRead(key: Uint8Array): void {
    const { size } = this.#readKeys;
    if (this.#readKeys.add(binaryText(key)).size > size)
      this.addCheck({ kind: CheckKind.version, key, version: 0 });
  }

  addScanned({ routes, ports }: ClientCore, key: Uint8Array, valueBytes: number): void {
    const gid = routes.owner[routes.map.locate(key, ports.hasher).shard];
    const total = this.#scanned.getOrInsert(gid, { records: 0, bytes: 0 });
    total.records++;
    total.bytes += valueBytes;
    const { examinedRecords, examinedBytes } = transactionLimits;
    if (total.records <= examinedRecords && total.bytes <= examinedBytes) return;
    const limit = total.bytes > examinedBytes ? formatBytes(examinedBytes) : `${examinedRecords} records`;
    this.#check(tooLarge(`scanned more than ${limit} in one group`, true));
  }

  #check(error: InvalidArgumentError | undefined): void {
    this.error ??= error;
    if (this.error !== undefined) throw this.error;
  }
}
