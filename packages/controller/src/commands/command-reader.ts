import { DecodeError, GID_MAX, isCount, isStoreId, Reader, type StoreId, utf8Encode } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
import {
  backupLimits,
  inRegion,
  type JoinGroup,
  learnerLimits,
  limits,
  type PolicyExtensions,
  REQUEST_ID_LENGTH_MAX,
  type ReplicaPlace,
  readAuthChange,
  readPlacementChange,
  readRegion,
  type StoreInfo,
  supports,
} from '@flotilla/wire';
import { CONTROLLER_ENTRY_FORMAT, controllerLimits } from '../format.ts';
import { decodeLoads } from '../planner/loads.ts';
import {
  type CompactCommand,
  type ControllerCommand,
  type ControllerRequest,
  REPORT_BYTES,
  type ReportedMove,
} from './command.ts';

/**
 * Parses commands. Validation is structural but strict: accepted values are stored and must round-trip
 * exactly, or a restarted replica would diverge from its peers.
 */

/** The wire limit counts UTF-16 code units, each of which encodes to at most three bytes. */
const REQUEST_ID_BYTES_MAX = 3 * REQUEST_ID_LENGTH_MAX;

/** A store id, a slash and an incarnation. */
const INCARNATION_NAME_BYTES_MAX = 65 + controllerLimits.incarnationBytes;

type Fields = { readonly [key: string]: ControlValue };

function invalidField(where: string, wanted: string): DecodeError {
  return new DecodeError(`${where} is not ${wanted}`, { where });
}

function fields(value: ControlValue, where: string): Fields {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  if (!isObject || value instanceof Uint8Array) throw invalidField(where, 'an object');
  return value as Fields;
}

function list<T>(
  value: ControlValue,
  where: string,
  max: number,
  item: (value: ControlValue, where: string) => T,
): readonly T[] {
  if (!Array.isArray(value) || value.length > max) throw invalidField(where, `a list of at most ${max}`);
  return (value as readonly ControlValue[]).map((each, at): T => item(each, `${where}[${at}]`));
}

/** Rejects lone surrogates, which would be stored as U+FFFD and so differ after a reload. */
function text(value: ControlValue, where: string, bytesMax: number, bytesMin = 0): string {
  if (typeof value === 'string' && value.length <= bytesMax && value.isWellFormed()) {
    const length = utf8Encode(value).length;
    if (length >= bytesMin && length <= bytesMax) return value;
  }
  throw invalidField(where, `a text of ${bytesMin} to ${bytesMax} bytes`);
}

function count(value: ControlValue, where: string, max: number = Number.MAX_SAFE_INTEGER, min = 0): number {
  if (typeof value !== 'number' || !isCount(value) || value > max || value < min)
    throw invalidField(where, `a whole number from ${min} to ${max}`);
  // Normalize -0, which a codec may preserve but storage does not.
  return value + 0;
}

function flag(value: ControlValue, where: string): boolean {
  if (typeof value !== 'boolean') throw invalidField(where, 'true or false');
  return value;
}

/** Treats absent and null alike, because the control codec may not distinguish them. */
function optional<T>(value: ControlValue, read: (value: ControlValue) => T): T | undefined {
  return value === undefined || value === null ? undefined : read(value);
}

function gid(value: ControlValue, where: string): number {
  return count(value, where, GID_MAX, 1);
}

function storeId(value: ControlValue, where: string): StoreId {
  if (typeof value === 'string' && isStoreId(value)) return value;
  const name = typeof value === 'string' ? `${where}, "${value.slice(0, 80)}",` : where;
  throw invalidField(
    name,
    'a store id (1 to 64 of the characters a-z A-Z 0-9 . _ -, first one a letter or digit)',
  );
}

function incarnation(value: ControlValue, where: string): string {
  return text(value, where, controllerLimits.incarnationBytes, 1);
}

function store(value: ControlValue, where: string): StoreInfo {
  const from = fields(value, where);
  return {
    storeId: storeId(from.storeId, `${where}.storeId`),
    incarnation: incarnation(from.incarnation, `${where}.incarnation`),
    address: text(from.address, `${where}.address`, limits.addressBytes, 1),
    addressVersion: count(from.addressVersion, `${where}.addressVersion`),
    zone: text(from.zone, `${where}.zone`, controllerLimits.zoneBytes),
  };
}

