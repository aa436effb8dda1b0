import { type ShardEvent, Status, type WatchFilter, type WatchPosition } from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import { type ClientFailure, failure } from '../failure.ts';
import { FAILURES_MAX, retryDelayMs } from '../retry/backoff.ts';
import { historyLost } from './feed-commands.ts';
import { LeaderSearch } from './leader-search.ts';
import { PollRequest, type PollResponse } from './poll-request.ts';

/** Event bytes that the polls of a watch request together, divided equally among its shards. */
const REQUEST_BYTES = 4_194_304;

export interface PollerOwner {
  /** Whether the owner has room for more events. */
  readonly wantsEvents: boolean;
  onEvents(position: WatchPosition, events: readonly ShardEvent[]): void;
  /** A shard has split. Returns the positions in the halves that can hold matching keys. */
  onSplit(position: WatchPosition): readonly WatchPosition[];
  /** A response has been handled. */
  onResponse(): void;
  onFailure(reason: ClientFailure): void;
}

/** The progress of a watch in one shard. */
interface Source {
  readonly shard: number;
  readonly depth: number;
  /** The events up to here have been received, though perhaps not taken by the consumer. */
  revision: number;
  /** The shard had no further events at this time. */
  confirmedAtMs: number;
  /** Whether the last poll found the end of the events, so that the next may wait for more. */
  isCurrent: boolean;
  /** Consecutive attempts without a result. */
  failures: number;
}

/**
 * Fetches the events of one watch. Each shard is in exactly one place: idle, in a poll, or waiting for a leader
 * search. Its position changes only with the response to that poll, which rules out gaps and duplicates.
 */
export class Poller {
  readonly #core: ClientCore;
  readonly #filter: WatchFilter;
  readonly #owner: PollerOwner;
  #sources: readonly Source[];
  readonly #idle: Source[];
  readonly #requests = new Set<PollRequest | LeaderSearch>();
  #isDue = false;
  #isStopped = false;

  constructor(
    core: ClientCore,
    filter: WatchFilter,
    positions: readonly WatchPosition[],
    owner: PollerOwner,
  ) {
    this.#core = core;
    this.#filter = filter;
    this.#owner = owner;
    const initial = { confirmedAtMs: Number.NEGATIVE_INFINITY, isCurrent: false, failures: 0 };
    this.#sources = positions.map((position) => ({ ...position, ...initial }));
    this.#idle = [...this.#sources];
  }

  /** Every change before this monotonic time has been received. */
  get confirmedAtMs(): number {
    return this.#sources.reduce(
      (oldest, each) => Math.min(oldest, each.confirmedAtMs),
      Number.POSITIVE_INFINITY,
    );
  }

  /** Polls the idle shards at the end of this turn, so that those of one group share a poll. */
  wake(): void {
    if (this.#isDue || this.#idle.length === 0 || !this.#owner.wantsEvents) return;
    this.#isDue = true;
    this.#core.ports.timers.soon(() => {
      this.#isDue = false;
      if (!this.#isStopped && this.#owner.wantsEvents) this.#pollIdle();
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const request of this.#requests) request.cancel();
    this.#requests.clear();
  }

  #pollIdle(): void {
    const byGroup = new Map<number, Source[]>();
    for (const source of this.#idle.splice(0)) {
      const gid = this.#core.routes.owner[source.shard] as number;
      const sources = byGroup.get(gid) ?? [];
      sources.push(source);
      byGroup.set(gid, sources);
    }
    for (const [gid, sources] of byGroup) this.#poll(gid, sources);
  }

  #poll(gid: number, sources: readonly Source[]): void {
    const { routes, ports } = this.#core;
    const link = this.#core.leaderLink(gid);
    if (link === undefined) {
      this.#search(sources);
      return;
    }
    const sentAtMs = ports.clock.monoMs();
    const request = new PollRequest(ports, sources.length, (response) => {
      this.#requests.delete(request);
      if (response === undefined) this.#search(sources);
      else this.#onResponse(gid, sources, response, sentAtMs);
    });
    this.#requests.add(request);
    request.start(link, {
      gid,
      mayWait: sources.every((source) => source.isCurrent),
      bytesMax: Math.ceil((REQUEST_BYTES * sources.length) / this.#sources.length),
      filter: this.#filter,
      positions: sources.map(({ shard, depth, revision }) => {
        return { shard, epoch: routes.epoch[shard] as number, depth, revision };
      }),
    });
  }

  #onResponse(
    gid: number,
    sources: readonly Source[],
    { waitedMs, results }: PollResponse,
    sentAtMs: number,
  ): void {
    const served: Source[] = [];
    for (const [at, result] of results.entries()) {
      const source = sources[at] as Source;
      if (result.status === Status.cursorExpired) {
        this.#owner.onFailure(historyLost(source.shard));
        return;
      }
      if (result.status === Status.denied) {
        this.#owner.onFailure(failure('denied', result.why));
        return;
      }
      if (result.status === Status.split) {
        this.#core.routes.split(source, gid, result.epoch);
        const halves = this.#owner.onSplit(source).map((half) => ({ ...source, ...half, isCurrent: false }));
        this.#sources = [...this.#sources.filter((other) => other !== source), ...halves];
        served.push(...halves);
        continue;
      }
      if (result.status !== Status.events) {
        this.#search([source]);
        continue;
      }
      // The shards that did not fit in this response go first in the next poll, so that none starves.
      const wasSkipped = result.more && result.events.length === 0;
      (wasSkipped ? this.#idle : served).push(source);
      if (result.events.length > 0) this.#owner.onEvents(source, result.events);
      source.revision = result.revision;
      source.failures = 0;
      source.isCurrent = !result.more;
      if (source.isCurrent) source.confirmedAtMs = sentAtMs + waitedMs;
    }
    this.#idle.push(...served);
    this.wake();
    this.#owner.onResponse();
  }

  /** The shards are believed to be in one group, so one of them stands for all. */
  #search(sources: readonly Source[]): void {
    const { random } = this.#core.ports;
    const { shard, depth, failures } = sources[random.below(sources.length)] as Source;
    for (const source of sources) {
      source.isCurrent = false;
      source.failures = Math.min(FAILURES_MAX, source.failures + 1);
    }
    const delayMs = retryDelayMs(random, failures);
    const search = new LeaderSearch(this.#core, { shard, depth }, delayMs, (reason) => {
      this.#requests.delete(search);
      this.#idle.push(...sources);
      if (reason?.retry === 'never') this.#owner.onFailure(reason);
      else this.wake();
    });
    this.#requests.add(search);
  }
}
