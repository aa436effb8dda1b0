import { GID_MAX } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { readAuthChange } from '../auth/messages.ts';
import { backupLimits } from '../backup/backup-messages.ts';
import { learnerLimits } from '../config/config.ts';
import { readPlacementChange } from '../config/placement-policies.ts';
import { count, fields, flag, invalidField, list, optional, storeId, text } from '../control-fields.ts';
import { limits } from '../limits.ts';
import type { AdminFailure } from './envelope.ts';
import { type AdminRequest, CONFIG_SUMMARIES_MAX, type JoinGroup, REQUEST_ID_LENGTH_MAX } from './methods.ts';
import { readVerifyParams } from './verify.ts';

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
