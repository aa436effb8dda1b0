import { type RaftId, type StoreId, Writer } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
import type {
  AuthChange,
  JoinGroup,
  PlacementChange,
  PolicyExtensions,
  ReplicaPlace,
  StoreInfo,
} from '@flotilla/wire';
import { CONTROLLER_ENTRY_FORMAT } from '../format.ts';

/** Commands of the controller group. Their preconditions are checked at apply. */

/** Bootstraps the cluster. Repeating it with the same content succeeds. */
export interface BootstrapCommand {
  readonly kind: 'found';
  readonly clusterId: string;
  readonly shardCount: number;
  /** Members of the controller group, in ascending Raft ID order. */
  readonly replicas: readonly ReplicaPlace[];
  /** Must include the stores of all members. */
  readonly stores: readonly StoreInfo[];
  /** The format that the cluster starts with; 1 if absent. */
  readonly format?: number;
}

/** Sent by a store each time it starts. */
export interface RegisterStoreCommand extends StoreInfo {
  readonly kind: 'registerStore';
  /** The cluster format to which the store has raised its storage format; 1 if absent. */
  readonly format?: number;
}

/** Raises the cluster format. Since format 2. */
export interface SetFormatCommand {
  readonly kind: 'setFormat';
  readonly format: number;
  /** The data directories that have durably raised their storage format; see `incarnationName`. */
  readonly incarnations: readonly string[];
}

export interface JoinCommand {
  readonly kind: 'join';
  readonly groups: readonly JoinGroup[];
}

export interface LeaveCommand {
  readonly kind: 'leave';
  readonly gids: readonly number[];
}

export interface MoveCommand {
  readonly kind: 'move';
  readonly shard: number;
  readonly gid: number;
}

/** Balances shard counts, then load. */
export interface RebalanceCommand {
  readonly kind: 'rebalance';
  /** See `loads.ts`. Empty if the loads are unknown. */
  readonly loads: Uint8Array;
}

/** Applies to all open moves with this ID, or only to the move of `shard`. */
interface MoveControl<K> {
  readonly kind: K;
  readonly moveId: number;
  readonly shard: number | undefined;
}

export type MoveControlCommand = MoveControl<'cancel'> | MoveControl<'pause'> | MoveControl<'resume'>;

/** Undefined fields keep their current value. */
export interface PolicyCommand {
  readonly kind: 'policy';
  readonly auto: boolean | undefined;
  /** 0: no limit. */
  readonly moveBytesPerSecond: number | undefined;
  readonly movesPerStore: number | undefined;
  /** The settings that exist since format 2. */
  readonly extensions?: PolicyExtensions;
}

/**
 * Reports move outcomes: `done` when the new owner serves, or the source's result, `cancelled` or `tooLate`.
 * `tooLate` also ends a pause, because a frozen shard is unavailable. For a first assignment the target's
 * results `aborted` and `active` are used instead. One report creates one config, whatever its number of
 * moves.
 */
interface Report<K> {
  readonly kind: K;
  readonly moves: readonly ReportedMove[];
}

export type ReportCommand = Report<'done'> | Report<'cancelled'> | Report<'tooLate'>;

export type MoveEnd = ReportCommand['kind'];

export interface ReportedMove {
  readonly shard: number;
  readonly moveId: number;
}

/** Replaces a replica with a new one on another store, or on the same store if it is lost or corrupt. */
export interface ReplaceCommand {
  readonly kind: 'replace';
  /** 0: the controller group. */
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
  /** The replica on `from`, if it was found lost or corrupt. Required for a replacement on the same store. */
  readonly damaged: RaftId | undefined;
}

/** Sets the stores of a group's voters. Since format 2. */
export interface SetReplicasCommand {
  readonly kind: 'setReplicas';
  readonly gid: number;
  readonly stores: readonly StoreId[];
  /** The members whose replicas the leader found unavailable. */
  readonly unavailable: readonly StoreId[];
}

/** Sets the stores of a group's read replicas. Since format 2. */
export interface SetLearnersCommand {
  readonly kind: 'setLearners';
  readonly gid: number;
  readonly stores: readonly StoreId[];
}

/** Sets or removes a placement policy. Since format 2. */
export interface SetPlacementCommand extends PlacementChange {
  readonly kind: 'setPlacement';
}

/** Self-repair: moves a group's replica off a store that is down. Since format 2. */
export interface RepairCommand {
  readonly kind: 'repair';
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
  /** How long the leader has seen `from` down. */
  readonly downMs: number;
}

/** Records the backup that completed last. Since format 2. */
export interface RecordBackupCommand {
  readonly kind: 'recordBackup';
  readonly id: string;
  readonly timeMs: number;
}

/** Changes users or roles. Since format 2. */
export interface ChangeAuthCommand {
  readonly kind: 'changeAuth';
  readonly change: AuthChange;
}

