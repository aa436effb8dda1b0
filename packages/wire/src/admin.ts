import { GID_MAX, Reader, type Retry, type StoreId, type Writer } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import {
  type AuthChange,
  type Identity,
  readAuthChange,
  readEncodedPolicy,
  readIdentity,
} from './auth/messages.ts';
import { backupLimits } from './backup-messages.ts';
import { type CompactionParams, type CompactionStatus, readCompactionStatus } from './compaction.ts';
import { type ClusterPolicy, learnerLimits } from './config.ts';
import {
  bytes,
  count,
  type Fields,
  fields,
  flag,
  invalidField,
  list,
  oneOf,
  optional,
  storeId,
  text,
} from './control-fields.ts';
import { type KeySample, readKeySample } from './key-sample.ts';
import { limits } from './limits.ts';
import { type PlacementChange, readPlacementChange } from './regions/placement-policies.ts';
import { readStatusPage, type StatusPage } from './status.ts';
import { readTransitionsPage, type TransitionsPage, type TransitionsParams } from './transitions.ts';
import { readUpgradeStatus, type UpgradeStatus } from './upgrade/upgrade-status.ts';
import { readVerifyParams, readVerifyStatus, type VerifyParams, type VerifyStatus } from './verify.ts';

/**
 * Admin requests. Any store accepts them and forwards them to the leader of the controller group.
 *
 *   admin:       request u32 · control value { method, params }
 *   adminReply:  request u32 · control value { ok: true, result } or { ok: false, code, message, retry }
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

export interface AdminFailure {
  readonly ok: false;
  /** Stable, lower case with hyphens: `unknown-store`, `group-exists`, `no-leader`, `bad-request` … */
  readonly code: string;
  /** What failed, where, why, what to do. */
  readonly message: string;
  readonly retry: Retry;
}

export type AdminReply = { readonly ok: true; readonly result: ControlValue } | AdminFailure;

/** Summaries per response, at four values each; well below the element limit of control values. */
export const CONFIG_SUMMARIES_MAX = 500;
export const REQUEST_ID_LENGTH_MAX = 64;
/** Moves per plan and per page, chosen to stay below the element limit of control values. */
export const PLAN_MOVES_MAX = 500;
export const MOVES_PER_PAGE = 200;

export function writeAdmin(out: Writer, request: number, cold: Uint8Array): void {
  out.u32(request);
  out.raw(cold);
}

export function readAdmin(body: Uint8Array): { readonly request: number; readonly cold: Uint8Array } {
  const from = new Reader(body);
  const request = from.u32();
  return { request, cold: from.raw(from.remaining) };
}

function gid(value: ControlValue, where: string): number {
  const number = count(value, where, GID_MAX);
  if (number === 0) throw invalidField(where, 'the id of a data group: 0 is the controller group');
  return number;
}

function joinGroup(value: ControlValue, where: string): JoinGroup {
  const group = fields(value, where);
  const at = `${where}.stores`;
  return { gid: gid(group.gid, `${where}.gid`), stores: list(group.stores, at, limits.storesMax, storeId) };
}

