import type { StoreId } from '@flotilla/base';
import type { PeerLinks, Socket, SocketHandler } from '@flotilla/ports';
import { decodeRelayedCaller, decodeRelayFrame, FrameKind, RelayEvent } from '@flotilla/wire';
import type { FeatureContext } from '../node/context.ts';
import type { MemoryLimit } from '../node/memory-bound.ts';
import { sendClose, type Tunnel, type TunnelName, type TunnelOwner } from './tunnel.ts';
import { ClientEnd, type RelayedClient, StoreEnd } from './tunnel-ends.ts';

function keyOf({ peer, id, kind }: TunnelName): string {
  return `${kind} ${id} ${peer}`;
}

/**
 * Carries the connections of clients that cannot reach a store themselves over the links between stores. The
 * relaying store does not interpret requests, so sessions and retries work as on a direct connection. Every
 * tunnel belongs to a client connection at both ends, so the connection limit bounds their number.
 */
export class ClientRelay implements TunnelOwner {
  readonly acceptsFrames = 'once-joined';
  readonly links: PeerLinks;
  readonly now: () => number;
  readonly queueLimit: MemoryLimit;
  queuedBytes = 0;
  /** Connections that this store relays to others. */
  #relayed = 0;
  readonly #context: FeatureContext;
  readonly #accept: (socket: Socket) => SocketHandler | undefined;
  readonly #tunnels = new Map<string, Tunnel>();
  #lastId: number;

  constructor(context: FeatureContext, accept: (socket: Socket) => SocketHandler | undefined) {
    this.links = context.links;
    this.now = context.now;
    this.queueLimit = context.memory.limit('relay', () => this.queuedBytes);
    this.#context = context;
    this.#accept = accept;
    // A frame of a tunnel from before a restart must not match a new one.
    this.#lastId = context.ports.random.fork('relay').u32() * 2 ** 20;
  }

  /** Returns undefined unless `peer` is a connected store of this cluster. */
  open(peer: StoreId, client: RelayedClient): ClientEnd | undefined {
    if (!this.#isMember(peer)) return undefined;
    const end = new ClientEnd(this, { peer, id: ++this.#lastId, kind: FrameKind.relayRequest }, client);
    this.#tunnels.set(keyOf(end.name), end);
    this.#relayed++;
    return end;
  }

  ended(tunnel: Tunnel): void {
    this.#tunnels.delete(keyOf(tunnel.name));
    if (tunnel instanceof ClientEnd) this.#relayed--;
  }

  onFrame(peer: StoreId, kind: number, body: Uint8Array): boolean {
    if (kind !== FrameKind.relayRequest && kind !== FrameKind.relayReply) return false;
    const frame = decodeRelayFrame(body);
    const isRequest = kind === FrameKind.relayRequest;
    const name = { peer, id: frame.tunnel, kind: isRequest ? FrameKind.relayReply : FrameKind.relayRequest };
    const isFirst = isRequest && frame.sequence === 0 && frame.event === RelayEvent.open;
    const tunnel = this.#tunnels.get(keyOf(name)) ?? (isFirst ? this.#serve(name, frame.message) : undefined);
    if (tunnel !== undefined) tunnel.receive(frame);
    else if (frame.event !== RelayEvent.close) sendClose(this.links, name, 0);
    return true;
  }

  peerDown(peer: StoreId): void {
    for (const tunnel of [...this.#tunnels.values()]) if (tunnel.name.peer === peer) tunnel.shutdown();
  }

  tick(): void {
    for (const tunnel of this.#tunnels.values()) tunnel.tick();
    if (this.#tunnels.size > 0) this.#context.host.tickAfter();
  }

  storeStats(): { readonly relayedConnections: number } {
    return { relayedConnections: this.#relayed };
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { relayedBytes: this.queuedBytes };
  }

  #isMember(peer: StoreId): boolean {
    return this.links.clusterOf(peer) === this.#context.clusterId();
  }

  #serve(name: TunnelName, caller: Uint8Array): StoreEnd | undefined {
    if (!this.#isMember(name.peer)) return undefined;
    const end = new StoreEnd(this, name, this.#context.timers, decodeRelayedCaller(caller));
    end.handler = this.#accept(end);
    if (end.handler === undefined) return undefined;
    this.#tunnels.set(keyOf(name), end);
    end.handler.onOpen();
    return end;
  }
}
