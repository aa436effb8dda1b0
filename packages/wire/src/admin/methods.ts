import type { StoreId } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import {
  type AuthChange,
  type Identity,
  type LimitChange,
  limitChangeFields,
  readAuthChange,
  readEncodedPolicy,
  readIdentity,
} from '../auth/messages.ts';
import { backupLimits } from '../backup/backup-messages.ts';
import { type RangeCreationRequest, rangeCreationFields } from '../backup/range-creation.ts';
import { type ClusterPolicy, learnerLimits } from '../config/config.ts';
import { type PlacementChange, placementChange, readRegions } from '../config/placement-policies.ts';
import {
  bytes,
  count,
  countUpTo,
  enumOf,
  flag,
  groupId,
  invalidField,
  listOf,
  optionalOf,
  record,
  resultOf,
  type Schema,
  storeId,
  text,
  textUpTo,
} from '../control-fields.ts';
import { DEPTH_MAX, readSplitRule, type SplitRule } from '../data/extent.ts';
import { limits } from '../limits.ts';
import {
  type ClusterRole,
  clusterRoleFields,
  type Demotion,
  demotionField,
} from '../standby/cluster-role.ts';
import { type MergeRequest, mergeRequestFields } from '../standby/merge.ts';
import { type CompactionParams, type CompactionStatus, readCompactionStatus } from './compaction.ts';
import { type Contention, readContention } from './contention.ts';
import { type DiskUse, readDiskUse } from './disk-use.ts';
import { type EvidenceFindings, readEvidenceFindings } from './evidence.ts';
import { type KeySample, readKeySample } from './key-sample.ts';
import { type PlacedPrefixes, readPlacedPrefixes } from './placed-prefixes.ts';
import {
  type ChangeResult,
  CONFIG_SUMMARIES_MAX,
  type ConfigSummary,
  changeResult,
  configSummary,
  type MembersResult,
  type MovesPage,
  membersResult,
  movesPage,
} from './results.ts';
import { readStatusPage, type StatusPage } from './status.ts';
import { readTagLoad, type TagLoad } from './tag-load.ts';
import { type ColdCheck, readColdCheck, readTierStatus, type TierStatus } from './tiering.ts';
import { readTransitionsPage, type TransitionsPage, type TransitionsParams } from './transitions.ts';
import { readUpgradeStatus, type UpgradeStatus } from './upgrade-status.ts';
import { readVerifyStatus, type VerifyParams, type VerifyStatus } from './verify.ts';
import { type QueueList, readQueueList } from './work-queues.ts';

