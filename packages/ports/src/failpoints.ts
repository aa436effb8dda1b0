/**
 * Failpoints force valid code paths that are too rare for tests to reach otherwise. Production never triggers
 * them; the simulator triggers them at random.
 *
 * A failpoint may change timing or batch sizes, or force a retry, but must never weaken a guarantee. State
 * machines and the consensus core have none, because they are functions of their input.
 */
export const failpointDescriptions = {
  // Host: writing and applying
  'log-commit-of-one': 'a log commit includes the writes of only one replica',
  'log-commit-later': 'a log commit waits for more work even under light load',
  'log-page-of-one': 'a log read returns one entry at a time',
  'log-compacted-early': 'a small log is compacted up to the durable applied index',
  'commit-index-written': 'a change of the commit index alone triggers a write',
  'apply-in-parts': 'a batch of committed entries is applied in several slices',
  'apply-later': 'committed entries are not applied in this pass',
  'state-commit-at-once': 'the state transaction ends right after a slice was applied',
  'apply-one-group': 'a pass applies entries of only one group',
  'propose-one': 'only one queued proposal is appended',
  'proposal-refused': 'a leader rejects a proposal as if it were at capacity',
  // Host: event loop
  'turn-of-one-pass': 'a turn runs only one pass',
  'turn-once-more': 'an unnecessary turn is scheduled',
  'inbox-full': 'a frame finds the inbox full',
  'inbox-of-one': 'a turn processes only one incoming frame',
  'tick-missed': 'a replica misses a tick',
  'tick-twice': 'a replica is ticked twice',
  // Host: leaders
  'failover-without-rank': 'a voter campaigns without waiting for higher-ranked voters',
  'failover-later': 'a voter waits one more promise period before it campaigns',
  'refusal-unheard': 'the promise reported by a voter is ignored',
  'campaign-after-promise': 'a follower schedules a campaign for the end of its promise',
  'peer-suspected': 'the failure detector suspects a live store',
  'vote-request-unheard': 'a vote request is dropped',
  'timeout-now-unheard': 'the target of a leadership transfer misses TimeoutNow',
  'hold-back-longer': 'a starting store withholds its votes twice as long',
  'promise-not-echoed': 'a follower responds to a heartbeat without confirming its promise',
  'commit-not-told': 'a heartbeat omits the commit index',
  'quiesce-early': 'a leader tries to quiesce its group despite recent activity',
  'append-to-majority': 'entries are not sent to a follower that the quorum does not need',
  'link-backed-up': 'a leader waits for a link that is not congested',
  'notice-held-back': 'an empty append is deferred to the next heartbeat',
  'notice-unasked': 'an empty append is sent immediately after the previous one',
  'raft-frame-of-one': 'a Raft message is sent in its own frame',
  'beat-frame-of-one': "a group's heartbeat is sent in its own frame",
  // Host: reads
  'lease-distrusted': 'a leader uses ReadIndex although its lease is valid',
  'read-slice-of-one': 'a turn serves only one batch of reads',
  'reads-next-turn': 'a turn serves no reads',
  'read-asked-again': 'a ReadIndex request is retried before it times out',
  // Host: snapshots
  'snapshot-no-view': 'too many views of the state are open to stream a snapshot',
  'snapshot-window-of-one': 'only one snapshot chunk is in flight at a time',
  'snapshot-chunk-of-one': 'a chunk of a snapshot holds one item',
  'snapshot-given-up': 'a snapshot stream is aborted',
  'snapshot-offer-refused': 'a store rejects a snapshot offer as if it were at capacity',
  'snapshot-chunk-refused': 'a receiver rejects a snapshot chunk',
  // Store: configs and requests
  'config-push-skipped': 'a new config is not pushed to a store',
  'config-push-whole': 'a store is sent a full config instead of a delta',
  'config-asked-again': 'a store polls for the latest config early',
  'client-config-skipped': 'a new config is not pushed to a client',
  'client-config-whole': 'a client is sent a full config instead of a delta',
  'client-turned-away': 'a store rejects a new client',
  'client-cut': 'a client is disconnected as a slow reader',
  'session-withheld': 'a store issues no session',
  'reply-at-once': 'a reply is sent before the turn ends',
  'read-page-cut': 'a reply omits the last reads of its batch',
  'reads-queued': 'a batch of reads waits for its share of the time',
  'scan-paused': 'a scan of several shards continues in a later step',
  'writes-divided': 'a batch of writes waits, and each command becomes an entry',
  'question-unsent': 'a request to another store cannot be sent',
  'answer-lost': 'a response to another store is lost',
  'upkeep-early': 'the expiry check runs early',
  'sessions-evicted-early': 'a leader evicts session rows from a shard that has few',
  'stamp-of-before': 'an entry reuses the previous timestamp',
  'leaders-spread-early': 'the leader balance check runs early',
  // Store: moves
  'copy-line-of-one': 'only one chunk of a shard copy is in flight at a time',
  'copy-from-last': 'a shard is copied from the least preferred replica',
  'desk-busy': 'a source is too busy to serve a copy request',
  'step-refused': 'a group has too many pending move steps',
  'move-run-begun-anew': 'a driver discards its in-memory state of a move',
  'catch-up-first': 'a copy fetches changes before its next page although few are pending',
  'trim-at-once': 'a source may trim each change as soon as it is copied',
  'last-changes-asked-for': 'the changes returned with the freeze are ignored',
  'proof-wanted': 'a driver needlessly verifies that its group can commit',
  // Client
  'leader-forgotten': 'a client forgets the known leader',
  'other-replica': 'a client reads from a different replica',
  'batch-of-one': 'a batch holds one operation',
  'window-of-one': 'a client keeps only one batch in flight',
  'reply-lost': 'the reply to a batch is lost',
  'config-missed': 'a client misses a config',
  'session-renewed-early': 'a client fetches another session before it needs one',
  'link-given-up': 'a client closes a healthy connection',
  'dial-without-pause': 'a client redials without backoff',
  // Transport
  'frame-waits': 'a frame waits in the queue of its link',
  'frame-dropped': 'a frame finds the queue of its link full',
  'frame-packed': 'a small frame is compressed',
  'peer-dialled-at-once': 'a store redials a peer without backoff',
  'link-closed': 'a healthy peer link is closed',
  'link-probed': 'a peer link is probed for liveness',
  'book-told-whole': 'a ping resends the full address book',
  'seeds-asked': 'a store queries its seeds although it knows every peer',
  // Storage
  'sync-of-one': 'a sync makes one commit durable and leaves the others to the next',
  'release-of-one': 'a released range is deleted one key at a time',
} as const;

export type Failpoint = keyof typeof failpointDescriptions;

export interface Failpoints {
  /** Whether the failpoint triggers on this call. */
  take(point: Failpoint): boolean;
}

/** Failpoints that never trigger. The default, and the only implementation used in production. */
export const noFailpoints: Failpoints = Object.freeze({ take: () => false });
