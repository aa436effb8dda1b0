import type { StandbyProblem } from '@flotilla/wire/internal/standby';
import type { CallOptions } from '../../promise-operations.ts';
import type { OpenPointOptions } from '../backup/points/open-point.ts';
import type { ArchiveStore } from '../backup/ports.ts';
import type { PointRef } from '../backup/succession/record.ts';
import type { RecordKeys } from '../backup/succession/record-file.ts';

export type { PointRef };

/** After `stopped` and `retrying`, a follower keeps trying. */
export type StandbyEvent =
  | ({ readonly event: 'loading' | 'resumed' } & PointRef)
  | ({ readonly event: 'point'; readonly changes: number } & PointRef)
  /** A resync has begun. `archivedId` is the point or backup with the last writes of a demoted cluster, if it has one. */
  | ({
      readonly event: 'emptying';
      readonly sourceClusterId: string;
      readonly archivedId: string | undefined;
    } & PointRef)
  | { readonly event: 'doubling' | 'splitting' | 'merging'; readonly shardCount: number }
  | ({ readonly event: 'stopped' } & StandbyProblem)
  | { readonly event: 'retrying'; readonly message: string };

/** `timeout` applies to each step. */
export interface StandbyOptions extends CallOptions, Pick<OpenPointOptions, 'temporaryFile' | 'verifyKey'> {
  readonly from: ArchiveStore;
  /** Follows a secured primary without access control, and promotes without its users and roles. */
  readonly skipAuth?: boolean | undefined;
  /** Applies points even if the standby lacks their placement rules. */
  readonly skipPlacement?: boolean | undefined;
  readonly onEvent?: ((event: StandbyEvent) => void) | undefined;
}

interface ResyncOptions {
  /** The destination of the former primary, if it is not `from`. */
  readonly former?: ArchiveStore | undefined;
  /** The cluster to follow, if no takeover leads to it. */
  readonly primaryId?: string | undefined;
  /** Empties a demoted cluster even if no destination has its last writes. */
  readonly acceptLoss?: boolean | undefined;
}

export interface FollowStandbyOptions extends StandbyOptions {
  /** Empties a demoted cluster, or a standby that cannot catch up, and loads `firstPoint`. */
  readonly resync?: ResyncOptions | undefined;
  /** Returns the ID of the restore point that an empty cluster loads, or undefined to be asked again later. */
  readonly firstPoint: () => Promise<string | undefined>;
  /** Reports the load of the first point. The phases count points, shards, records, splits and records. */
  readonly onProgress?:
    | ((
        phase: 'reading' | 'sorting' | 'verifying' | 'splitting' | 'loading',
        done: number,
        total: number,
      ) => void)
    | undefined;
}

export interface ResyncStandbyOptions extends FollowStandbyOptions {
  readonly resync: ResyncOptions;
  /** Called repeatedly while another command may be loading the point. */
  readonly onWait?: (() => void) | undefined;
}

export interface ResyncResult {
  /** False if the standby can continue without a resync. */
  readonly changed: boolean;
  readonly sourceClusterId: string;
  /** The last point that the standby has applied. */
  readonly point: PointRef;
}

type Signing = Pick<RecordKeys, 'signKey'>;

export interface TakeOverOptions extends CallOptions, Signing, Pick<StandbyOptions, 'from' | 'verifyKey'> {
  /** The ID of the former primary. Default: the cluster from which this one has its data. */
  readonly replaces?: string | undefined;
  /** The backup or the point with which this cluster started. It is needed if the former primary has later data. */
  readonly id?: string | undefined;
  /** Takes over although the former primary is not proven silent, or its state is unknown. */
  readonly force?: boolean | undefined;
  /** Called before the command waits to see whether the former primary gives a sign of life. */
  readonly onWait?: ((ms: number) => void) | undefined;
  /** Called if the record cannot be stored, or may not take effect. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

export interface TakeOverResult {
  readonly formerClusterId: string;
  /** False if the takeover had already been recorded. */
  readonly changed: boolean;
}

