import type { StoreId } from '@flotilla/base';
import type { AuthChange, Identity } from '../auth/messages.ts';
import type { ClusterPolicy } from '../config/config.ts';
import type { PlacementChange } from '../config/placement-policies.ts';
import type { CompactionParams, CompactionStatus } from './compaction.ts';
import type { KeySample } from './key-sample.ts';
import type { StatusPage } from './status.ts';
import type { TransitionsPage, TransitionsParams } from './transitions.ts';
import type { UpgradeStatus } from './upgrade-status.ts';
import type { VerifyParams, VerifyStatus } from './verify.ts';

/**
 * The params and results of admin requests. Any store accepts them and forwards them to the leader of the controller group.
 *
 * Params and results are plain data. A config is sent in its own binary format (`config.ts`), because it
 * would exceed the element limit of control values. Both sides validate their input with the `parse…`
 * functions, which throw `DecodeError` with the path of the invalid field. The shapes are type aliases
 * because an interface is not assignable to `ControlValue`.
 */

/** Mutating requests carry a client-generated ID, so that a retry receives the original response. */
type Change = {
  readonly requestId: string;
};

type Planned = {
  /** Dry run. */
  readonly plan: boolean;
};

/** Selects all open moves with this ID, or only the move of `shard`. */
type MoveName = {
  readonly moveId: number;
  readonly shard: number | undefined;
};

export type JoinGroup = {
  readonly gid: number;
  readonly stores: readonly StoreId[];
};

/** The result of a mutating request. */
export type ChangeResult = {
  /** Number of the config that holds the change. */
  readonly configNumber: number;
  /** False if the cluster was already in the requested state. */
  readonly changed: boolean;
  /** A human-readable summary of the effect. */
  readonly message: string;
  /** The resulting shard moves, if any. With `plan: true`, they have not been started. */
  readonly plan: MovePlan | undefined;
};

export type MovePlan = {
  /** The first `PLAN_MOVES_MAX` moves, by shard. */
  readonly moves: readonly PlannedShard[];
  readonly count: number;
  /** Keys and values of all moving shards, as last reported by their leaders. */
  readonly bytes: number;
  /** Estimated duration at the current rate limit. */
  readonly seconds: number;
};

export type PlannedShard = {
  readonly shard: number;
  /** 0 if the shard is unassigned. */
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
};

/** A planned replica replacement. */
export type PlannedReplica = {
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
};

/** The result of a membership change. */
export type MembersResult = Omit<ChangeResult, 'plan'> & {
  /** The first of the resulting replacements. With `plan: true`, they have not been started. */
  readonly replicas: readonly PlannedReplica[];
};

export type ConfigSummary = {
  readonly number: number;
  readonly cause: string;
  readonly author: string;
  readonly atMs: number;
};

export const moveStates = [
  /** The move is queued, or its source or target is unreachable. */
  'waiting',
  'copying',
  'catching-up',
  /** The source is frozen, the target not active yet. */
  'cutting-over',
  /** The target serves; the config does not show it yet. */
  'serving',
  'paused',
  'cancelling',
  'done',
  'cancelled',
] as const;
/** @useDeclaredType */
export type MoveState = (typeof moveStates)[number];

/** One move as its target's leader sees it. */
export type MoveProgress = {
  readonly moveId: number;
  readonly shard: number;
  /** 0: a first assignment. */
  readonly source: number;
  readonly target: number;
  readonly state: MoveState;
  /** Copied so far, of about `totalBytes`. */
  readonly bytes: number;
  readonly totalBytes: number;
  readonly bytesPerSecond: number;
  /** Undefined while there is no estimate. */
  readonly etaMs: number | undefined;
  /** From the source's freeze to the target's activation, as the target measured it. */
  readonly pauseMs: number | undefined;
  /** Time since the current driver started the move; once finished, its total duration. */
  readonly ageMs: number;
  /** Why the move is stalled; empty otherwise. */
  readonly problem: string;
};

/** One page of moves. Request the next with `after: next`. */
export type MovesPage = {
  readonly configNumber: number;
  readonly moves: readonly MoveProgress[];
  readonly next: string;
};

