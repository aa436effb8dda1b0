import { plural } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import type { Contender } from '../core/index.ts';
import { SNAPSHOT_ADVICE } from '../core/transactions/commit.ts';
import { DeadlineError } from '../errors.ts';
import { isOwnTimeout } from './contention.ts';

/** With fewer records, the amount of reading is not the likely cause of a timeout. */
const MANY_RECORDS = 100;

/** Recognizes a transaction that times out because it is a report, which a snapshot serves better. */
export class SlowReads {
  #records = 0;
  #hasWritten = false;

  addRun(records: number, writes: number): void {
    this.#records = Math.max(this.#records, records);
    this.#hasWritten ||= writes > 0;
  }

  /** Returns any other error unchanged. */
  explain(scope: Scope, contender: Contender, error: unknown): unknown {
    if (this.#hasWritten || this.#records < MANY_RECORDS || !isOwnTimeout(scope, contender, error))
      return error;
    const { message, outcome, details } = error;
    return new DeadlineError(
      `${message}; the transaction read ${plural(this.#records, 'record')} and wrote none: ${SNAPSHOT_ADVICE}`,
      { outcome, details, cause: error },
    );
  }
}
