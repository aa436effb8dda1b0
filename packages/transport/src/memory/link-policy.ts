export interface LinkPolicy {
  /**
   * Returns the delay between two nodes in milliseconds. `Infinity` holds the message, and all later ones in
   * that direction, until `MemoryNetworkHub.release`; undefined breaks the connection. Called once per
   * message, with 0 bytes for open and close events.
   */
  route(from: string, to: string, bytes: number): number | undefined;
  /** May corrupt the receiver's copy of a message. */
  damage?(from: string, to: string, copy: Uint8Array): void;
}