export interface AdminParams {
  readonly join: Change & Planned & { readonly groups: readonly JoinGroup[] };
  readonly leave: Change & Planned & { readonly gids: readonly number[] };
  readonly move: Change & Planned & { readonly shard: number; readonly gid: number };
  readonly rebalance: Change & Planned;
  /** `from` is the shard count to double. `force` disconnects protocol 1 clients. */
  readonly doubleShards: Change & Planned & { readonly from: number; readonly force: boolean };
  readonly pause: Change & MoveName;
  readonly resume: Change & MoveName;
  readonly cancel: Change & MoveName;
  /** Undefined fields keep their values. */
  readonly policy: Change & { readonly [P in keyof ClusterPolicy]: ClusterPolicy[P] | undefined };
  readonly replace: Change & Planned & { readonly gid: number; readonly from: StoreId; readonly to: StoreId };
  readonly setReplicas: Change & Planned & { readonly gid: number; readonly stores: readonly StoreId[] };
  readonly setLearners: Change & Planned & { readonly gid: number; readonly stores: readonly StoreId[] };
  readonly setPlacement: Change & Planned & PlacementChange;
  readonly cancelReplace: Change & { readonly gid: number };
  readonly drain: Change & Planned & { readonly store: StoreId };
  readonly undrain: Change & { readonly store: StoreId };
  readonly forget: Change & { readonly store: StoreId };
  readonly recordBackup: Change & { readonly id: string; readonly timeMs: number };
  /** `all` includes recently finished moves. */
  readonly moves: { readonly all: boolean; readonly after: string };
  readonly transferLeader: Change & { readonly gid: number; readonly store: StoreId };
  /** Without a number: the newest. */
  readonly config: { readonly number: number | undefined };
  /** Summaries in ascending order, from this number on. */
  readonly configs: { readonly from: number; readonly limit: number };
  readonly status: { readonly after: string };
  readonly transitions: TransitionsParams;
  readonly loadHistory: { readonly store: StoreId };
  readonly verify: VerifyParams;
  readonly sampleKeys: { readonly shard: number };
  /** Starts a compaction, or returns the one that the store is running. The result's config number is its ID. */
  readonly compact: { readonly store: StoreId };
  readonly compaction: CompactionParams;
  readonly whoami: Record<never, never>;
  readonly authPolicy: Record<never, never>;
  readonly changeAuth: Change & { readonly change: AuthChange };
  readonly upgradeStatus: Record<never, never>;
  /** Idempotent, so it needs no request id. */
  readonly finalizeUpgrade: Record<never, never>;
}

export interface AdminResults {
  readonly join: ChangeResult;
  readonly leave: ChangeResult;
  readonly move: ChangeResult;
  readonly rebalance: ChangeResult;
  readonly doubleShards: ChangeResult;
  readonly pause: ChangeResult;
  readonly resume: ChangeResult;
  readonly cancel: ChangeResult;
  readonly policy: ChangeResult;
  readonly replace: MembersResult;
  readonly setReplicas: ChangeResult;
  readonly setLearners: ChangeResult;
  readonly setPlacement: ChangeResult;
  readonly cancelReplace: MembersResult;
  readonly drain: MembersResult;
  readonly undrain: MembersResult;
  readonly forget: ChangeResult;
  readonly recordBackup: ChangeResult;
  readonly moves: MovesPage;
  readonly transferLeader: { readonly leader: StoreId };
  readonly config: { readonly config: Uint8Array };
  readonly configs: { readonly configs: readonly ConfigSummary[]; readonly more: boolean };
  readonly status: StatusPage;
  readonly transitions: TransitionsPage;
  readonly loadHistory: { readonly history: Uint8Array };
  readonly verify: VerifyStatus;
  readonly sampleKeys: KeySample;
  readonly compact: ChangeResult;
  readonly compaction: CompactionStatus;
  readonly whoami: Identity;
  /** Includes the hashes of tokens. */
  readonly authPolicy: { readonly policy: string | undefined };
  readonly changeAuth: ChangeResult;
  readonly upgradeStatus: UpgradeStatus;
  readonly finalizeUpgrade: ChangeResult;
}

export type AdminMethod = keyof AdminParams;

export type AdminRequest = {
  readonly [M in AdminMethod]: { readonly method: M; readonly params: AdminParams[M] };
}[AdminMethod];

/** Summaries per response, at four values each; well below the element limit of control values. */
export const CONFIG_SUMMARIES_MAX = 500;
export const REQUEST_ID_LENGTH_MAX = 64;
/** Moves per plan and per page, chosen to stay below the element limit of control values. */
export const PLAN_MOVES_MAX = 500;
export const MOVES_PER_PAGE = 200;
