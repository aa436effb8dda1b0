import { createHash } from 'node:crypto';
import { type GroupName, groupNameText } from '@flotilla/base';
import type { LogStore, StateView } from '@flotilla/ports';

/** What one store holds: a digest for each part, which is a group of the log or a generation of the state. */
export type Parts = Readonly<Record<string, string>>;

export type StoreName = 'log' | 'state';

/** Progress markers that the workload writes between its disk operations. */
export type Note =
  | { readonly kind: 'established' }
  /** Precedes and follows the conversion of the log and the state from LMDB. */
  | { readonly kind: 'conversion' }
  /** Precedes the commit. Lists only the changed parts, with '' for an empty one. */
  | { readonly kind: 'begun'; readonly store: StoreName; readonly number: number; readonly parts: Parts }
  | { readonly kind: 'acknowledged'; readonly store: StoreName; readonly number: number }
  /** A released generation of the state, which may be present, partly removed or absent. */
  | { readonly kind: 'released'; readonly part: string };

/** Length of a state key's prefix: group and generation. */
export const PART_BYTES = 4;

export function digestOfLog(log: LogStore, group: GroupName): string {
  const record = log.replicas().find((replica) => groupNameText(replica.group) === groupNameText(group));
  if (record === undefined) return '';
  const { raftId, generation, removed, start } = record;
  const { first, last } = log.span(group);
  const { term, vote, commit } = log.hardState(group) ?? { term: 0, vote: 0, commit: 0 };
  const numbers = [
    raftId,
    generation,
    Number(removed),
    start.index,
    start.term,
    first,
    last,
    term,
    vote,
    commit,
  ];
  const hash = createHash('sha1').update(`${numbers} ${start.confState.voters}`);
  for (let next = first; next <= last;) {
    const entries = log.entries(group, next, last + 1, Number.POSITIVE_INFINITY);
    for (const entry of entries)
      hash.update(`${entry.index} ${entry.term} ${entry.kind} ${entry.data.length} `).update(entry.data);
    next += entries.length;
  }
  return hash.digest('hex');
}

/** Digests of all parts of the state in [from, to). */
export function digestsOfState(state: StateView, from: Uint8Array, to: Uint8Array | undefined): Parts {
  const hashes = new Map<string, ReturnType<typeof createHash>>();
  state.scan(from, to, (key, value) => {
    const part = key.subarray(0, PART_BYTES).toHex();
    const hash = hashes.get(part) ?? createHash('sha1');
    hashes.set(part, hash);
    hash.update(`${key.length} ${value.length} `).update(key).update(value);
    return true;
  });
  return Object.fromEntries([...hashes].map(([part, hash]) => [part, hash.digest('hex')]));
}

/** What must survive a power cut, given the preceding notes. */
export class Guarantees {
  isEstablished = false;
  readonly #stores = { log: new StoreGuarantees(), state: new StoreGuarantees() };
  readonly #released = new Set<string>();

  take(note: Note): void {
    if (note.kind === 'established') this.isEstablished = true;
    else if (note.kind === 'released') this.#released.add(note.part);
    else if (note.kind === 'begun') this.#stores[note.store].begin(note.number, note.parts);
    else if (note.kind === 'acknowledged') this.#stores[note.store].acknowledge(note.number);
  }

  /**
   * Returns undefined if the contents match the last acknowledged commit or a later one; otherwise the
   * difference.
   */
  problem(store: StoreName, found: Parts): string | undefined {
    return this.#stores[store].problem(found, this.#released);
  }
}

class StoreGuarantees {
  readonly #parts = new Map<string, string>();
  #acknowledged = 0;
  /** Begun but not acknowledged, in order. */
  #open: { readonly number: number; readonly parts: Parts }[] = [];

  begin(number: number, parts: Parts): void {
    this.#open.push({ number, parts });
  }

  acknowledge(number: number): void {
    while (this.#open[0] !== undefined && this.#open[0].number <= number) {
      put(this.#parts, (this.#open.shift() as { readonly parts: Parts }).parts);
    }
    this.#acknowledged = number;
  }

  problem(found: Parts, released: ReadonlySet<string>): string | undefined {
    const expected = new Map(this.#parts);
    const wrong = differences(expected, found, released);
    if (wrong.length === 0) return undefined;
    for (const { parts } of this.#open) {
      put(expected, parts);
      if (differences(expected, found, released).length === 0) return undefined;
    }
    const last = this.#acknowledged + this.#open.length;
    return (
      `it matches no commit from ${this.#acknowledged} (last acknowledged) to ${last} (last begun); ` +
      `it differs from ${this.#acknowledged} in ${wrong.join(', ')}`
    );
  }
}

function put(parts: Map<string, string>, changed: Parts): void {
  for (const [part, digest] of Object.entries(changed)) {
    if (digest === '') parts.delete(part);
    else parts.set(part, digest);
  }
}

function differences(
  expected: ReadonlyMap<string, string>,
  found: Parts,
  released: ReadonlySet<string>,
): readonly string[] {
  const names = new Set([...expected.keys(), ...Object.keys(found)]);
  return [...names].filter((part) => !released.has(part) && expected.get(part) !== found[part]);
}
