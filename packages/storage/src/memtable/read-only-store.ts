import { assert } from '@flotilla/base';
import type { StateStore, Timers } from '@flotilla/ports';
import type { Stored } from './table-stack.ts';
import { TableStateStore } from './table-state-store.ts';

/** A store whose writes stay in its open transaction, because it rejects commits. */
export function readOnlyStore(stored: Stored, timers: Timers): StateStore {
  const refuse = (): void => assert(false, 'cannot commit to a state that was opened for reading');
  const file = {
    get: (key: Uint8Array) => stored.get(key),
    walk: (...range: Parameters<Stored['walk']>) => stored.walk(...range),
    snapshot: () => undefined,
    release: () => {},
    write: refuse,
    assertOpen: refuse,
    hasFailed: false,
  };
  return new TableStateStore(file, timers, 0);
}
