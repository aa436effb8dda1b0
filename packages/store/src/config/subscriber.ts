import { Reader, type StoreId, Writer } from '@flotilla/base';
import { type Failpoints, Lane, noFailpoints, type PeerLinks } from '@flotilla/ports';
import { FrameKind, limits } from '@flotilla/wire';
import type { ConfigHolder } from './holder.ts';

const POLL_MS = 1_000;

/**
 * Gossips the latest config. A store pushes each new config to its peers, compares config numbers with a peer
 * when they connect, and polls periodically in case a push was lost.
 */
export class ConfigSubscriber {
  readonly #links: PeerLinks;
  readonly #holder: ConfigHolder;
  readonly #peers: () => readonly StoreId[];
  readonly #now: () => number;
  readonly #failpoints: Failpoints;
  #polledAt: number = Number.NEGATIVE_INFINITY;
  #nextPeer = 0;

  constructor(options: {
    readonly links: PeerLinks;
    readonly holder: ConfigHolder;
    readonly peers: () => readonly StoreId[];
    readonly now: () => number;
    readonly rare?: Failpoints | undefined;
  }) {
    this.#links = options.links;
    this.#holder = options.holder;
    this.#peers = options.peers;
    this.#now = options.now;
    this.#failpoints = options.rare ?? noFailpoints;
    this.#holder.onChange(({ encoded, delta }) => {
      for (const storeId of this.#peers()) {
        if (this.#failpoints.take('config-push-skipped')) continue;
        if (delta === undefined || this.#failpoints.take('config-push-whole'))
          this.#push(storeId, FrameKind.config, encoded);
        else this.#push(storeId, FrameKind.configDelta, delta);
      }
    });
  }

  tick(): void {
    const now = this.#now();
    if (now - this.#polledAt < POLL_MS && !this.#failpoints.take('config-asked-again')) return;
    this.#polledAt = now;
    const peers = this.#peers();
    const peer = peers[this.#nextPeer++ % Math.max(1, peers.length)];
    if (peer !== undefined) this.poll(peer);
  }

  /** Sends the local config number. The peer responds if it has a newer config. */
  poll(storeId: StoreId): void {
    const out = new Writer(8);
    out.u53(this.#holder.config.number);
    this.#links.send(storeId, Lane.consensus, FrameKind.configAsk, out.take(), 'normal');
  }

  onPoll(storeId: StoreId, body: Uint8Array): void {
    if (new Reader(body).u53() < this.#holder.config.number) {
      this.#push(storeId, FrameKind.config, this.#holder.encoded);
    }
  }

  onConfig(body: Uint8Array): void {
    if (body.length <= limits.clientFrameBytes) this.#holder.offerEncoded(body.slice());
  }

  onDelta(storeId: StoreId, body: Uint8Array): void {
    if (!this.#holder.offerDelta(body)) this.poll(storeId);
  }

  #push(storeId: StoreId, kind: FrameKind, body: Uint8Array): void {
    this.#links.send(storeId, Lane.consensus, kind, body, 'normal');
  }
}
