import { Cursor, type CursorSource } from './cursor.ts';
import type { IteratorState, NamedEntry } from './iterator-state.ts';
import { type Key, mapInSteps, nameOf, rangeOf, type Span } from './shared.ts';

const BYTES_MAX = 67_108_864;
/** Some libraries never close an iterator that has ended. Only the latest of these can still seek after a write. */
const ENDED_MAX = 16;
/** Bounds the values that are read before the limit is checked. */
const KEYS_PER_STEP = 200;

/** The open iterators of one Level instance. Before a write, it gives them the values that the write replaces. */
export class OpenIterators {
  readonly #open = new Set<IteratorState>();

  add(state: IteratorState): void {
    this.#open.add(state);
  }

  remove(state: IteratorState, loss: Parameters<IteratorState['lose']>[0] = 'passed'): void {
    this.#open.delete(state);
    state.lose(loss);
  }

  /** The iterators that must not see a write that is called now, or undefined if there are none. */
  current(): readonly IteratorState[] | undefined {
    if (this.#open.size === 0) return undefined;
    const ended = [...this.#open].filter(({ hasEnded }) => hasEnded);
    for (const state of ended.slice(0, -ENDED_MAX)) this.remove(state);
    return [...this.#open];
  }

  async keepKeys(
    states: readonly IteratorState[],
    records: CursorSource,
    keys: readonly Key[],
  ): Promise<void> {
    for (let at = 0; at < keys.length; at += KEYS_PER_STEP) {
      const wanted = keys
        .slice(at, at + KEYS_PER_STEP)
        .map((key) => ({ key, name: nameOf(key) }))
        .map(({ key, name }) => ({ key, name, keepers: states.filter((state) => state.beforeWrite(name)) }))
        .filter(({ keepers }) => keepers.length > 0);
      const found = await mapInSteps(wanted, ({ key }) => records.db.get(key));
      for (const [index, { name, keepers }] of wanted.entries()) {
        const record = found[index];
        const needsValue = keepers.some(({ hasValues, isLost }) => hasValues && !isLost);
        const value = record && needsValue ? await records.resolve(record) : record?.value;
        const entry = value && { name, value: new Uint8Array(value) };
        for (const state of keepers) state.keep(name, entry);
        this.#enforceLimit();
      }
    }
  }

  async keepSpan(states: readonly IteratorState[], records: CursorSource, span: Span): Promise<void> {
    for (const state of states) {
      const [, from = ''] = [span.from, state.range.from].sort();
      const [to = ''] = [span.to, state.range.to].sort();
      if (from >= to) continue;
      const cursor = new Cursor<NamedEntry>(
        Promise.resolve(records),
        rangeOf({ from, to }),
        { reverse: false, limit: -1, values: state.hasValues },
        ({ keyBytes }, value) => ({
          name: nameOf(Buffer.from(keyBytes)),
          value: value && new Uint8Array(value),
        }),
      );
      try {
        while (!state.isLost) {
          const entry = await cursor.next();
          if (entry === undefined) break;
          if (state.beforeWrite(entry.name)) state.keep(entry.name, entry);
          this.#enforceLimit();
        }
      } finally {
        await cursor.close();
      }
    }
  }

  /** Ends the iterators that keep most. */
  #enforceLimit(): void {
    while (this.#open.values().reduce((sum, { bytes }) => sum + bytes, 0) > BYTES_MAX)
      this.remove(
        this.#open.values().reduce((most, state) => (state.bytes > most.bytes ? state : most)),
        'memory',
      );
  }
}
