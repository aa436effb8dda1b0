export const limits = {
  /** The cluster's limits. They are checked early, so that a command cannot fail those combined with it. */
  keyBytes: 1024,
  valueBytes: 1_048_576,
  transactionKeys: 10_000,
  /** How far the cluster's clock may be from the gateway's for an expiry time to count as exact. */
  expiryAlignmentMs: 1000,
  /** What combined commands may write. A cluster accepts more only from format 3 on. */
  transactionWrites: 1000,
  /** An inline command or a length header. */
  lineBytes: 65_536,
  arguments: 65_536,
  /** One request, or all that MULTI has queued. */
  requestBytes: 16_777_216,
  /** The values that one command or transaction holds, and its reply. */
  resultBytes: 67_108_864,
  /** A batch ends once it has this many commands or keys. */
  batchKeys: 128,
  readAheadBytes: 1_048_576,
  /** Requests and replies of all connections. */
  bufferBytes: 268_435_456,
  /** The values of all running commands. Each takes several times its size until the command ends. */
  runningBytes: 134_217_728,
  connections: 10_000,
  credentials: 256,
  /** Clients that connect to the cluster at the same time. */
  connecting: 16,
  cursors: 65_536,
  scanCount: 1000,
  prefixBytes: 256,
  databases: 16,
  scriptBytes: 262_144,
  /** The scripts of one credential. */
  scriptCacheBytes: 1_048_576,
  /** The reply and the writes of a script together, and each reply that it receives. */
  scriptResultBytes: 16_777_216,
  scriptReplyDepth: 100,
  scriptMs: 2000,
  scriptWorkers: 4,
  /** Once scripts have taken this long, the operations after them are left to later commits. */
  scriptCommitMs: 100,
} as const;

/** Counted for each argument or reply element in addition to its contents. */
export const ELEMENT_BYTES = 32;
