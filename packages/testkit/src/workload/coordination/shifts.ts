import type { Task } from '@flotilla/base';
import { CheckFailure } from '../../checkers/failure.ts';
import type { Activity } from './activity.ts';
import { type Caller, type Found, formatFound } from './caller.ts';
import { type SimTransaction, transact } from './transaction.ts';

const SHIFTS = ['shift/0/', 'shift/1/', 'shift/2/'] as const;
const PEOPLE = ['a', 'b', 'c', 'd', 'e'] as const;
const ON_CALL_MAX = 2;

/**
 * Write skew and phantoms. A shift has a key for each person on call, and once staffed has one or two. A transaction
 * reads the whole shift, by a scan or key by key, and then adds, removes or replaces a person. Concurrent transactions
 * often write different keys, so only the validation of reads, absent keys and ranges keeps the count within bounds.
 */
export class Shifts implements Activity {
  readonly keys: readonly string[] = SHIFTS.flatMap((shift) => PEOPLE.map((person) => shift + person));
  /** The position in the history from which a shift is known to be staffed. */
  readonly #staffedAt = new Map<string, number>();

  *step(caller: Caller): Task {
    yield* this.#run(caller, caller.pick(SHIFTS), caller.random.chance(0.8));
  }

  *finish(caller: Caller): Task {
    for (const shift of SHIFTS) while (!(yield* this.#run(caller, shift, false)));
  }

  /** Returns whether the transaction committed. */
  *#run(caller: Caller, shift: string, changes: boolean): Task<boolean> {
    const seen = yield* transact(caller, function* (tx) {
      const keys = PEOPLE.map((person) => shift + person);
      const records = yield* caller.random.chance(0.35) ? tx.scan(shift) : tx.getMany(keys);
      const onCall = records.filter((record) => record !== undefined);
      if (changes) change(caller, tx, keys, onCall);
      return { onCall, invokedAt: tx.invokedAt };
    });
    if (seen === undefined) return false;
    const { onCall, invokedAt } = seen;
    const least = invokedAt > (this.#staffedAt.get(shift) ?? Number.POSITIVE_INFINITY) ? 1 : 0;
    if (onCall.length < least || onCall.length > ON_CALL_MAX) {
      throw new CheckFailure(
        'write skew',
        `a transaction of ${caller.name} found ${onCall.length} keys in ${shift} instead of 1 to ${ON_CALL_MAX}`,
        onCall.map((record) => formatFound(record.key, record)),
      );
    }
    if ((changes || onCall.length > 0) && !this.#staffedAt.has(shift))
      this.#staffedAt.set(shift, caller.mark());
    return true;
  }
}

function change(caller: Caller, tx: SimTransaction, keys: readonly string[], onCall: readonly Found[]): void {
  const replaces = onCall.length > 0 && caller.random.chance(0.3);
  const isFull = onCall.length >= ON_CALL_MAX;
  const free = keys.filter((name) => !onCall.some(({ key }) => key === name));
  if (replaces || isFull) tx.write(caller.pick(onCall).key, undefined);
  if ((replaces || !isFull) && free.length > 0) tx.write(caller.pick(free), caller.uniqueId());
}