function replica(value: ControlValue, where: string): ReplicaPlace {
  const from = fields(value, where);
  return {
    raftId: count(from.raftId, `${where}.raftId`, Number.MAX_SAFE_INTEGER, 1),
    storeId: storeId(from.storeId, `${where}.storeId`),
    storeIncarnation: incarnation(from.storeIncarnation, `${where}.storeIncarnation`),
  };
}

function joinGroup(value: ControlValue, where: string): JoinGroup {
  const from = fields(value, where);
  const stores = list(from.stores, `${where}.stores`, limits.storesMax, storeId);
  return { gid: gid(from.gid, `${where}.gid`), stores };
}

function reportedMoves(value: ControlValue, where: string): readonly ReportedMove[] {
  const isPacked = value instanceof Uint8Array && value.length % REPORT_BYTES === 0;
  if (!isPacked || value.length > limits.shardCountMax * REPORT_BYTES)
    throw invalidField(where, 'packed moves');
  const from = new Reader(value);
  const moves: ReportedMove[] = [];
  while (from.remaining > 0) moves.push({ shard: from.u16(), moveId: from.u53() });
  return moves;
}

function policyExtensions(value: ControlValue, where: string): PolicyExtensions {
  const { autoCompact, replaceAfterMs, maintenance } = fields(value, where);
  return {
    ...optional(autoCompact, (value) => ({ autoCompact: flag(value, 'autoCompact') })),
    ...optional(replaceAfterMs, (value) => ({ replaceAfterMs: count(value, 'replaceAfterMs') })),
    ...optional(maintenance, (value) => ({ maintenance: flag(value, 'maintenance') })),
  };
}

function fileUsage(value: ControlValue): CompactCommand['usage'] {
  const { fileBytes, freeBytes } = fields(value, 'usage');
  return { fileBytes: count(fileBytes, 'usage.fileBytes'), freeBytes: count(freeBytes, 'usage.freeBytes') };
}

/** Validates the loads now, so that executing the command cannot fail to decode them. */
function loadColumn(value: ControlValue, where: string): Uint8Array {
  if (!(value instanceof Uint8Array)) throw invalidField(where, 'a column of loads');
  decodeLoads(value);
  return value;
}

