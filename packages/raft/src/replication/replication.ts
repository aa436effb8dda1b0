import { assert, EMPTY_BYTES, type Entry, EntryKind, type Message, MessageKind } from '@flotilla/base';
import { isMember } from '../confchange/membership.ts';
import type { Core } from '../core.ts';
import { describeProgress, hex, viewProgress } from '../describe.ts';
import { NO_ENTRIES } from '../log/log.ts';
import { payloadBytes } from '../log/storage.ts';
import { draft } from '../messages.ts';
import { encodeRound } from '../read/read-only.ts';
import type { Progress } from '../tracker/progress.ts';

/** The leader's side of log replication (paper 5.3). */

/**
 * Appends entries of one kind to the leader's log. Like a follower's, the leader's acknowledgement counts
 * only once the write is durable. Returns false if the uncommitted size limit would be exceeded. One proposal
 * is always allowed, and empty entries do not count.
 */
export function appendOwn(core: Core, kind: EntryKind, data: readonly Uint8Array[]): boolean {
  let bytes = 0;
  for (const one of data) bytes += one.length;
  const held = core.uncommittedBytes;
  if (held > 0 && bytes > 0 && held + bytes > core.config.uncommittedBytesMax) {
    core.logger?.log(
      'warn',
      () =>
        `${hex(core.id)} appending new entries to log would exceed uncommitted entry size limit; dropping proposal`,
    );
    return false;
  }
  core.uncommittedBytes = held + bytes;
  const { term } = core;
  let index = core.log.lastIndex;
  const entries: Entry[] = [];
  for (const one of data) entries.push({ index: ++index, term, kind, data: one });
  core.log.append(entries);
  const ack = draft(MessageKind.appResp, core.id);
  ack.index = index;
  core.send(ack);
  return true;
}

/** Releases the proposal quota of applied entries. Entries of earlier terms consumed none. */
export function returnQuota(core: Core, applied: readonly Entry[]): void {
  let bytes = 0;
  for (const { index, data } of applied) if (index >= core.termFirstIndex) bytes += data.length;
  core.uncommittedBytes = Math.max(0, core.uncommittedBytes - bytes);
}

const EMPTY_DATA: readonly Uint8Array[] = [EMPTY_BYTES];

/** Appends a no-op entry, at the start of a term or in place of a rejected conf change. */
export function appendEmpty(core: Core): void {
  const appended = appendOwn(core, EntryKind.normal, EMPTY_DATA);
  assert(appended, 'an empty entry passes every limit');
}

export function broadcastAppend(core: Core): void {
  for (const progress of core.tracker.members) {
    if (progress.id !== core.id) sendAppend(core, progress, true);
  }
}

/** Sends an append to each member that has unsent entries. */
export function broadcastMissing(core: Core): void {
  for (const progress of core.tracker.members) {
    if (progress.id !== core.id) sendAppend(core, progress, false);
  }
}

/** Sends appends until the member has been sent all entries or its window or the gate blocks. */
export function sendMissing(core: Core, progress: Progress): void {
  while (sendAppend(core, progress, false)) {
    // Sent one; try the next.
  }
}

/**
 * Sends one append, or a snapshot if the entries are compacted. Returns false if nothing was sent, for
 * example when the member is paused or the gate blocks. `evenIfEmpty` allows an append that carries only the
 * commit index.
 */
export function sendAppend(core: Core, progress: Progress, evenIfEmpty: boolean): boolean {
  if (progress.paused) return false;
  const { log } = core;
  const previous = progress.next - 1;
  const previousTerm = log.term(previous);
  if (previousTerm === undefined) return sendSnapshot(core, progress);
  if (previous === 0 && progress.isLearner && core.config.learnersStartFromSnapshot === true)
    return sendSnapshot(core, progress);
  let entries: readonly Entry[] = NO_ENTRIES;
  // With a full window, send only empty appends, which detect lost in-flight messages.
  if (progress.state !== 'replicate' || !progress.inflights.full) {
    const isLacking = progress.next <= log.lastIndex;
    if (isLacking && core.config.gate?.admits(progress.id, progress.next) === false) return false;
    const found = log.entriesFrom(progress.next, core.config.messageBytesMax);
    if (found === undefined) return sendSnapshot(core, progress);
    entries = found;
  }
  if (entries.length === 0 && !evenIfEmpty) return false;
  const message = draft(MessageKind.app, progress.id);
  message.index = previous;
  message.logTerm = previousTerm;
  message.entries = entries;
  message.commit = log.committed;
  core.send(message);
  const bytes = payloadBytes(entries);
  progress.noteSent(entries.length, bytes);
  if (bytes > 0) core.config.gate?.passed(progress.id, bytes);
  progress.sentCommit = log.committed;
  return true;
}

