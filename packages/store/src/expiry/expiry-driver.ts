import type { Host, Replica, ReplicaWatch } from '@flotilla/host';
import type { DataGroup } from '@flotilla/kv';
import { propose } from '../calls/propose.ts';
import { type DataReplica, isLedAtAnyFormat } from '../node/data-replicas.ts';

export interface ExpiryDriverOptions {
  readonly host: Host;
  readonly isStopped: () => boolean;
  /** The current log time, which is not behind that of any local group. */
  readonly nowStamp: () => number;
  readonly stampFor: (replica: Replica) => number;
}

/**
 * Removes expired data through log entries, so that all replicas remove the same data. A leader proposes one
 * such entry per group per tick, and none while nothing is due.
 */
export class ExpiryDriver {
  readonly #options: ExpiryDriverOptions;
  readonly #watch: ReplicaWatch;
  /** By gid, the log time of the next expiry in each led group. The group may quiesce until then. */
  readonly #dueAt = new Map<number, number>();
  readonly #inFlight = new Set<number>();

  constructor(options: ExpiryDriverOptions) {
    this.#options = options;
    this.#watch = options.host.watch();
  }

  tick(): void {
    for (const replica of this.#watch()) this.#updateDueTime(replica);
    const stamp = this.#options.nowStamp();
    for (const [gid, dueAt] of this.#dueAt) {
      if (dueAt <= stamp) this.expire(gid);
      this.#options.host.tickAfter((this.#dueAt.get(gid) ?? Number.POSITIVE_INFINITY) - stamp);
    }
  }

  hasEntryInFlight(gid: number): boolean {
    return this.#inFlight.has(gid);
  }

  #updateDueTime(replica: Replica): void {
    const dueAt = isLedAtAnyFormat(replica) ? replica.machine.dueAt() : undefined;
    if (dueAt === undefined) this.#dueAt.delete(replica.group.gid);
    else this.#dueAt.set(replica.group.gid, dueAt);
  }

  /** Proposes an entry if this store leads the group, something is due and no such entry is in flight. */
  expire(gid: number): void {
    this.#expire(gid, false);
  }

  #expire(gid: number, isPrefetched: boolean): void {
    const replica = this.#options.host.replica(gid);
    if (!isLedAtAnyFormat(replica)) {
      this.#dueAt.delete(gid);
      return;
    }
    if (this.#inFlight.has(gid) || (!isPrefetched && this.#prefetches(replica))) return;
    const entry = this.#entryOf(replica);
    // If the due item was deleted or renewed, the state machine has found the next expiry without waking the
    // group.
    this.#updateDueTime(replica);
    if (entry === undefined) return;
    this.#inFlight.add(gid);
    propose(this.#options, replica, entry, () => this.#inFlight.delete(gid));
  }

  /** Returns true if the search for due items continues once its blocks are loaded. It counts as in flight until then. */
  #prefetches({ machine, group: { gid } }: DataReplica): boolean {
    const isLoading = machine.prefetcher.dueItems(this.#stampOf(machine), () => {
      this.#inFlight.delete(gid);
      if (!this.#options.isStopped()) this.#expire(gid, true);
    });
    if (isLoading) this.#inFlight.add(gid);
    return isLoading;
  }

  /** Reads stored state. If that is corrupt, only this replica stops. */
  #entryOf(replica: DataReplica): Uint8Array | undefined {
    const { machine } = replica;
    let entry: Uint8Array | undefined;
    this.#options.host.attempt(replica, () => {
      if (this.#isDue(machine)) entry = machine.timeEntry(this.#stampOf(machine));
    });
    return entry;
  }

  #isDue(machine: DataGroup): boolean {
    const dueAt = machine.dueAt();
    return dueAt !== undefined && dueAt <= this.#stampOf(machine);
  }

  #stampOf(machine: DataGroup): number {
    return Math.max(this.#options.nowStamp(), machine.lastStamp);
  }
}
