import type { ObjectPage, ObjectResult, ObjectStore } from '../object-store.ts';
import type { Timers } from '../platform.ts';

/** An `ObjectStore` in a map, which all stores of a test share. A request takes effect at once, and is answered after `delayMs`. */
export class MemoryObjectStore implements ObjectStore {
  /** Tests may change or remove objects. */
  readonly objects: Map<string, Uint8Array> = new Map();
  /** Includes failed requests. */
  readonly requests: Record<keyof ObjectStore, number> = { put: 0, read: 0, delete: 0, list: 0 };
  /** While set, each request fails as `unavailable` and has no effect. */
  isDown = false;
  delayMs = 1;
  /** The most objects in a page of a listing. */
  pageSize = 1_000;
  readonly #timers: Pick<Timers, 'set'>;

  constructor(timers: Pick<Timers, 'set'>) {
    this.#timers = timers;
  }

  put(name: string, bytes: Uint8Array, done: (result: ObjectResult<void>) => void): void {
    this.#serve('put', done, () => {
      this.objects.set(name, Uint8Array.from(bytes));
      return { ok: true, value: undefined };
    });
  }

  read(name: string, offset: number, length: number, done: (result: ObjectResult<Uint8Array>) => void): void {
    this.#serve('read', done, () => {
      const bytes = this.objects.get(name);
      if (bytes === undefined) return { ok: false, kind: 'missing', message: `${name} does not exist` };
      if (offset + length > bytes.length)
        return { ok: false, kind: 'missing', message: `${name} has only ${bytes.length} bytes` };
      return { ok: true, value: bytes.slice(offset, offset + length) };
    });
  }

  delete(name: string, done: (result: ObjectResult<void>) => void): void {
    this.#serve('delete', done, () => {
      this.objects.delete(name);
      return { ok: true, value: undefined };
    });
  }

  list(prefix: string, after: string, done: (result: ObjectResult<ObjectPage>) => void): void {
    this.#serve('list', done, () => {
      const all = [...this.objects]
        .filter(([name]) => name.startsWith(prefix) && name > after)
        .map(([name, bytes]) => ({ name, bytes: bytes.length }))
        .sort((one, other) => (one.name < other.name ? -1 : 1));
      return { ok: true, value: { objects: all.slice(0, this.pageSize), more: all.length > this.pageSize } };
    });
  }

  #serve<T>(
    method: keyof ObjectStore,
    done: (result: ObjectResult<T>) => void,
    execute: () => ObjectResult<T>,
  ): void {
    this.requests[method]++;
    const result: ObjectResult<T> = this.isDown
      ? { ok: false, kind: 'unavailable', message: 'the object store is down' }
      : execute();
    this.#timers.set(this.delayMs, () => done(result));
  }
}