/** Server side: validates a client's request. */
export function parseAdminRequest(value: ControlValue): AdminRequest {
  const request = fields(value, 'request');
  const params = fields(request.params, 'params');
  const requestId = (): string => text(params.requestId, 'params.requestId', REQUEST_ID_LENGTH_MAX);
  // Absent from older clients.
  const plan = (): boolean => params.plan !== undefined && flag(params.plan, 'params.plan');
  switch (request.method) {
    case 'join': {
      const groups = list(params.groups, 'params.groups', limits.groupsMax, joinGroup);
      return { method: 'join', params: { requestId: requestId(), plan: plan(), groups } };
    }
    case 'leave': {
      const gids = list(params.gids, 'params.gids', limits.groupsMax, gid);
      return { method: 'leave', params: { requestId: requestId(), plan: plan(), gids } };
    }
    case 'move': {
      const shard = count(params.shard, 'params.shard', limits.shardCountMax - 1);
      const to = gid(params.gid, 'params.gid');
      return { method: 'move', params: { requestId: requestId(), plan: plan(), shard, gid: to } };
    }
    case 'rebalance':
      return { method: 'rebalance', params: { requestId: requestId(), plan: plan() } };
    case 'doubleShards': {
      const from = count(params.from, 'params.from', limits.shardCountMax);
      const force = flag(params.force, 'params.force');
      return { method: 'doubleShards', params: { requestId: requestId(), plan: plan(), from, force } };
    }
    case 'pause':
    case 'resume':
    case 'cancel': {
      const moveId = count(params.moveId, 'params.moveId');
      const shard = optional(params.shard, (value) => count(value, 'params.shard', limits.shardCountMax - 1));
      return { method: request.method, params: { requestId: requestId(), moveId, shard } };
    }
    case 'policy': {
      const auto = optional(params.auto, (value) => flag(value, 'params.auto'));
      const moveBytesPerSecond = optional(params.moveBytesPerSecond, (value) =>
        count(value, 'params.moveBytesPerSecond'),
      );
      const movesPerStore = optional(params.movesPerStore, (value) =>
        count(value, 'params.movesPerStore', limits.movesPerStoreMax),
      );
      const autoCompact = optional(params.autoCompact, (value) => flag(value, 'params.autoCompact'));
      const replaceAfterMs = optional(params.replaceAfterMs, (value) =>
        count(value, 'params.replaceAfterMs'),
      );
      const maintenance = optional(params.maintenance, (value) => flag(value, 'params.maintenance'));
      return {
        method: 'policy',
        params: {
          requestId: requestId(),
          auto,
          moveBytesPerSecond,
          movesPerStore,
          autoCompact,
          replaceAfterMs,
          maintenance,
        },
      };
    }
    case 'replace': {
      const from = storeId(params.from, 'params.from');
      const to = storeId(params.to, 'params.to');
      const group = count(params.gid, 'params.gid', GID_MAX);
      return { method: 'replace', params: { requestId: requestId(), plan: plan(), gid: group, from, to } };
    }
    case 'setReplicas': {
      const stores = list(params.stores, 'params.stores', limits.replicasPerGroup, storeId);
      const group = count(params.gid, 'params.gid', GID_MAX);
      return { method: 'setReplicas', params: { requestId: requestId(), plan: plan(), gid: group, stores } };
    }
    case 'setLearners': {
      const stores = list(params.stores, 'params.stores', learnerLimits.perGroup, storeId);
      const group = count(params.gid, 'params.gid', GID_MAX);
      return { method: 'setLearners', params: { requestId: requestId(), plan: plan(), gid: group, stores } };
    }
    case 'setPlacement':
      return {
        method: 'setPlacement',
        params: { requestId: requestId(), plan: plan(), ...readPlacementChange(params) },
      };
    case 'cancelReplace': {
      const group = count(params.gid, 'params.gid', GID_MAX);
      return { method: 'cancelReplace', params: { requestId: requestId(), gid: group } };
    }
    case 'drain': {
      const drained = storeId(params.store, 'params.store');
      return { method: 'drain', params: { requestId: requestId(), plan: plan(), store: drained } };
    }
    case 'undrain':
    case 'forget':
      return {
        method: request.method,
        params: { requestId: requestId(), store: storeId(params.store, 'params.store') },
      };
    case 'recordBackup': {
      const id = text(params.id, 'params.id', backupLimits.idLength);
      const timeMs = count(params.timeMs, 'params.timeMs');
      return { method: 'recordBackup', params: { requestId: requestId(), id, timeMs } };
    }
    case 'moves':
      return {
        method: 'moves',
        params: { all: flag(params.all, 'params.all'), after: text(params.after, 'params.after') },
      };
    case 'transferLeader': {
      const group = count(params.gid, 'params.gid', GID_MAX);
      const to = storeId(params.store, 'params.store');
      return { method: 'transferLeader', params: { requestId: requestId(), gid: group, store: to } };
    }
    case 'config': {
      const number = params.number ?? undefined;
      return {
        method: 'config',
        params: { number: number === undefined ? number : count(number, 'params.number') },
      };
    }
    case 'configs': {
      const from = count(params.from, 'params.from');
      return {
        method: 'configs',
        params: { from, limit: count(params.limit, 'params.limit', CONFIG_SUMMARIES_MAX) },
      };
    }
    case 'status':
      return { method: 'status', params: { after: text(params.after, 'params.after') } };
    case 'changeAuth':
      return {
        method: 'changeAuth',
        params: { requestId: requestId(), change: readAuthChange(params.change) },
      };
    case 'whoami':
    case 'authPolicy':
    case 'upgradeStatus':
    case 'finalizeUpgrade':
      return { method: request.method, params: {} };
    case 'sampleKeys':
      return {
        method: 'sampleKeys',
        params: { shard: count(params.shard, 'params.shard', limits.shardCountMax - 1) },
      };
    case 'verify':
      return { method: 'verify', params: readVerifyParams(params) };
    case 'compact':
    case 'loadHistory':
      return { method: request.method, params: { store: storeId(params.store, 'params.store') } };
    case 'compaction':
      return {
        method: 'compaction',
        params: { store: storeId(params.store, 'params.store'), id: count(params.id, 'params.id') },
      };
    case 'transitions':
      return {
        method: 'transitions',
        params: { store: storeId(params.store, 'params.store'), after: text(params.after, 'params.after') },
      };
    default:
      throw invalidField('method', UNKNOWN_METHOD);
  }
}

