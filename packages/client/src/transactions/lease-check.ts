import type { KeySpace } from '../key-space.ts';
import type { Bytes } from '../values.ts';
import type { Check } from './types.ts';

/** Stored keys by the `key` of a lease's check. The check itself remains plain data, which callers compare and spread. */
const storedKeys = new WeakMap<Uint8Array, Uint8Array>();

/** Returns a check that refers to the lease's own record in every namespace and view. */
export function leaseCheck(keys: KeySpace, name: Uint8Array, token: number): Check {
  const key = new Uint8Array(name);
  storedKeys.set(key, keys.stored(name));
  return { key, createVersion: token };
}

/** Returns the stored key if `key` is from the check of a lease. */
export function leaseKeyOf(key: Bytes): Uint8Array | undefined {
  return typeof key === 'string' ? undefined : storedKeys.get(key);
}
