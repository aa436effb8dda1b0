import { assert } from '@flotilla/base';

/** Soft values of the host: safe to change at any start. Times in ms. */
export interface HostTuning {
  /** One tick of every awake group, and one heartbeat frame per pair of stores. */
  readonly heartbeatMs: number;
  /** Silence after which a follower campaigns: a random time in [electionMs, 2 × electionMs). */
  readonly electionMs: number;
  /** A group in which nothing happened for so long does without heartbeats until something does. */
  readonly quiesceMs: number;
  /** Least time between two appends without entries to one follower of a group. */
  readonly noticeMs: number;
  /** How long a follower that heard its leader refuses everybody else. */
  readonly promiseMs: number;
  /** How old the newest answered round may be for a read without a round of its own. */
  readonly leaseMs: number;
  /** False where a machine's monotonic clock may stand still: each read then confirms leadership. */
  readonly leaseEnabled: boolean;
  /** A pause of the loop beyond this ends every lease until a later round is answered; one a tick shorter may, too. */
  readonly stallMs: number;
  /** A step of the wall clock against the monotonic one beyond this does the same. */
  readonly clockStepMs: number;
  /** After a lost connection voters pre-campaign one after the other, this far apart. */
  readonly failoverRankMs: number;
  readonly failoverJitterMs: number;
  /** How long after a commit of at least so many bytes of entries work that has waited for it waits for more. */
  readonly gatherMs: number;
  readonly gatherBytesMin: number;
  /** Work of so many bytes does not begin to wait. */
  readonly gatherBytesMax: number;
  /** A log commit that takes longer hands leadership away … */
  readonly commitSlowMs: number;
  /** … and one that takes longer than this ends the process. */
  readonly commitStuckMs: number;
  /** A state is slow if one commit takes longer, or if it has been without room for so much longer than with some. */
  readonly stateSlowMs: number;
  /** As for the log, but one commit may be a hundred thousand pages for a disk that is slow and sound. */
  readonly stateStuckMs: number;
  /** A ReadIndex round that nobody answered is asked again after this. */
  readonly readRetryMs: number;

  readonly commitBytesMax: number;
  readonly commitWritesMax: number;
  readonly applyBytesPerTurn: number;
  /** The state transaction ends at every index of a log that this divides, and at each heartbeat. */
  readonly stateCommitEntries: number;
  /** Applied entries whose state is not durable yet, all groups together: a crash applies them again. */
  readonly replayBytesMax: number;
  /** Memory of the state that is not durable yet. */
  readonly stateBytesPendingMax: number;
  readonly groupUncommittedBytesMax: number;
  readonly storeUncommittedBytesMax: number;
  /** Committed entries that wait for apply before proposals are refused. */
  readonly applyLagMax: number;
  /** The same in time, where it is the disk that they wait for. */
  readonly applyWaitMsMax: number;
  readonly messageBytesMax: number;
  /** Only a message that is larger by itself makes a larger frame: a heartbeat overtakes frames, but not the rest of one. */
  readonly frameBytes: number;
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** In flight to one store, all groups together: what its log may have to write before anything else. */
  readonly storeInflightBytesMax: number;
  /** While the link to a store holds so much, no group makes appends for it. Twice what its socket takes at once. */
  readonly linkBacklogBytes: number;
  /** Once all logs together have more, each keeps an equal part of it: each commit that a log keeps takes memory, too. */
  readonly logsKeepBytes: number;
  /** Log kept behind the applied index for slow followers … */
  readonly logKeepBytes: number;
  /** … and, beyond that and the size of their snapshot, for those that are being brought in by one. */
  readonly logHoldBytes: number;
  readonly inboxBytesMax: number;
  /** Free disk bytes below which new replicas and snapshots are refused … */
  readonly diskLowBytes: number;
  /** … and below which writes are refused; reads, deletes and moves away go on. */
  readonly diskFullBytes: number;
  /** … and below which followers take none either, whatever room their leader has. */
  readonly diskReserveBytes: number;
  readonly snapshotsInMax: number;
  readonly snapshotsOutMax: number;
  /** Chunks under way and not acknowledged. */
  readonly snapshotWindow: number;
  /** Of one stream, acknowledged and not durable: the next chunks come while the disk writes. */
  readonly snapshotAheadBytesMax: number;
  /** All streams that a store sends, together. */
  readonly snapshotBytesPerSecond: number;
  /** A stream whose other end says nothing for so long is given up. */
  readonly snapshotSilenceMs: number;
}

