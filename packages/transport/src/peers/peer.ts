import type { StoreId } from '@flotilla/base';
import { Lane, type LineageConflict, type PeerStatus, type TimerId } from '@flotilla/ports';
import { LINEAGE_CONFLICT } from '@flotilla/wire';
import type { Backoff } from './backoff.ts';
import { ClockEstimate } from './clock-estimate.ts';
import type { Link } from './link.ts';

/** One lane to one peer: at most one established link and one outgoing dial. */
export interface Slot {
  readonly peer: Peer;
  readonly lane: Lane;
  readonly backoff: Backoff;
  link: Link | undefined;
  dial: Link | undefined;
  timer: TimerId | undefined;
}

export class Peer {
  readonly storeId: StoreId;
  readonly slots: readonly [Slot, Slot];
  clock: ClockEstimate = new ClockEstimate();
  /** The incarnation that the clock estimate and links belong to. */
  incarnation: string | undefined;
  /** The host has been notified that this peer is up. */
  announced = false;
  /** A dial failure of the bulk lane alone has been logged since that lane was last up. */
  bulkFailureLogged = false;
  /** Why the consensus lane is down: the last close reason or dial error. */
  lastError = '';
  lineageConflict: LineageConflict | undefined;
  /** The last receive time of the previous consensus link; initially, when the peer became known. */
  lastReceivedAtMs: number;

  constructor(storeId: StoreId, makeBackoff: () => Backoff, nowMs: number) {
    this.storeId = storeId;
    this.lastReceivedAtMs = nowMs;
    const slot = (lane: Lane): Slot => ({
      peer: this,
      lane,
      backoff: makeBackoff(),
      link: undefined,
      dial: undefined,
      timer: undefined,
    });
    this.slots = [slot(Lane.consensus), slot(Lane.bulk)];
  }

  get links(): readonly Link[] {
    return this.slots.flatMap((slot) => (slot.link === undefined ? [] : [slot.link]));
  }
}

/** Every store that was wanted or connected since the start. */
export class PeerMap {
  readonly #peers = new Map<StoreId, Peer>();
  readonly #makeBackoff: () => Backoff;
  readonly #nowMs: () => number;

  constructor(makeBackoff: () => Backoff, nowMs: () => number) {
    this.#makeBackoff = makeBackoff;
    this.#nowMs = nowMs;
  }

  get(storeId: StoreId): Peer | undefined {
    return this.#peers.get(storeId);
  }

  getOrCreate(storeId: StoreId): Peer {
    let peer = this.#peers.get(storeId);
    if (peer === undefined) {
      peer = new Peer(storeId, this.#makeBackoff, this.#nowMs());
      this.#peers.set(storeId, peer);
    }
    return peer;
  }

  slots(): readonly Slot[] {
    return [...this.#peers.values()].flatMap((peer) => peer.slots);
  }

  /** Returns a copy of the established links, so callers may close links while iterating. */
  links(): readonly Link[] {
    const links: Link[] = [];
    for (const { slots } of this.#peers.values()) {
      for (const { link } of slots) if (link !== undefined) links.push(link);
    }
    return links;
  }
}

/** Returns the part of a peer's status that is derived from its links. */
export function laneStatus(
  peer: Peer | undefined,
  nowMs: number,
): Omit<PeerStatus, 'storeId' | 'address' | 'wanted' | 'clockOffsetMs'> {
  const links = peer?.links ?? [];
  const consensus = peer?.slots[Lane.consensus].link;
  const lastError = peer?.lineageConflict === undefined ? (peer?.lastError ?? '') : LINEAGE_CONFLICT;
  return {
    consensusUp: consensus !== undefined,
    bulkUp: peer?.slots[Lane.bulk].link !== undefined,
    rttMs: peer?.clock.rttMs,
    silentMs: nowMs - (consensus?.lastReceivedAtMs ?? peer?.lastReceivedAtMs ?? nowMs),
    unansweredMs: consensus && nowMs - consensus.lastPongAtMs,
    queuedBytes: links.reduce((sum, link) => sum + link.queuedBytes, 0),
    trouble: consensus === undefined ? lastError : '',
    lineageConflict: peer?.lineageConflict,
  };
}
