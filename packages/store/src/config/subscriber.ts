import type { StoreId } from '@flotilla/base';
import { type Failpoints, Lane, noFailpoints, type PeerLinks } from '@flotilla/ports';
import { FrameKind, limits, readConfigNumber } from '@flotilla/wire';
import { extensibleMessage, u53 } from '@flotilla/wire/layout';
import { PeriodicTask } from '../node/periodic-task.ts';
import type { ConfigHolder } from './holder.ts';

/** The number of the sender's config. */
const configRequest = extensibleMessage(u53);

const POLL_MS = 1_000;
/** The peers to which a store passes on a config that it received. */
const FORWARDS_MAX = 8;
/** Every poll may be answered with a whole config, so a tick limits their number and the expected bytes. */
const POLLS_PER_TICK_MAX = 8;
const POLLED_BYTES_PER_TICK = 131_072;
/** All peers may poll at once after a delta. Those without an answer get the config from the others, or at their next poll. */
const ANSWERED_BYTES_PER_TICK = 1_048_576;

/**
 * Gossips the latest config. A store pushes a config from its own controller replica to all peers, and one from a peer to a few.
 * It compares config numbers with a peer when they connect, and polls periodically in case a push was lost.
 */
export class ConfigSubscriber {
  readonly #storeId: StoreId;
  readonly #links: PeerLinks;
  readonly #holder: ConfigHolder;
  readonly #peers: () => readonly StoreId[];
  readonly #polls: PeriodicTask;
  readonly #failpoints: Failpoints;
  #nextPeer = 0;
  #pollsInTick = 0;
  #answeredBytesInTick = 0;
  /** The last peer whose poll exceeded the limit. */
  #deferred: StoreId | undefined;

  constructor(options: {
    readonly storeId: StoreId;
    readonly links: PeerLinks;
    readonly holder: ConfigHolder;
    readonly peers: () => readonly StoreId[];
    readonly now: () => number;
    readonly failpoints?: Failpoints | undefined;
  }) {
    this.#storeId = options.storeId;
    this.#links = options.links;
    this.#holder = options.holder;
    this.#peers = options.peers;
    this.#polls = new PeriodicTask(options.now, POLL_MS);
    this.#failpoints = options.failpoints ?? noFailpoints;
    this.#holder.onChange(({ encoded, delta, isFromPeer }) => {
      for (const storeId of isFromPeer ? this.#successors() : this.#peers()) {
        if (this.#failpoints.take('config-push-skipped')) continue;
        if (delta === undefined || this.#failpoints.take('config-push-whole'))
          this.#push(storeId, FrameKind.config, encoded);
        else this.#push(storeId, FrameKind.configDelta, delta);
      }
    });
  }

  tick(): void {
    const deferred = this.#deferred;
    this.#deferred = undefined;
    this.#pollsInTick = 0;
    this.#answeredBytesInTick = 0;
    if (deferred !== undefined) this.#poll(deferred);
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
        if (configRequest.decode(body) < holder.config.number) this.#answer(from);
        return true;
      case FrameKind.config:
        if (body.length <= limits.clientFrameBytes && readConfigNumber(body) > holder.config.number)
          holder.offerEncoded(body.slice());
        return true;
      case FrameKind.configDelta:
        if (!holder.offerDelta(body)) this.#poll(from);
        return true;
      default:
        return false;
    }
  }

  /** The next connected peers in the cyclic order of store IDs, so that every store is the successor of some others. */
  #successors(): readonly StoreId[] {
    const peers = this.#peers();
    if (peers.length <= FORWARDS_MAX) return peers;
    const sorted = peers.toSorted();
    return [...sorted.filter((storeId) => storeId > this.#storeId), ...sorted].slice(0, FORWARDS_MAX);
  }

  /** Sends the local config number. The peer responds if it has a newer config. */
  #poll(storeId: StoreId): void {
    const sent = this.#pollsInTick++;
    if (sent >= POLLS_PER_TICK_MAX || sent * this.#holder.encoded.length > POLLED_BYTES_PER_TICK) {
      this.#deferred = storeId;
      return;
    }
    const body = configRequest.encode(this.#holder.config.number);
    this.#links.send(storeId, Lane.consensus, FrameKind.configAsk, body, 'normal');
  }

  #answer(storeId: StoreId): void {
    if (this.#answeredBytesInTick >= ANSWERED_BYTES_PER_TICK) return;
    const { encoded } = this.#holder;
    this.#answeredBytesInTick += encoded.length;
    this.#push(storeId, FrameKind.config, encoded);
  }

  #push(storeId: StoreId, kind: FrameKind, body: Uint8Array): void {
    this.#links.send(storeId, Lane.consensus, kind, body, 'normal');
  }
}
