import { CheckFailure } from './failure.ts';

/** A caller that got a lock through its queue. `calledAt` and `queuedAt` are positions in the order of all calls. */
export interface Grant {
  readonly caller: string;
  readonly token: number;
  readonly calledAt: number;
  /** When it learned that it had a place. Undefined if it got the lock at once, or its place may have expired. */
  readonly queuedAt: number | undefined;
}

/** Checks that no caller gets a lock before one that was already waiting when it called. Tokens give the order of the grants. */
export class LockOrder {
  readonly #lock: string;
  readonly #grants: Grant[] = [];

  constructor(lock: string) {
    this.#lock = lock;
  }

  add(grant: Grant): void {
    for (const other of this.#grants) {
      const [first, second] = other.token < grant.token ? [other, grant] : [grant, other];
      if (first.token === second.token)
        this.#fail(`${first.caller} and ${second.caller} both received token ${first.token}`);
      if (second.queuedAt !== undefined && second.queuedAt < first.calledAt)
        this.#fail(
          `${first.caller} (token ${first.token}) overtook ${second.caller} (token ${second.token})`,
        );
    }
    this.#grants.push(grant);
  }

  #fail(message: string): never {
    throw new CheckFailure('lock order', `${this.#lock}: ${message}`);
  }
}
