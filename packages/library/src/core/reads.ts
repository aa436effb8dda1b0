import type { Call, Settled } from './calls.ts';
import { machineOf, type NodeContext } from './context.ts';

type Query = (state: unknown) => unknown;

/** Runs queries after a ReadIndex round, and repeats those that find no leader. */
export class Reads {
  readonly #context: NodeContext;
  #waiting: Parameters<Reads['submit']>[] = [];

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** The read is abandoned once the call is done. */
  submit(query: Query, call: Call, deliver = (answer: Settled): void => call.settle(answer)): void {
    const replica = this.#context.replica();
    const refused = (): void => void this.#waiting.push([query, call, deliver]);
    if (replica === undefined) {
      refused();
      return;
    }
    let answer: Settled;
    this.#context.host.read(replica, {
      evaluate: () => {
        answer = machineOf(replica).query(query);
      },
      deliver: () => deliver(answer),
      refused,
      expired: () => call.isDone,
    });
  }

  tick(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const [query, call, deliver] of waiting) if (!call.isDone) this.submit(query, call, deliver);
  }
}
