import type { MapMachine, MemoryMachine } from '@flotilla/library';

/** The same machine with both kinds of state. It appends to a key, and returns the key's new value. */

export interface Append {
  readonly key: string;
  readonly value: string;
  /** Throws after the write, which must then be undone. */
  readonly fails: boolean;
}

export const onDisk: MapMachine<Append, string, string> = {
  apply(state, { key, value, fails }) {
    const appended = (state.get(key) ?? '') + value;
    state.put(key, appended);
    if (fails) throw new Error('a planned failure');
    return appended;
  },
};

export const inMemory: MemoryMachine<Append, string, Map<string, string>, [string, string][]> = {
  initial: () => new Map(),
  apply(state, { key, value, fails }) {
    const appended = (state.get(key) ?? '') + value;
    state.set(key, appended);
    if (fails) throw new Error('a planned failure');
    return appended;
  },
  snapshot: (state) => [...state],
  restore: (entries) => new Map(entries),
};
