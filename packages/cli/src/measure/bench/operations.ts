import { type Distribution, type KeyChoice, keyChoice } from './key-choice.ts';
import { type RandomInt, randomValue } from './random.ts';
import { type Action, actionTable, type Workload } from './workloads.ts';

/** The system under test. Each promise settles when its operation completes. */
export interface BenchTarget {
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  get(key: Uint8Array): Promise<unknown>;
  append(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  /** Reads all records with that prefix. */
  scan(prefix: Uint8Array): Promise<unknown>;
  /** Reads two accounts and writes both, in one transaction. */
  transfer(from: Uint8Array, to: Uint8Array): Promise<unknown>;
  /** A put that completes when a watch has delivered its event. */
  watchedPut(key: Uint8Array, value: Uint8Array): Promise<unknown>;
}

export interface OperationsPlan {
  readonly workload: Workload;
  readonly distribution: Distribution;
  readonly keys: number;
  readonly valueBytes: number;
}

const KEY_BYTES = 16;
/** Omits the last two digits, so a scan covers 100 keys. */
const SCAN_PREFIX_BYTES = KEY_BYTES - 2;
/** Small enough that repeated appends stay far below the value size limit. */
const APPEND_BYTES = 8;
const PRELOADS_AT_A_TIME = 512;
/** Well below the client's limit on pending bytes. */
const PRELOAD_BYTES_AT_A_TIME = 32 * 1_048_576;

/**
 * Accounts hold numbers, and keys stay watched for an hour after a run. Separate prefixes keep both from
 * affecting the other workloads.
 */
export const keyPrefixes = { plain: 'bench-', account: 'bench-t', watched: 'bench-w' } as const;

const firstKey = (prefix: string): Uint8Array => new TextEncoder().encode(prefix.padEnd(KEY_BYTES, '0'));
const FIRST_KEY = firstKey(keyPrefixes.plain);
const FIRST_ACCOUNT = firstKey(keyPrefixes.account);
const FIRST_WATCHED = firstKey(keyPrefixes.watched);
const DIGIT_ZERO = 0x30;
const OPENING_BALANCE = Uint8Array.of(DIGIT_ZERO);

/**
 * Returns a 16-byte key such as `bench-0000012345`. Building it is cheaper than a cache miss in a precomputed
 * list.
 */
export function benchKey(number: number, first: Uint8Array = FIRST_KEY): Uint8Array {
  const key = first.slice();
  for (let at = KEY_BYTES - 1, rest = number; rest > 0; at--, rest = Math.floor(rest / 10)) {
    key[at] = DIGIT_ZERO + (rest % 10);
  }
  return key;
}

/** Selects and executes the operations of a workload. */
export class Operations {
  readonly #actions: readonly Action[];
  readonly #choose: KeyChoice;
  readonly #firstKey: Uint8Array;
  /** Number of selectable keys. None of them has an insert in flight. */
  #keyCount: number;
  #nextInsert: number;
  /** Inserts that completed out of order. */
  readonly #endedEarly = new Set<number>();
  readonly #valueBytes: number;

  constructor({ workload, distribution, keys, valueBytes }: OperationsPlan) {
    this.#actions = actionTable(workload);
    this.#choose = keyChoice(distribution);
    const { transfer, watchedWrite } = workload.shares;
    this.#firstKey = transfer ? FIRST_ACCOUNT : watchedWrite ? FIRST_WATCHED : FIRST_KEY;
    this.#keyCount = keys;
    this.#nextInsert = keys;
    this.#valueBytes = valueBytes;
  }

  run(target: BenchTarget, random: RandomInt): Promise<unknown> {
    const action = this.#actions[random(this.#actions.length)] as Action;
    if (action === 'insert') return this.#insert(target, this.#value());
    const number = this.#choose(this.#keyCount, random);
    const key = benchKey(number, this.#firstKey);
    switch (action) {
      case 'read':
        return target.get(key);
      case 'write':
        return target.put(key, this.#value());
      case 'append':
        return target.append(key, randomValue(Math.min(this.#valueBytes, APPEND_BYTES)));
      case 'scan':
        return target.scan(key.subarray(0, SCAN_PREFIX_BYTES));
      case 'readAndWrite':
        return target.get(key).then(() => target.put(key, this.#value()));
      case 'transfer':
        return target.transfer(key, benchKey(this.#chooseOther(number, random), this.#firstKey));
      case 'watchedWrite':
        return target.watchedPut(key, this.#value());
      default:
        return action satisfies never;
    }
  }

  #value(): Uint8Array {
    return randomValue(this.#valueBytes);
  }

  /** Requires at least two keys. */
  #chooseOther(number: number, random: RandomInt): number {
    const other = this.#choose(this.#keyCount, random);
    return other === number ? (other + 1) % this.#keyCount : other;
  }

  async #insert(target: BenchTarget, value: Uint8Array): Promise<void> {
    const number = this.#nextInsert++;
    try {
      await target.put(benchKey(number), value);
    } finally {
      // Advance after a failure too, as YCSB does; otherwise one error would hide all later keys.
      this.#endedEarly.add(number);
      while (this.#endedEarly.delete(this.#keyCount)) this.#keyCount++;
    }
  }

  /** Writes every key once, so that reads hit. */
  async preload(target: BenchTarget): Promise<void> {
    const value = (): Uint8Array => (this.#firstKey === FIRST_ACCOUNT ? OPENING_BALANCE : this.#value());
    let next = 0;
    const writer = async (): Promise<void> => {
      while (next < this.#keyCount) await target.put(benchKey(next++, this.#firstKey), value());
    };
    const fitting = Math.ceil(PRELOAD_BYTES_AT_A_TIME / (KEY_BYTES + this.#valueBytes));
    await Promise.all(Array.from({ length: Math.min(PRELOADS_AT_A_TIME, fitting) }, writer));
  }
}
