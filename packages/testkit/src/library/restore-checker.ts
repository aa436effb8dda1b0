import { deserialize, serialize } from 'node:v8';
import { CheckFailure } from '../checkers/failure.ts';
import { type Context, convert, type Machine } from './machine.ts';
import { difference, propertiesText, textOf, textWithoutBytes } from './texts.ts';

interface VersionedState {
  readonly state: unknown;
  readonly version: number | undefined;
}

/**
 * Checks in one process that `snapshot` and `restore` lose nothing. Every node restores each snapshot that it takes, so
 * all of them would lose the same data and still agree. The checker keeps the state that the node has replaced, and
 * applies the following commands to both.
 */
export class RestoreChecker {
  readonly #machine: Machine;
  readonly #fail: (failure: CheckFailure) => void;
  /** The source of the last snapshot, until the machine is called again. */
  #saved: (VersionedState & { readonly snapshot: string }) | undefined;
  /** The node's state as it would be without the snapshots since it was loaded. */
  #original: VersionedState | undefined;

  constructor(machine: Machine, fail: (failure: CheckFailure) => void) {
    this.#machine = machine;
    this.#fail = fail;
  }

  snapshot(state: unknown, version: number | undefined): unknown {
    const snapshot = convert(this.#machine, 'snapshot', state, version);
    this.#saved = { state, version, snapshot: textOf(snapshot) };
    return snapshot;
  }

  restore(snapshot: unknown, version: number | undefined): unknown {
    const saved = this.#saved?.snapshot === textOf(snapshot) ? this.#saved : undefined;
    this.#saved = undefined;
    if (saved === undefined || this.#original === undefined || this.#original.version !== version)
      this.#original = saved;
    let state: unknown;
    try {
      state = convert(this.#machine, 'restore', snapshot, version);
    } catch (error) {
      this.#fail(
        new CheckFailure('no error', `restore cannot read a snapshot of version ${version ?? 1}: ${error}`),
      );
      throw error;
    }
    if (saved === undefined) return state;
    this.#compare('the state', textWithoutBytes(snapshot), this.#storedText(state, version));
    // An older layout lacks the new fields, and a machine without versions may keep caches in any property.
    if (version !== undefined && version === this.#machine.applyVersion) {
      const what = 'the state: store the missing data, or keep a cache in a #private field';
      this.#compare(what, propertiesText(saved.state), propertiesText(state));
    }
    return state;
  }

  apply(state: unknown, command: unknown, context: Context): unknown {
    const machine = this.#machine;
    const original = this.#original;
    this.#saved = undefined;
    // A node keeps the original itself if the restored state gives another snapshot.
    if (original === undefined || original.state === state) return machine.apply(state, command, context);
    // A state may keep parts of its command, so each needs its own.
    const expected = attempt(() => machine.apply(original.state, deserialize(serialize(command)), context));
    const actual = attempt(() => machine.apply(state, command, context));
    const what = `command ${context.index}, or apply is not deterministic`;
    this.#compare(`the result of ${what}`, expected.text, actual.text);
    if ('error' in actual) throw actual.error;
    const { version } = context;
    this.#compare(
      `the state after ${what}`,
      this.#storedText(original.state, version),
      this.#storedText(state, version),
    );
    return actual.result;
  }

  /** Omits bytes, which can differ for equal contents, as in the file of an SQLite database. */
  #storedText(state: unknown, version: number | undefined): string {
    return textWithoutBytes(convert(this.#machine, 'snapshot', state, version));
  }

  #compare(what: string, original: string, restored: string): void {
    if (original === restored) return;
    const story = difference(['original', original], ['restored', restored]);
    this.#fail(new CheckFailure('determinism', `snapshot and restore change ${what}`, story));
  }
}

function attempt(apply: () => unknown): { text: string } & ({ result: unknown } | { error: unknown }) {
  try {
    const result = apply();
    return { text: textOf(result), result };
  } catch (error) {
    return { text: 'an exception', error };
  }
}
