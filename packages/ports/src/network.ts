import type { StoreId } from '@flotilla/base';

/**
 * Message-oriented sockets: whole messages of bytes, in order, or a close. Everything above (frames,
 * handshake, address book, queues) is pure code over this port and runs the same in the simulator.
 */

/** Between stores; of clients; of the console's page, which only listens. */
export type SocketPath = '/peer' | '/client' | '/console/live';

export interface SocketHandler {
  /** The socket can send now. Called once, for an accepted socket right after `accept` has returned. */
  onOpen(): void;
  /**
   * One message; the bytes belong to the receiver and are not reused by the network. None comes after this
   * end has called `close` or `terminate`.
   */
  onMessage(bytes: Uint8Array): void;
  /**
   * Called once, also when the socket never opened or this end closed it; nothing follows. Never called from
   * inside `dial`, `send`, `close` or `terminate`. `refusal` is a stable code such as `unauthenticated`, if the
   * other end turned this one away before it opened.
   */
  onClose(reason: string, refusal?: string | undefined): void;
}

/**
 * What the other end has shown: that it knows the cluster, that it asks for what can be answered, that it is a store.
 */
export type Standing = 'guest' | 'customer' | 'member';

export interface Socket {
  /**
   * Hands one message to the network. The bytes must not change afterwards. Only after `onOpen` (whoever
   * accepts may send inside `accept`); ignored after a close.
   */
  send(bytes: Uint8Array): void;
  /** Only where a network gathers the messages of one callback until its end: those so far leave now. */
  flush?(): void;
  /** Closes in order; what was sent before may still arrive. */
  close(reason: string): void;
  /** Closes at once and drops what was not sent. */
  terminate(): void;
  /**
   * A network may read strangers slowly, and guests not as fast as they can send, so that neither cost the others much.
   * Of a customer this is said again with each request: one that makes no sense any more is a guest after a while.
   */
  vouch(standing: Standing): void;
  /** Bytes handed over and not yet taken by the operating system. */
  readonly bufferedBytes: number;
  /** Only where messages arrive in pieces: grows with each piece, before its message is whole. */
  readonly receivedBytes?: number;
  /** `host:port` of the other end, for messages to people. */
  readonly remoteAddress: string;
  /** The store that the other end has proved to be; undefined where the network proves nothing. */
  readonly provenStoreId?: StoreId | undefined;
}

export interface Listener {
  /** The address that others can dial, with the port that was really bound. */
  readonly address: string;
  /** Stops accepting and closes every accepted socket; then calls back. */
  close(done: () => void): void;
}

export interface Network {
  /** Dials `host:port`; names are resolved at each call. The handler hears of success and of failure. */
  dial(address: string, path: SocketPath, handler: SocketHandler): Socket;
  /**
   * Accepts sockets at `address`. `accept` returns the handler of a new socket, which is open at once, or
   * undefined to refuse it.
   */
  listen(
    address: string,
    accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined,
    done: (result: { readonly listener: Listener } | { readonly failure: Error }) => void,
  ): void;
}
