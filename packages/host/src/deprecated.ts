// Former names, kept for compatibility. Loading this module adds the former members to `Replica` and `Host`.

import type { RaftId, StoreId } from '@flotilla/base';
import { Host } from './host.ts';
import type { LastResort } from './leadership/placement.ts';
import { Replica } from './replica/replica.ts';
import type { SnapshotBackoffs } from './snapshot/backoffs.ts';
import type { HostStats } from './stats.ts';

export type {
  /** @deprecated Use `HostStats`. */
  HostStats as HostFigures,
} from './stats.ts';

/** By former name, the subsystem state that now holds a member of `Replica`, and its name there. */
const replicaMembers = {
  /** @deprecated Use `proposals.waiting`. */
  waiting: ['proposals', 'waiting'],
  /** @deprecated Use `proposals.waitingBytes`. */
  waitingBytes: ['proposals', 'waitingBytes'],
  /** @deprecated Use `proposals.enqueue`. */
  enqueue: ['proposals', 'enqueue'],
  /** @deprecated Use `proposals.proposeWaiting`. */
  proposeWaiting: ['proposals', 'proposeWaiting'],
  /** @deprecated Use `proposals.refuseWaiting`. */
  refuseWaiting: ['proposals', 'refuseWaiting'],
  /** @deprecated Use `proposals.losePending`. */
  losePending: ['proposals', 'losePending'],
  /** @deprecated Use `staging.generationsUsed`. */
  generationsUsed: ['staging', 'generationsUsed'],
  /** @deprecated Use `staging.staged`. */
  staged: ['staging', 'staged'],
  /** @deprecated Use `staging.isInstalling`. */
  installing: ['staging', 'isInstalling'],
  /** @deprecated Use `heartbeats.echo`. */
  echo: ['heartbeats', 'echo'],
  /** @deprecated Use `heartbeats.age`. */
  beatAge: ['heartbeats', 'age'],
  /** @deprecated Use `heartbeats.responsesOf`. */
  answersOf: ['heartbeats', 'responsesOf'],
  /** @deprecated Use `transfer.deferred`. */
  takeover: ['transfer', 'deferred'],
  /** @deprecated Use `transfer.backoffs`. */
  handOverRests: ['transfer', 'backoffs'],
  /** @deprecated Use `appends.emptyAt`. */
  notifiedAt: ['appends', 'emptyAt'],
  /** @deprecated Use `appends.withEntries`. */
  appendedAt: ['appends', 'withEntries'],
  /** @deprecated Use `retention.followers`. */
  catchingUp: ['retention', 'followers'],
  /** @deprecated Use `failover.campaignAt`. */
  campaignAt: ['failover', 'campaignAt'],
  /** @deprecated Use `failover.forgetAt`. */
  forgetAt: ['failover', 'forgetAt'],
  /** @deprecated Use `failover.refusalsLeft`. */
  refusalsLeft: ['failover', 'refusalsLeft'],
  /** @deprecated Use `failover.yieldsUntil`. */
  yieldsUntil: ['failover', 'yieldsUntil'],
  /** @deprecated Use `leadership.isActive`. */
  wasLeader: ['leadership', 'isActive'],
  /** @deprecated Use `leadership.term`. */
  ledTerm: ['leadership', 'term'],
  /** @deprecated Use `logWrites.lazyHardState`. */
  lazyHardState: ['logWrites', 'lazyHardState'],
  /** @deprecated Use `staleness.noteLeaderCommit`. */
  noteLeaderCommit: ['staleness', 'noteLeaderCommit'],
  /** @deprecated Use `staleness.noteOwnCommit`. */
  noteOwnCommit: ['staleness', 'noteOwnCommit'],
} as const;

type Moves = typeof replicaMembers;
type Member<T, Key> = T[Key & keyof T];
type MovedMembers = {
  -readonly [Name in keyof Moves]: Member<Replica[Moves[Name][0]], Moves[Name][1]>;
};

declare module './replica/replica.ts' {
  interface Replica extends MovedMembers {
    /** @deprecated Use `snapshotBackoffs`. */
    readonly snapshotRests: SnapshotBackoffs;
  }
}

for (const [name, [owner, key]] of Object.entries(replicaMembers)) {
  Object.defineProperty(Replica.prototype, name, {
    configurable: true,
    get(): unknown {
      const value = this[owner][key];
      return typeof value === 'function' ? value.bind(this[owner]) : value;
    },
    set(value: unknown): void {
      this[owner][key] = value;
    },
  });
}

Object.defineProperty(Replica.prototype, 'snapshotRests', {
  configurable: true,
  get(this: Replica): SnapshotBackoffs {
    return this.snapshotBackoffs;
  },
});

declare module './host.ts' {
  interface Host {
    /** @deprecated Use `stats`. */
    figures(): HostStats;
    /** @deprecated Use `wake`. */
    rouse(replica: Replica): void;
    /** @deprecated Use `placement.transferToBest`. */
    handAway(replica: Replica, lastResort: LastResort): void;
    /** @deprecated Use `placement.transferTo`. */
    handTo(replica: Replica, store: StoreId): boolean;
    /** @deprecated Use `placement.avoid`. */
    avoid(stores: ReadonlySet<StoreId>, leaving: ReadonlyMap<number, RaftId>): void;
  }
}

Host.prototype.handAway = function (replica, lastResort) {
  this.placement.transferToBest(replica, lastResort);
};
Host.prototype.handTo = function (replica, store) {
  return this.placement.transferTo(replica, store);
};
Host.prototype.avoid = function (stores, leaving) {
  this.placement.avoid(stores, leaving);
};
Host.prototype.figures = Host.prototype.stats;
Host.prototype.rouse = Host.prototype.wake;