/**
 * The admin methods. Each has a row in `AdminParams`, `AdminResults` and `adminSpecs`. Any store accepts a request,
 * and forwards it if another store must serve it.
 *
 * Params and results are plain data. A config is sent in its own binary format (`config.ts`), because it
 * would exceed the element limit of control values. The shapes are type aliases because an interface is not
 * assignable to `ControlValue`.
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

export interface AdminParams {
  readonly join: Change & Planned & { readonly groups: readonly JoinGroup[] };
  readonly leave: Change & Planned & { readonly gids: readonly number[] };
  readonly move: Change & Planned & { readonly shard: number; readonly gid: number };
  readonly unpin: Change & { readonly shard: number | 'all' };
  /** Without `byWeight`, hashed shards are balanced by count, for which the `scale` of 0.8.0 waits. Stores of 0.8.0 do the same for key ranges. */
  readonly rebalance: Change & Planned & { readonly byWeight?: boolean | undefined };
  /** `from` is the shard count to double. Only stores of 0.8.0 read `force`, and they require it. */
  readonly doubleShards: Change & Planned & { readonly from: number; readonly force: boolean };
  /** Opens the split of a key range, unless the shard is already deeper than `depth`. */
  readonly splitShard: Change & { readonly shard: number; readonly depth: number; readonly rule: SplitRule };
  readonly cancelSplit: Change & { readonly id: number };
  readonly pause: Change & MoveName;
  readonly resume: Change & MoveName;
  readonly cancel: Change & MoveName;
  /** Undefined fields keep their values. */
  readonly policy: Change & { readonly [P in keyof ClusterPolicy]: ClusterPolicy[P] | undefined };
  readonly replace: Change & Planned & { readonly gid: number; readonly from: StoreId; readonly to: StoreId };
  readonly setReplicas: Change & Planned & { readonly gid: number; readonly stores: readonly StoreId[] };
  readonly setLearners: Change & Planned & { readonly gid: number; readonly stores: readonly StoreId[] };
  readonly setPlacement: Change & Planned & PlacementChange;
  /** Undefined `regions` remove the rule. */
  readonly placePrefix: Change &
    Planned & {
      readonly prefix: string;
      readonly regions: readonly string[] | undefined;
      readonly group?: JoinGroup | undefined;
      readonly coversLocks?: boolean | undefined;
    };
  readonly placedPrefixes: Record<never, never>;
  readonly cancelReplace: Change & { readonly gid: number };
  /** `together` are the stores that the caller drains next. */
  readonly drain: Change &
    Planned & { readonly store: StoreId; readonly together?: readonly StoreId[] | undefined };
  readonly planDrain: { readonly stores: readonly StoreId[] };
  /** `run` identifies a run of `scale`. It renews the lease if its last request was granted, also by another leader. */
  readonly scaleLease: { readonly run: string; readonly action: 'acquire' | 'renew' | 'release' };
  readonly undrain: Change & { readonly store: StoreId };
  readonly forget: Change & { readonly store: StoreId };
  readonly mergeShards: Change & MergeRequest;
  readonly createRanges: Change & RangeCreationRequest;
  readonly recordRole: Change & ClusterRole & { readonly demotion?: Demotion | undefined };
  readonly recordBackup: Change & { readonly id: string; readonly timeMs: number };
  /** `all` includes recently finished moves. */
  readonly moves: { readonly all: boolean; readonly after: string };
  readonly transferLeader: Change & { readonly gid: number; readonly store: StoreId };
  /** Returns the config of this number, or the newest without one. */
  readonly config: { readonly number: number | undefined };
  /** Summaries in ascending order, from this number on. */
  readonly configs: { readonly from: number; readonly limit: number };
  readonly shards: Record<never, never>;
  readonly status: { readonly after: string };
  readonly transitions: TransitionsParams;
  readonly loadHistory: { readonly store: StoreId };
  readonly verify: VerifyParams;
  readonly sampleKeys: { readonly shard: number };
  readonly contention: Record<never, never>;
  readonly tagLoad: Record<never, never>;
  readonly diskUse: Record<never, never>;
  readonly listQueues: Record<never, never>;
  readonly evidence: Record<never, never>;
  /** Starts a compaction, or returns the one that the store is running. The result's config number is its ID. */
  readonly compact: { readonly store: StoreId };
  readonly compaction: CompactionParams;
  readonly tierInit: Change & Planned & { readonly destination: string };
  readonly tierSet: Change & Planned & { readonly prefix: string; readonly afterMs: number };
  readonly tierUnset: Change & Planned & { readonly prefix: string };
  /** Like `tierRun`, it asks for a pass. The result's config number is the `run` to wait for. */
  readonly tierRecall: Change & Planned & { readonly prefix: string };
  readonly tierRun: Change & Planned;
  readonly tierTakeOver: Change & Planned;
  readonly tierStatus: Record<never, never>;
  /** The cursor of the first slice is empty. */
  readonly verifyCold: { readonly shard: number; readonly cursor: Uint8Array };
  readonly whoami: Record<never, never>;
  readonly authPolicy: Record<never, never>;
  readonly limitUser: Change & LimitChange;
  readonly changeAuth: Change & { readonly change: AuthChange };
  readonly upgradeStatus: Record<never, never>;
  /** Idempotent, so it needs no request id. */
  readonly finalizeUpgrade: Record<never, never>;
}

