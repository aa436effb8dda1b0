import type { StoreId } from '@flotilla/base';
import { type Failpoints, Lane, noFailpoints, type PeerLinks } from '@flotilla/ports';
import { FrameKind, limits } from '@flotilla/wire';
import { extensibleMessage, u53 } from '@flotilla/wire/layout';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { ConfigHolder } from './holder.ts';

/** The number of the sender's config. */
const configRequest = extensibleMessage(u53);

const POLL_MS = 1_000;

/**
 * Gossips the latest config. A store pushes each new config to its peers, compares config numbers with a peer
 * when they connect, and polls periodically in case a push was lost.
 */
export class ConfigSubscriber {
  readonly #links: PeerLinks;
  readonly #holder: ConfigHolder;
  readonly #peers: () => readonly StoreId[];
  readonly #polls: PeriodicTask;
  readonly #failpoints: Failpoints;
  #nextPeer = 0;

  constructor(options: {
    readonly links: PeerLinks;
    readonly holder: ConfigHolder;
    readonly peers: () => readonly StoreId[];
    readonly now: () => number;
    readonly failpoints?: Failpoints | undefined;
  }) {
    this.#links = options.links;
    this.#holder = options.holder;
    this.#peers = options.peers;
    this.#polls = new PeriodicTask(options.now, POLL_MS);
    this.#failpoints = options.failpoints ?? noFailpoints;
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
    // A store that has just joined missed the replies to its first polls, because it had no cluster ID yet.
    const isDue = this.#holder.config.number === 0 || this.#polls.takeIfDue();
    if (!isDue && !this.#failpoints.take('config-asked-again')) return;
    this.#polls.postpone();
    const peers = this.#peers();
    const peer = peers[this.#nextPeer++ % Math.max(1, peers.length)];
    if (peer !== undefined) this.#poll(peer);
  }

  peerUp(storeId: StoreId): void {
    this.#poll(storeId);
  }

  onFrame(from: StoreId, kind: number, body: Uint8Array): boolean {
    const holder = this.#holder;
    switch (kind) {
      case FrameKind.configAsk:
        if (configRequest.decode(body) < holder.config.number)
          this.#push(from, FrameKind.config, holder.encoded);
        return true;
      case FrameKind.config:
        if (body.length <= limits.clientFrameBytes) holder.offerEncoded(body.slice());
        return true;
      case FrameKind.configDelta:
        if (!holder.offerDelta(body)) this.#poll(from);
        return true;
      default:
        return false;
    }
  }

  /** Sends the local config number. The peer responds if it has a newer config. */
  #poll(storeId: StoreId): void {
    const body = configRequest.encode(this.#holder.config.number);
    this.#links.send(storeId, Lane.consensus, FrameKind.configAsk, body, 'normal');
  }

  #push(storeId: StoreId, kind: FrameKind, body: Uint8Array): void {
    this.#links.send(storeId, Lane.consensus, kind, body, 'normal');
  }
}
