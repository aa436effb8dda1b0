/**
 * The bits with which a store's welcome announces requests that not every store of its protocol understands. Every store
 * since 0.8.0 sets the bits up to `intentWaits`, so only clients of 0.8.0 test those.
 */
export const Capability = {
  /** A merged scan can name all shards of a group by their digest. */
  groupScans: 1,
  /** A merged scan can return a stamp, and a later read can validate the range against it. */
  scanStamps: 2,
  /** A standing poll can stay open after a reply, and its replies name only the shards that have changed. */
  openPolls: 4,
  /** The store serves snapshot reads. */
  pins: 8,
  /** The store accepts the frames of blocked and of sole batches, and a merged scan can ask to be told of a lock. */
  intentWaits: 16,
  /** The store serves mapped scans. Since 0.9.0. */
  mappedScans: 32,
} as const;

/** What the stores of this version announce. */
export const ALL_CAPABILITIES: number = Object.values(Capability).reduce((all, bit) => all | bit, 0);

/** The bits with which a client's hello announces replies that not every client of its protocol understands. */
export const ClientCapability = {
  /** The client accepts the status that marks results as those of one state. */
  oneStateResults: 1,
} as const;
