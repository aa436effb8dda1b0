import type { ReadBatch, Replica } from '@flotilla/host';
import type { Call, Done, Settled } from './calls.ts';
import { machineOf, type NodeContext } from './context.ts';

type Query = (state: unknown) => unknown;

/** Runs queries, and repeats those that cannot run yet. A read is abandoned once its call is done. */
export class Reads {
  readonly #context: NodeContext;
  #waiting: { readonly call: Call; readonly repeat: () => void }[] = [];
  #firstStaleIndex: number | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Runs the query after a ReadIndex round. */
  submit(query: Query, call: Call, deliver: Done = (answer) => call.settle(answer)): void {
    const replica = this.#context.replica();
    const wait = (): void => this.#wait(call, () => this.submit(query, call, deliver));
    if (replica === undefined) wait();
    else this.#context.host.read(replica, batchOf(replica, query, call, deliver, wait));
  }

  /** Runs the query on the local state. */
  submitStale(query: Query, call: Call): void {
    const { host, ports } = this.#context;
    const wait = (): void => this.#wait(call, () => this.submitStale(query, call));
    // The call may come from inside `apply`, whose changes are incomplete.
    ports.timers.soon(() => {
      const replica = this.#context.replica();
      if (replica === undefined || !this.#hasState(replica)) wait();
      else
        host.readNow(
          replica,
          batchOf(replica, query, call, (answer) => call.settle(answer), wait),
        );
    });
  }

  /** Resolves the call once the condition holds after a ReadIndex round. */
  until(condition: () => boolean, call: Call): void {
    const check = (): void =>
      condition() ? call.resolve() : this.#wait(call, () => this.until(condition, call));
    this.submit(() => {}, call, check);
  }

  tick(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { call, repeat } of waiting) if (!call.isDone) repeat();
  }

  /** False while a new node waits for its snapshot, and while a restarted one applies its log again. */
  #hasState({ applied, raft }: Replica): boolean {
    this.#firstStaleIndex ??= Math.max(1, raft.commitIndex);
    return applied.index >= this.#firstStaleIndex;
  }

  #wait(call: Call, repeat: () => void): void {
    this.#waiting.push({ call, repeat });
  }
}

function batchOf(replica: Replica, query: Query, call: Call, deliver: Done, refused: () => void): ReadBatch {
  let answer: Settled;
  return {
    evaluate: () => {
      answer = machineOf(replica).query(query);
    },
    deliver: () => deliver(answer),
    refused,
    expired: () => call.isDone,
  };
}