export const hostTuning: HostTuning = {
  heartbeatMs: 50,
  electionMs: 1_000,
  quiesceMs: 5_000,
  noticeMs: 25,
  promiseMs: 150,
  leaseMs: 135,
  leaseEnabled: true,
  stallMs: 100,
  clockStepMs: 50,
  failoverRankMs: 10,
  failoverJitterMs: 2,
  gatherMs: 1,
  gatherBytesMin: 1_024,
  gatherBytesMax: 131_072,
  commitSlowMs: 3_000,
  commitStuckMs: 20_000,
  stateSlowMs: 20_000,
  stateStuckMs: 180_000,
  readRetryMs: 250,
  commitBytesMax: 4_194_304,
  commitWritesMax: 2_000,
  applyBytesPerTurn: 262_144,
  stateCommitEntries: 64,
  replayBytesMax: 134_217_728,
  stateBytesPendingMax: 67_108_864,
  groupUncommittedBytesMax: 67_108_864,
  storeUncommittedBytesMax: 268_435_456,
  applyLagMax: 5_000,
  applyWaitMsMax: 1_000,
  messageBytesMax: 1_048_576,
  frameBytes: 262_144,
  inflightMessagesMax: 256,
  inflightBytesMax: 16_777_216,
  storeInflightBytesMax: 33_554_432,
  linkBacklogBytes: 2_097_152,
  logsKeepBytes: 1_073_741_824,
  logKeepBytes: 16_777_216,
  logHoldBytes: 1_073_741_824,
  inboxBytesMax: 67_108_864,
  diskLowBytes: 536_870_912,
  diskFullBytes: 268_435_456,
  diskReserveBytes: 134_217_728,
  snapshotsInMax: 2,
  snapshotsOutMax: 2,
  snapshotWindow: 4,
  snapshotAheadBytesMax: 8_388_608,
  snapshotBytesPerSecond: 67_108_864,
  snapshotSilenceMs: 30_000,
};

/** For links with tens of milliseconds: all times of elections and leases five times as long. */
export const wanTuning: HostTuning = {
  ...hostTuning,
  heartbeatMs: 250,
  electionMs: 5_000,
  promiseMs: 750,
  leaseMs: 675,
  stallMs: 500,
};

export function checkTuning(tuning: HostTuning): void {
  // Clock rates may differ by 11 %: a lease must end before the promise that it rests on, on any clock.
  assert(tuning.leaseMs * 1.11 <= tuning.promiseMs, 'a lease must be shorter than the promise');
  assert(tuning.heartbeatMs * 2 < tuning.leaseMs, 'a lease must outlive a lost heartbeat');
  assert(tuning.heartbeatMs * 2 <= tuning.stallMs, 'a tick that comes a little late is no stall');
  assert(tuning.electionMs >= 4 * tuning.promiseMs, 'an election timeout must outlast promises by far');
  assert(tuning.electionMs % tuning.heartbeatMs === 0, 'an election timeout is a whole number of ticks');
  assert(tuning.inflightBytesMax < tuning.storeInflightBytesMax, 'one group leaves room for others');
  assert(tuning.diskReserveBytes <= tuning.diskFullBytes, 'deletes go on where writes are refused');
  assert(tuning.commitSlowMs < tuning.commitStuckMs, 'slow comes before stuck');
  assert(tuning.stateSlowMs < tuning.stateStuckMs, 'slow comes before stuck for the state, too');
}
