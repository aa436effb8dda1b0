import type { FailoverState, LeadershipState, TransferState } from '../leadership/state.ts';
import type { LogWriteState } from '../loop/log-write.ts';
import type { Staleness } from '../read/staleness.ts';
import type { AppendHistory, HeartbeatState } from '../replication/state.ts';
import type { SnapshotBackoffs } from '../snapshot/backoffs.ts';
import type { LogRetention } from '../snapshot/log-retention.ts';
import type { SnapshotStaging } from '../snapshot/staging.ts';
import type { ProposalQueue } from './proposal-queue.ts';

/** The members of `Replica` that hold the former ones. */
interface State {
  proposals: ProposalQueue;
  staging: SnapshotStaging;
  heartbeats: HeartbeatState;
  transfer: TransferState;
  appends: AppendHistory;
  retention: LogRetention;
  failover: FailoverState;
  leadership: LeadershipState;
  logWrites: LogWriteState;
  staleness: Staleness;
}

interface WriteLag {
  observe(log: object, now: () => number): void;
  tick(term: number, now: number, ticksMax: number): boolean;
}

/**
 * Released members of `Replica` that now live in its subsystem state. They exist only for external callers. They are not
 * in `deprecated.ts`, because adding members from there takes a module augmentation, which bundled declarations lose.
 */
export abstract class DeprecatedReplicaMembers {
  /** @deprecated Use `proposals.waiting`. */
  declare readonly waiting: State['proposals']['waiting'];
  /** @deprecated Use `proposals.waitingBytes`. */
  declare waitingBytes: State['proposals']['waitingBytes'];
  /** @deprecated Use `proposals.enqueue`. */
  declare enqueue: State['proposals']['enqueue'];
  /** @deprecated Use `proposals.proposeWaiting`. */
  declare proposeWaiting: State['proposals']['proposeWaiting'];
  /** @deprecated Use `proposals.refuseWaiting`. */
  declare refuseWaiting: State['proposals']['refuseWaiting'];
  /** @deprecated Use `proposals.losePending`. */
  declare losePending: State['proposals']['losePending'];
  /** @deprecated Use `staging.generationsUsed`. */
  declare generationsUsed: State['staging']['generationsUsed'];
  /** @deprecated Use `staging.staged`. */
  declare staged: State['staging']['staged'];
  /** @deprecated Use `staging.isInstalling`. */
  declare installing: State['staging']['isInstalling'];
  /** @deprecated Use `heartbeats.echo`. */
  declare echo: State['heartbeats']['echo'];
  /** @deprecated Use `heartbeats.age`. */
  declare readonly beatAge: State['heartbeats']['age'];
  /** @deprecated Use `heartbeats.responsesOf`. */
  declare answersOf: State['heartbeats']['responsesOf'];
  /** @deprecated Use `transfer.deferred`. */
  declare takeover: State['transfer']['deferred'];
  /** @deprecated Use `transfer.backoffs`. */
  declare readonly handOverRests: State['transfer']['backoffs'];
  /** @deprecated Use `appends.emptyAt`. */
  declare readonly notifiedAt: State['appends']['emptyAt'];
  /** @deprecated Use `appends.withEntries`. */
  declare readonly appendedAt: State['appends']['withEntries'];
  /** @deprecated Use `retention.followers`. */
  declare readonly catchingUp: State['retention']['followers'];
  /** @deprecated Use `failover.campaignAt`. */
  declare campaignAt: State['failover']['campaignAt'];
  /** @deprecated Use `failover.forgetAt`. */
  declare forgetAt: State['failover']['forgetAt'];
  /** @deprecated Use `failover.refusalsLeft`. */
  declare refusalsLeft: State['failover']['refusalsLeft'];
  /** @deprecated Use `failover.yieldsUntil`. */
  declare yieldsUntil: State['failover']['yieldsUntil'];
  /** @deprecated Use `leadership.isActive`. */
  declare wasLeader: State['leadership']['isActive'];
  /** @deprecated Use `leadership.term`. */
  declare ledTerm: State['leadership']['term'];
  /** @deprecated Use `logWrites.lazyHardState`. */
  declare lazyHardState: State['logWrites']['lazyHardState'];
  /** @deprecated Use `staleness.noteLeaderCommit`. */
  declare noteLeaderCommit: State['staleness']['noteLeaderCommit'];
  /** @deprecated Use `staleness.noteOwnCommit`. */
  declare noteOwnCommit: State['staleness']['noteOwnCommit'];

  abstract readonly snapshotBackoffs: SnapshotBackoffs;

  /** @deprecated Use `snapshotBackoffs`. */
  get snapshotRests(): SnapshotBackoffs {
    return this.snapshotBackoffs;
  }

  /** @deprecated Never reports a slow write. Use `isLogSlow` in the host's stats. */
  get writeLag(): WriteLag {
    return { observe: () => {}, tick: () => false };
  }
}

function forward<Owner extends keyof State, Key extends keyof State[Owner]>(
  name: keyof DeprecatedReplicaMembers,
  owner: Owner,
  key: Key,
): void {
  Object.defineProperty(DeprecatedReplicaMembers.prototype, name, {
    configurable: true,
    get(this: State): unknown {
      const value = this[owner][key];
      return typeof value === 'function' ? value.bind(this[owner]) : value;
    },
    set(this: State, value: State[Owner][Key]): void {
      this[owner][key] = value;
    },
  });
}

forward('waiting', 'proposals', 'waiting');
forward('waitingBytes', 'proposals', 'waitingBytes');
forward('enqueue', 'proposals', 'enqueue');
forward('proposeWaiting', 'proposals', 'proposeWaiting');
forward('refuseWaiting', 'proposals', 'refuseWaiting');
forward('losePending', 'proposals', 'losePending');
forward('generationsUsed', 'staging', 'generationsUsed');
forward('staged', 'staging', 'staged');
forward('installing', 'staging', 'isInstalling');
forward('echo', 'heartbeats', 'echo');
forward('beatAge', 'heartbeats', 'age');
forward('answersOf', 'heartbeats', 'responsesOf');
forward('takeover', 'transfer', 'deferred');
forward('handOverRests', 'transfer', 'backoffs');
forward('notifiedAt', 'appends', 'emptyAt');
forward('appendedAt', 'appends', 'withEntries');
forward('catchingUp', 'retention', 'followers');
forward('campaignAt', 'failover', 'campaignAt');
forward('forgetAt', 'failover', 'forgetAt');
forward('refusalsLeft', 'failover', 'refusalsLeft');
forward('yieldsUntil', 'failover', 'yieldsUntil');
forward('wasLeader', 'leadership', 'isActive');
forward('ledTerm', 'leadership', 'term');
forward('lazyHardState', 'logWrites', 'lazyHardState');
forward('noteLeaderCommit', 'staleness', 'noteLeaderCommit');
forward('noteOwnCommit', 'staleness', 'noteOwnCommit');
