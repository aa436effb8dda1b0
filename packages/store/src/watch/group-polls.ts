import { FEED_GRACE_MS } from '@flotilla/wire';
import type { DataReplica } from '../node/data-replicas.ts';

interface Named {
  readonly name: string;
  readonly isStanding: boolean;
}

interface FeedPolls<P> {
  readonly waiting: Set<P>;
  /** Includes those that are being answered. */
  open: number;
  endedAtMs: number;
}

/** The polls that a replica has accepted as the leader of one term. They show which feeds are in use. */
export class GroupPolls<P extends Named> {
  readonly replica: DataReplica;
  readonly term: number;
  /** The waiting polls that are answered periodically. */
  readonly timed: Set<P> = new Set();
  readonly #byFeed = new Map<string, FeedPolls<P>>();
  readonly #startedAtMs: number;

  constructor(replica: DataReplica, nowMs: number) {
    this.replica = replica;
    this.term = replica.raft.term;
    this.#startedAtMs = nowMs;
  }

  get isEmpty(): boolean {
    return this.#byFeed.size === 0;
  }

  opened({ name }: P): void {
    const polls = this.#byFeed.get(name) ?? { waiting: new Set<P>(), open: 0, endedAtMs: 0 };
    polls.open++;
    this.#byFeed.set(name, polls);
  }

  ended({ name }: P, nowMs: number): void {
    const polls = this.#byFeed.get(name) as FeedPolls<P>;
    polls.open--;
    polls.endedAtMs = nowMs;
  }

  startWaiting(open: P): void {
    this.#byFeed.get(open.name)?.waiting.add(open);
    if (!open.isStanding) this.timed.add(open);
  }

  /** Returns whether the poll was waiting. */
  stopWaiting(open: P): boolean {
    this.timed.delete(open);
    return this.#byFeed.get(open.name)?.waiting.delete(open) === true;
  }

  waitingFor(name: string): Iterable<P> {
    return this.#byFeed.get(name)?.waiting ?? [];
  }

  allWaiting(): readonly P[] {
    return [...this.#byFeed.values()].flatMap(({ waiting }) => [...waiting]);
  }

  /** A watch needs some time for its next poll, after a response and after a change of the leader. */
  isUnused(name: string, nowMs: number): boolean {
    const polls = this.#byFeed.get(name);
    return (polls?.open ?? 0) === 0 && nowMs >= (polls?.endedAtMs ?? this.#startedAtMs) + FEED_GRACE_MS;
  }

  forgetUnused(nowMs: number): void {
    for (const name of this.#byFeed.keys()) if (this.isUnused(name, nowMs)) this.#byFeed.delete(name);
  }
}
