import { assert, EMPTY_BYTES, type StoreId, type VirtualTime } from '@flotilla/base';
import {
  Lane,
  type PeerHandler,
  type PeerIdentity,
  type PeerLinks,
  type PeerStatus,
  type Timers,
  type Urgency,
} from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import { SlowLink } from './slow-link.ts';

/** A frame as it leaves a store. */
export interface Sent {
  readonly from: StoreId;
  readonly to: StoreId;
  readonly lane: Lane;
  readonly kind: number;
  readonly body: Uint8Array;
}

const RECONNECT_MS = 20;

/**
 * Replaces the peer mesh: delivers whole frames in order after a fixed delay. A link can be cut (both ends
 * are notified) or silenced in one direction (neither is).
 */
export class FakeLinks {
  readonly #time: VirtualTime;
  readonly #ends = new Map<StoreId, LinkEndpoint>();
  readonly #cut = new Set<string>();
  readonly #silent = new Set<string>();
  readonly #held = new Map<string, Sent[]>();
  readonly #slowLinks = new Map<string, SlowLink>();
  /** Called for every outgoing frame. Returning false drops the frame. */
  tap: (frame: Sent) => boolean = () => true;
  frames = 0;
  /** Time for which each store has not responded to pings, in ms. */
  readonly unanswered: Map<StoreId, number> = new Map();
  /** One-way latency. */
  delayMs = 0.5;
  /** The round trip that the links report. */
  measureRoundTrip: () => number = () => 2 * this.delayMs;
  #refuse: { readonly which: (frame: Sent) => boolean; left: number; count: number } | undefined;

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  /** Returns the links for one process run of a store. */
  attach(storeId: StoreId, incarnation: string, timers: Timers): PeerLinks {
    const end = new LinkEndpoint(
      this,
      { storeId, incarnation, address: `${storeId}:1`, formats: [1, 1] },
      timers,
    );
    this.#ends.set(storeId, end);
    return end;
  }

