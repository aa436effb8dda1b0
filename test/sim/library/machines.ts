import type { VersionedMapMachine, VersionedMemoryMachine } from '@flotilla/library';

/**
 * The same machine with both kinds of state. It appends to a key, and returns the key's new value. Each version stores
 * other bytes, so nodes that switch at different commands diverge.
 */

export interface Append {
  readonly key: string;
  readonly value: string;
  /** Throws after the write, which must then be undone. */
  readonly fails: boolean;
}

type Snapshot = readonly [version: number, entries: [string, string][]];

/** Code cannot behave like a version that was written after it. */
function stamp(applyVersion: number, version: number, timeMs: number): string {
  return `version ${Math.min(applyVersion, version)} at ${timeMs}`;
}

export function onDisk(applyVersion: number): VersionedMapMachine<Append, string, string> {
  return {
    applyVersion,
    apply(state, { key, value, fails }, { version, timeMs }) {
      const appended = (state.get(key) ?? '') + value;
      state.put(key, appended);
      state.put('stamp', stamp(applyVersion, version, timeMs));
      if (fails) throw new Error('a planned failure');
      return appended;
    },
  };
}

export function inMemory(
  applyVersion: number,
): VersionedMemoryMachine<Append, string, Map<string, string>, Snapshot> {
  return {
    applyVersion,
    initial: () => new Map(),
    apply(state, { key, value, fails }, { version, timeMs }) {
      const appended = (state.get(key) ?? '') + value;
      state.set(key, appended);
      state.set('stamp', stamp(applyVersion, version, timeMs));
      if (fails) throw new Error('a planned failure');
      return appended;
    },
    snapshot: (state, { version }) => [version, [...state]],
    restore([written, entries], { version }) {
      if (written !== version || written > applyVersion)
        throw new Error(`the code of version ${applyVersion} received a snapshot of version ${written}`);
      return new Map(entries);
    },
  };
}
