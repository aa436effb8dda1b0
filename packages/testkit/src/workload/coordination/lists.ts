import type { Task } from '@flotilla/base';
import { checkTransactions, type ListTransaction } from '../../checkers/transactions/check.ts';
import type { Activity } from './activity.ts';
import type { Caller, Found } from './caller.ts';
import { type SimTransaction, transact } from './transaction.ts';

const ACTIVE_LISTS = 10;
/** A list is replaced by a new key after it was chosen this often, which keeps values short. */
const USES_MAX = 60;
/** One large element lets its list be offloaded. */
const LARGE_CHANCE = 0.1;
const KEYS_PER_TRANSACTION_MAX = 4;

type Step = ListTransaction['steps'][number];
type Timing = Omit<ListTransaction, 'steps'>;

function readStep(key: string, record: Found | undefined): Step {
  return { kind: 'read', key, list: record?.value.split(';').slice(0, -1) ?? [] };
}

/**
 * Transactions and plain calls that read lists and append unique elements. Each read reveals the order of the earlier
 * appends, from which the checker derives the dependencies between the transactions.
 */
export class Lists implements Activity {
  readonly keys: readonly string[] = Array.from({ length: ACTIVE_LISTS }, (_, slot) => `append/${slot}`);
  /** The timing of a transaction changes until it ends. */
  readonly #history: { readonly timing: Timing; readonly steps: readonly Step[] }[] = [];
  readonly #uses: number[] = new Array(ACTIVE_LISTS).fill(0);
  readonly #keys = new Set<string>();

  *step(caller: Caller): Task {
    const dice = caller.random.below(100);
    if (dice < 60) yield* transact(caller, (tx) => this.#transaction(caller, tx));
    else if (dice < 72) yield* this.#append(caller, this.#pickKey(caller));
    else for (let reads = 0; reads < 3; reads++) yield* this.#read(caller, this.#pickKey(caller));
  }

  *finish(caller: Caller): Task {
    for (const key of this.#keys) yield* this.#read(caller, key);
    checkTransactions(
      this.#history.map(({ timing: { client, invokedAt, respondedAt, outcome }, steps }) => ({
        client,
        invokedAt,
        respondedAt,
        outcome,
        steps,
      })),
    );
  }

  #pickKey({ random }: Caller): string {
    const slot = random.below(ACTIVE_LISTS);
    const uses = this.#uses[slot] as number;
    this.#uses[slot] = uses + 1;
    const key = `append/${slot}/${Math.floor(uses / USES_MAX)}`;
    this.#keys.add(key);
    return key;
  }

  *#transaction(caller: Caller, tx: SimTransaction): Task {
    const { random } = caller;
    const length = 2 + random.below(KEYS_PER_TRANSACTION_MAX - 1);
    const keys = [...new Set(Array.from({ length }, () => this.#pickKey(caller)))];
    const unread = keys.splice(random.chance(0.3) ? random.below(keys.length) : keys.length);
    const records = keys.length === 0 ? [] : yield* tx.getMany(keys);
    const steps = keys.map((key, at) => readStep(key, records[at]));
    for (const [at, key] of keys.entries()) {
      if (random.chance(0.45)) continue;
      const element = caller.uniqueValue(LARGE_CHANCE);
      tx.write(key, `${records[at]?.value ?? ''}${element};`);
      steps.push({ kind: 'append', key, element });
    }
    for (const key of unread) {
      const element = caller.uniqueValue(LARGE_CHANCE);
      tx.update('append', key, `${element};`);
      steps.push({ kind: 'append', key, element });
    }
    this.#history.push({ timing: tx, steps });
  }

  *#read(caller: Caller, key: string): Task {
    const invokedAt = caller.mark();
    const steps = [readStep(key, yield* caller.get(key))];
    const timing: Timing = {
      client: caller.name,
      invokedAt,
      respondedAt: caller.mark(),
      outcome: 'committed',
    };
    this.#history.push({ timing, steps });
  }

  *#append(caller: Caller, key: string): Task {
    const element = caller.uniqueValue(LARGE_CHANCE);
    const timing: Timing = {
      client: caller.name,
      invokedAt: caller.mark(),
      respondedAt: undefined,
      outcome: 'unknown',
    };
    this.#history.push({ timing, steps: [{ kind: 'append', key, element }] });
    const { kind } = yield* caller.write(key, { kind: 'append', value: `${element};` });
    if (kind !== 'unknown')
      Object.assign(timing, {
        respondedAt: caller.mark(),
        outcome: kind === 'ok' ? 'committed' : 'not-applied',
      });
  }
}
