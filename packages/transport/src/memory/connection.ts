import { assert } from '@flotilla/base';
import type { Credential, Socket, SocketHandler, SocketPath, Timers } from '@flotilla/ports';
import type { LinkPolicy } from './link-policy.ts';

/**
 * A connection of the in-memory network has two ends and two directions. Every event, including open and
 * close, travels as a packet and takes effect on arrival, which preserves order.
 */

/** What a connection needs from `MemoryNetworkHub`. */
interface Hub {
  readonly policy: LinkPolicy;
  readonly timers: Timers;
  readonly systemBufferBytes: number;
  readonly dialTimeoutMs: number;
  readonly credentials: ReadonlyMap<string, Credential>;
  copy(bytes: Uint8Array): Uint8Array;
  answers(node: string): boolean;
  forget(connection: Connection): void;
}

/** One run of a node's process. */
interface Process {
  readonly node: string;
  readonly stopped: boolean;
}

interface BoundListener {
  readonly owner: Process;
  readonly accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined;
}

interface Packet {
  readonly bytes: number;
  readonly arrive: () => void;
  state: 'travelling' | 'held' | 'arrived';
}

/** The ordered packets in flight from one end to the other. */
export class Direction {
  readonly #hub: Hub;
  readonly #from: End;
  readonly #to: End;
  #packets: Packet[] = [];
  #outstandingBytes = 0;
  /** The receiver disappeared without a reset, so unacknowledged bytes accumulate. */
  vanished = false;

  constructor(hub: Hub, from: End, to: End) {
    this.#hub = hub;
    this.#from = from;
    this.#to = to;
  }

  get outstandingBytes(): number {
    return this.#outstandingBytes;
  }

  get isEmpty(): boolean {
    return this.#packets.length === 0;
  }

  /** Queues a packet. Returns false if the policy broke the connection. */
  push(bytes: number, arrive: () => void): boolean {
    const packet: Packet = { bytes, arrive, state: 'held' };
    const blocked = this.#packets.some((earlier) => earlier.state === 'held');
    this.#packets.push(packet);
    this.#outstandingBytes += bytes;
    return blocked || this.#send(packet);
  }

  /** Routes held packets again, in order, until the policy holds one. */
  release(): boolean {
    for (const packet of [...this.#packets]) {
      if (packet.state !== 'held') continue;
      if (!this.#send(packet)) return false;
      // `#send` may have changed it, which the compiler cannot know.
      if ((packet.state as Packet['state']) === 'held') return true;
    }
    return true;
  }

  /** Drops what has not arrived. */
  clear(): void {
    for (const packet of this.#packets) this.#outstandingBytes -= packet.bytes;
    this.#packets = [];
  }

  clearHeld(): void {
    this.#packets = this.#packets.filter((packet) => packet.state !== 'held');
  }

  #send(packet: Packet): boolean {
    const delay = this.#hub.policy.route(this.#from.node, this.#to.node, packet.bytes);
    if (delay === undefined) return false;
    if (delay === Number.POSITIVE_INFINITY) return true;
    packet.state = 'travelling';
    this.#hub.timers.set(delay, () => {
      packet.state = 'arrived';
      this.#deliver();
    });
    return true;
  }

  /** Delivers in order: a packet with a shorter delay waits for earlier ones. */
  #deliver(): void {
    while (this.#packets[0]?.state === 'arrived') {
      const packet = this.#packets.shift() as Packet;
      if (!this.vanished) this.#outstandingBytes -= packet.bytes;
      packet.arrive();
    }
  }
}

export class End implements Socket {
  readonly node: string;
  readonly remoteAddress: string;
  credential: Credential | undefined;
  network: Process | undefined;
  handler: SocketHandler | undefined;
  state: 'opening' | 'open' | 'closed' = 'opening';
  readonly #connection: Connection;

  constructor(connection: Connection, node: string, remoteAddress: string) {
    this.#connection = connection;
    this.node = node;
    this.remoteAddress = remoteAddress;
  }

  get bufferedBytes(): number {
    return this.#connection.bufferedBytes(this);
  }

  /** Does nothing, because the in-memory network does not throttle reads. */
  vouch(): void {}

  send(bytes: Uint8Array): void {
    if (this.state === 'closed') return;
    assert(this.state === 'open', 'a socket may send only after onOpen');
    this.#connection.send(this, bytes);
  }

  close(reason: string): void {
    this.#connection.close(this, reason, false);
  }

  terminate(): void {
    this.#connection.close(this, 'terminated', true);
  }

  open(): void {
    if (this.state !== 'opening') return;
    this.state = 'open';
    this.handler?.onOpen();
  }

  receive(copy: Uint8Array): void {
    if (this.state === 'open') this.handler?.onMessage(copy);
  }

  /** Handles a remote close. Calls the handler at most once, and never after the process has stopped. */
  end(reason: string): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.#report(reason);
  }

  /** Closes locally and notifies the handler in a later turn. */
  endSoon(hub: Hub, reason: string): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    hub.timers.soon(() => this.#report(reason));
  }

  /** Closes without notifying the handler, because the process has stopped. */
  die(): void {
    this.state = 'closed';
    this.handler = undefined;
  }

  #report(reason: string): void {
    const handler = this.handler;
    this.handler = undefined;
    handler?.onClose(reason);
  }
}

const RESET = 'the connection was reset';

export class Connection {
  readonly dialler: End;
  readonly acceptor: End;
  listener: BoundListener | undefined;
  readonly #hub: Hub;
  readonly #toAcceptor: Direction;
  readonly #toDialler: Direction;
  #cancelTimeout: () => void = () => {};
  /** The connection was cut. An end that was not notified detects this on its next send. */
  #broken = false;

