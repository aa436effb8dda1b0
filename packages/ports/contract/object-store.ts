import type { ObjectResult, ObjectStore } from '@flotilla/ports';
import { describe, expect, test } from 'vitest';

/** Resolves to the result of a request, and checks that it arrives in a later turn. */
function resultOf<T>(request: (done: (result: ObjectResult<T>) => void) => void): Promise<ObjectResult<T>> {
  return new Promise((resolve, reject) => {
    let hasReturned = false;
    request((result) => (hasReturned ? resolve(result) : reject(new Error('done was called at once'))));
    hasReturned = true;
  });
}

/** Contract tests for an `ObjectStore`. `make` returns an empty one, which runs in real time and accepts names under `a/`. */
export function objectStoreContract(name: string, make: () => ObjectStore): void {
  describe(`object store contract: ${name}`, () => {
    const bytes = Uint8Array.from({ length: 300 }, (_, at) => at);
    const success = { ok: true, value: undefined };
    const missing = { ok: false, kind: 'missing' };

    test('reads exactly the requested range, or reports it missing', async () => {
      const store = make();
      expect(await resultOf<void>((done) => store.put('a/b/c', bytes, done))).toEqual(success);
      const read = (object: string, offset: number, length: number) =>
        resultOf<Uint8Array>((done) => store.read(object, offset, length, done));
      expect(await read('a/b/c', 0, 300)).toEqual({ ok: true, value: bytes });
      expect(await read('a/b/c', 299, 1)).toEqual({ ok: true, value: bytes.slice(299) });
      expect(await read('a/b/c', 299, 2)).toMatchObject(missing);
      expect(await read('a/b/c', 300, 1)).toMatchObject(missing);
      expect(await read('a/b/d', 0, 1)).toMatchObject(missing);
    });

    test('deletes an object, also twice', async () => {
      const store = make();
      expect(await resultOf<void>((done) => store.put('a/b', bytes, done))).toEqual(success);
      for (const _ of [1, 2])
        expect(await resultOf<void>((done) => store.delete('a/b', done))).toEqual(success);
      expect(await resultOf<Uint8Array>((done) => store.read('a/b', 0, 1, done))).toMatchObject(missing);
    });

    test('lists the names under a prefix in order, after a name that need not exist', async () => {
      const store = make();
      const list = (prefix: string, after: string) =>
        resultOf<unknown>((done) => store.list(prefix, after, done));
      const pageOf = (...names: string[]) => ({
        ok: true,
        value: { objects: names.map((each) => ({ name: each, bytes: each.length })), more: false },
      });
      expect(await list('a/b/', '')).toEqual(pageOf());
      for (const each of ['a/b/3', 'a/b/10', 'a/b/sub/1', 'a/bc/1'])
        await resultOf<void>((done) => store.put(each, bytes.subarray(0, each.length), done));
      expect(await list('a/b/', '')).toEqual(pageOf('a/b/10', 'a/b/3', 'a/b/sub/1'));
      expect(await list('a/b/', 'a/b/10')).toEqual(pageOf('a/b/3', 'a/b/sub/1'));
      expect(await list('a/b/', 'a/b/4')).toEqual(pageOf('a/b/sub/1'));
    });
  });
}
