import type { BufferBudget, Holder } from '../server/buffer-budget.ts';
import { bytesReply } from './replies.ts';

/** Watches that share a poll receive the same object as the value of an event. */
const byValue = new WeakMap<Uint8Array, SharedField>();

/** The JSON of a large value of an event. The streams that are sending it share one copy, which counts once towards the budget. */
export class SharedField implements Holder {
  /** The field, after a comma. */
  readonly json: Buffer;
  readonly #value: Uint8Array;
  readonly #budget: BufferBudget;
  readonly #readers = new Set<Holder>();

  private constructor(name: string, value: Uint8Array, budget: BufferBudget) {
    this.json = Buffer.from(`,${JSON.stringify(bytesReply(name, value)).slice(1, -1)}`);
    this.#value = value;
    this.#budget = budget;
  }

  /** The reader must call `release`. It is evicted if the budget needs the memory before that. */
  static acquire(name: string, value: Uint8Array, budget: BufferBudget, reader: Holder): SharedField {
    const field = byValue.get(value) ?? new SharedField(name, value, budget);
    byValue.set(value, field);
    field.#readers.add(reader);
    // The value is a view of a reply of the cluster, and keeps all of it in memory.
    budget.update(field, field.json.length + value.buffer.byteLength);
    return field;
  }

  release(reader: Holder): void {
    this.#readers.delete(reader);
    if (this.#readers.size > 0) return;
    byValue.delete(this.#value);
    this.#budget.remove(this);
  }

  evict(): void {
    for (const reader of this.#readers) reader.evict();
  }
}
