import { backoffMs, type GroupName, groupNameText, type RaftId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import type { Random } from '@flotilla/ports';
import type { GroupRecord } from '@flotilla/wire';
import type { Checker } from './checker.ts';
import {
  groupRecord,
  type IntegrityContext,
  quarantinedReplicas,
  quorumOf,
  remoteMembers,
  unreadableLog,
} from './context.ts';
import { RebuildCooldown } from './rebuild-cooldown.ts';
import type { IntegrityStats } from './stats.ts';
import { verifyQuorum } from './verify-quorum.ts';

const CONCURRENT_REBUILDS_MAX = 2;
const RETRY_MS_MAX = 3_600_000;

/** A local replica that is quarantined, has a finding or an unreadable log, or blocks its own replacement. */
export interface Suspect {
  readonly group: GroupName;
  /** 0 if it cannot be read. */
  readonly raftId: RaftId;
  /** Why it is not being rebuilt; empty if nothing is in the way. */
  obstacle: string;
  attempts: number;
  nextAttemptAtMs: number;
  isBusy: boolean;
  /** Whether the rebuild has been counted for the cooldown. */
  isCounted: boolean;
}

/**
 * Replaces the corrupt replicas of this store by new ones on the same store. That deletes their logs, so the other
 * members must first pass a fresh check and form a quorum by themselves.
 */
export class Rebuilder {
  readonly #context: IntegrityContext;
  readonly #checker: Checker;
  readonly #stats: IntegrityStats;
  readonly #random: Random;
  readonly #cooldown: RebuildCooldown;
  #suspects = new Map<number, Suspect>();

  constructor(context: IntegrityContext, checker: Checker, stats: IntegrityStats) {
    this.#context = context;
    this.#checker = checker;
    this.#stats = stats;
    this.#random = context.ports.random.fork('rebuilds');
    this.#cooldown = new RebuildCooldown(context.tuning.rebuildCooldownMs);
  }

  get suspects(): ReadonlyMap<number, Readonly<Suspect>> {
    return this.#suspects;
  }

  tick(): void {
    this.#findSuspects();
    if (this.#suspects.size === 0) return;
    // A replica that stopped after its rebuild was ordered gets no new config that would delete it.
    this.#context.reconcileReplicas();
    let running = this.#runningRebuilds();
    for (const suspect of this.#suspects.values()) {
      if (suspect.isBusy || this.#nowMs < suspect.nextAttemptAtMs) continue;
      const record = this.#admit(suspect);
      if (record === undefined || running >= CONCURRENT_REBUILDS_MAX) continue;
      running++;
      this.#attempt(suspect, record);
    }
  }

  /**
   * Whether to report that a replica failed while it was being rebuilt. The controller answers that report by ordering
   * the next rebuild at once, so the cooldown applies to it.
   */
  mayRestart(gid: number): boolean {
    const suspect = this.#suspects.get(gid);
    if (suspect === undefined || this.#cooldownMs(suspect) > 0) return false;
    this.#count(suspect);
    return true;
  }

  get #nowMs(): number {
    return this.#context.ports.clock.monoMs();
  }

  #findSuspects(): void {
    const suspects = new Map<number, Suspect>();
    const add = ({ group, raftId }: Pick<Suspect, 'group' | 'raftId'>, delayMs: number): void => {
      const known = this.#suspects.get(group.gid);
      const isSame = known?.raftId === raftId && known.group.incarnation === group.incarnation;
      const nextAttemptAtMs = this.#nowMs + delayMs;
      suspects.set(
        group.gid,
        isSame
          ? known
          : { group, raftId, obstacle: '', attempts: 0, nextAttemptAtMs, isBusy: false, isCounted: false },
      );
    };
    for (const replica of quarantinedReplicas(this.#context.host))
      add(replica, this.#context.tuning.rebuildDelayMs);
    for (const { replica } of this.#checker.findings().values()) add(replica, 0);
    const unreadable = unreadableLog(this.#context);
    if (unreadable !== undefined) add(unreadable.replica, 0);
    const { controller, groups } = this.#context.config();
    for (const record of [controller, ...groups]) {
      const replica = this.#blockingReplica(record);
      if (replica !== undefined) add(replica, 0);
    }
    this.#suspects = suspects;
  }

  /**
   * A replica that runs although its rebuild was ordered: the store restarted without a durable quarantine mark. A
   * running replica is never deleted, so the rebuild waits until it is quarantined again.
   */
  #blockingReplica({ gid, change }: GroupRecord): Replica | undefined {
    if (change?.add.storeId !== this.#context.storeId || change.cancelling) return undefined;
    const replica = this.#context.host.replica(gid);
    return replica?.raftId === change.remove && replica.broken === undefined ? replica : undefined;
  }

  #runningRebuilds(): number {
    const { controller, groups } = this.#context.config();
    return [controller, ...groups].filter(
      ({ gid, change }) => this.#suspects.get(gid)?.isBusy ?? change?.add.storeId === this.#context.storeId,
    ).length;
  }

  /** Returns the suspect's group if no obstacle is known locally, and otherwise records the obstacle. */
  #admit(suspect: Suspect): GroupRecord | undefined {
    const record = groupRecord(this.#context, suspect.group.gid);
    if (record?.incarnation !== suspect.group.incarnation) return undefined;
    const obstacle = this.#obstacle(suspect, record);
    if (obstacle === undefined) return record;
    this.#defer(suspect, obstacle);
    return undefined;
  }

  #obstacle(suspect: Suspect, record: GroupRecord): string | undefined {
    // The cooldown delays the rebuild, not the quarantine.
    if (this.#cooldownMs(suspect) > 0 && !this.#checker.findings().has(record.gid)) {
      return 'it failed again soon after a rebuild, so the next rebuild is delayed; the disk may be failing';
    }
    // The store could not tell such a replica from its replacement.
    if (
      suspect.raftId === 0 &&
      record.learners?.some(({ storeId }) => storeId === this.#context.storeId) === true
    )
      return 'its Raft ID is unreadable: remove this read replica, and then add it again';
    if (record.change !== undefined && this.#blockingReplica(record) === undefined)
      return 'a membership change of the group is in progress';
    const reachable = remoteMembers(this.#context, record).filter(({ storeId }) =>
      this.#context.ports.links.isUp(storeId),
    );
    return reachable.length < quorumOf(record) ? 'the other reachable replicas are not a quorum' : undefined;
  }

  #attempt(suspect: Suspect, record: GroupRecord): void {
    suspect.isBusy = true;
    if (this.#checker.findings().get(record.gid)?.kind === 'conflict') {
      // With more members reachable, another comparison may find a majority.
      this.#checker.checkNow(record.gid, () => this.#endAttempt(suspect));
      return;
    }
    const id = `rebuild-${this.#random.u32()}-${this.#random.u32()}`;
    verifyQuorum(this.#context, record, id, (obstacle) => {
      if (obstacle === undefined && this.#quarantine(suspect)) this.#replace(suspect, id);
      else this.#endAttempt(suspect, obstacle);
    });
  }

  /** Returns whether to order the rebuild. The suspect or its group may have changed during the verification. */
  #quarantine(suspect: Suspect): boolean {
    const { gid } = suspect.group;
    this.#findSuspects();
    const record = this.#suspects.get(gid) === suspect ? this.#admit(suspect) : undefined;
    if (record === undefined) return false;
    const blocking = this.#blockingReplica(record);
    if (blocking !== undefined) {
      this.#context.host.quarantine(blocking, 'it was found corrupt before the store restarted');
      return false;
    }
    this.#checker.quarantine(gid);
    const unreadable = unreadableLog(this.#context);
    if (unreadable?.replica.group.gid === gid)
      this.#context.host.quarantine(unreadable.replica, unreadable.why);
    return this.#admit(suspect) !== undefined;
  }

  #replace(suspect: Suspect, requestId: string): void {
    const { storeId, ports, replace } = this.#context;
    this.#count(suspect);
    replace({ requestId, plan: false, gid: suspect.group.gid, from: storeId, to: storeId }, (reply) => {
      this.#endAttempt(suspect, reply.ok ? undefined : reply.message);
      if (!reply.ok) return;
      suspect.obstacle = '';
      this.#stats.rebuilds++;
      ports.log.log('warn', 'replica-rebuild', { group: groupNameText(suspect.group) });
    });
  }

  #endAttempt(suspect: Suspect, obstacle?: string): void {
    const delayMs = backoffMs(suspect.attempts++, this.#context.tuning.rebuildDelayMs, RETRY_MS_MAX);
    suspect.nextAttemptAtMs = this.#nowMs + delayMs;
    suspect.isBusy = false;
    if (obstacle !== undefined) this.#defer(suspect, obstacle);
  }

  #defer(suspect: Suspect, obstacle: string): void {
    if (suspect.obstacle === obstacle) return;
    suspect.obstacle = obstacle;
    this.#context.ports.log.log('warn', 'replica-rebuild-deferred', {
      group: groupNameText(suspect.group),
      why: obstacle,
    });
  }

  #cooldownMs({ isCounted, group }: Suspect): number {
    return isCounted ? 0 : this.#cooldown.remainingMs(group.gid, this.#nowMs);
  }

  #count(suspect: Suspect): void {
    if (!suspect.isCounted) this.#cooldown.record(suspect.group.gid, this.#nowMs);
    suspect.isCounted = true;
  }
}