  constructor(hub: Hub, from: Process, address: string, toNode: string, handler: SocketHandler) {
    this.#hub = hub;
    this.dialler = new End(this, from.node, address);
    this.dialler.network = from;
    this.dialler.handler = handler;
    this.acceptor = new End(this, toNode, from.node);
    this.acceptor.credential = hub.credentials.get(from.node);
    this.#toAcceptor = new Direction(hub, this.dialler, this.acceptor);
    this.#toDialler = new Direction(hub, this.acceptor, this.dialler);
  }

  dial(findListener: () => BoundListener | undefined, path: SocketPath): void {
    this.#push(this.dialler, 0, () => this.#arrived(findListener(), path));
    const timeout = this.#hub.timers.set(this.#hub.dialTimeoutMs, () => {
      if (this.dialler.state === 'opening') this.close(this.dialler, 'connection timed out', true);
    });
    // A pending timer would keep the connection from being garbage-collected.
    this.#cancelTimeout = () => this.#hub.timers.clear(timeout);
  }

  #arrived(listener: BoundListener | undefined, path: SocketPath): void {
    if (listener === undefined || listener.owner.stopped) {
      this.acceptor.die();
      if (this.#hub.answers(this.acceptor.node))
        this.#push(this.acceptor, 0, () => this.#lost(this.dialler, 'connection refused'));
      return;
    }
    this.listener = listener;
    this.acceptor.network = listener.owner;
    this.acceptor.state = 'open';
    // Before `accept`, which may send already.
    this.#push(this.acceptor, 0, () => {
      this.#cancelTimeout();
      this.dialler.open();
    });
    const handler = listener.accept(this.acceptor, path);
    if (handler === undefined) {
      this.acceptor.close('refused');
      return;
    }
    this.acceptor.handler = handler;
    handler.onOpen();
  }

  send(from: End, bytes: Uint8Array): void {
    const to = this.#other(from);
    this.#push(from, bytes.length, () => {
      if (to.state === 'closed') return this.#resetSender(from, to);
      const copy = this.#hub.copy(bytes);
      this.#hub.policy.damage?.(from.node, to.node, copy);
      to.receive(copy);
    });
  }

  close(end: End, reason: string, atOnce: boolean): void {
    if (end.state === 'closed') return;
    const other = this.#other(end);
    end.endSoon(this.#hub, reason);
    if (end === this.dialler) this.#cancelTimeout();
    if (atOnce) this.#out(end).clear();
    this.#push(end, 0, () => this.#lost(other, atOnce ? RESET : reason));
  }

  bufferedBytes(end: End): number {
    return Math.max(0, this.#out(end).outstandingBytes - this.#hub.systemBufferBytes);
  }

  joins(left: string, right: string): boolean {
    const { dialler, acceptor } = this;
    return (
      (dialler.node === left && acceptor.node === right) || (dialler.node === right && acceptor.node === left)
    );
  }

  release(): void {
    if (!this.#toAcceptor.release() || !this.#toDialler.release()) this.cut(() => true);
  }

  /** Breaks the connection. An end that is not notified detects this on its next send. */
  cut(isNotified: (end: End) => boolean): void {
    this.#toAcceptor.clear();
    this.#toDialler.clear();
    for (const end of [this.dialler, this.acceptor]) {
      if (isNotified(end)) end.endSoon(this.#hub, RESET);
    }
    this.#broken = true;
    this.#unregisterIfDone();
  }

  stopEnds(network: Process, silently: boolean): void {
    for (const end of [this.dialler, this.acceptor]) {
      if (end.network !== network) continue;
      const alreadyClosed = end.state === 'closed';
      end.die();
      if (silently) {
        this.#out(end).clearHeld();
        this.#out(this.#other(end)).vanished = true;
      } else if (!alreadyClosed) {
        this.#push(end, 0, () => this.#lost(this.#other(end), 'the other end went away'));
      }
    }
    this.#unregisterIfDone();
  }

  #other(end: End): End {
    return end === this.dialler ? this.acceptor : this.dialler;
  }

  #out(end: End): Direction {
    return end === this.dialler ? this.#toAcceptor : this.#toDialler;
  }

  #push(from: End, bytes: number, arrive: () => void): void {
    if (this.#broken) {
      // The other end has discarded the connection and responds with a reset.
      from.endSoon(this.#hub, RESET);
      this.#unregisterIfDone();
      return;
    }
    const pushed = this.#out(from).push(bytes, () => {
      arrive();
      this.#unregisterIfDone();
    });
    if (!pushed) this.cut(() => true);
  }

  /** Resets the sender's end of a connection. Data sent to a closed end causes a reset, unless that machine is down. */
  #resetSender(from: End, to: End): void {
    if (from.state === 'closed' || !this.#hub.answers(to.node)) return;
    this.#push(to, 0, () => this.#lost(from, RESET));
  }

  #lost(end: End, reason: string): void {
    if (end === this.dialler) this.#cancelTimeout();
    end.end(reason);
  }

  /** Unregisters from the hub once both ends are closed and nothing is in flight. */
  #unregisterIfDone(): void {
    if (this.dialler.state !== 'closed' || this.acceptor.state === 'open') return;
    // An acceptor that is still opening has not seen the dial, and never will once nothing is in flight.
    if (this.#broken || (this.#toAcceptor.isEmpty && this.#toDialler.isEmpty)) this.#hub.forget(this);
  }
}
