import { compareBytes, equalBytes } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  CheckKind,
  type Part,
  type TransactionCheck,
  TransactionFailure,
  transactionLimits,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { failedTransaction, type Outcome } from '../commands/outcome.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { isExpired, recordExpiresAt, recordVersion } from '../records/record-format.ts';
import type { RecordTable } from '../records/record-table.ts';
import type { Shard } from '../shards/shard.ts';
import { heldExpiry, type Intent } from './shard-transactions.ts';

type RangeCheck = Extract<TransactionCheck, { kind: typeof CheckKind.range }>;

/**
 * `locked`: the part met an expired record whose expiry a lock postpones. `crowded`: it exceeded a limit only because of
 * expired records, which time entries are about to remove.
 */
export type Validation = 'valid' | 'locked' | 'crowded' | Outcome;

function exceedsLimit(count: number, bytes: number): boolean {
  return count > transactionLimits.examinedRecords || bytes > transactionLimits.examinedBytes;
}

/** Evaluates the checks of one command against the current records, within the limits. It changes nothing. */
export class Validator {
  /** Stored bytes that the current command has examined. */
  bytes = 0;
  /** The intents behind the last result `locked`. */
  holders: readonly Intent[] = [];
  readonly #store: StateStore;
  readonly #records: RecordTable;
  #format = 0;
  #count = 0;
  /** The share of `#count` and `bytes` that the removal of expired records would save. */
  #expiredCount = 0;
  #expiredBytes = 0;

  constructor(store: StateStore, records: RecordTable) {
    this.#store = store;
    this.#records = records;
  }

  /** Resets the counts for a new command. `format` is the group's. */
  begin(format: number): void {
    this.#format = format;
    this.#expiredCount = 0;
    this.#expiredBytes = 0;
    this.bytes = 0;
    this.#count = 0;
  }

  validate(shard: Shard, part: Part, now: number): Validation {
    for (const [index, check] of part.checks.entries()) {
      const holds =
        check.kind === CheckKind.range
          ? this.#rangeHolds(shard, check, now)
          : this.#keyHolds(shard, check, now);
      if (holds === 'locked') return holds;
      if (this.#isOverLimit) return this.#overLimit(shard);
      const version = check.kind === CheckKind.range ? 0 : this.#records.version;
      if (!holds) return failedTransaction(TransactionFailure.check, shard.number, index, version);
    }
    // Installing a write reads the record that it replaces, and cannot be refused.
    let previous: Uint8Array | undefined;
    for (const { key, update } of part.writes) {
      if (update !== undefined && previous !== undefined && equalBytes(key, previous)) continue;
      previous = key;
      this.#records.find(shard, key, now);
      this.#countFound();
      if (this.#isOverLimit) return this.#overLimit(shard);
    }
    return 'valid';
  }

  get #isOverLimit(): boolean {
    return exceedsLimit(this.#count, this.bytes);
  }

  #overLimit(shard: Shard): Validation {
    const mayFit = !exceedsLimit(this.#count - this.#expiredCount, this.bytes - this.#expiredBytes);
    return mayFit && supports(this.#format, 'throttlingOnExpiredRecords')
      ? 'crowded'
      : failedTransaction(TransactionFailure.tooLarge, shard.number);
  }

  #countFound(): void {
    const { storedBytes, isExpired } = this.#records;
    this.bytes += storedBytes;
    if (isExpired) this.#expiredBytes += storedBytes;
  }

  #isHeld({ transactions }: Shard, key: Uint8Array, expiresAt: number): boolean {
    this.holders = transactions?.expiryHolders(key, heldExpiry(expiresAt, this.#format)) ?? [];
    return this.holders.length > 0;
  }

  #keyHolds(shard: Shard, check: Exclude<TransactionCheck, RangeCheck>, now: number): boolean | 'locked' {
    const records = this.#records;
    records.find(shard, check.key, now);
    this.#count++;
    this.#countFound();
    if (records.isExpired && this.#isHeld(shard, check.key, records.storedExpiresAt)) return 'locked';
    if (check.kind === CheckKind.value) return records.hasValue(check.value);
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
    const visit = (key: Uint8Array, record: Uint8Array): boolean => {
      this.#count++;
      this.bytes += record.length;
      const expiresAt = recordExpiresAt(record);
      if (isExpired(expiresAt, now)) {
        this.#expiredCount++;
        this.#expiredBytes += record.length;
        isLocked = this.#isHeld(shard, key.subarray(head.length), expiresAt);
      } else {
        count++;
        isNewer = recordVersion(record) > check.version;
      }
      return !isLocked && !isNewer && !this.#isOverLimit;
    };
    this.#store.scan(from, to, visit, { isLazy: true });
    return isLocked ? 'locked' : !isNewer && count === check.count;
  }
}
