import { assert } from '@flotilla/base';

/** Holds one handler for each request of a kind. A wrong registration stops the store as it starts. */
export class HandlerTable<Key extends string | number, Handler> {
  readonly #kind: string;
  readonly #handlers = new Map<Key, Handler>();

  /** `kind` names the requests in errors. */
  constructor(kind: string) {
    this.#kind = kind;
  }

  add(key: Key, handler: Handler): void {
    assert(!this.#handlers.has(key), `${this.#kind} ${key} has two handlers`);
    this.#handlers.set(key, handler);
  }

  get(key: Key): Handler | undefined {
    return this.#handlers.get(key);
  }

  /** Checks that exactly the requests with an access rule have a handler. */
  assertComplete(withRule: readonly Key[]): void {
    for (const key of withRule) assert(this.#handlers.has(key), `${this.#kind} ${key} has no handler`);
    for (const key of this.#handlers.keys())
      assert(withRule.includes(key), `${this.#kind} ${key} has no access rule`);
  }
}
