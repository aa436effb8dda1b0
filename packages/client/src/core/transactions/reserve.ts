import { Op, type Part } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type PlacedCheck, partsByShard } from './parts.ts';
import { Step } from './step.ts';

/** A reservation that arrives later is of no use. */
const TIMEOUT_MS = 1_000;

/** Asks leaders to delay writes to the keys that a starved transaction reads. It is best effort, so failures are ignored. */
export class Reservation {
  readonly #core: ClientCore;
  readonly #priority: number;
  readonly #held = new Map<number, Part>();

  constructor(core: ClientCore, priority: number) {
    this.#core = core;
    this.#priority = priority;
  }

  /** Calls `done` when the writes that the leaders had already accepted are applied. */
  reserve(checks: readonly PlacedCheck[], done: () => void): void {
    const parts = partsByShard(this.#core, { checks, writes: [], priority: this.#priority });
    let left = parts.length + 1;
    const settled = (): void => {
      if (--left === 0) done();
    };
    for (const part of parts) {
      this.#held.set(part.shard, part);
      this.#send(part, settled);
    }
    settled();
  }

  /** Releases the reservations. A commit ends the reservations of its shards, but a transaction may end without one. */
  release(): void {
    for (const part of this.#held.values()) this.#send({ ...part, checks: [] }, () => {});
    this.#held.clear();
  }

  #send(part: Part, done: () => void): void {
    const command = { op: Op.reserve, priority: this.#priority, part } as const;
    this.#core.submit(new Step(part.shard, command, this.#core.deadlineMs(TIMEOUT_MS), done));
  }
}
