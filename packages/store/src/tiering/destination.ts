import { resultOf, type Start, type Task } from '@flotilla/base';
import type { ObjectPage, ObjectResult, ObjectStore } from '@flotilla/ports';
import type { StoreContext } from '../node/context.ts';
import { TaskFailure } from './task.ts';

type Done<T> = (result: ObjectResult<T>) => void;

/** Consecutive failed requests. */
interface Outage {
  readonly sinceMs: number;
  readonly lastAtMs: number;
  readonly message: string;
}

/** The object store of the cluster. It is opened by the first request, and answers none after the store has stopped. */
export class Destination implements ObjectStore {
  requests = 0;
  failedRequests = 0;
  outage: Outage | undefined;
  readonly #context: StoreContext;
  readonly #url: () => string | undefined;
  #store: ObjectStore | undefined;
  #openedUrl: string | undefined;

  constructor(context: StoreContext, url: () => string | undefined) {
    this.#context = context;
    this.#url = url;
  }

  put(name: string, bytes: Uint8Array, done: Done<void>): void {
    this.#request(done, (store, ended) => store.put(name, bytes, ended));
  }

  read(name: string, offset: number, length: number, done: Done<Uint8Array>): void {
    this.#request(done, (store, ended) => store.read(name, offset, length, ended));
  }

  delete(name: string, done: Done<void>): void {
    this.#request(done, (store, ended) => store.delete(name, ended));
  }

  list(prefix: string, after: string, done: Done<ObjectPage>, token?: string): void {
    this.#request(done, (store, ended) => store.list(prefix, after, ended, token));
  }

  /** Returns the sizes of all objects under a prefix, by the rest of their names. */
  *listAll(prefix: string): Task<Map<string, number>> {
    const sizes = new Map<string, number>();
    const positions = new Set(['']);
    let after = '';
    let token: string | undefined;
    for (;;) {
      const page = yield* succeeded<ObjectPage>(`list ${prefix}`, (done) =>
        this.list(prefix, after, done, token),
      );
      for (const { name, bytes } of page.objects) sizes.set(name.slice(prefix.length), bytes);
      if (!page.more) return sizes;
      after = page.objects.at(-1)?.name ?? after;
      token = page.token;
      if (positions.has(token ?? after))
        throw new TaskFailure(
          `cannot list ${prefix}: the server truncated the listing without a new continuation token`,
        );
      positions.add(token ?? after);
    }
  }

  #request<T>(done: Done<T>, send: (store: ObjectStore, ended: Done<T>) => void): void {
    const { ports, timers, now, isStopped } = this.#context;
    const ended: Done<T> = (result) => {
      if (isStopped()) return;
      if (result.ok || result.kind === 'missing') this.outage = undefined;
      else {
        this.failedRequests++;
        this.outage = { sinceMs: this.outage?.sinceMs ?? now(), lastAtMs: now(), message: result.message };
      }
      done(result);
    };
    this.requests++;
    const url = this.#url();
    if (url !== undefined && url !== this.#openedUrl) {
      this.#store = ports.openObjectStore?.(url);
      this.#openedUrl = url;
    }
    if (this.#store !== undefined) {
      send(this.#store, ended);
      return;
    }
    const message =
      url === undefined
        ? 'this store has not learned the destination yet'
        : 'this store has no object store client';
    timers.soon(() => ended({ ok: false, kind: 'unavailable', message }));
  }
}

/** Returns the value of a request, or ends the task. */
export function* succeeded<T>(action: string, start: Start<ObjectResult<T>>): Task<T> {
  const result = yield* resultOf(start);
  if (!result.ok) throw new TaskFailure(`cannot ${action}: ${result.message}`);
  return result.value;
}
