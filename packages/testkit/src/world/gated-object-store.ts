import type { ObjectStore } from '@flotilla/ports';
import type { ProcessGate } from './process-gate.ts';

/** Returns one process's view of an object store. Its requests outlive the process, but the replies do not. */
export function gatedObjectStore(inner: ObjectStore, gate: ProcessGate): ObjectStore {
  const gated =
    <T>(done: (result: T) => void) =>
    (result: T): void =>
      gate.enter(() => done(result));
  return {
    put: (name, bytes, done) => inner.put(name, bytes, gated(done)),
    read: (name, offset, length, done) => inner.read(name, offset, length, gated(done)),
    delete: (name, done) => inner.delete(name, gated(done)),
    list: (prefix, after, done, token) => inner.list(prefix, after, gated(done), token),
  };
}
