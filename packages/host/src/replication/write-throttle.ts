import type { Failpoints } from '@flotilla/ports';
import type { FreeSpace } from '../disk/free-space.ts';
import type { Replica } from '../replica/replica.ts';
import type { Proposal, Refusal, Shortage } from '../replica/state-machine.ts';
import type { HostTuning } from '../tuning.ts';

function overloaded(shortage: Shortage, what: string, retryAfterMs: number): Refusal {
  return { kind: 'overloaded', shortage, what, retryAfterMs };
}

/** Returns why a proposal must be rejected now, before it uses any resources. This is the backpressure on writes. */
export function checkAdmission(
  replica: Replica,
  proposal: Pick<Proposal, 'data' | 'spares'>,
  store: {
    readonly room: Pick<FreeSpace, 'isShort' | 'isExhausted' | 'hasQuorum'>;
    readonly budgetBytes: number;
    readonly isApplyBehind: boolean;
    readonly tuning: HostTuning;
    readonly failpoints?: Failpoints;
  },
): Refusal | undefined {
  const { room, budgetBytes, tuning } = store;
  const { gid } = replica.group;
  const bytes = proposal.data.length;
  if (replica.broken !== undefined || !replica.isLeader) return { kind: 'not-leader' };
  if (room.isExhausted)
    return overloaded(
      'disk-full',
      'the disk of the leader has no space even for deletes: add disk space',
      1000,
    );
  if ((room.isShort || !room.hasQuorum(replica)) && !proposal.spares()) {
    const whose = room.isShort ? 'the disk of the leader is' : 'the disks of most replicas are';
    return overloaded('disk-full', `${whose} full: delete data or add disk space`, 1000);
  }
  const isFull = store.failpoints?.take('proposal-refused') === true;
  if (isFull || replica.proposals.waitingBytes + bytes > tuning.groupUncommittedBytesMax) {
    return overloaded('group-uncommitted', `group ${gid} has too many uncommitted bytes`, 50);
  }
  if (budgetBytes + bytes > tuning.storeUncommittedBytesMax) {
    return overloaded('store-uncommitted', 'the leader has too many uncommitted bytes', 50);
  }
  if (replica.raft.commitIndex - replica.applied.index > tuning.applyLagMax) {
    return overloaded('apply-lag', `group ${gid} applies too slowly`, 50);
  }
  // Proposals that finish a move or free space on this store are queued regardless.
  if (store.isApplyBehind && !proposal.spares())
    return overloaded('apply-lag', 'the disk of the leader is too slow for the write rate', 250);
  return undefined;
}
