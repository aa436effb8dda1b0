import { limitError } from './errors.ts';
import { contains, type Span } from './shared.ts';

/** An iterator keeps entries that it has passed, for a seek, only while it is below this size. A long migration then needs none. */
const PASSED_BYTES_MAX = 1_048_576;
/** The memory of a former value, apart from its key and its bytes. */
const OVERHEAD_BYTES = 128;

const lossTexts = {
  memory:
    'the entries that were written ahead of an open iterator exceed 64 MiB: iterate in shorter ranges, and close each iterator',
  passed:
    'an iterator cannot seek back, because it no longer has the entries that were written since: create another iterator',
};

/** An entry of a Level database. Its name identifies its stored key. */
export interface NamedEntry {
  readonly name: string;
  readonly value: Uint8Array | undefined;
}

/** The position of one iterator, and the former values of the entries that its instance has written since its creation. */
export class IteratorState {
  readonly range: Span;
  readonly hasValues: boolean;
  /** The part of the range that it has yet to visit. */
  ahead: Span;
  bytes = 0;
  readonly #reverse: boolean;
  /** By name. Undefined means that the entry was absent. */
  readonly #former = new Map<string, NamedEntry | undefined>();
  /** The former entries that were present, in the order of their names. */
  #present: NamedEntry[] = [];
  /** The part of the range in which no write was missed. */
  #complete: Span;
  #loss: keyof typeof lossTexts | undefined;

  constructor(range: Span, { reverse, values }: { readonly reverse: boolean; readonly values: boolean }) {
    this.range = range;
    this.ahead = range;
    this.#complete = range;
    this.#reverse = reverse;
    this.hasValues = values;
  }

  get hasEnded(): boolean {
    return this.ahead.from >= this.ahead.to;
  }

  get isLost(): boolean {
    return this.#loss !== undefined;
  }

  /** Notes that an entry is about to be written. Returns whether `keep` must precede that. */
  beforeWrite(name: string): boolean {
    if (this.isLost || !contains(this.range, name) || this.#former.has(name)) return false;
    if (this.bytes < PASSED_BYTES_MAX || contains(this.ahead, name)) return true;
    this.#complete = this.#beyond(this.#complete, name);
    return false;
  }

  keep(name: string, entry: NamedEntry | undefined): void {
    if (this.isLost || this.#former.has(name)) return;
    const kept = entry && { name, value: this.hasValues ? entry.value : undefined };
    this.#former.set(name, kept);
    this.bytes += OVERHEAD_BYTES + name.length + (kept?.value?.length ?? 0);
    if (kept !== undefined) this.#present.splice(this.#countBelow(name), 0, kept);
  }

  /** Frees the former values. The iterator fails if it is used again. */
  lose(loss: keyof typeof lossTexts): void {
    this.#loss = loss;
    this.#former.clear();
    this.#present = [];
    this.bytes = 0;
  }

  seek(ahead: Span | undefined): void {
    this.#check();
    if (ahead !== undefined && (ahead.from < this.#complete.from || ahead.to > this.#complete.to))
      throw lost('passed');
    this.ahead = ahead ?? { from: '', to: '' };
  }

  /**
   * Moves past the next entry, given the next stored one. Returns that, a former entry, or undefined if the stored one did not
   * exist or the range has ended.
   */
  advance(stored: NamedEntry | undefined): NamedEntry | undefined {
    this.#check();
    const { from, to } = this.ahead;
    const former = this.#present[this.#reverse ? this.#countBelow(to) - 1 : this.#countBelow(from)];
    const rest = stored && this.#beyond(this.ahead, stored.name);
    if (former !== undefined && contains(this.ahead, former.name) && !(rest && contains(rest, former.name))) {
      this.ahead = this.#beyond(this.ahead, former.name);
      // The caller may change it, and then seek back.
      return { name: former.name, value: former.value?.slice() };
    }
    this.ahead = rest ?? { from: '', to: '' };
    return stored && !this.#former.has(stored.name) ? stored : undefined;
  }

  #check(): void {
    if (this.#loss !== undefined) throw lost(this.#loss);
  }

  /** The part of a span that follows a name, in the iterator's direction. */
  #beyond({ from, to }: Span, name: string): Span {
    if (this.#reverse) return { from, to: name < to ? name : to };
    return { from: name < from ? from : `${name}\0`, to };
  }

  #countBelow(name: string): number {
    let [low, high] = [0, this.#present.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#present[middle] as NamedEntry).name < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function lost(loss: keyof typeof lossTexts): Error {
  return limitError('FLOTILLA_SNAPSHOT_LOST', 'never', lossTexts[loss]);
}