export interface AdminResults {
  readonly join: ChangeResult;
  readonly leave: ChangeResult;
  readonly move: ChangeResult;
  readonly unpin: ChangeResult;
  readonly rebalance: ChangeResult;
  readonly doubleShards: ChangeResult;
  readonly splitShard: ChangeResult;
  readonly cancelSplit: ChangeResult;
  readonly pause: ChangeResult;
  readonly resume: ChangeResult;
  readonly cancel: ChangeResult;
  readonly policy: ChangeResult;
  readonly replace: MembersResult;
  readonly setReplicas: ChangeResult;
  readonly setLearners: ChangeResult;
  readonly setPlacement: ChangeResult;
  readonly placePrefix: ChangeResult;
  readonly placedPrefixes: PlacedPrefixes;
  readonly cancelReplace: MembersResult;
  readonly drain: MembersResult;
  readonly planDrain: MembersResult;
  /** `holder` is the client of another run that has the lease, if the leader knows it. */
  readonly scaleLease: { readonly isHeld: boolean; readonly holder: string | undefined };
  readonly undrain: MembersResult;
  readonly forget: ChangeResult;
  readonly mergeShards: ChangeResult;
  readonly createRanges: ChangeResult;
  readonly recordRole: ChangeResult;
  readonly recordBackup: ChangeResult;
  readonly moves: MovesPage;
  readonly transferLeader: { readonly leader: StoreId };
  readonly config: { readonly config: Uint8Array };
  readonly configs: { readonly configs: readonly ConfigSummary[]; readonly more: boolean };
  readonly shards: { readonly list: Uint8Array };
  readonly status: StatusPage;
  readonly transitions: TransitionsPage;
  readonly loadHistory: { readonly history: Uint8Array };
  readonly verify: VerifyStatus;
  readonly sampleKeys: KeySample;
  readonly contention: Contention;
  readonly tagLoad: TagLoad;
  readonly diskUse: DiskUse;
  readonly listQueues: QueueList;
  readonly evidence: EvidenceFindings;
  readonly compact: ChangeResult;
  readonly compaction: CompactionStatus;
  readonly tierInit: ChangeResult;
  readonly tierSet: ChangeResult;
  readonly tierUnset: ChangeResult;
  readonly tierRecall: ChangeResult;
  readonly tierRun: ChangeResult;
  readonly tierTakeOver: ChangeResult;
  readonly tierStatus: TierStatus;
  readonly verifyCold: ColdCheck;
  readonly whoami: Identity;
  /** Includes the hashes of tokens. `credential` is the caller's kind and ID. */
  readonly authPolicy: { readonly policy: string | undefined; readonly credential: string };
  readonly limitUser: ChangeResult;
  readonly changeAuth: ChangeResult;
  readonly upgradeStatus: UpgradeStatus;
  readonly finalizeUpgrade: ChangeResult;
}

export type AdminMethod = keyof AdminParams;

export type AdminRequest = {
  readonly [M in AdminMethod]: { readonly method: M; readonly params: AdminParams[M] };
}[AdminMethod];

export interface AdminSpec<M extends AdminMethod> {
  /** The role that a caller needs. A `change` needs the admin role, and is recorded in the audit log. */
  readonly access: 'user' | 'monitor' | 'admin' | 'change';
  readonly params: Schema<AdminParams[M]>;
  readonly result: (value: ControlValue) => AdminResults[M];
}

export const REQUEST_ID_LENGTH_MAX = 64;

const change: Schema<Change> = { requestId: textUpTo(REQUEST_ID_LENGTH_MAX) };
// Older clients omit `plan`.
const planned: Schema<Change & Planned> = {
  ...change,
  plan: (value, where) => value !== undefined && flag(value, where),
};
const shard = countUpTo(limits.shardCountMax - 1);
const moveName: Schema<Change & MoveName> = { ...change, moveId: count, shard: optionalOf(shard) };
const joinGroup = record<JoinGroup>({ gid: dataGroupId, stores: listOf(limits.storesMax, storeId) });

