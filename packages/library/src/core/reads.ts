import type { Call, Settled } from './calls.ts';
import { machineOf, type NodeContext } from './context.ts';

type Query = (state: unknown) => unknown;

/** Runs queries after a ReadIndex round, and repeats those that find no leader. */
export class Reads {
  readonly #context: NodeContext;
  #waiting: { readonly query: Query; readonly call: Call }[] = [];

  constructor(context: NodeContext) {
    this.#context = context;
  }

  submit(query: Query, call: Call): void {
    const replica = this.#context.replica();
    const refused = (): void => void this.#waiting.push({ query, call });
    if (replica === undefined) {
      refused();
      return;
    }
    let answer: Settled;
    this.#context.host.read(replica, {
      evaluate: () => {
        answer = machineOf(replica).query(query);
      },
      deliver: () => call.settle(answer),
      refused,
      expired: () => call.isDone,
    });
  }

  tick(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { query, call } of waiting) if (!call.isDone) this.submit(query, call);
  }
}
