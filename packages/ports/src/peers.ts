import type { StoreId } from '@flotilla/base';

/**
 * The host's view of other stores: frames addressed by store ID. The peer mesh behind this port manages one
 * socket per store pair and lane, the address book, handshakes and bounded queues.
 */

export const Lane = { consensus: 0, bulk: 1 } as const;
export type Lane = (typeof Lane)[keyof typeof Lane];

/** The identity that a peer presented in its handshake. */
export interface PeerIdentity {
  readonly storeId: StoreId;
  /** Generated whenever a data directory is initialized. */
  readonly incarnation: string;
  readonly address: string;
  /** Entry formats that it can apply, lowest and highest. */
  readonly formats: readonly [number, number];
}

export interface PeerHandler {
  /** Called when the consensus lane works in both directions. */
  onUp(peer: PeerIdentity): void;
  /** Called when the consensus lane is down; frames in flight may be lost. */
  onDown(storeId: StoreId): void;
  /**
   * Called when the bulk lane went down, possibly alone, so that its streams lost frames. It may already have
   * reconnected.
   */
  onBulkDown(storeId: StoreId): void;
  onFrame(storeId: StoreId, lane: Lane, kind: number, body: Uint8Array): void;
}

/** A handshake showed that one of the two stores runs on a rolled-back or cloned data directory. */
export interface LineageConflict {
  /** Whose directory contradicts the other's record; `peer` if both do. */
  readonly outdated: 'self' | 'peer';
  /** The address that the peer advertised in that handshake. */
  readonly address: string;
  readonly evidence: string;
}

/** The state of the connections to one peer. Times are in ms. */
export interface PeerStatus {
  readonly storeId: StoreId;
  readonly address: string | undefined;
  readonly wanted: boolean;
  readonly consensusUp: boolean;
  readonly bulkUp: boolean;
  readonly rttMs: number | undefined;
  /** Time since the last frame on the consensus lane, or since the peer became known. */
  readonly silentMs: number;
  /** Time since the last ping reply, which proves both directions; undefined while the lane is down. */
  readonly unansweredMs: number | undefined;
  /** The part of the peer's clock offset that network delay cannot explain. */
  readonly clockOffsetMs: number | undefined;
  readonly queuedBytes: number;
  /** The last connection error of the consensus lane; empty while it is up. */
  readonly trouble: string;
  /** Set from a refused handshake until the next link. */
  readonly lineageConflict?: LineageConflict | undefined;
}

/** Queued `urgent` frames overtake `normal` ones on the same lane. Order within a class is preserved. */
export type Urgency = 'urgent' | 'normal';

export interface PeerLinks {
  /** Sets the handler. Called once, before any frame arrives. */
  bind(handler: PeerHandler): void;
  /**
   * Queues one frame. Returns false and drops it if the lane is down or its queue is full; the sender decides
   * whether to retry. The caller may reuse `body` after the call.
   */
  send(storeId: StoreId, lane: Lane, kind: number, body: Uint8Array, urgency: Urgency): boolean;
  isUp(storeId: StoreId): boolean;
  /**
   * When a frame, or part of one, last arrived on the consensus lane; undefined while it is down. Without this
   * method and `ping`, only the election timeout detects a silent leader.
   */
  receivedAtMs?(storeId: StoreId): number | undefined;
  /** A counter that grows while a frame on the bulk lane is arriving in parts. It restarts with the connection. */
  partialBulkBytes?(storeId: StoreId): number;
  /** Makes a live peer send a frame on the consensus lane. */
  ping?(storeId: StoreId): void;
  /** The cluster ID that a peer reports: empty if it is uninitialized, undefined if it is not connected. */
  clusterOf(storeId: StoreId): string | undefined;
  /** For an uninitialized store: whether its seeds belong to a cluster, fail their handshake, or it is too early to tell. */
  expectsCluster(): boolean;
  /** Bytes queued for the lane, in the peer mesh and in the socket. */
  queuedBytes(storeId: StoreId, lane: Lane): number;
  /**
   * Maintains lanes to these stores, and still accepts incoming ones. If the list is `all` of the cluster,
   * other stores are remembered only while connected.
   */
  want(storeIds: readonly StoreId[], all?: boolean): void;
  /** Records an address from a config. The higher version wins. */
  learn(storeId: StoreId, address: string, version: number): void;
  /** Last known address, for hints to clients. */
  addressOf(storeId: StoreId): string | undefined;
  /** Every store in the address book but this one. */
  knownStores(): readonly StoreId[];
  /** The peer's wall clock offset in ms, measured by pings; undefined before the first. */
  clockOffsetMs(storeId: StoreId): number | undefined;
  /** The largest possible error of that offset, in either direction. Without this method, offsets count as exact. */
  clockErrorMs?(storeId: StoreId): number | undefined;
  /** Every store that is known, wanted or connected, by id. */
  peers(): readonly PeerStatus[];
}
