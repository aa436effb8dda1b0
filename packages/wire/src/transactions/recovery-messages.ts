import type { Op } from '../data/commands.ts';
import {
  bytes16,
  bytes32,
  checked,
  converted,
  enumeration,
  groupName,
  type Layout,
  list,
  message,
  struct,
  text32,
  u8,
  u16,
  u53,
  type ValueOf,
  variants,
} from '../layout.ts';
import { limits } from '../limits.ts';
import { isRecoveryOp } from './transactions.ts';

/** A store asks the leader of a group to propose recovery commands of transactions. */

const BODY_BYTES_MAX = 64;

const command = struct({
  op: checked(
    u8 as Layout<Op>,
    (op) => !isRecoveryOp(op) && `operation ${op} cannot be requested by another store`,
  ),
  shard: u16,
  value: bytes16(BODY_BYTES_MAX),
});
export type RecoveryCommand = ValueOf<typeof command>;

const request = message(struct({ id: u53, group: groupName, commands: list(command, limits.batchCommands) }));
export type RecoveryRequest = ValueOf<typeof request>;
export const encodeRecoveryRequest = request.encode;
export const decodeRecoveryRequest = request.decode;

/** The reply to recovery commands. Without results the commands may still be applied. `leader` is a hint, or empty. */
const outcome = converted(
  variants('kind', enumeration(['unknown', 'applied']), {
    unknown: { leader: text32(64) },
    applied: { results: bytes32(limits.peerFrameBytes) },
  }),
  ({ kind: _, ...reply }) => reply,
  (reply) =>
    'results' in reply ? { kind: 'applied' as const, ...reply } : { kind: 'unknown' as const, ...reply },
);
export type RecoveryReply = ValueOf<typeof outcome>;

const recoveryReplyFrame = message(struct({ id: u53, reply: outcome }));
export const decodeRecoveryReply = recoveryReplyFrame.decode;

export function encodeRecoveryReply(id: number, reply: RecoveryReply): Uint8Array {
  return recoveryReplyFrame.encode({ id, reply });
}
