import { type RaftId, type StoreId, Writer } from '@flotilla/base';
import type { ColdCodec, ColdValue } from '@flotilla/ports';
import type { JoinGroup, ReplicaPlace, StoreFacts } from '@flotilla/wire';
import { CONTROLLER_ENTRY_FORMAT } from './format.ts';

/**
 * What the controller group can be told. A command is a wish; whether it fits is decided where it is applied.
 */

/** The first entry of a cluster. A repeat with the same content is a success. */
export interface FoundCommand {
  readonly kind: 'found';
  readonly clusterId: string;
  readonly shardCount: number;
  /** Members of the controller group, ascending raft ids. */
  readonly replicas: readonly ReplicaPlace[];
  /** At least the stores of these members. */
  readonly stores: readonly StoreFacts[];
  /** The format that the cluster starts with; 1 if absent. */
  readonly format?: number;
}

/** What a store says about itself at each start. */
export interface RegisterStoreCommand extends StoreFacts {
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

/** Balances the numbers of shards, then the load. */
export interface RebalanceCommand {
  readonly kind: 'rebalance';
  /** See `loads.ts`; empty where nobody knows them. */
  readonly loads: Uint8Array;
}

/** For all open moves that one config ordered, or the one of them that moves `shard`. */
interface MoveOrder<K> {
  readonly kind: K;
  readonly moveId: number;
  readonly shard: number | undefined;
}

export type MoveOrderCommand = MoveOrder<'cancel'> | MoveOrder<'pause'> | MoveOrder<'resume'>;

/** What is undefined stays as it is. */
export interface PolicyCommand {
  readonly kind: 'policy';
  readonly auto: boolean | undefined;
  /** 0: no limit. */
  readonly moveBytesPerSecond: number | undefined;
  readonly movesPerStore: number | undefined;
}

/**
 * How moves ended: their new owner serves; their source answered `cancelled`, or `tooLate`, which ends a pause as well,
 * since a frozen source serves nobody. Of a first assignment the target answers instead, `aborted` and `active`. Any
 * number of moves makes one config.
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

/** A new replica on one store takes the place of the one on another; or on the same, where that one is lost. */
export interface ReplaceCommand {
  readonly kind: 'replace';
  /** 0: the controller group. */
  readonly gid: number;
  readonly from: StoreId;
  readonly to: StoreId;
  /** The replica on `from`, if it was found lost or damaged: no other one is replaced on its own store. */
  readonly damaged: RaftId | undefined;
}

/** The change of members that is open in a group shall end without effect, unless it is too late for that. */
export interface CancelReplaceCommand {
  readonly kind: 'cancelReplace';
  readonly gid: number;
}

/** All replicas of a store go elsewhere; `undrain`: those that are still there stay. */
export interface DrainCommand {
  readonly kind: 'drain' | 'undrain';
  readonly store: StoreId;
}

/** A store that was stopped for good leaves the config. */
export interface ForgetCommand {
  readonly kind: 'forget';
  readonly store: StoreId;
}

/**
 * How a change of members ended, as the log of the group decided it: with the new replica in the place of the old one,
 * or without effect. `membersFailed` comes from the store of the new one: it stopped, so the change should be taken back.
 */
export interface MembersCommand {
  readonly kind: 'membersChanged' | 'membersUnchanged' | 'membersFailed';
  readonly gid: number;
  /** Of the group. */
  readonly incarnation: number;
  /** Number of the config that ordered the change. */
  readonly id: number;
}

export type ControllerCommand =
  | FoundCommand
  | RegisterStoreCommand
  | SetFormatCommand
  | JoinCommand
  | LeaveCommand
  | MoveCommand
  | RebalanceCommand
  | MoveOrderCommand
  | PolicyCommand
  | ReportCommand
  | ReplaceCommand
  | CancelReplaceCommand
  | DrainCommand
  | ForgetCommand
  | MembersCommand;

export interface ControllerRequest {
  /** Made by whoever asked; a repeat gets the first answer. Empty: not remembered. */
  readonly requestId: string;
  readonly author: string;
  readonly command: ControllerCommand;
}

/** A command's `format` is encoded as the format of its entry, so a binary that lacks the format cannot apply it. */
export function entryFormatOf(command: ControllerCommand): number {
  return ('format' in command ? command.format : undefined) ?? CONTROLLER_ENTRY_FORMAT;
}

/** An entry with an empty stamp; the leader fills it in (`stampControllerEntry`) and proposes the bytes. */
export function encodeControllerEntry(
  codec: ColdCodec,
  command: ControllerCommand,
  requestId: string,
  author: string,
): Uint8Array {
  const out = new Writer(256);
  out.u8(entryFormatOf(command));
  out.u53(0);
  out.raw(codec.encode({ request: requestId, author, command: commandToCold(command) }));
  return out.finish();
}

export const REPORT_BYTES = 10;

/** Reports travel packed: a cold value may not hold as many elements as a cluster has shards. */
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

export function commandToCold(command: ControllerCommand): ColdValue {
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
