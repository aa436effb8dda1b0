import type { StoreId } from '@flotilla/base';
import type { Credential } from './credential.ts';

/**
 * Message-oriented sockets that deliver complete messages in order until they close. The layers above
 * (frames, handshake, address book, queues) use only this port, so they run unchanged in the simulator.
 */

/** The endpoints for peers, clients and the console's receive-only feed. */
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
   * Reports that the socket has closed, as its last event. Called once, even if the socket never opened or this end
   * closed it, and never from inside `dial`, `send`, `close` or `terminate`. If the remote end rejected the
   * connection before it opened, `refusal` is a stable code such as `unauthenticated`.
   */
  onClose(reason: string, refusal?: string | undefined): void;
}

/**
 * How far the remote end is trusted: a `guest` has presented the cluster ID, a `customer` sends valid
 * requests, and a `member` is a store.
 */
export type TrustLevel = 'guest' | 'customer' | 'member';

export interface Socket {
  /**
   * Sends one message. The bytes must not change afterwards. Allowed after `onOpen` or inside `accept`;
   * ignored after a close.
   */
  send(bytes: Uint8Array): void;
  /**
   * Sends a copy of one message without waiting for further ones, so the caller may reuse the bytes. If it returns false,
   * it has sent nothing, and the caller must use `send`.
   */
  trySendNow?(bytes: Uint8Array): boolean;
  /** Sends buffered messages now. Only for networks that coalesce the messages of one callback. */
  flush?(): void;
  /** Closes gracefully; messages already sent may still arrive. */
  close(reason: string): void;
  /** Closes immediately and drops unsent messages. */
  terminate(): void;
  /**
   * Sets the trust level. A network may rate-limit unauthenticated connections strictly, and `guest`
   * connections less so. Each valid request renews `customer`, which otherwise reverts to `guest`.
   */
  vouch(trustLevel: TrustLevel): void;
  /** Bytes sent but not yet accepted by the operating system. */
  readonly bufferedBytes: number;
  /** Bytes received, including partial messages. Only for networks that receive messages in chunks. */
  readonly receivedBytes?: number;
  /** Whether this end has paused in a large message, until it has memory for the rest. */
  readonly awaitsTurn?: boolean;
  /** `host:port` of the remote end, for diagnostics. */
  readonly remoteAddress: string;
  /** What has kept a dial from connecting so far, if that is known. For the message of a timeout. */
  readonly dialProblem?: string | undefined;
  /** Whether the remote end accepted the connection of a dial, even if the socket then did not open. */
  readonly wasAccepted?: boolean;
  /** The authenticated store ID of the remote end; undefined if the network does not authenticate. */
  readonly provenStoreId?: StoreId | undefined;
  /** What an accepted client proves now; undefined if the network does not authenticate. A reload or an expiry changes it. */
  readonly credential?: Credential | undefined;
}

export interface Listener {
  /** The address to dial, with the actual bound port. */
  readonly address: string;
  /** Stops accepting and closes every accepted socket; then calls back. */
  close(done: () => void): void;
}

export interface Network {
  /** Dials `host:port`, resolving the name on each call. Reports success or failure to the handler. */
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