/** Released stores have no code of their own for an unknown method, so this text is part of the protocol. */
const UNKNOWN_METHOD = 'known here: the client may be newer than this store';

export function isUnknownMethod({ code, message }: AdminFailure): boolean {
  return code === 'bad-request' && message.endsWith(UNKNOWN_METHOD);
}

/** Client side: validates the envelope of a response. */
export function parseAdminReply(value: ControlValue): AdminReply {
  const reply = fields(value, 'reply');
  if (flag(reply.ok, 'ok')) return { ok: true, result: reply.result };
  return {
    ok: false,
    code: text(reply.code, 'code', 64),
    message: text(reply.message, 'message', 4096),
    retry: oneOf<Retry>(reply.retry, 'retry', ['never', 'refresh-route', 'backoff']),
  };
}

function changeResult(value: ControlValue): ChangeResult {
  const result = fields(value, 'result');
  return { ...outcome(result), plan: optional(result.plan, movePlan) };
}

function outcome(result: Fields): Omit<ChangeResult, 'plan'> {
  return {
    configNumber: count(result.configNumber, 'result.configNumber'),
    changed: flag(result.changed, 'result.changed'),
    message: text(result.message, 'result.message', 4096),
  };
}

function membersResult(value: ControlValue): MembersResult {
  const result = fields(value, 'result');
  return {
    ...outcome(result),
    replicas: list(result.replicas, 'result.replicas', PLAN_MOVES_MAX, plannedReplica),
  };
}

function plannedReplica(value: ControlValue, where: string): PlannedReplica {
  const planned = fields(value, where);
  return {
    gid: count(planned.gid, `${where}.gid`, GID_MAX),
    from: storeId(planned.from, `${where}.from`),
    to: storeId(planned.to, `${where}.to`),
  };
}

function movePlan(value: ControlValue): MovePlan {
  const plan = fields(value, 'result.plan');
  return {
    moves: list(plan.moves, 'result.plan.moves', PLAN_MOVES_MAX, plannedShard),
    count: count(plan.count, 'result.plan.count'),
    bytes: count(plan.bytes, 'result.plan.bytes'),
    seconds: count(plan.seconds, 'result.plan.seconds'),
  };
}

