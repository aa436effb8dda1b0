import type { Db } from '@flotilla/client';
import { toBinary, toBytes } from '../binary.ts';
import { ReplyError } from '../resp/reply.ts';
import type { ValueBudget } from './value-budget.ts';

/** Counted for each fetch in addition to its value, which limits the open reads of the client too. */
const FETCH_BYTES = 4096;

/** A record whose value is in the object store. */
export interface ColdKey {
  readonly key: string;
  readonly version: number;
  readonly size: number;
}

/** Thrown by a commit that has written nothing. */
export class NeedsColdValues extends Error {
  /** By the index of the operation that needs them. */
  readonly wanted: ReadonlyMap<number, readonly ColdKey[]>;

  constructor(wanted: ReadonlyMap<number, readonly ColdKey[]>) {
    super('some operations need cold values');
    this.wanted = wanted;
  }
}

export interface Fetch {
  readonly id: string;
  readonly bytes: number;
  /** Resolves when the fetch has ended, with the error if it has failed. It never rejects. */
  readonly ended: Promise<unknown>;
  /** Stays undefined if the key has changed. */
  value: string | undefined;
  users: number;
}

function idOf(key: string, version: number): string {
  return `${version} ${key}`;
}

/** Fetches the cold values that the commands of one credential need, and holds each until its last user releases it. */
export class ColdValues {
  readonly #db: Db;
  readonly #budget: ValueBudget;
  readonly #fetches = new Map<string, Fetch>();

  constructor(db: Db, budget: ValueBudget) {
    this.#db = db;
    this.#budget = budget;
  }

  find(key: string, version: number): string | undefined {
    return this.#fetches.get(idOf(key, version))?.value;
  }

  /** Throws a `ReplyError` if there is no room. */
  acquire(cold: ColdKey): Fetch {
    const fetch = this.#fetches.get(idOf(cold.key, cold.version)) ?? this.#start(cold);
    fetch.users++;
    return fetch;
  }

  release(fetch: Fetch): void {
    if (--fetch.users > 0) return;
    this.#budget.coldBytes -= fetch.bytes;
    this.#forget(fetch);
  }

  #start({ key, version, size }: ColdKey): Fetch {
    const budget = this.#budget;
    const bytes = FETCH_BYTES + size;
    if (budget.coldBytes + bytes > budget.limit)
      throw new ReplyError(
        `TRYAGAIN the commands of this gateway would wait for more than ${budget.limit} bytes of cold values: nothing was applied`,
      );
    budget.coldBytes += bytes;
    const ended = this.#db.get(toBytes(key)).then(
      (record) => {
        if (record?.version === version) fetch.value = toBinary(record.value);
      },
      (error: unknown) => {
        this.#forget(fetch);
        return error;
      },
    );
    const fetch: Fetch = { id: idOf(key, version), bytes, ended, value: undefined, users: 0 };
    this.#fetches.set(fetch.id, fetch);
    return fetch;
  }

  #forget(fetch: Fetch): void {
    if (this.#fetches.get(fetch.id) === fetch) this.#fetches.delete(fetch.id);
  }
}
