import { limits } from '../limits.ts';
import { hasParticipants } from '../transactions/transactions.ts';
import { type Command, commandBytes, Flag, Op } from './commands.ts';

/**
 * How a command is admitted under load.
 *
 * - `urgent`: a delay would block other clients, so it overtakes the other writes of its connection.
 * - `renewal`: a delay would lose a lease. It overtakes them too, and shares no batch or budget with commits, which can be large.
 * - `cleanup`: it frees what earlier commands hold, so it must not overtake them. A client that closes sends it only
 *   once, so it is not refused for a rate limit or a delay.
 */
export type Urgency = 'normal' | 'urgent' | 'renewal' | 'cleanup';

export function overtakes(urgency: Urgency): urgency is 'urgent' | 'renewal' {
  return urgency === 'urgent' || urgency === 'renewal';
}

const RENEWAL_FLAGS = Flag.ifVersion | Flag.ttl;
/** A cleanup holds only a key and an ID. Anything larger must not pass a rate limit. */
const CLEANUP_BYTES_MAX = limits.keyBytes + 64;

export function urgencyOf(command: Command): Urgency {
  switch (command.op) {
    case Op.put:
      return command.flags === RENEWAL_FLAGS && command.version > 0 ? 'renewal' : 'normal';
    case Op.commit:
      // Only participants hold locks.
      return hasParticipants(command.value) ? 'urgent' : 'normal';
    case Op.renewFeed:
      return 'renewal';
    case Op.release:
      return 'urgent';
    case Op.leaveQueue:
    case Op.resolve:
    case Op.closeSession:
      return commandBytes(command) <= CLEANUP_BYTES_MAX ? 'cleanup' : 'normal';
    default:
      return 'normal';
  }
}
