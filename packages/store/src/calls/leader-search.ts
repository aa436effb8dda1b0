import type { GroupName, StoreId } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import type { PeerLinks, Timers } from '@flotilla/ports';
import { type GroupRecord, limits } from '@flotilla/wire';

/** Attempts beyond one per replica, to allow for stale leader hints. */
const EXTRA_HOPS = 2;

export interface LeaderSearchOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly timers: Timers;
}

/** A request that only a group's leader can serve. It must be safe to repeat. */
export interface LeaderRequest<Reply> {
  /** Sends it to one store. The reply is undefined if that store did not respond. */
  readonly send: (storeId: StoreId, settled: (reply: Reply | undefined) => void) => void;
  /** Returns undefined for a final reply, and otherwise the store to try next, or an empty string. */
  readonly redirectOf: (reply: Reply) => string | undefined;
  /** The reply is undefined if no leader was found or none responded. The request may still have taken effect. */
  readonly done: (reply: Reply | undefined) => void;
}

interface Call<Reply> extends LeaderRequest<Reply> {
  readonly group: GroupRecord;
  hopsLeft: number;
  /** Round-robin index into the replicas, used while the leader is unknown. */
  nextIndex: number;
}

/** Finds the leader of a group by trying its replicas and following their hints. */
export class LeaderSearch {
  readonly #options: LeaderSearchOptions;
  /** Last known leader by gid. Only a hint, which responses correct. */
  readonly #leaders = new Map<number, StoreId>();

  constructor(options: LeaderSearchOptions) {
    this.#options = options;
  }

  call<Reply>(group: GroupRecord, request: LeaderRequest<Reply>): void {
    const leader = this.leaderOf(group);
    const nextIndex = Math.max(
      0,
      group.replicas.findIndex((place) => place.storeId === leader),
    );
    this.#hop({ ...request, group, hopsLeft: group.replicas.length + EXTRA_HOPS, nextIndex });
  }

  /** Returns the group's last known leader. */
  leaderOf(group: GroupName): StoreId | undefined {
    const replica = this.#options.host.replica(group.gid);
    const own = replica?.group.incarnation === group.incarnation ? replica.leaderStore() : undefined;
    return own ?? this.#leaders.get(group.gid);
  }

  #hop<Reply>(call: Call<Reply>): void {
    const storeId = this.#nextStore(call);
    if (storeId === undefined) {
      this.#options.timers.soon(() => call.done(undefined));
      return;
    }
    call.hopsLeft--;
    call.send(storeId, (reply) => this.#onReply(call, storeId, reply));
  }

  /** Returns the next reachable store in round-robin order. */
  #nextStore<Reply>(call: Call<Reply>): StoreId | undefined {
    const { replicas } = call.group;
    const { storeId: own, links } = this.#options;
    if (call.hopsLeft <= 0) return undefined;
    for (let tried = 0; tried < replicas.length; tried++) {
      const place = replicas[call.nextIndex % replicas.length];
      call.nextIndex++;
      if (place !== undefined && (place.storeId === own || links.isUp(place.storeId))) return place.storeId;
    }
    return undefined;
  }

  #onReply<Reply>(call: Call<Reply>, storeId: StoreId, reply: Reply | undefined): void {
    const hint = reply === undefined ? '' : call.redirectOf(reply);
    if (hint !== undefined) {
      const at = call.group.replicas.findIndex((place) => place.storeId === hint);
      if (at >= 0 && hint !== storeId) call.nextIndex = at;
      if (this.#leaders.get(call.group.gid) === storeId) this.#leaders.delete(call.group.gid);
      this.#hop(call);
      return;
    }
    // Bounds the cache. No hint is more valuable than another, so all are dropped.
    if (this.#leaders.size >= limits.groupsMax) this.#leaders.clear();
    this.#leaders.set(call.group.gid, storeId);
    call.done(reply);
  }
}
