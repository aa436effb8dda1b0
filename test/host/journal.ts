import { CorruptionError, type Writer } from '@flotilla/base';
import type { GroupMachine, Proposal, ReadBatch, Refusal } from '@flotilla/host';
import type { StateStore } from '@flotilla/ports';

/** An entry that no replica can apply. */
export const POISON = 'poison';
const decoder = new TextDecoder();

/** A state machine that stores every entry, which exposes reordering, loss and duplication. */
export class Journal implements GroupMachine {
  readonly #store: StateStore;
  readonly #prefix: Uint8Array;
  lines: string[] = [];
  /** The durable indexes that the host reported, in order. */
  readonly durableTo: number[] = [];

  constructor(store: StateStore, prefix: Uint8Array) {
    this.#store = store;
    this.#prefix = prefix;
  }

  load(): void {
    this.lines = [];
    const end = this.#prefix.slice();
    end[end.length - 1] = (end[end.length - 1] as number) + 1;
    this.#store.scan(this.#prefix, end, (_key, value) => {
      this.lines.push(decoder.decode(value));
      return true;
    });
  }

  apply(index: number, data: Uint8Array, out: Writer | undefined): void {
    const key = new Uint8Array(this.#prefix.length + 4);
    key.set(this.#prefix);
    new DataView(key.buffer).setUint32(this.#prefix.length, index);
    const text = decoder.decode(data);
    if (text === POISON) throw new CorruptionError('this entry meets corrupt state');
    this.#store.put(key, data);
    this.lines.push(text);
    out?.u53(index);
  }

  flush(): void {}

  durable(index: number): void {
    this.durableTo.push(index);
  }

  /** Returns the key of the entry at an index, for tests that corrupt it. */
  keyOf(index: number): Uint8Array {
    const key = new Uint8Array(this.#prefix.length + 4);
    key.set(this.#prefix);
    new DataView(key.buffer).setUint32(this.#prefix.length, index);
    return key;
  }

  /** Reads from the state store, so that corruption is detected. */
  get last(): string {
    let last = '';
    const end = this.#prefix.slice();
    end[end.length - 1] = (end[end.length - 1] as number) + 1;
    this.#store.scan(
      this.#prefix,
      end,
      (_key, value) => {
        last = decoder.decode(value);
        return false;
      },
      { reverse: true },
    );
    return last;
  }
}

/** Empty entries and lines that start with a minus are accepted on a nearly full disk. */
export function isAllowedOnFullDisk(data: Uint8Array): boolean {
  return data.length === 0 || data[0] === '-'.charCodeAt(0);
}

export type ProposalOutcome = 'open' | 'applied' | 'lost' | 'not-leader' | 'overloaded';

export class Line implements Proposal {
  readonly text: string;
  readonly data: Uint8Array;
  outcome: ProposalOutcome = 'open';
  index = 0;
  why = '';
  prepared = 0;

  constructor(text: string) {
    this.text = text;
    this.data = new TextEncoder().encode(text);
  }

  spares(): boolean {
    return isAllowedOnFullDisk(this.data);
  }

  prepare(): void {
    this.prepared++;
  }

  out(): undefined {
    return undefined;
  }

  applied(index: number): void {
    this.#settle('applied');
    this.index = index;
  }

  refused(refusal: Refusal): void {
    this.#settle(refusal.kind);
    if (refusal.kind === 'overloaded') this.why = refusal.what;
  }

  lost(): void {
    this.#settle('lost');
  }

  #settle(outcome: ProposalOutcome): void {
    if (this.outcome !== 'open') throw new Error(`"${this.text}" was ${this.outcome} and is now ${outcome}`);
    this.outcome = outcome;
  }
}

export class JournalRead implements ReadBatch {
  value: string | undefined;
  refusal: Refusal | undefined;
  evaluations = 0;
  #seen = '';
  readonly #journal: () => Journal;
  readonly #onEvaluate: () => void;

  constructor(journal: () => Journal, onEvaluate: () => void = () => {}) {
    this.#journal = journal;
    this.#onEvaluate = onEvaluate;
  }

  evaluate(): void {
    this.evaluations++;
    this.#seen = this.#journal().last;
    this.#onEvaluate();
  }

  deliver(): void {
    if (this.isDone) throw new Error('answered twice');
    this.value = this.#seen;
  }

  refused(refusal: Refusal): void {
    if (this.isDone) throw new Error('answered twice');
    this.refusal = refusal;
  }

  expired(): boolean {
    return false;
  }

  get isDone(): boolean {
    return this.value !== undefined || this.refusal !== undefined;
  }
}
