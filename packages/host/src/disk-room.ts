import { EMPTY_BYTES, type RaftId, type StoreId } from '@flotilla/base';
import { type DiskSpace, Lane, type PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { Replica } from './replica.ts';
import type { HostTuning } from './tuning.ts';

/** A frame may get lost: a store that is short of room repeats it, … */
const REPEAT_MS = 1_000;
/** … and is believed to have room again when it has not for so long. */
const HOLDS_MS = 3_000;

/**
 * Whose disks have room for more data. Each store sees only its own and tells the others when it is short of room, well
 * before it has to be deaf to entries that need some. An entry for which most members have no room would block the log
 * of its group, and with it the deletes and moves that make room.
 */
export class DiskRoom {
  readonly #disk: Pick<DiskSpace, 'freeBytes'>;
  readonly #links: PeerLinks;
  readonly #tuning: HostTuning;
  readonly #now: () => number;
  #wasShort = false;
  /** When a store last said, over the connection of now, that it is short of room. */
  readonly #short = new Map<StoreId, number>();
  /** When this store last said so to another. */
  readonly #told = new Map<StoreId, number>();

  constructor(disk: Pick<DiskSpace, 'freeBytes'>, links: PeerLinks, tuning: HostTuning, now: () => number) {
    this.#now = now;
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

  /** Tells the others, now and then, while this store is short of room, and once when it is not any more. */
  tell(peers: Iterable<StoreId>): void {
    const { isShort } = this;
    const now = this.#now();
    for (const peer of peers) {
      const toldAt = this.#told.get(peer);
      if (isShort ? toldAt !== undefined && now - toldAt < REPEAT_MS : toldAt === undefined) continue;
      const kind = isShort ? FrameKind.diskShort : FrameKind.diskRoom;
      if (!this.#links.send(peer, Lane.consensus, kind, EMPTY_BYTES, 'urgent')) continue;
      if (isShort) this.#told.set(peer, now);
      else this.#told.delete(peer);
    }
  }

  /** Called as the frame comes, not in the turn: what it says must not outlive the connection. */
  note(storeId: StoreId, isShort: boolean): void {
    if (isShort) this.#short.set(storeId, this.#now());
    else this.#short.delete(storeId);
  }

  dropped(storeId: StoreId): void {
    this.#short.delete(storeId);
    this.#told.delete(storeId);
  }

  isShortAt(storeId: StoreId): boolean {
    const saidAt = this.#short.get(storeId);
    return saidAt !== undefined && this.#now() - saidAt < HOLDS_MS;
  }

  /** Enough members of the group would take data from this leader, which has room itself. */
  hasQuorum(replica: Replica): boolean {
    if (this.#short.size === 0 || ![...this.#short.keys()].some((storeId) => this.isShortAt(storeId)))
      return true;
    // Of those that are not there nobody knows whether they have room, and the others may lose theirs meanwhile.
    const takes = (id: RaftId): boolean => {
      if (id === replica.raftId) return true;
      const storeId = replica.storeOf(id);
      return storeId !== undefined && this.#links.isUp(storeId) && !this.isShortAt(storeId);
    };
    const { voters, votersOutgoing } = replica.confState;
    return [voters, votersOutgoing].every(
      (ids) => ids.length === 0 || 2 * ids.filter(takes).length > ids.length,
    );
  }
}