/** Tells a store to compact its state. Since format 2. */
export interface CompactCommand {
  readonly kind: 'compact';
  readonly store: StoreId;
  /** Identifies the store's current process. */
  readonly addressVersion: number;
  /** The ID of the latest compaction, which the leader has found to be over; 0 if there was none. */
  readonly after: number;
  /** The reason for an automatic compaction, which only a leader of version 0.2.0 proposes. */
  readonly usage: { readonly fileBytes: number; readonly freeBytes: number } | undefined;
}

/** Starts to double the shard count, if it is `from`. Since format 2. */
export interface DoubleShardsCommand {
  readonly kind: 'doubleShards';
  readonly from: number;
}

/** Reports that a group has split all its shards for the doubling `id`. Since format 2. */
export interface GroupSplitCommand {
  readonly kind: 'groupSplit';
  readonly id: number;
  readonly gid: number;
}

/** Cancels a group's open membership change, unless it is past its commit point. */
export interface CancelReplaceCommand {
  readonly kind: 'cancelReplace';
  readonly gid: number;
}

/** `drain` moves all replicas off a store. `undrain` stops the drain and keeps the remaining replicas. */
export interface DrainCommand {
  readonly kind: 'drain' | 'undrain';
  readonly store: StoreId;
}

/** Removes a permanently stopped store from the config. */
export interface ForgetCommand {
  readonly kind: 'forget';
  readonly store: StoreId;
}

/**
 * Reports the outcome of a membership change, as recorded in the group's log. `membersFailed` instead comes
 * from the new replica's store: the replica stopped, so the change should be cancelled.
 */
export interface MembersCommand {
  readonly kind: 'membersChanged' | 'membersUnchanged' | 'membersFailed';
  readonly gid: number;
  /** The group's incarnation. */
  readonly incarnation: number;
  /** Number of the config that started the change. */
  readonly id: number;
}

export type ControllerCommand =
  | BootstrapCommand
  | RegisterStoreCommand
  | SetFormatCommand
  | JoinCommand
  | LeaveCommand
  | MoveCommand
  | RebalanceCommand
  | MoveControlCommand
  | PolicyCommand
  | ReportCommand
  | ReplaceCommand
  | SetReplicasCommand
  | SetLearnersCommand
  | SetPlacementCommand
  | RepairCommand
  | RecordBackupCommand
  | ChangeAuthCommand
  | CompactCommand
  | DoubleShardsCommand
  | GroupSplitCommand
  | CancelReplaceCommand
  | DrainCommand
  | ForgetCommand
  | MembersCommand;

export interface ControllerRequest {
  /** Chosen by the client. A retry returns the original response. An empty ID disables deduplication. */
  readonly requestId: string;
  readonly author: string;
  readonly command: ControllerCommand;
}

/** A command's `format` is encoded as the format of its entry, so a binary that lacks the format cannot apply it. */
export function entryFormatOf(command: ControllerCommand): number {
  if (command.kind === 'setReplicas' || command.kind === 'setLearners' || command.kind === 'repair') return 2;
  if (command.kind === 'recordBackup' || command.kind === 'changeAuth') return 2;
  if (command.kind === 'compact' || command.kind === 'setPlacement') return 2;
  if (command.kind === 'doubleShards' || command.kind === 'groupSplit') return 2;
  if (command.kind === 'policy' && command.extensions !== undefined) return 2;
  return ('format' in command ? command.format : undefined) ?? CONTROLLER_ENTRY_FORMAT;
}

/**
 * Encodes an entry with a zero timestamp, which the leader sets with `stampControllerEntry` before proposing.
 */
export function encodeControllerEntry(
  codec: ControlCodec,
  command: ControllerCommand,
  requestId: string,
  author: string,
): Uint8Array {
  const out = new Writer(256);
  out.u8(entryFormatOf(command));
  out.u53(0);
  out.raw(codec.encode({ request: requestId, author, command: commandToControlValue(command) }));
  return out.finish();
}

export const REPORT_BYTES = 10;

/**
 * Packs reports into bytes, because a cluster may have more shards than a control value may have elements.
 */
function packMoves(moves: readonly ReportedMove[]): Uint8Array {
  const out = new Writer(moves.length * REPORT_BYTES);
  for (const move of moves) {
    out.u16(move.shard);
    out.u53(move.moveId);
  }
  return out.finish();
}

function withoutFormat<T extends { readonly format?: number }>({ format: _, ...rest }: T): Omit<T, 'format'> {
  return rest;
}

export function commandToControlValue(command: ControllerCommand): ControlValue {
  switch (command.kind) {
    case 'found':
      return {
        ...withoutFormat(command),
        replicas: command.replicas.map((replica) => ({ ...replica })),
        stores: command.stores.map((store) => ({ ...store })),
      };
    case 'registerStore':
    case 'setFormat':
      return withoutFormat(command);
    case 'policy': {
      const { extensions, ...rest } = command;
      return extensions === undefined ? rest : { ...rest, extensions: { ...extensions } };
    }
    case 'join':
      return { ...command, groups: command.groups.map((group) => ({ ...group })) };
    case 'done':
    case 'cancelled':
    case 'tooLate':
      return { kind: command.kind, moves: packMoves(command.moves) };
    default:
      return { ...command };
  }
}
