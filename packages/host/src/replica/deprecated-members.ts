import type { SnapshotBackoffs } from '../snapshot/sender.ts';
import type { Replica } from './replica.ts';

/** Released members of `Replica` that now live in its subsystem state. They exist only for external callers. */
export abstract class DeprecatedReplicaMembers {
  /** @deprecated Use `proposals.waiting`. */
  declare readonly waiting: Replica['proposals']['waiting'];
  /** @deprecated Use `proposals.waitingBytes`. */
  declare waitingBytes: Replica['proposals']['waitingBytes'];
  /** @deprecated Use `proposals.enqueue`. */
  declare enqueue: Replica['proposals']['enqueue'];
  /** @deprecated Use `proposals.proposeWaiting`. */
  declare proposeWaiting: Replica['proposals']['proposeWaiting'];
  /** @deprecated Use `proposals.refuseWaiting`. */
  declare refuseWaiting: Replica['proposals']['refuseWaiting'];
  /** @deprecated Use `proposals.losePending`. */
  declare losePending: Replica['proposals']['losePending'];
  /** @deprecated Use `staging.generationsUsed`. */
  declare generationsUsed: Replica['staging']['generationsUsed'];
  /** @deprecated Use `staging.staged`. */
  declare staged: Replica['staging']['staged'];
  /** @deprecated Use `staging.isInstalling`. */
  declare installing: Replica['staging']['isInstalling'];
  /** @deprecated Use `heartbeats.echo`. */
  declare echo: Replica['heartbeats']['echo'];
  /** @deprecated Use `heartbeats.age`. */
  declare readonly beatAge: Replica['heartbeats']['age'];
  /** @deprecated Use `heartbeats.responsesOf`. */
  declare answersOf: Replica['heartbeats']['responsesOf'];
  /** @deprecated Use `transfer.deferred`. */
  declare takeover: Replica['transfer']['deferred'];
  /** @deprecated Use `transfer.backoffs`. */
  declare readonly handOverRests: Replica['transfer']['backoffs'];
  /** @deprecated Use `appends.emptyAt`. */
  declare readonly notifiedAt: Replica['appends']['emptyAt'];
  /** @deprecated Use `appends.withEntries`. */
  declare readonly appendedAt: Replica['appends']['withEntries'];
  /** @deprecated Use `retention.followers`. */
  declare readonly catchingUp: Replica['retention']['followers'];
  /** @deprecated Use `failover.campaignAt`. */
  declare campaignAt: Replica['failover']['campaignAt'];
  /** @deprecated Use `failover.forgetAt`. */
  declare forgetAt: Replica['failover']['forgetAt'];
  /** @deprecated Use `failover.refusalsLeft`. */
  declare refusalsLeft: Replica['failover']['refusalsLeft'];
  /** @deprecated Use `failover.yieldsUntil`. */
  declare yieldsUntil: Replica['failover']['yieldsUntil'];
  /** @deprecated Use `leadership.isActive`. */
  declare wasLeader: Replica['leadership']['isActive'];
  /** @deprecated Use `leadership.term`. */
  declare ledTerm: Replica['leadership']['term'];
  /** @deprecated Use `logWrites.lazyHardState`. */
  declare lazyHardState: Replica['logWrites']['lazyHardState'];
  /** @deprecated Use `staleness.noteLeaderCommit`. */
  declare noteLeaderCommit: Replica['staleness']['noteLeaderCommit'];
  /** @deprecated Use `staleness.noteOwnCommit`. */
  declare noteOwnCommit: Replica['staleness']['noteOwnCommit'];

  abstract readonly snapshotBackoffs: SnapshotBackoffs;

  /** @deprecated Use `snapshotBackoffs`. */
  get snapshotRests(): SnapshotBackoffs {
    return this.snapshotBackoffs;
  }
}

type StateName =
  | 'proposals'
  | 'staging'
  | 'heartbeats'
  | 'transfer'
  | 'appends'
  | 'retention'
  | 'failover'
  | 'leadership'
  | 'logWrites'
  | 'staleness';

function forward<Owner extends StateName, Key extends keyof Replica[Owner]>(
  name: keyof DeprecatedReplicaMembers,
  owner: Owner,
  key: Key,
): void {
  Object.defineProperty(DeprecatedReplicaMembers.prototype, name, {
    configurable: true,
    get(this: Replica): unknown {
      const value = this[owner][key];
      return typeof value === 'function' ? value.bind(this[owner]) : value;
    },
    set(this: Replica, value: Replica[Owner][Key]): void {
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
