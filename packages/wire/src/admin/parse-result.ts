import { GID_MAX } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { readEncodedPolicy, readIdentity } from '../auth/messages.ts';
import {
  bytes,
  count,
  type Fields,
  fields,
  flag,
  list,
  oneOf,
  optional,
  storeId,
  text,
} from '../control-fields.ts';
import { readCompactionStatus } from './compaction.ts';
import { readKeySample } from './key-sample.ts';
import {
  type AdminMethod,
  type AdminResults,
  type ChangeResult,
  CONFIG_SUMMARIES_MAX,
  type ConfigSummary,
  type MembersResult,
  MOVES_PER_PAGE,
  type MovePlan,
  type MoveProgress,
  type MovesPage,
  moveStates,
  PLAN_MOVES_MAX,
  type PlannedReplica,
  type PlannedShard,
} from './methods.ts';
import { readStatusPage } from './status.ts';
import { readTransitionsPage } from './transitions.ts';
import { readUpgradeStatus } from './upgrade-status.ts';
import { readVerifyStatus } from './verify.ts';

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