function sendSnapshot(core: Core, progress: Progress): boolean {
  const { log } = core;
  if (!progress.recentActive) {
    // Snapshots are expensive, and an unresponsive member is unlikely to receive one.
    core.logger?.log(
      'debug',
      () => `ignore sending snapshot to ${hex(progress.id)} since it is not recently active`,
    );
    return false;
  }
  const snapshot = log.unstable.snapshot ?? log.storage.snapshot();
  // The member would ignore a snapshot taken before it was added, stalling replication. The next heartbeat
  // response triggers a retry.
  if (snapshot === undefined || snapshot.index === 0 || !isMember(snapshot.confState, progress.id)) {
    core.logger?.log(
      'debug',
      () =>
        `${hex(core.id)} failed to send snapshot to ${hex(progress.id)} because snapshot is temporarily unavailable`,
    );
    return false;
  }
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} [firstindex: ${log.firstIndex}, commit: ${log.committed}] sent snapshot[index: ${snapshot.index}, term: ${snapshot.term}] to ${hex(progress.id)} [${describeProgress(viewProgress(progress))}]`,
  );
  progress.becomeSnapshot(snapshot.index);
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} paused sending replication messages to ${hex(progress.id)} [${describeProgress(viewProgress(progress))}]`,
  );
  const message = draft(MessageKind.snap, progress.id);
  message.snapshot = snapshot;
  core.send(message);
  return true;
}

/** Sends heartbeats with the latest pending read round. Lease-based reads open a new round every time. */
export function broadcastHeartbeat(core: Core): void {
  const { reads, config } = core;
  let round = reads.roundPending;
  if (config.readOnly === 'lease-based') {
    round = reads.openRound();
    reads.lease.sent(round, config.electionTicks);
  }
  const context = encodeRound(round);
  for (const progress of core.tracker.members) {
    if (progress.id === core.id) continue;
    const message = draft(MessageKind.heartbeat, progress.id);
    // Clamp to the match index: the member adopts this commit index without checking its log.
    message.commit = Math.min(progress.match, core.log.committed);
    message.context = context;
    core.send(message);
    progress.sentCommit = message.commit;
  }
}

/**
 * Commits the quorum's match index if that entry is of the current term (paper 5.4.2). Figure 8 of the paper
 * shows why:
 *
 * 1. S1 leads term 2 and replicates entry 2 to S2 only.
 * 2. S5 wins term 3 with the votes of S3 and S4, and appends a different entry 2.
 * 3. S1 leads term 4 and replicates its old entry 2 to S3. A quorum now has it.
 * 4. S5 can still win term 5, because its last term is 3, and overwrite the entry.
 */
export function maybeCommit(core: Core): boolean {
  return core.log.maybeCommit(core.tracker.quorumMatch(), core.term);
}

/** Handles a rejected append by probing further back, unless the rejection is stale. */
export function handleRejection(core: Core, progress: Progress, message: Message): void {
  const { from, index, rejectHint, logTerm } = message;
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} received MsgAppResp(rejected, hint: (index ${rejectHint}, term ${logTerm})) from ${hex(from)} for index ${index}`,
  );
  // The follower skipped all its entries above our term at that index; we skip ours above its term:
  //
  //   index     1 2 3 4 5 6 7 8 9
  //   leader    1 3 3 3 5 5 5 5 5      probe at 9 (term 5): the follower hints (6, term 2),
  //   follower  1 1 1 1 2 2            and the next probe goes to 1, not to 6.
  let hint = rejectHint;
  if (logTerm > 0) hint = core.log.findConflictByTerm(Math.min(hint, core.log.lastIndex), logTerm).index;
  if (!progress.retreat(index, hint)) return;
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} decreased progress of ${hex(from)} to [${describeProgress(viewProgress(progress))}]`,
  );
  if (progress.state === 'replicate') progress.becomeProbe();
  sendAppend(core, progress, true);
}

/** Updates the member's replication state after a new acknowledgement. */
export function resumeAfterAck(core: Core, progress: Progress): void {
  if (progress.state === 'probe') {
    progress.becomeReplicate();
  } else if (progress.state === 'replicate') {
    progress.inflights.freeUpTo(progress.match);
  } else if (progress.match + 1 >= core.log.firstIndex) {
    // The member can now catch up from the log, however it got there, so `pendingSnapshot` is irrelevant.
    core.logger?.log(
      'debug',
      () =>
        `${hex(core.id)} recovered from needing snapshot, resumed sending replication messages to ${hex(progress.id)} [${describeProgress(viewProgress(progress))}]`,
    );
    progress.becomeProbe();
    progress.becomeReplicate();
  }
}
