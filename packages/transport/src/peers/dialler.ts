import type { StoreId } from '@flotilla/base';
import { Lane, type Random } from '@flotilla/ports';
import type { PeerDirectory } from './discovery/directory.ts';
import { DISCOVERY, laneName } from './handshake/hello.ts';
import { Link, type LinkOwner } from './link.ts';
import type { PeerMeshOptions } from './options.ts';
import type { PeerMap, Slot } from './peer.ts';
import type { RateLimitedLog } from './rate-limited-log.ts';

/** Marks a close reason that explains an outage better than the failed dials that follow it. */
export const FATAL_PREFIX = 'it stopped: ';

/**
 * A handshake carries a record of every store, so hundreds of them at once would stall a store. Dials are spread over a period
 * that grows with each peer beyond the first few.
 */
const PEERS_DIALLED_AT_ONCE = 16;
const SPREAD_MS_PER_PEER = 8;

export interface DiallerOptions {
  readonly owner: LinkOwner;
  readonly network: PeerMeshOptions['network'];
  readonly peers: PeerMap;
  readonly directory: PeerDirectory;
  readonly random: Random;
  readonly log: RateLimitedLog;
  readonly isRunning: () => boolean;
}

/** Dials the lanes of wanted peers that have no link, with backoff, and tracks which lane each link serves. */
export class Dialler {
  readonly #options: DiallerOptions;
  readonly #slotOf = new Map<Link, Slot>();

  constructor(options: DiallerOptions) {
    this.#options = options;
  }

  slotOf(link: Link): Slot | undefined {
    return this.#slotOf.get(link);
  }

  /** Established links and dials in progress. */
  links(): Iterable<Link> {
    return this.#slotOf.keys();
  }

  dialSeed(address: string): Link {
    return this.#dial(address, DISCOVERY, undefined);
  }

  /** Makes the link the established one of its lane. */
  assign(link: Link, slot: Slot): void {
    this.clearTimer(slot);
    slot.dial = undefined;
    slot.link = link;
    this.#slotOf.set(link, slot);
  }

  /** Forgets a closed link and returns its lane, if it had one. */
  closed(link: Link, reason: string): Slot | undefined {
    const slot = this.#slotOf.get(link);
    this.#slotOf.delete(link);
    if (slot?.dial === link) this.#dialFailed(slot, link, reason);
    return slot;
  }

  addressChanged(storeId: StoreId): void {
    for (const slot of this.#options.peers.getOrCreate(storeId).slots) {
      // Failures at the old address do not apply to the new one. A dial that has already connected
      // continues, and its handshake verifies the store.
      if (slot.dial?.phase === 'connecting') this.dropDial(slot, 'the address changed');
      slot.backoff.reset();
      this.clearTimer(slot);
      this.advance(slot);
    }
  }

  advancePeer(storeId: StoreId): void {
    for (const slot of this.#options.peers.getOrCreate(storeId).slots) this.advance(slot);
  }

  /** Schedules a dial if the lane needs one. The first attempt to replace a lost link is not spread. */
  advance(slot: Slot, isLinkLost = false): void {
    const { storeId } = slot.peer;
    if (!this.#options.isRunning() || !this.#options.directory.wanted.has(storeId)) return;
    if (slot.link !== undefined || slot.dial !== undefined || slot.timer !== undefined) return;
    if (this.#options.directory.addressOf(storeId) === undefined) return;
    // An outdated store waits to be dialled. Otherwise a clone would keep calling the addresses of the originals, and
    // capture the first of them that restarts with an empty directory and therefore without records.
    const conflict = slot.peer.lineageConflict;
    if (conflict?.outdated === 'self' && conflict.address === this.#options.directory.addressOf(storeId))
      return;
    const delayMs = this.#options.owner.failpoints.take('peer-dialled-at-once') ? 0 : slot.backoff.delayMs();
    slot.timer = this.#options.owner.timers.set(isLinkLost ? delayMs : delayMs + this.#spreadMs(), () => {
      slot.timer = undefined;
      const address = this.#options.directory.addressOf(storeId);
      if (slot.link !== undefined || slot.dial !== undefined || address === undefined) return;
      slot.dial = this.#dial(address, slot.lane, slot);
    });
  }

  #spreadMs(): number {
    const { directory, random } = this.#options;
    const excess = directory.wanted.size - PEERS_DIALLED_AT_ONCE;
    return excess > 0 ? random.below(excess * SPREAD_MS_PER_PEER) : 0;
  }

  #dial(address: string, lane: number, slot: Slot | undefined): Link {
    const link = new Link(this.#options.owner, lane, true);
    if (slot !== undefined) this.#slotOf.set(link, slot);
    this.#options.owner.traffic.dials++;
    link.attach(this.#options.network.dial(address, '/peer', link));
    return link;
  }

  releasePeer(storeId: StoreId): void {
    for (const slot of this.#options.peers.get(storeId)?.slots ?? []) {
      this.clearTimer(slot);
      this.dropDial(slot, 'no longer needed');
      // An accepted link stays open, because the peer may still need it.
      if (slot.link?.dialled) slot.link.close('no longer needed');
    }
  }

  dropDial(slot: Slot, reason: string): void {
    const { dial } = slot;
    slot.dial = undefined;
    dial?.close(reason);
  }

  clearTimer(slot: Slot): void {
    if (slot.timer !== undefined) this.#options.owner.timers.clear(slot.timer);
    slot.timer = undefined;
  }

  #dialFailed(slot: Slot, link: Link, reason: string): void {
    slot.dial = undefined;
    if (slot.link !== undefined || !this.#options.isRunning()) return;
    slot.backoff.failed();
    if (link.quiet) return;
    const { peer } = slot;
    const { storeId } = peer;
    // Log at info level once per outage, and for the bulk lane only if the consensus lane is up.
    const isFirstFailure =
      slot.lane === Lane.bulk
        ? !peer.bulkFailureLogged && peer.slots[Lane.consensus].link !== undefined
        : slot.backoff.failures === 1;
    if (slot.lane === Lane.bulk) peer.bulkFailureLogged ||= isFirstFailure;
    else if (link.wasOpen || !peer.lastError.startsWith(FATAL_PREFIX)) peer.lastError = reason;
    this.#options.log.log(isFirstFailure ? 'info' : 'debug', 'peer-unreachable', {
      storeId,
      lane: laneName(link.lane),
      address: link.remoteAddress,
      reason,
    });
  }
}
