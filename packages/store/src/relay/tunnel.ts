import { EMPTY_BYTES, Fifo, type StoreId } from '@flotilla/base';
import { Lane, type PeerLinks } from '@flotilla/ports';
import { encodeRelayFrame, RelayEvent, type RelayFrame } from '@flotilla/wire';
import type { MemoryLimit } from '../node/memory-bound.ts';

/** Tunnels leave the rest of the bulk lane's queue to snapshots and moves. */
const LANE_BYTES_MAX = 4_194_304;
/** Limit on the frames of one tunnel that wait for the lane. A tunnel that exceeds it, or the limit of all, is closed. */
const QUEUED_BYTES_MAX = 33_554_432;

/** What the tunnels of one store share. */
export interface TunnelOwner {
  readonly links: PeerLinks;
  readonly now: () => number;
  readonly queueLimit: MemoryLimit;
  queuedBytes: number;
  ended(tunnel: Tunnel): void;
}

export interface TunnelName {
  readonly peer: StoreId;
  readonly id: number;
  /** The frame kind that this end sends. */
  readonly kind: number;
}

export function sendClose(links: PeerLinks, { peer, id, kind }: TunnelName, sequence: number): void {
  const frame = { tunnel: id, sequence, event: RelayEvent.close, note: 0, message: EMPTY_BYTES };
  links.send(peer, Lane.bulk, kind, encodeRelayFrame(frame), 'normal');
}

/**
 * One end of an ordered message stream between two stores. Peer links may drop frames, so a gap in the
 * sequence closes the stream. The client then sees a lost connection, and retries as after any other.
 */
export abstract class Tunnel {
  readonly name: TunnelName;
  protected readonly owner: TunnelOwner;
  readonly #queue = new Fifo<Uint8Array>();
  #queuedBytes = 0;
  #sent = 0;
  #received = 0;
  #isClosed = false;

  constructor(owner: TunnelOwner, name: TunnelName) {
    this.owner = owner;
    this.name = name;
  }

  protected abstract onFrame(frame: RelayFrame): void;

  /** Called once, whichever end closed the tunnel. */
  protected abstract onClosed(): void;

  /** Grows while a large frame from the other store is arriving. Whichever stream it belongs to, it delays this one. */
  get receivedBytes(): number {
    return this.owner.links.partialBulkBytes?.(this.name.peer) ?? 0;
  }

  tick(): void {
    this.#flush();
  }

  receive(frame: RelayFrame): void {
    if (frame.event === RelayEvent.close) {
      this.#end();
    } else if (frame.sequence !== this.#received++) {
      this.shutdown();
    } else {
      this.#flush();
      this.onFrame(frame);
    }
  }

  shutdown(): void {
    if (this.#isClosed) return;
    sendClose(this.owner.links, this.name, this.#sent);
    this.#end();
  }

  protected transmit(event: RelayEvent, note: number, message: Uint8Array = EMPTY_BYTES): void {
    if (this.#isClosed) return;
    const body = encodeRelayFrame({ tunnel: this.name.id, sequence: this.#sent++, event, note, message });
    this.#queue.push(body);
    this.#count(body.length);
    this.#flush();
    const isOverLimit =
      this.#queuedBytes > QUEUED_BYTES_MAX || this.owner.queuedBytes > this.owner.queueLimit.bytes;
    if (this.#queuedBytes > 0 && isOverLimit) this.shutdown();
  }

  #flush(): void {
    const { links } = this.owner;
    const { peer, kind } = this.name;
    for (let body = this.#queue.peek(); body !== undefined; body = this.#queue.peek()) {
      if (links.queuedBytes(peer, Lane.bulk) > LANE_BYTES_MAX) return;
      if (!links.send(peer, Lane.bulk, kind, body, 'normal')) return;
      this.#queue.shift();
      this.#count(-body.length);
    }
  }

  #count(bytes: number): void {
    this.#queuedBytes += bytes;
    this.owner.queuedBytes += bytes;
  }

  #end(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#queue.takeAll();
    this.#count(-this.#queuedBytes);
    this.owner.ended(this);
    this.onClosed();
  }
}
