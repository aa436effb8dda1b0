import { assert } from '@flotilla/base';

/**
 * Fixed limits of the wire and entry formats. Apply depends on them, so changing one requires a new format
 * number.
 */
export const limits = {
  keyBytes: 1024,
  valueBytes: 1_048_576,
  /** Total size of a batch, which is also the maximum entry size. */
  batchBytes: 4_194_304,
  batchCommands: 4096,
  scanPageRecords: 1000,
  scanPageBytes: 1_048_576,
  /** Entries of one mapped scan: a page of 500, and one that shows whether more follow. */
  mappedScanEntries: 501,
  /** Stored records that one read of a count examines. */
  countRecords: 4096,
  /** Shards that one merged scan may name. */
  mergedScanShards: 128,
  rangeDeleteKeys: 1000,
  /** Keys in a store's in-flight range deletes, plus one per command: under 100 ms of work per replica. */
  rangeDeleteKeysInFlight: 16_000,
  /** Stored bytes after which a range delete or an expiry stops early. */
  removedBytes: 4_194_304,
  /** Stored bytes that one entry may read and write. Commands beyond the limit must be retried. */
  entryWorkBytes: 16_777_216,
  /** Records and session rows that one time entry may remove, over all its shards. */
  timeEntryItems: 1000,
  inFlightRequests: 4096,
  peerFrameBytes: 8_388_608,
  clientFrameBytes: 5_242_880,
  /** Maximum payload that a store echoes for a client's ping. */
  pingBytes: 65_536,
  connections: 4096,
  replicasPerGroup: 7,
  shardCountMax: 4096,
  groupsMax: 4096,
  storesMax: 1024,
  addressBytes: 256,
  snapshotChunkBytes: 262_144,
  /**
   * Item bytes per page or delta of a move (256 KiB with overhead), unless one item or revision is larger.
   */
  importPieceBytes: 258_048,
  /** Maximum page or delta. The largest item is a session row full of range delete results. */
  importBytes: 6_291_456,
  /** A source freezes once at most this many bytes of changes remain; the response carries them. */
  freezeBytes: 262_144,
  /** Entries of a change index that one `TrimExport` drops, and the rest of their last revision. */
  trimEntries: 4096,
  /** The most that one split entry may be asked to copy. */
  splitStepBytes: 262_144,
  movesPerStoreMax: 64,
  /** The shortest time after which self-repair may replace a store's replicas. */
  replaceAfterMsMin: 1_000,
  /** How long a run of `scale` keeps other runs waiting after its last request. */
  scaleLeaseMs: 10_000,
  /** The name of a system item: a type byte and an ID. */
  systemNameBytes: 1101,
} as const;

/** Sessions and time: constants of the entry format, not settings. Times in ms. */
export const sessionLimits = {
  /** Session lifetime. */
  life: 1_800_000,
  /** How long a client opens new sequence numbers under one session. */
  use: 900_000,
  /** How much longer it may retry old ones. */
  retry: 300_000,
  skewMax: 10_000,
  rowsPerShard: 65_536,
  /** From this share of `rowsPerShard` on, a user whose rows were evicted recently gets no new row. */
  reservedFrom: 7 / 8,
  /** Rows that one entry may evict. */
  evictedRows: 1000,
  /** Maximum span of pending sequence numbers, from the floor. */
  window: 4096,
} as const;

/** Transactions: constants of the entry format. Times in ms. */
export const transactionLimits = {
  /** How far `alignTo` can move an expiry, in ms. A wrong clock therefore cannot remove a record much too early. */
  expiryAlignment: 1_000,
  writes: 10_000,
  writesInFormat2: 1000,
  /** Increments whose results are returned. A session row stores 8 bytes for each. */
  results: 100,
  checks: 10_000,
  /** Encoded checks and writes. */
  bytes: 2_097_152,
  /** The body of one command, including its head and the list of participants. */
  commandBytes: 2_162_688,
  /** Stored records, and their bytes, that one command may examine. */
  examinedRecords: 10_000,
  examinedBytes: 16_777_216,
  intentsPerShard: 1024,
  intentBytesPerShard: 16_777_216,
  decisionsPerShard: 4096,
  /** How long a leader waits for the client before it settles an intent. */
  patienceMin: 1000,
  patienceMax: 4000,
  /** The same for a client on a slow network. Apply does not depend on it. */
  slowPatienceMax: 10_000,
} as const;

/** Restores: constants of entry format 2. */
export const restoreLimits = {
  backupIdBytes: 128,
  /** The body of one command, which may hold the largest intent. */
  commandBytes: 2_163_712,
  /** Leaves room for 2^50 changes to a shard. */
  revisionFloorMax: 7_881_299_347_898_368,
} as const;

assert(
  sessionLimits.life > sessionLimits.use + sessionLimits.retry + 2 * sessionLimits.skewMax,
  'a live write must never expire',
);
assert(limits.batchBytes + 64 * 1024 < limits.clientFrameBytes, 'a full batch must fit a client frame');
assert(limits.importBytes + 4096 < limits.peerFrameBytes, 'a page of a move must fit a peer frame');
assert(limits.clientFrameBytes < limits.peerFrameBytes, 'an entry must fit a peer frame');
assert(limits.valueBytes + limits.keyBytes + 1024 < limits.batchBytes, 'the largest record must fit a batch');
