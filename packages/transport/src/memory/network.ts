import { EMPTY_BYTES } from '@flotilla/base';
import type {
  Credential,
  Listener,
  Network,
  Socket,
  SocketHandler,
  SocketPath,
  Timers,
} from '@flotilla/ports';
import { Connection } from './connection.ts';
import type { LinkPolicy } from './link-policy.ts';

/**
 * An in-process network for tests, the simulator and the key browser. Like TCP, a connection delivers in order and
 * exactly once, or breaks. Faults include delays, stalls, resets, half-open connections and silent machine failures.
 * Runs are deterministic given the policy and the injected timers.
 */

export interface MemoryNetworkOptions {
  readonly timers: Timers;
  readonly policy?: LinkPolicy;
  /** The size of the simulated kernel send buffer, per direction. */
  readonly systemBufferBytes?: number;
  /** A dial fails if it gets no response within this time. */
  readonly dialTimeoutMs?: number;
}

const SLAB_BYTES = 65_536;
const instantly: LinkPolicy = { route: () => 0 };

export class MemoryNetworkHub {
  policy: LinkPolicy;
  readonly timers: Timers;
  readonly systemBufferBytes: number;
  readonly dialTimeoutMs: number;
  /** What each node proves when it dials. */
  readonly credentials: Map<string, Credential> = new Map();
  readonly #connections = new Set<Connection>();
  readonly #listeners = new Map<string, MemoryListener>();
  readonly #networks = new Map<string, MemoryNetwork>();
  #nextPort = 20_000;
  #slab = EMPTY_BYTES;
  #slabUsed = 0;

  constructor(options: MemoryNetworkOptions) {
    this.timers = options.timers;
    this.policy = options.policy ?? instantly;
    this.systemBufferBytes = options.systemBufferBytes ?? 256 * 1024;
    this.dialTimeoutMs = options.dialTimeoutMs ?? 5000;
  }

  /** The network as one process sees it. A node that starts again takes a new one. */
  network(node: string): MemoryNetwork {
    const network = new MemoryNetwork(this, node);
    this.#networks.get(node)?.stop();
    this.#networks.set(node, network);
    return network;
  }

  /** Routes all held messages again. Call it after relaxing the policy. */
  release(): void {
    for (const connection of [...this.#connections]) connection.release();
  }

  /**
   * Breaks every connection between two nodes and returns their number. Only the nodes in `notified` are
   * notified; any other end stays half-open until it sends.
   */
  breakLinks(left: string, right: string, notified: readonly string[] = [left, right]): number {
    let broken = 0;
    for (const connection of [...this.#connections]) {
      if (!connection.joins(left, right)) continue;
      broken++;
      connection.cut((end) => notified.includes(end.node));
    }
    return broken;
  }

  /** The number of connections, including half-open ones. */
  get connections(): number {
    return this.#connections.size;
  }

  /** @internal */
  isRunning(network: MemoryNetwork): boolean {
    return this.#networks.get(network.node) === network && !network.stopped;
  }

  /**
   * @internal Copies a message for its receiver. Small copies share a slab, because buffer allocation is
   * slow.
   */
  copy(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (length > SLAB_BYTES / 8) return bytes.slice();
    if (this.#slabUsed + length > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#slabUsed = 0;
    }
    const copy = this.#slab.subarray(this.#slabUsed, this.#slabUsed + length);
    this.#slabUsed += length;
    copy.set(bytes);
    return copy;
  }

  /** @internal True while a process runs on the node, so that unexpected packets cause a reset. */
  answers(node: string): boolean {
    return this.#networks.get(node)?.stopped === false;
  }

  /** @internal */
  connect(from: MemoryNetwork, address: string, path: SocketPath, handler: SocketHandler): Socket {
    const listener = this.#listeners.get(address);
    const connection = new Connection(this, from, address, listener?.owner.node ?? address, handler);
    this.#connections.add(connection);
    connection.dial(() => this.#listeners.get(address), path);
    return connection.dialler;
  }

  /** @internal */
  bindAddress(
    owner: MemoryNetwork,
    address: string,
    accept: MemoryListener['accept'],
  ): MemoryListener | undefined {
    const bound = address.endsWith(':0') ? `${address.slice(0, -1)}${this.#nextPort++}` : address;
    if (this.#listeners.has(bound)) return undefined;
    const listener = new MemoryListener(this, owner, bound, accept);
    this.#listeners.set(bound, listener);
    return listener;
  }

  /** @internal */
  unbind(listener: MemoryListener): void {
    if (this.#listeners.get(listener.address) === listener) this.#listeners.delete(listener.address);
    for (const connection of [...this.#connections]) {
      if (connection.listener === listener) connection.acceptor.close('the listener was closed');
    }
  }

  /** @internal */
  stopNetwork(network: MemoryNetwork, silently: boolean): void {
    for (const listener of [...this.#listeners.values()]) {
      if (listener.owner === network) this.#listeners.delete(listener.address);
    }
    for (const connection of [...this.#connections]) connection.stopEnds(network, silently);
  }

  /** @internal */
  forget(connection: Connection): void {
    this.#connections.delete(connection);
  }
}

export class MemoryNetwork implements Network {
  readonly node: string;
  readonly #hub: MemoryNetworkHub;
  #stopped = false;

  /** Made by {@link MemoryNetworkHub.network}. */
  constructor(hub: MemoryNetworkHub, node: string) {
    this.#hub = hub;
    this.node = node;
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  dial(address: string, path: SocketPath, handler: SocketHandler): Socket {
    return this.#hub.connect(this, address, path, handler);
  }

  listen(
    address: string,
    accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined,
    done: (result: { readonly listener: Listener } | { readonly failure: Error }) => void,
  ): void {
    const listener = this.#hub.bindAddress(this, address, accept);
    this.#hub.timers.soon(() => {
      if (this.#stopped) return;
      if (listener !== undefined) done({ listener });
      else done({ failure: new Error(`cannot listen on ${address}: the address is in use in this hub`) });
    });
  }

  /**
   * Ends the process of this node: none of its handlers is called again. What it had sent still arrives and
   * the other ends see a close; `silently`, as when a machine loses power, they see nothing at all.
   */
  stop(how: { readonly silently?: boolean } = {}): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#hub.stopNetwork(this, how.silently === true);
  }
}

export class MemoryListener implements Listener {
  readonly address: string;
  readonly owner: MemoryNetwork;
  readonly accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined;
  readonly #hub: MemoryNetworkHub;

  constructor(
    hub: MemoryNetworkHub,
    owner: MemoryNetwork,
    address: string,
    accept: MemoryListener['accept'],
  ) {
    this.#hub = hub;
    this.owner = owner;
    this.address = address;
    this.accept = accept;
  }

  close(done: () => void): void {
    this.#hub.unbind(this);
    this.#hub.timers.soon(() => {
      if (!this.owner.stopped) done();
    });
  }
}
