import type { StoreId } from '@flotilla/base';
import { Lane, type LineageConflict, type PeerStatus, type TimerId } from '@flotilla/ports';
import { LINEAGE_CONFLICT } from '@flotilla/wire';
import type { Backoff } from './backoff.ts';
import type { Link } from './link.ts';
import { ClockEstimate } from './ping.ts';

/** One lane to one store: at most one working link and one of our own dials. */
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
  /** Incarnation whose clock and links these are. */
  incarnation: string | undefined;
  /** The host was told that this peer is up. */
  announced = false;
  /** The log has said that the bulk lane alone cannot be dialled, since it was up last. */
  bulkTold = false;
  /** Why there is no consensus lane, as the last end of one or the last dial said. */
  trouble = '';
  lineageConflict: LineageConflict | undefined;
  /** When anything came over a consensus lane that is gone now; at first, when this store became known. */
  heardAtMs: number;

  constructor(storeId: StoreId, makeBackoff: () => Backoff, nowMs: number) {
    this.storeId = storeId;
    this.heardAtMs = nowMs;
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

  make(storeId: StoreId): Peer {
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

  /** Those that are up, as of now: closing some of them does not disturb a loop over them. */
  links(): readonly Link[] {
    return [...this.#peers.values()].flatMap((peer) => peer.links);
  }
}

/** The part of a status line that the links know. */
export function laneStatus(
  peer: Peer | undefined,
  nowMs: number,
): Omit<PeerStatus, 'storeId' | 'address' | 'wanted' | 'clockOffsetMs'> {
  const links = peer?.links ?? [];
  const consensus = peer?.slots[Lane.consensus].link;
  const trouble = peer?.lineageConflict === undefined ? (peer?.trouble ?? '') : LINEAGE_CONFLICT;
  return {
    consensusUp: consensus !== undefined,
    bulkUp: peer?.slots[Lane.bulk].link !== undefined,
    rttMs: peer?.clock.rttMs,
    silentMs: nowMs - (consensus?.heardAtMs ?? peer?.heardAtMs ?? nowMs),
    unansweredMs: consensus && nowMs - consensus.answeredAtMs,
    queuedBytes: links.reduce((sum, link) => sum + link.queuedBytes, 0),
    trouble: consensus === undefined ? trouble : '',
    lineageConflict: peer?.lineageConflict,
  };
}
