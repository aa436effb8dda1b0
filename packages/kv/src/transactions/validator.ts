import { compareBytes, equalBytes } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  CheckKind,
  type Part,
  type TransactionCheck,
  TransactionFailure,
  transactionLimits,
} from '@flotilla/wire';
import { failedTransaction, type Outcome } from '../commands/outcome.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { isExpired, type RecordTable, recordExpiresAt, recordVersion } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';

type RangeCheck = Extract<TransactionCheck, { kind: typeof CheckKind.range }>;

/** `locked`: the part met an expired record whose expiry a lock postpones. */
export type Verdict = 'valid' | 'locked' | Outcome;

/** Evaluates the checks of one command against the current records, within the limits. It changes nothing. */
export class Validator {
  /** Stored bytes that the current command has examined. */
  bytes = 0;
  readonly #store: StateStore;
  readonly #records: RecordTable;
  #count = 0;

  constructor(store: StateStore, records: RecordTable) {
    this.#store = store;
    this.#records = records;
  }

  begin(): void {
    this.bytes = 0;
    this.#count = 0;
  }

  validate(shard: Shard, part: Part, now: number): Verdict {
    for (const [index, check] of part.checks.entries()) {
      const holds =
        check.kind === CheckKind.range
          ? this.#rangeHolds(shard, check, now)
          : this.#keyHolds(shard, check, now);
      if (holds === 'locked') return holds;
      if (this.#isOverLimit) return failedTransaction(TransactionFailure.tooLarge, shard.number);
      const version = check.kind === CheckKind.range ? 0 : this.#records.version;
      if (!holds) return failedTransaction(TransactionFailure.check, shard.number, index, version);
    }
    // Installing a write reads the record that it replaces, and cannot be refused.
    for (const { key } of part.writes) {
      this.#records.find(shard, key, now);
      this.bytes += this.#records.storedBytes;
      if (this.#isOverLimit) return failedTransaction(TransactionFailure.tooLarge, shard.number);
    }
    return 'valid';
  }

  get #isOverLimit(): boolean {
    return this.#count > transactionLimits.examinedRecords || this.bytes > transactionLimits.examinedBytes;
  }

  #keyHolds(shard: Shard, check: Exclude<TransactionCheck, RangeCheck>, now: number): boolean | 'locked' {
    const records = this.#records;
    records.find(shard, check.key, now);
    this.#count++;
    this.bytes += records.storedBytes;
    if (records.isExpired && shard.transactions?.holdsExpiry(check.key) === true) return 'locked';
    if (check.kind === CheckKind.value)
      return records.version !== 0 && equalBytes(records.value(), check.value);
    return check.version === (check.kind === CheckKind.version ? records.version : records.createVersion);
  }

  /** The count reveals deletions, and the version reveals insertions and overwrites. */
  #rangeHolds(shard: Shard, check: RangeCheck, now: number): boolean | 'locked' {
    const head = shard.recordHead;
    const from = keyUnder(head, check.key);
    const to = check.to.length === 0 ? kindPrefixEnd(head) : keyUnder(head, check.to);
    let count = 0;
    let isNewer = false;
    let isLocked = false;
    if (compareBytes(from, to) >= 0) return check.count === 0;
    this.#store.scan(from, to, (key, record) => {
      this.#count++;
      this.bytes += record.length;
      if (isExpired(recordExpiresAt(record), now)) {
        isLocked = shard.transactions?.holdsExpiry(key.subarray(head.length)) === true;
      } else {
        count++;
        isNewer = recordVersion(record) > check.version;
      }
      return !isLocked && !isNewer && !this.#isOverLimit;
    });
    return isLocked ? 'locked' : !isNewer && count === check.count;
  }
}
