import type { RaftId } from '@flotilla/base';
import type { DiskSpace, PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import { Notice } from './notice.ts';
import type { Replica } from './replica.ts';
import type { HostTuning } from './tuning.ts';

/**
 * Whose disks have room for more data. Each store sees only its own and tells the others when it is short of room, well
 * before it has to be deaf to entries that need some. An entry for which most members have no room would block the log
 * of its group, and with it the deletes and moves that make room.
 */
export class DiskRoom {
  /** Which of the others are short of room. */
  readonly shortage: Notice;
  readonly #disk: Pick<DiskSpace, 'freeBytes'>;
  readonly #links: PeerLinks;
  readonly #tuning: HostTuning;
  #wasShort = false;

  constructor(disk: Pick<DiskSpace, 'freeBytes'>, links: PeerLinks, tuning: HostTuning, now: () => number) {
    this.shortage = new Notice(links, now, FrameKind.diskShort, FrameKind.diskRoom);
    this.#disk = disk;
    this.#links = links;
    this.#tuning = tuning;
  }

  /** This store takes no more data. It needs clearly more room to take some again: leaderships go by this, too. */
  get isShort(): boolean {
    const { diskFullBytes } = this.#tuning;
    this.#wasShort = this.#disk.freeBytes() < (this.#wasShort ? 1.25 * diskFullBytes : diskFullBytes);
    return this.#wasShort;
  }

  /** Enough members of the group would take data from this leader, which has room itself. */
  hasQuorum(replica: Replica): boolean {
    if (!this.shortage.holdsAnywhere) return true;
    // Of those that are not there nobody knows whether they have room, and the others may lose theirs meanwhile.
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
