export const limits = {
  /** The cluster's limits. They are checked early, so that a command cannot fail those combined with it. */
  keyBytes: 1024,
  valueBytes: 1_048_576,
  transactionKeys: 10_000,
  /** How far the cluster's clock may be from the gateway's for an expiry time to count as exact. */
  expiryAlignmentMs: 1000,
  /** What combined commands may write. */
  transactionWrites: 1000,
  /** An inline command or a length header. */
  lineBytes: 65_536,
  arguments: 65_536,
  /** One request, or all that MULTI has queued. */
  requestBytes: 16_777_216,
  /** A request of DEL or UNLINK, which has no limit of its own on arguments. Libraries clear a cache with one. */
  deleteRequestBytes: 134_217_728,
  /** One step of a deletion that is too large for a transaction. */
  deleteStepKeys: 2048,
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
  /** Tokens whose clients connect or wait to. */
  pendingLogins: 1024,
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
  /** The levels of objects and arrays in a JSON request. */
  jsonDepth: 1000,
  /** Its fields, and its strings, objects and arrays in arrays. The checks and writes of a transaction need under 100,000. */
  jsonElements: 200_000,
  /** Sockets beyond the connection limit that are accepted only to report it. */
  spareSockets: 64,
} as const;

/** Counted for each argument or reply element in addition to its contents. */
export const ELEMENT_BYTES = 32;

export const httpLimits = {
  /** Enough for the largest transaction in hexadecimal. */
  bodyBytes: 8_388_608,
  /** Longer bodies are parsed in a worker thread. */
  inlineBodyBytes: 65_536,
  /** The bodies of all running requests. Each takes several times its size until the request ends. */
  runningBytes: 67_108_864,
  /** The time in which a request must arrive, and in which a client must accept a reply or a line of a stream. */
  transferMs: 60_000,
  /** Longer than the 60 s after which common load balancers close an idle connection themselves. */
  idleMs: 75_000,
  /** How long a connection that is about to be closed is still read, because its client may be sending. */
  lingerMs: 2000,
  /** Requests that wait for the reply to an earlier one on their connection. */
  pipelined: 32,
  manyKeys: 128,
  manyBytes: 8_388_608,
  pageRecords: 1000,
  pageBytes: 1_048_576,
  /** Requests for a range or for several keys that run at the same time. Each can buffer many records. */
  bulkRequests: 32,
  bulkRequestsPerToken: 8,
  /** Watches and waiting lock requests. */
  streamsPerToken: 1000,
  /** A line of a watch ends with the event that reaches this size. */
  lineBytes: 65_536,
  /** The watches of an event share the JSON of a longer value, and send it in pieces of this size. */
  pieceBytes: 16_384,
  heartbeatMs: 10_000,
  /** Watches that keep their fetched events while their readers accept nothing. */
  stalledWatches: 64,
  /** A watch fetches this much at a time, and holds at most about twice as much. */
  watchBufferBytes: 524_288,
  /** A watch ends if one of its shards has not responded for this long. An idle shard responds every 10 s. */
  unconfirmedMs: 30_000,
  /** Keeps the drift between the clocks of caller and gateway small against the margin of a lease. */
  lockWaitMs: 300_000,
} as const;
