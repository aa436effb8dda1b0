import type { Event, Fault, TraceFormatter, World } from '../search.ts';
import type { Bounds } from './bounds.ts';
import { UPLOADED } from './group.ts';
import { type State, TierModel, valueAfter } from './tier-model.ts';

/** The tiering model as a state space. A row numbers a state, and an event is an index into its transitions. */
export class TierWorld implements World {
  readonly width = 1;
  readonly symmetry = 1;
  readonly liveness = undefined;
  readonly #model: TierModel;
  readonly #numbers = new Map<string, number>();
  readonly #states: string[] = [];

  constructor(bounds: Bounds) {
    this.#model = new TierModel(bounds);
  }

  begin(row: Uint32Array): void {
    row[0] = this.#number(this.#model.initial);
  }

  each(row: Uint32Array, visit: (next: Uint32Array, event: Event) => void): void {
    const from = row[0] as number;
    const state = this.#read(row);
    let kind = 0;
    for (const [, next] of this.#model.transitions(state)) {
      const after = next();
      const number = after === state ? from : this.#number(after);
      if (number !== from) visit(Uint32Array.of(number), { kind, left: 0, right: 0, fault: undefined });
      kind++;
    }
  }

  fault(row: Uint32Array): Fault | undefined {
    const state = this.#read(row);
    const expected = {
      get: valueAfter(state.done),
      backup: valueAfter(state.backup?.done ?? []),
      watch: UPLOADED,
    };
    for (const { by, value, object } of this.#model.observe(state)) {
      if (value === undefined)
        return { harm: 'value lost', what: `a ${by} finds another value in its object` };
      if (object === state.deleted) return { harm: 'value lost', what: `a ${by} needs a deleted object` };
      if (value !== expected[by]) return { harm: 'wrong read', what: `a ${by} returns the wrong value` };
    }
    return undefined;
  }

  traceFormatter(): TraceFormatter {
    return {
      event: (row, { kind }) => [...this.#model.transitions(this.#read(row))][kind]?.[0] ?? '',
      state: (row) => [
        ...this.#model
          .observe(this.#read(row))
          .map(({ by, object }) => `a ${by} reads ${object ?? 'the disk'}`),
        `deleted: ${this.#read(row).deleted ?? 'nothing'}`,
      ],
    };
  }

  #read(row: Uint32Array): State {
    return JSON.parse(this.#states[row[0] as number] as string);
  }

  #number(state: State): number {
    const text = JSON.stringify(state);
    let number = this.#numbers.get(text);
    if (number === undefined) {
      number = this.#states.push(text) - 1;
      this.#numbers.set(text, number);
    }
    return number;
  }
}