function dataGroupId(value: ControlValue, where: string): number {
  const gid = groupId(value, where);
  if (gid === 0) throw invalidField(where, 'the id of a data group: 0 is the controller group');
  return gid;
}

export const adminSpecs: { readonly [M in AdminMethod]: AdminSpec<M> } = {
  // Shards
  join: {
    access: 'change',
    params: { ...planned, groups: listOf(limits.groupsMax, joinGroup) },
    result: changeResult,
  },
  leave: {
    access: 'change',
    params: { ...planned, gids: listOf(limits.groupsMax, dataGroupId) },
    result: changeResult,
  },
  move: { access: 'change', params: { ...planned, shard, gid: dataGroupId }, result: changeResult },
  unpin: {
    access: 'change',
    params: { ...change, shard: (value, where) => (value === 'all' ? value : shard(value, where)) },
    result: changeResult,
  },
  rebalance: { access: 'change', params: { ...planned, byWeight: optionalOf(flag) }, result: changeResult },
  doubleShards: {
    access: 'change',
    params: { ...planned, from: countUpTo(limits.shardCountMax), force: flag },
    result: changeResult,
  },
  splitShard: {
    access: 'change',
    params: { ...change, shard, depth: countUpTo(DEPTH_MAX), rule: readSplitRule },
    result: changeResult,
  },
  cancelSplit: { access: 'change', params: { ...change, id: count }, result: changeResult },
  pause: { access: 'change', params: moveName, result: changeResult },
  resume: { access: 'change', params: moveName, result: changeResult },
  cancel: { access: 'change', params: moveName, result: changeResult },
  moves: { access: 'monitor', params: { all: flag, after: text }, result: movesPage },
  // The reply contains keys.
  sampleKeys: { access: 'admin', params: { shard }, result: readKeySample },
  // The reply contains only keys that the caller may read.
  contention: { access: 'monitor', params: {}, result: readContention },
  // Only keys that the caller may read count.
  tagLoad: { access: 'monitor', params: {}, result: readTagLoad },
  diskUse: { access: 'monitor', params: {}, result: readDiskUse },
  // The reply depends on the caller's rights.
  listQueues: { access: 'user', params: {}, result: readQueueList },

  // Replicas and stores
  replace: {
    access: 'change',
    params: { ...planned, gid: groupId, from: storeId, to: storeId },
    result: membersResult,
  },
  cancelReplace: { access: 'change', params: { ...change, gid: groupId }, result: membersResult },
  setReplicas: {
    access: 'change',
    params: { ...planned, gid: groupId, stores: listOf(limits.replicasPerGroup, storeId) },
    result: changeResult,
  },
  setLearners: {
    access: 'change',
    params: { ...planned, gid: groupId, stores: listOf(learnerLimits.perGroup, storeId) },
    result: changeResult,
  },
  setPlacement: { access: 'change', params: { ...planned, ...placementChange }, result: changeResult },
  placePrefix: {
    access: 'change',
    params: {
      ...planned,
      prefix: text,
      regions: optionalOf(readRegions),
      group: optionalOf(joinGroup),
      coversLocks: optionalOf(flag),
    },
    result: changeResult,
  },
  placedPrefixes: { access: 'monitor', params: {}, result: readPlacedPrefixes },
  drain: {
    access: 'change',
    params: { ...planned, store: storeId, together: optionalOf(listOf(limits.storesMax, storeId)) },
    result: membersResult,
  },
  planDrain: {
    access: 'admin',
    params: { stores: listOf(limits.storesMax, storeId) },
    result: membersResult,
  },
  scaleLease: {
    access: 'admin',
    params: { run: textUpTo(REQUEST_ID_LENGTH_MAX), action: enumOf(['acquire', 'renew', 'release']) },
    result: resultOf({ isHeld: flag, holder: optionalOf(text) }),
  },
  undrain: { access: 'change', params: { ...change, store: storeId }, result: membersResult },
  forget: { access: 'change', params: { ...change, store: storeId }, result: changeResult },
  transferLeader: {
    access: 'change',
    params: { ...change, gid: groupId, store: storeId },
    result: resultOf({ leader: storeId }),
  },
  transitions: { access: 'monitor', params: { store: storeId, after: text }, result: readTransitionsPage },
  loadHistory: { access: 'monitor', params: { store: storeId }, result: resultOf({ history: bytes }) },
  verify: {
    access: 'admin',
    params: { store: storeId, run: textUpTo(64), gid: optionalOf(groupId) },
    result: readVerifyStatus,
  },
  evidence: { access: 'monitor', params: {}, result: readEvidenceFindings },
  compact: { access: 'change', params: { store: storeId }, result: changeResult },
  compaction: { access: 'monitor', params: { store: storeId, id: count }, result: readCompactionStatus },

  // Tiered storage
  tierInit: { access: 'change', params: { ...planned, destination: text }, result: changeResult },
  tierSet: { access: 'change', params: { ...planned, prefix: text, afterMs: count }, result: changeResult },
  tierUnset: { access: 'change', params: { ...planned, prefix: text }, result: changeResult },
  tierRecall: { access: 'change', params: { ...planned, prefix: text }, result: changeResult },
  tierRun: { access: 'change', params: planned, result: changeResult },
  tierTakeOver: { access: 'change', params: planned, result: changeResult },
  tierStatus: { access: 'monitor', params: {}, result: readTierStatus },
  // The reply contains keys.
  verifyCold: { access: 'admin', params: { shard, cursor: bytes }, result: readColdCheck },

  // The cluster
  policy: {
    access: 'change',
    params: {
      ...change,
      auto: optionalOf(flag),
      moveBytesPerSecond: optionalOf(count),
      movesPerStore: optionalOf(countUpTo(limits.movesPerStoreMax)),
      autoCompact: optionalOf(flag),
      autoSplit: optionalOf(flag),
      replaceAfterMs: optionalOf(count),
      maintenance: optionalOf(flag),
      evidence: optionalOf(flag),
      fewestGroups: optionalOf(flag),
      watchRetentionMs: optionalOf(count),
      watchRetentionBytes: optionalOf(count),
      splitBytes: optionalOf(count),
      watchFeeds: optionalOf(count),
    },
    result: changeResult,
  },
  mergeShards: { access: 'change', params: { ...change, ...mergeRequestFields }, result: changeResult },
  createRanges: { access: 'change', params: { ...change, ...rangeCreationFields }, result: changeResult },
  recordRole: {
    access: 'change',
    params: { ...change, ...clusterRoleFields, demotion: optionalOf(demotionField) },
    result: changeResult,
  },
  recordBackup: {
    access: 'change',
    params: { ...change, id: textUpTo(backupLimits.idLength), timeMs: count },
    result: changeResult,
  },
  // Clients route by it.
  config: { access: 'user', params: { number: optionalOf(count) }, result: resultOf({ config: bytes }) },
  configs: {
    access: 'monitor',
    params: { from: count, limit: countUpTo(CONFIG_SUMMARIES_MAX) },
    result: resultOf({ configs: listOf(CONFIG_SUMMARIES_MAX, configSummary), more: flag }),
  },
  shards: { access: 'monitor', params: {}, result: resultOf({ list: bytes }) },
  status: { access: 'monitor', params: { after: text }, result: readStatusPage },
  upgradeStatus: { access: 'monitor', params: {}, result: readUpgradeStatus },
  finalizeUpgrade: { access: 'change', params: {}, result: changeResult },

  // Access control
  whoami: { access: 'user', params: {}, result: readIdentity },
  authPolicy: {
    access: 'admin',
    params: {},
    result: resultOf({ policy: optionalOf(readEncodedPolicy), credential: text }),
  },
  limitUser: { access: 'change', params: { ...change, ...limitChangeFields }, result: changeResult },
  changeAuth: { access: 'change', params: { ...change, change: readAuthChange }, result: changeResult },
};

export const adminMethods = Object.keys(adminSpecs) as readonly AdminMethod[];
