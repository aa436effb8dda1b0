import { DecodeError, type GroupName, Reader, Writer } from '@flotilla/base';
import type { Op } from '../data/commands.ts';
import { limits } from '../limits.ts';
import { isRecoveryOp } from './transactions.ts';

/**
 * A store asks the leader of a group to propose recovery commands of transactions.
 *
 *   recovery:       id u53 · gid u32 · incarnation u53 · count u32 · (op u8 · shard u16 · body bytes16)…
 *   recoveryReply:  id u53 · applied u8 · the results as bytes32, or the leader's store as text
 */

export interface RecoveryCommand {
  readonly op: Op;
  readonly shard: number;
  readonly value: Uint8Array;
}

export interface RecoveryRequest {
  readonly id: number;
  readonly group: GroupName;
  readonly commands: readonly RecoveryCommand[];
}

/** Without results the commands may still be applied. `leader` is a hint, or empty. */
export type RecoveryReply = { readonly results: Uint8Array } | { readonly leader: string };

const BODY_BYTES_MAX = 64;

export function encodeRecoveryRequest({ id, group, commands }: RecoveryRequest): Uint8Array {
  const out = new Writer(24 + 32 * commands.length);
  out.u53(id);
  out.u32(group.gid);
  out.u53(group.incarnation);
  out.u32(commands.length);
  for (const { op, shard, value } of commands) {
    out.u8(op);
    out.u16(shard);
    out.bytes16(value);
  }
  return out.take();
}

export function decodeRecoveryRequest(body: Uint8Array): RecoveryRequest {
  const from = new Reader(body);
  const id = from.u53();
  const group = { gid: from.u32(), incarnation: from.u53() };
  const commands = Array.from({ length: from.count(limits.batchCommands, 5) }, () => {
    const op = from.u8() as Op;
    if (!isRecoveryOp(op))
      throw new DecodeError(`operation ${op} cannot be requested by another store`, { op });
    return { op, shard: from.u16(), value: from.bytes16(BODY_BYTES_MAX) };
  });
  from.expectEnd();
  return { id, group, commands };
}

export function encodeRecoveryReply(id: number, reply: RecoveryReply): Uint8Array {
  const out = new Writer(128);
  out.u53(id);
  out.bool('results' in reply);
  if ('results' in reply) out.bytes32(reply.results);
  else out.text(reply.leader);
  return out.take();
}

export function decodeRecoveryReply(body: Uint8Array): {
  readonly id: number;
  readonly reply: RecoveryReply;
} {
  const from = new Reader(body);
  const id = from.u53();
  const reply = from.bool() ? { results: from.bytes32(limits.peerFrameBytes) } : { leader: from.text(64) };
  from.expectEnd();
  return { id, reply };
}