export interface PromoteOptions extends StandbyOptions, Omit<TakeOverOptions, 'replaces'> {
  /** The promoted data must be that of this point. Default: the last point that can be reached. */
  readonly id?: string | undefined;
  /** Makes the archiver of the former primary demote it. Without it, a promotion that may lose writes is a drill. */
  readonly takeOver?: boolean | undefined;
  /** Called before anything changes. The promotion may lose less than its plan, but never more. */
  readonly onPlan?: ((facts: PromotionFacts) => Promise<void>) | undefined;
  readonly acceptLoss?: boolean | undefined;
  readonly revisionFloor?: number | undefined;
  /** Keeps the standby's own users even if the primary has no complete record of its revocations. */
  readonly keepUsers?: boolean | undefined;
}

/** What a promotion does to the standby's users, roles and credentials. Each item is a text such as `user shop`. */
export type UserPlan = Readonly<
  Record<'added' | 'replaced' | 'removed' | 'kept' | 'warnings', readonly string[]>
>;

/** What the standby and the destination show before a promotion. */
export interface PromotionFacts {
  /** `committed`: an earlier promotion has fixed the point, and can only be finished. */
  readonly state: 'standby' | 'committed' | 'drill' | 'promoted';
  readonly sourceClusterId: string;
  /** The point at which the cluster opens. */
  readonly point: PointRef;
  /** How many points must be applied first. */
  readonly pendingPoints: number;
  /** Absent if no users are imported. */
  readonly users?: UserPlan | undefined;
  /** Whether the primary was demoted with exactly this data, and no other standby has taken over. */
  readonly isLossless: boolean;
  /** Whether the demotion proves nothing, because it was replicated from another destination. */
  readonly isReplica?: boolean | undefined;
  /** Why the succession records prove nothing. */
  readonly finding?: string | undefined;
  /** A backup with later data, which the standby can reach only by loading again. */
  readonly laterBackup?: PointRef | undefined;
  /** Another standby that has taken over from the primary. This one lacks its writes. */
  readonly successorClusterId?: string | undefined;
  /** The newest point or backup in the destination, if it is later than `point`. */
  readonly unreachable?: PointRef | undefined;
  /** Why no later point can be applied. */
  readonly problem?: StandbyProblem | undefined;
}

/** `switch` and `takeover` make this cluster the primary. `nothing` leaves an open cluster as it is. */
export type PromotionDecision =
  | { readonly kind: 'switch' | 'takeover' | 'drill' | 'nothing' }
  | { readonly kind: 'refuse'; readonly reason: string; readonly message: string };

/** A dry run also observes the primary, to advise the operator. No decision depends on that. */
export interface PromotionPlan extends PromotionFacts {
  /** Whether the primary runs. Absent if the destination cannot show it. */
  readonly activity?:
    | { readonly kind: 'alive' | 'silent' | 'unproven'; readonly text: string; readonly isDemoted?: boolean }
    | undefined;
  /** Whether the primary signs its backups, so that a takeover needs the key. */
  readonly isSigned?: boolean | undefined;
}

export interface PromotionResult extends PromotionFacts {
  readonly isDrill: boolean;
  /** False if the cluster had already been promoted. */
  readonly changed: boolean;
  /** The cluster whose archiver will demote it, after `takeOver`. */
  readonly formerClusterId?: string | undefined;
}

export interface DemoteOptions extends CallOptions, Signing {
  /** The destination of the cluster's archiver. */
  readonly to: ArchiveStore;
  /** How long to wait for the archiver's last point, in ms. Default: 2 minutes. */
  readonly wait?: number | undefined;
  readonly onProgress?: ((phase: 'closing' | 'waiting') => void) | undefined;
}

export interface DemotionResult {
  /** It has all writes of the cluster. Undefined if a replaced cluster has no such point yet. */
  readonly point: PointRef | undefined;
  /** False if the cluster had already been demoted. */
  readonly changed: boolean;
  /** Says that another cluster has, or may have, taken over. The demotion then adds no record. */
  readonly replacement?: string | undefined;
}

export interface UndoDemotionOptions extends CallOptions, Signing {
  readonly to: ArchiveStore;
  /** Reopens the cluster even if the destination is unreachable, or records a promotion. */
  readonly force?: boolean | undefined;
  /** Called if `force` overrides a takeover, or the undo cannot be recorded. */
  readonly onWarning?: ((message: string) => void) | undefined;
}