  detach(storeId: StoreId): void {
    this.#ends.delete(storeId);
    for (const other of this.#ends.values()) other.lose(storeId);
  }

  /** Disconnects both ends until {@link heal}. */
  cut(left: StoreId, right: StoreId): void {
    this.#cut.add(pair(left, right));
    this.#ends.get(left)?.lose(right);
    this.#ends.get(right)?.lose(left);
  }

  /** Closes the bulk lane at both ends and reconnects it immediately. */
  breakBulk(left: StoreId, right: StoreId): void {
    this.#ends.get(left)?.loseBulk(right);
    this.#ends.get(right)?.loseBulk(left);
  }

  /** Silently drops frames in this direction. */
  silence(from: StoreId, to: StoreId): void {
    this.#silent.add(`${from}>${to}`);
  }

  /** Frames in this direction wait until {@link release}. */
  hold(from: StoreId, to: StoreId): void {
    this.#held.set(`${from}>${to}`, []);
  }

  /** Limits the bandwidth and queue size of this direction. */
  narrow(from: StoreId, to: StoreId, bytesPerSecond: number, queueBytesMax: number): SlowLink {
    const narrows = new SlowLink(this.#time, bytesPerSecond, queueBytesMax);
    this.#slowLinks.set(`${from}>${to}`, narrows);
    return narrows;
  }

  queuedBytes(from: StoreId, to: StoreId): number {
    return this.#slowLinks.get(`${from}>${to}`)?.queuedBytes ?? 0;
  }

  /** Delivers the frame again over the current connection. */
  replay(frame: Sent): void {
    this.#deliver(frame);
  }

  release(from: StoreId, to: StoreId): void {
    const frames = this.#held.get(`${from}>${to}`) ?? [];
    this.#held.delete(`${from}>${to}`);
    for (const frame of frames) this.#deliver(frame);
  }

  isolate(storeId: StoreId): void {
    for (const other of this.#ends.keys()) if (other !== storeId) this.cut(storeId, other);
  }

  heal(): void {
    this.#cut.clear();
    this.#silent.clear();
    for (const end of this.#ends.values()) this.#connectLater(end);
  }

  isUp(from: StoreId, to: StoreId): boolean {
    return this.#ends.get(from)?.isUp(to) === true;
  }

  began(end: LinkEndpoint): void {
    this.#connectLater(end);
  }

  /** Rejects the next `left` matching frames as if their lane's queue were full. */
  refuse(which: (frame: Sent) => boolean, left: number): { readonly count: number } {
    this.#refuse = { which, left, count: 0 };
    return this.#refuse;
  }

  send(end: LinkEndpoint, frame: Sent, urgency: Urgency): boolean {
    const refuse = this.#refuse;
    if (refuse !== undefined && refuse.left > 0 && refuse.which(frame)) {
      refuse.left--;
      refuse.count++;
      return false;
    }
    this.frames++;
    if (!this.tap(frame)) return true;
    const direction = `${frame.from}>${frame.to}`;
    if (this.#silent.has(direction)) return true;
    const held = this.#held.get(direction);
    if (held !== undefined) {
      held.push(frame);
      return true;
    }
    if (this.#ends.get(frame.from) !== end) return false;
    const narrows = this.#slowLinks.get(direction);
    if (narrows !== undefined) return narrows.push(frame.body.length, urgency, () => this.#deliver(frame));
    this.#deliver(frame);
    return true;
  }

  #deliver(frame: Sent): void {
    const target = this.#ends.get(frame.to);
    const epoch = target?.epochOf(frame.from);
    this.#time.set(this.delayMs, () => {
      // Frames in flight are lost when their connection closes.
      if (
        target !== undefined &&
        this.#ends.get(frame.to) === target &&
        target.epochOf(frame.from) === epoch
      ) {
        target.receive(frame, this.#time.monoMs());
      }
    });
  }

  #connectLater(end: LinkEndpoint): void {
    this.#time.set(RECONNECT_MS, () => {
      const { storeId } = end.self;
      if (this.#ends.get(storeId) !== end) return;
      for (const [id, other] of this.#ends) {
        if (id === storeId || this.#cut.has(pair(id, storeId)) || end.isUp(id)) continue;
        end.meet(other.self);
        other.meet(end.self);
      }
    });
  }
}

class LinkEndpoint implements PeerLinks {
  readonly self: PeerIdentity;
  readonly #wires: FakeLinks;
  readonly #timers: Timers;
  readonly #up = new Map<StoreId, number>();
  #epoch = 0;
  readonly #receivedAtMs = new Map<StoreId, number>();
  #handler: PeerHandler | undefined;

  constructor(wires: FakeLinks, self: PeerIdentity, timers: Timers) {
    this.#wires = wires;
    this.self = self;
    this.#timers = timers;
  }

  bind(handler: PeerHandler): void {
    assert(this.#handler === undefined, 'bound once');
    this.#handler = handler;
    this.#wires.began(this);
  }

  meet(peer: PeerIdentity): void {
    if (this.#up.has(peer.storeId)) return;
    this.#up.set(peer.storeId, ++this.#epoch);
    // Deferred until both ends are up, so that the first frame is not dropped.
    this.#timers.set(0, () => {
      if (this.#up.has(peer.storeId)) this.#handler?.onUp(peer);
    });
  }

  lose(storeId: StoreId): void {
    if (this.#up.delete(storeId)) this.#timers.set(0, () => this.#handler?.onDown(storeId));
  }

  loseBulk(storeId: StoreId): void {
    this.#timers.set(0, () => this.#handler?.onBulkDown(storeId));
  }

  epochOf(storeId: StoreId): number | undefined {
    return this.#up.get(storeId);
  }

  receive({ from, lane, kind, body }: Sent, nowMs: number): void {
    this.#timers.set(0, () => {
      if (lane === Lane.consensus) this.#receivedAtMs.set(from, nowMs);
      if (kind === FrameKind.ping) this.send(from, lane, FrameKind.pong, body, 'urgent');
      else if (kind !== FrameKind.pong) this.#handler?.onFrame(from, lane, kind, body);
    });
  }

  receivedAtMs(storeId: StoreId): number | undefined {
    return this.isUp(storeId) ? (this.#receivedAtMs.get(storeId) ?? 0) : undefined;
  }

  ping(to: StoreId): void {
    this.send(to, Lane.consensus, FrameKind.ping, EMPTY_BYTES, 'urgent');
  }

  send(to: StoreId, lane: Lane, kind: number, body: Uint8Array, urgency: Urgency): boolean {
    if (!this.#up.has(to)) return false;
    return this.#wires.send(this, { from: this.self.storeId, to, lane, kind, body: body.slice() }, urgency);
  }

  isUp(storeId: StoreId): boolean {
    return this.#up.has(storeId);
  }

  clusterOf(): string | undefined {
    return undefined;
  }

  expectsCluster(): boolean {
    return false;
  }

  queuedBytes(to: StoreId): number {
    return this.#wires.queuedBytes(this.self.storeId, to);
  }

  want(): void {}

  learn(): void {}

  addressOf(storeId: StoreId): string {
    return `${storeId}:1`;
  }

  knownStores(): readonly StoreId[] {
    return [];
  }

  clockOffsetMs(): number | undefined {
    return undefined;
  }

  peers(): readonly PeerStatus[] {
    return [...this.#up.keys()].map((storeId) => {
      const unansweredMs = this.#wires.unanswered.get(storeId);
      return { storeId, unansweredMs, rttMs: this.#wires.measureRoundTrip() } as unknown as PeerStatus;
    });
  }
}

function pair(left: StoreId, right: StoreId): string {
  return left < right ? `${left}~${right}` : `${right}~${left}`;
}