/** Throws `DecodeError` with the path of the invalid field. */
export function parseControllerCommand(
  value: ControlValue,
  format: number = CONTROLLER_ENTRY_FORMAT,
): ControllerCommand {
  const from = fields(value, 'command');
  // Fingerprints of parsed commands are stored, so a format 1 command must not gain a field.
  const formatField = supports(format, 'upgrades') ? { format } : {};
  const kind = from.kind as ControllerCommand['kind'];
  switch (kind) {
    case 'found':
      return {
        kind: 'found',
        clusterId: text(from.clusterId, 'clusterId', controllerLimits.clusterIdBytes, 1),
        shardCount: count(from.shardCount, 'shardCount', limits.shardCountMax, 1),
        replicas: list(from.replicas, 'replicas', limits.replicasPerGroup, replica),
        stores: list(from.stores, 'stores', limits.storesMax, store),
        ...formatField,
      };
    case 'registerStore': {
      const region = supports(format, 'regions')
        ? optional(from.region, (name) => readRegion(name, 'store.region'))
        : undefined;
      return { kind: 'registerStore', ...inRegion(store(value, 'store'), region), ...formatField };
    }
    case 'setFormat':
      if (!supports(format, 'upgrades')) break;
      return {
        kind,
        format,
        incarnations: list(from.incarnations, 'incarnations', limits.storesMax, (name, where) =>
          text(name, where, INCARNATION_NAME_BYTES_MAX),
        ),
      };
    case 'join':
      return { kind: 'join', groups: list(from.groups, 'groups', limits.groupsMax, joinGroup) };
    case 'leave':
      return { kind: 'leave', gids: list(from.gids, 'gids', limits.groupsMax, gid) };
    case 'move':
      return {
        kind: 'move',
        shard: count(from.shard, 'shard', limits.shardCountMax - 1),
        gid: gid(from.gid, 'gid'),
      };
    case 'rebalance':
      return { kind: 'rebalance', loads: loadColumn(from.loads, 'loads') };
    case 'cancel':
    case 'pause':
    case 'resume':
      return {
        kind,
        moveId: count(from.moveId, 'moveId'),
        shard: optional(from.shard, (value) => count(value, 'shard', limits.shardCountMax - 1)),
      };
    case 'policy':
      return {
        kind: 'policy',
        auto: optional(from.auto, (value) => flag(value, 'auto')),
        moveBytesPerSecond: optional(from.moveBytesPerSecond, (value) => count(value, 'moveBytesPerSecond')),
        movesPerStore: optional(from.movesPerStore, (value) =>
          count(value, 'movesPerStore', limits.movesPerStoreMax, 1),
        ),
        ...(supports(format, 'policyExtensions')
          ? { extensions: policyExtensions(from.extensions, 'extensions') }
          : {}),
      };
    case 'done':
    case 'cancelled':
    case 'tooLate':
      return { kind, moves: reportedMoves(from.moves, 'moves') };
    case 'replace':
      return {
        kind: 'replace',
        gid: count(from.gid, 'gid', GID_MAX),
        from: storeId(from.from, 'from'),
        to: storeId(from.to, 'to'),
        damaged: optional(from.damaged, (value) => count(value, 'damaged')),
      };
    case 'setReplicas':
      if (!supports(format, 'replicaTargets')) break;
      return {
        kind,
        gid: count(from.gid, 'gid', GID_MAX),
        stores: list(from.stores, 'stores', limits.replicasPerGroup, storeId),
        unavailable: list(from.unavailable, 'unavailable', limits.replicasPerGroup, storeId),
      };
    case 'setLearners':
      if (!supports(format, 'readReplicas')) break;
      return {
        kind,
        gid: count(from.gid, 'gid', GID_MAX),
        stores: list(from.stores, 'stores', learnerLimits.perGroup, storeId),
      };
    case 'setPlacement':
      if (!supports(format, 'regions')) break;
      return { kind, ...readPlacementChange(from) };
    case 'repair':
      if (!supports(format, 'selfRepair')) break;
      return {
        kind,
        gid: count(from.gid, 'gid', GID_MAX),
        from: storeId(from.from, 'from'),
        to: storeId(from.to, 'to'),
        downMs: count(from.downMs, 'downMs'),
      };
    case 'recordBackup':
      if (!supports(format, 'backups')) break;
      return {
        kind,
        id: text(from.id, 'id', backupLimits.idLength, 1),
        timeMs: count(from.timeMs, 'timeMs'),
      };
    case 'changeAuth':
      if (!supports(format, 'accessControl')) break;
      return { kind, change: readAuthChange(from.change) };
    case 'compact':
      if (!supports(format, 'compaction')) break;
      return {
        kind,
        store: storeId(from.store, 'store'),
        addressVersion: count(from.addressVersion, 'addressVersion'),
        after: count(from.after, 'after'),
        usage: optional(from.usage, fileUsage),
      };
    case 'doubleShards':
      if (!supports(format, 'doubling')) break;
      return { kind, from: count(from.from, 'from', limits.shardCountMax) };
    case 'groupSplit':
      if (!supports(format, 'doubling')) break;
      return { kind, id: count(from.id, 'id'), gid: gid(from.gid, 'gid') };
    case 'cancelReplace':
      return { kind: 'cancelReplace', gid: count(from.gid, 'gid', GID_MAX) };
    case 'drain':
    case 'undrain':
    case 'forget':
      return { kind, store: storeId(from.store, 'store') };
    case 'membersChanged':
    case 'membersUnchanged':
    case 'membersFailed':
      return {
        kind,
        gid: count(from.gid, 'gid', GID_MAX),
        incarnation: count(from.incarnation, 'incarnation'),
        id: count(from.id, 'id'),
      };
    default:
      kind satisfies never;
  }
  throw invalidField('command.kind', 'known in this entry format');
}

/** Throws `DecodeError` (or whatever the codec throws) for a body that is not a request. */
export function decodeControllerRequest(
  codec: ControlCodec,
  body: Uint8Array,
  format: number = CONTROLLER_ENTRY_FORMAT,
): ControllerRequest {
  const from = fields(codec.decode(body), 'request');
  return {
    requestId: text(from.request, 'request', REQUEST_ID_BYTES_MAX),
    author: text(from.author, 'author', controllerLimits.authorBytes),
    command: parseControllerCommand(from.command, format),
  };
}
