import type { RaftId } from '@flotilla/base';
import type { DiskSpace, PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { Replica } from '../replica/replica.ts';
import type { HostTuning } from '../tuning.ts';
import { ConditionBroadcast } from './condition-broadcast.ts';

/**
 * Tracks which stores have free disk space. Each store reports a shortage to its peers well before it has to
 * drop entries. An entry that no quorum can store would block the group's log, including the deletes and
 * moves that free space.
 */
export class FreeSpace {
  /** Which peers are short of space. */
  readonly shortage: ConditionBroadcast;
  readonly #disk: Pick<DiskSpace, 'freeBytes' | 'isExhausted'>;
  readonly #links: PeerLinks;
  readonly #tuning: HostTuning;
  #wasShort = false;

  constructor(
    disk: Pick<DiskSpace, 'freeBytes' | 'isExhausted'>,
    links: PeerLinks,
    tuning: HostTuning,
    now: () => number,
  ) {
    this.shortage = new ConditionBroadcast(links, now, FrameKind.diskShort, FrameKind.diskRoom);
    this.#disk = disk;
    this.#links = links;
    this.#tuning = tuning;
  }

  /** Whether this store rejects new data. It has hysteresis, because leader placement also depends on it. */
  get isShort(): boolean {
    const { diskFullBytes } = this.#tuning;
    this.#wasShort = this.#disk.freeBytes() < (this.#wasShort ? 1.25 * diskFullBytes : diskFullBytes);
    return this.#wasShort;
  }

  /** Whether this store rejects even the entries that free space. An entry that waits for space would delay elections. */
  get isExhausted(): boolean {
    return this.#disk.isExhausted?.() === true;
  }

  /** Whether a quorum has space for new data, assuming that this leader has. */
  hasQuorum(replica: Replica): boolean {
    if (!this.shortage.holdsAnywhere) return true;
    // Disconnected stores do not count: their free space is unknown, and the others may fill up before they
    // return.
    const takes = (id: RaftId): boolean => {
      if (id === replica.raftId) return true;
      const storeId = replica.storeOf(id);
      return storeId !== undefined && this.#links.isUp(storeId) && !this.shortage.holdsAt(storeId);
    };
    const { voters, votersOutgoing } = replica.confState;
    return [voters, votersOutgoing].every(
      (ids) => ids.length === 0 || 2 * ids.filter(takes).length > ids.length,
    );
  }
}
