import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import {
  count,
  enumOf,
  flag,
  groupId,
  listOf,
  optionalOf,
  record,
  resultOf,
  storeId,
  text,
  textUpTo,
  type Validator,
} from '../control-fields.ts';

/** The results of cluster changes, and the listings of configs and moves. */

/** Summaries per response, at four values each; well below the element limit of control values. */
export const CONFIG_SUMMARIES_MAX = 500;
/** Moves per plan and per page, chosen to stay below the element limit of control values. */
export const PLAN_MOVES_MAX = 500;
export const MOVES_PER_PAGE = 200;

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

const outcome = { configNumber: count, changed: flag, message: textUpTo(4096) };

const movePlan = record<MovePlan>({
  moves: listOf(PLAN_MOVES_MAX, record<PlannedShard>({ shard: count, from: count, to: count, bytes: count })),
  count,
  bytes: count,
  seconds: count,
});

export const changeResult: (value: ControlValue) => ChangeResult = resultOf<ChangeResult>({
  ...outcome,
  plan: optionalOf(movePlan),
});

export const membersResult: (value: ControlValue) => MembersResult = resultOf<MembersResult>({
  ...outcome,
  replicas: listOf(PLAN_MOVES_MAX, record<PlannedReplica>({ gid: groupId, from: storeId, to: storeId })),
});

export const configSummary: Validator<ConfigSummary> = record<ConfigSummary>({
  number: count,
  cause: text,
  author: text,
  atMs: count,
});

const moveProgress = record<MoveProgress>({
  moveId: count,
  shard: count,
  source: count,
  target: count,
  state: enumOf(moveStates),
  bytes: count,
  totalBytes: count,
  bytesPerSecond: count,
  etaMs: optionalOf(count),
  pauseMs: optionalOf(count),
  ageMs: count,
  problem: text,
});

export const movesPage: (value: ControlValue) => MovesPage = resultOf<MovesPage>({
  configNumber: count,
  moves: listOf(MOVES_PER_PAGE, moveProgress),
  next: text,
});
