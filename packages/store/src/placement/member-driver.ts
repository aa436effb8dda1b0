import { type GroupName, must, type StoreId } from '@flotilla/base';
import { type Host, type Replica, settlingChange } from '@flotilla/host';
import type { LogSink } from '@flotilla/ports';
import type { GroupRecord, MemberChange } from '@flotilla/wire';
import { type MemberStep, nextMemberStep } from './member-step.ts';

/**
 * Interval between repeated reports. It allows the resulting config to arrive, which follows the response.
 */
const REPEAT_MS = 500;

/** How long acknowledgements of a probe count as evidence that a member responds. */
const PROBE_MS = 2_000;

interface Probe {
  readonly changeId: number;
  /** Entries from this index on were appended after the probe began. */
  readonly index: number;
  readonly expiresAtMs: number;
}

type Group = Pick<GroupRecord, 'gid' | 'incarnation' | 'replicas' | 'change'>;

/** The part of a config that orders changes. */
interface Groups {
  readonly controller: Group;
  readonly groups: readonly Group[];
}

/** Tells the owner of the config how the change `id` has ended. */
interface ChangeReport extends GroupName {
  readonly kind: ReportKind;
  readonly id: number;
}

export interface MemberDriverOptions {
  readonly storeId: StoreId;
  readonly incarnation: string;
  readonly host: Host;
  readonly log: LogSink;
  readonly config: () => Groups;
  readonly now: () => number;
  readonly command: (command: ChangeReport, done: () => void) => void;
  /** Whether a failed rebuild on this store may be reported now, which makes the controller order another. */
  readonly mayRestartRebuild: (gid: number) => boolean;
  /** Whether the new replica of a change may become a voter. Called once its log has caught up. */
  readonly mayPromote?: (leader: Replica, change: MemberChange) => boolean;
}

/** Executes the membership changes in the config for all groups that this store leads. */
export class MemberDriver {
  readonly #options: MemberDriverOptions;
  /** By gid, the earliest time of the next report. */
  readonly #nextReportAt = new Map<number, number>();
  /** By gid. */
  readonly #probes = new Map<number, Probe>();
  #config: Groups | undefined;
  /** The groups with a pending change, cached per config because they are usually few. */
  #changing: readonly Group[] = [];

  constructor(options: MemberDriverOptions) {
    this.#options = options;
  }

  tick(): void {
    const { host } = this.#options;
    const config = this.#options.config();
    if (config !== this.#config) {
      this.#config = config;
      this.#changing = [config.controller, ...config.groups].filter(({ change }) => change !== undefined);
    }
    for (const [gid, { expiresAtMs }] of this.#probes) {
      if (expiresAtMs <= this.#options.now()) this.#probes.delete(gid);
    }
    for (const record of this.#changing) {
      const { incarnation, gid } = record;
      const change = must(record.change, 'the pending membership change');
      const replica = host.replica(gid);
      if (replica?.isServing === true && replica.group.incarnation === incarnation) {
        this.#advance(replica, record, change);
      } else if (!change.cancelling && this.#hasStopped(change, gid)) {
        const isRebuild = record.replicas.some(({ storeId }) => storeId === change.add.storeId);
        if (!isRebuild || this.#options.mayRestartRebuild(gid)) this.#report(record, change, 'membersFailed');
      }
    }
  }

  /**
   * Whether the new replica is local and has stopped. It can never be promoted, and only this store can
   * detect that.
   */
  #hasStopped({ add }: MemberChange, gid: number): boolean {
    const { host, storeId, incarnation } = this.#options;
    if (add.storeId !== storeId || add.storeIncarnation !== incarnation) return false;
    const replica = host.replica(gid);
    if (replica !== undefined) return replica.broken !== undefined && replica.raftId === add.raftId;
    // A replica with an unreadable ID may be the old one. It then blocks the new one, so the change fails
    // either way.
    return [...host.unopened()].some(
      ({ group, raftId }) => group.gid === gid && (raftId === add.raftId || raftId === 0),
    );
  }

  #advance(replica: Replica, record: Group, change: MemberChange): void {
    const { host, log, now, mayPromote } = this.#options;
    const step = stepOf(replica, change, this.#probes.get(record.gid), mayPromote);
    switch (step.kind) {
      case 'wait':
        return;
      case 'probe': {
        const index = replica.raft.status().lastIndex + 1;
        this.#probes.set(record.gid, { changeId: change.id, index, expiresAtMs: now() + PROBE_MS });
        host.changeMembers(replica, settlingChange(0));
        return;
      }
      case 'hand-away':
        host.placement.beforeRemoval(replica);
        return;
      case 'propose': {
        const what = step.change.changes
          .map(({ kind, id }) => (id === 0 ? 'over' : `${kind} ${id}`))
          .join(', ');
        log.log('info', 'members-change', { group: replica.name, change: change.id, what });
        host.changeMembers(replica, step.change);
        return;
      }
      case 'report':
        this.#report(record, change, step.command);
    }
  }

  #report({ gid, incarnation }: Group, { id }: MemberChange, kind: ReportKind): void {
    const { now, command } = this.#options;
    if ((this.#nextReportAt.get(gid) ?? Number.NEGATIVE_INFINITY) > now()) return;
    this.#nextReportAt.set(gid, now() + REPEAT_MS);
    command({ kind, gid, incarnation, id }, () => {});
  }
}

type ReportKind = Extract<MemberStep, { kind: 'report' }>['command'] | 'membersFailed';

function stepOf(
  replica: Replica,
  change: MemberChange,
  probe: Probe | undefined,
  mayPromote: MemberDriverOptions['mayPromote'],
): MemberStep {
  const { progress, pendingConfIndex, transferee } = replica.raft.status();
  return nextMemberStep(change, {
    leaderId: replica.raftId,
    state: replica.membership.state,
    isPending: pendingConfIndex > replica.applied.index || transferee !== 0,
    keepsUp: (match) => replica.trail.keepsUp(match) && mayPromote?.(replica, change) !== false,
    progress: progress.get(change.add.raftId),
    responsive:
      probe?.changeId === change.id
        ? [...progress].filter(([, { match }]) => match >= probe.index).map(([id]) => id)
        : undefined,
  });
}