function plannedShard(value: ControlValue, where: string): PlannedShard {
  const move = fields(value, where);
  return {
    shard: count(move.shard, `${where}.shard`),
    from: count(move.from, `${where}.from`),
    to: count(move.to, `${where}.to`),
    bytes: count(move.bytes, `${where}.bytes`),
  };
}

function moveProgress(value: ControlValue, where: string): MoveProgress {
  const move = fields(value, where);
  return {
    moveId: count(move.moveId, `${where}.moveId`),
    shard: count(move.shard, `${where}.shard`),
    source: count(move.source, `${where}.source`),
    target: count(move.target, `${where}.target`),
    state: oneOf(move.state, `${where}.state`, moveStates),
    bytes: count(move.bytes, `${where}.bytes`),
    totalBytes: count(move.totalBytes, `${where}.totalBytes`),
    bytesPerSecond: count(move.bytesPerSecond, `${where}.bytesPerSecond`),
    etaMs: optional(move.etaMs, (each) => count(each, `${where}.etaMs`)),
    pauseMs: optional(move.pauseMs, (each) => count(each, `${where}.pauseMs`)),
    ageMs: count(move.ageMs, `${where}.ageMs`),
    problem: text(move.problem, `${where}.problem`),
  };
}

function movesPage(value: ControlValue): MovesPage {
  const page = fields(value, 'result');
  return {
    configNumber: count(page.configNumber, 'result.configNumber'),
    moves: list(page.moves, 'result.moves', MOVES_PER_PAGE, moveProgress),
    next: text(page.next, 'result.next'),
  };
}

function configSummary(value: ControlValue, where: string): ConfigSummary {
  const summary = fields(value, where);
  return {
    number: count(summary.number, `${where}.number`),
    cause: text(summary.cause, `${where}.cause`),
    author: text(summary.author, `${where}.author`),
    atMs: count(summary.atMs, `${where}.atMs`),
  };
}

const results: { readonly [M in AdminMethod]: (value: ControlValue) => AdminResults[M] } = {
  join: changeResult,
  leave: changeResult,
  move: changeResult,
  rebalance: changeResult,
  doubleShards: changeResult,
  pause: changeResult,
  resume: changeResult,
  cancel: changeResult,
  policy: changeResult,
  replace: membersResult,
  setReplicas: changeResult,
  setLearners: changeResult,
  setPlacement: changeResult,
  cancelReplace: membersResult,
  drain: membersResult,
  undrain: membersResult,
  forget: changeResult,
  recordBackup: changeResult,
  moves: movesPage,
  transferLeader: (value) => ({ leader: storeId(fields(value, 'result').leader, 'result.leader') }),
  config: (value) => ({ config: bytes(fields(value, 'result').config, 'result.config') }),
  configs: (value) => {
    const result = fields(value, 'result');
    const configs = list(result.configs, 'result.configs', CONFIG_SUMMARIES_MAX, configSummary);
    return { configs, more: flag(result.more, 'result.more') };
  },
  status: readStatusPage,
  transitions: readTransitionsPage,
  loadHistory: (value) => ({ history: bytes(fields(value, 'result').history, 'result.history') }),
  verify: readVerifyStatus,
  sampleKeys: readKeySample,
  compact: changeResult,
  compaction: readCompactionStatus,
  whoami: readIdentity,
  authPolicy: (value) => ({ policy: optional(fields(value, 'result').policy, readEncodedPolicy) }),
  changeAuth: changeResult,
  upgradeStatus: readUpgradeStatus,
  finalizeUpgrade: changeResult,
};

export const adminMethods = Object.keys(results) as readonly AdminMethod[];

/** Client side: validates the result of a successful response. */
export function parseAdminResult<M extends AdminMethod>(method: M, value: ControlValue): AdminResults[M] {
  return results[method](value);
}
