import type { DrainDelay } from '../calls/pending.ts';
import type { Db } from '../db.ts';
import { warnOnce } from '../warnings.ts';
import { warnedErrors } from './errors.ts';

/** The client of an adapter, which may still be connecting. */
export class Connection {
  /** Set until the attempt to connect has ended. It never rejects. */
  pending: Promise<void> | undefined;
  #db: Db | undefined;
  #failure: unknown;
  readonly #earlyDelays: DrainDelay[] = [];

  constructor(adapter: string, given: Db | PromiseLike<Db>) {
    const accept = (db: Db): void => {
      if (typeof db?.deleteRange !== 'function')
        throw new TypeError(
          `the first argument of ${adapter} must be a client: pass the result of connect() or await connect()`,
        );
      this.#db = db;
      this.pending = undefined;
      for (const delay of this.#earlyDelays.splice(0)) this.delayDrain(delay, true);
    };
    const fail = (error: unknown): void => {
      this.#failure = error;
      if (error instanceof Error) warnedErrors.add(error);
      this.pending = undefined;
      this.#earlyDelays.length = 0;
      warnOnce(
        'FLOTILLA_ADAPTER_NOT_CONNECTED',
        `${adapter} has no client, so all its calls fail: connect again and create a new adapter (${String(error)})`,
      );
    };
    if (typeof (given as PromiseLike<Db>)?.then !== 'function') accept(given as Db);
    else this.pending = Promise.resolve(given).then(accept).catch(fail);
  }

  /** Throws the error of a failed attempt to connect. */
  client(): Db {
    if (this.#db === undefined) throw this.#failure;
    return this.#db;
  }

  /** Lets `close({ drain: true })` complete the adapter's calls. None of them ends while the connection is pending. */
  delayDrain(delay: DrainDelay, isNeeded: boolean): void {
    if (this.pending === undefined) this.#db?.delayDrain(delay, isNeeded);
    else this.#earlyDelays.push(delay);
  }
}
