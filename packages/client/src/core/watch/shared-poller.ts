import type { ShardEvent, WatchFilter, WatchPosition } from '@flotilla/wire';
import type { ClientFailure } from '../failure.ts';
import { Poller, type PollerOwner, type PollerServices } from './poller.ts';

export type Consumer = Omit<PollerOwner, 'beforePolls'>;

/** By shard, the revision up to which a member had the events when it joined. */
type Start = Map<number, number>;

/** One watch among those that share a poller. */
export class Member {
  readonly consumer: Consumer;
  shared: SharedPoller | undefined;
  /** Undefined unless it was ahead of the poller. Members that joined together share it. */
  start: Start | undefined;
  /** What its earlier pollers had confirmed. */
  confirmedBeforeMs: number = Number.NEGATIVE_INFINITY;

  constructor(consumer: Consumer) {
    this.consumer = consumer;
  }

  /** Every change before this monotonic time has been received. */
  get confirmedAtMs(): number {
    return Math.max(this.confirmedBeforeMs, this.shared?.poller.confirmedAtMs ?? Number.NEGATIVE_INFINITY);
  }
}

/** The pollers that one client has for a filter. */
export interface PollerSet {
  readonly services: PollerServices;
  readonly filter: WatchFilter;
  readonly pollers: Set<SharedPoller>;
  /** The pollers that have yet to poll, by the cursor of their positions. */
  readonly unstarted: Map<string, SharedPoller>;
  /** Called when a poller has had a response, and so may have caught up with another. */
  considerMerge(): void;
}

/**
 * Passes the events of one poller to several watches. Watches that start together at one cursor have one poller, and join the
 * others once they have caught up. A watch leaves them when its buffer is full, so a slow consumer delays no other.
 */
export class SharedPoller implements PollerOwner {
  readonly poller: Poller;
  readonly #set: PollerSet;
  readonly #members = new Set<Member>();
  #requestBytes = 0;
  /** Set while it is among the unstarted pollers. */
  #cursor: string | undefined;

  constructor(set: PollerSet, positions: readonly WatchPosition[], members: readonly Member[]) {
    this.#set = set;
    this.poller = new Poller(set.services, set.filter, positions, this);
    for (const member of members) this.#add(member);
    set.pollers.add(this);
    this.poller.wake();
  }

  /** Gives a new member a poller. `cursor` is the encoding of `positions`. */
  static start(set: PollerSet, cursor: string, positions: readonly WatchPosition[], member: Member): void {
    const shared = set.unstarted.get(cursor) ?? new SharedPoller(set, positions, []);
    set.unstarted.set(cursor, shared);
    shared.#cursor = cursor;
    shared.#add(member);
  }

  /** Moves members to one new poller, which starts at the lowest of their positions. Their shards must be the same. */
  static regroup(set: PollerSet, members: readonly Member[]): void {
    const lowest = new Map<number, WatchPosition>();
    for (const [shared, leaving] of Map.groupBy(members, (member) => member.shared as SharedPoller)) {
      const { positions, confirmedAtMs } = shared.poller;
      const reached: Start = new Map(positions.map(({ shard, revision }) => [shard, revision]));
      for (const [former, alike] of Map.groupBy(leaving, (member) => member.start)) {
        const own = positions.map((position) => positionOf(former, position));
        const isAhead = own.some(({ shard, revision }) => revision !== reached.get(shard));
        const start = isAhead ? new Map(own.map(({ shard, revision }) => [shard, revision])) : reached;
        for (const position of own) {
          if (position.revision <= (lowest.get(position.shard) ?? position).revision)
            lowest.set(position.shard, position);
        }
        for (const member of alike) {
          member.start = start;
          member.confirmedBeforeMs = Math.max(member.confirmedBeforeMs, confirmedAtMs);
          shared.remove(member);
        }
      }
    }
    if (members.length > 0) new SharedPoller(set, [...lowest.values()], members);
  }

  get members(): readonly Member[] {
    return [...this.#members];
  }

  get requestBytes(): number {
    return this.#requestBytes;
  }

  get wantsEvents(): boolean {
    for (const { consumer } of this.#members) if (consumer.wantsEvents) return true;
    return false;
  }

  #add(member: Member): void {
    member.shared = this;
    this.#members.add(member);
    this.#requestBytes = Math.max(this.#requestBytes, member.consumer.requestBytes);
  }

  /** A later member would miss the events of the first polls, or be confirmed by a poll that was sent before it began to read. */
  #closeToNewMembers(): void {
    if (this.#cursor !== undefined) this.#set.unstarted.delete(this.#cursor);
    this.#cursor = undefined;
  }

  remove(member: Member): void {
    member.shared = undefined;
    this.#members.delete(member);
    if (this.#members.size > 0) return;
    this.#closeToNewMembers();
    this.poller.stop();
    this.#set.pollers.delete(this);
  }

  beforePolls(): void {
    this.#closeToNewMembers();
    const full = this.members.filter(({ consumer }) => !consumer.wantsEvents);
    if (full.length > 0 && full.length < this.#members.size) SharedPoller.regroup(this.#set, full);
  }

  onEvents(position: WatchPosition, events: readonly ShardEvent[]): void {
    for (const { consumer, start } of this.#members) {
      const after = start?.get(position.shard) ?? 0;
      consumer.onEvents(
        position,
        after <= position.revision ? events : events.filter(({ revision }) => revision > after),
      );
    }
  }

  onSplit(position: WatchPosition): readonly WatchPosition[] {
    let halves: readonly WatchPosition[] = [];
    for (const { consumer, start } of this.#members) {
      halves = consumer.onSplit(positionOf(start, position));
      for (const { shard, revision } of halves) start?.set(shard, revision);
    }
    return halves.map(({ shard, depth }) => ({ shard, depth, revision: position.revision }));
  }

  onResponse(): void {
    this.#set.considerMerge();
    for (const { consumer } of this.members) consumer.onResponse();
  }

  /**
   * Handles a failure of the shared poller. A member that is ahead in the shard that lost events may not have missed
   * any.
   */
  onFailure(reason: ClientFailure): void {
    const lost = this.poller.positions.find(
      ({ shard }) => reason.code === 'cursor-expired' && shard === reason.details.shard,
    );
    const ahead = this.members.filter(({ start }) => lost !== undefined && positionOf(start, lost) !== lost);
    SharedPoller.regroup(this.#set, ahead);
    for (const { consumer } of this.members) consumer.onFailure(reason);
  }
}

/** Returns a member's position in a shard, given that of its poller. */
function positionOf(start: Start | undefined, position: WatchPosition): WatchPosition {
  const revision = start?.get(position.shard) ?? 0;
  return revision > position.revision ? { shard: position.shard, depth: position.depth, revision } : position;
}
