import { type Message, MessageKind, type RaftId } from '@flotilla/base';
import type { Core } from '../core.ts';
import { hex } from '../describe.ts';
import { draft } from '../messages.ts';
import { broadcastHeartbeat } from '../replication/replication.ts';
import type { StepResult } from '../step-result.ts';

/** Linearizable reads without log entries (thesis 6.4). */

/** Limit on pending reads at a leader. Further reads are dropped, and the caller must retry. */
const READS_WAITING_MAX = 65_536;

/** Handles a local or forwarded read request. Returns false if it was dropped. */
export function requestRead(core: Core, from: RaftId, context: Uint8Array): boolean {
  if (core.role === 'leader') return readAsLeader(core, from, context);
  if (core.leaderId === 0) {
    core.logger?.log(
      'info',
      () => `${hex(core.id)} no leader at term ${core.term}; dropping index reading msg`,
    );
    return false;
  }
  const message = draft(MessageKind.readIndex, core.leaderId);
  message.from = from;
  message.context = context;
  core.send(message);
  return true;
}

export function handleReadRequest(core: Core, message: Message): StepResult {
  requestRead(core, message.from, message.context);
  return 'ok';
}

/** Handles the leader's response to a forwarded read. */
export function handleReadResponse(core: Core, message: Message): StepResult {
  core.readStates.push({ index: message.index, context: message.context });
  return 'ok';
}

function readAsLeader(core: Core, from: RaftId, context: Uint8Array): boolean {
  if (core.waitingReads.length + core.reads.count >= READS_WAITING_MAX) return false;
  if (core.firstCommitOfTermDone) {
    startRead(core, from, context);
    return true;
  }
  // Until the first commit of the term, the commit index may lag writes that an earlier leader acknowledged:
  //
  // 1. Leader A commits entry 7, responds to its client and crashes before sending the new commit index.
  // 2. B, which has entry 7, becomes leader with commit index 6.
  // 3. A read at index 6 would miss the acknowledged write.
  core.waitingReads.push({ from, context });
  return true;
}

function startRead(core: Core, from: RaftId, context: Uint8Array): void {
  if (core.config.readOnly === 'lease-based') {
    if (holdsLease(core)) {
      answerRead(core, from, context, core.log.committed);
      return;
    }
    // Without a lease, fall back to a heartbeat round.
  }
  const round = core.reads.add(core.log.committed, from, context);
  core.reads.acknowledge(core.id, round);
  // A sole voter is its own quorum. A leader that is no longer a voter always needs the others.
  releaseConfirmedReads(core);
  if (core.reads.roundPending > 0) broadcastHeartbeat(core);
}

function holdsLease({ tracker, reads, id, config }: Core): boolean {
  const round = tracker.quorumOf((each) =>
    each === id ? Number.POSITIVE_INFINITY : reads.acknowledged(each),
  );
  return reads.lease.holds(round, config.electionTicks);
}

/** Starts the reads that were waiting for the first commit of the term, once it has happened. */
export function startWaitingReads(core: Core): void {
  if (core.waitingReads.length === 0 || !core.firstCommitOfTermDone) return;
  const waiting = core.waitingReads;
  core.waitingReads = [];
  for (const { from, context } of waiting) startRead(core, from, context);
}

/** Answers the reads whose round a quorum has acknowledged. */
export function releaseConfirmedReads(core: Core): void {
  const { reads } = core;
  if (reads.count === 0) return;
  const confirmed = core.tracker.quorumOf((id) => reads.acknowledged(id));
  for (const read of reads.release(confirmed)) answerRead(core, read.from, read.context, read.index);
}

function answerRead(core: Core, from: RaftId, context: Uint8Array, index: number): void {
  if (from === 0 || from === core.id) {
    core.readStates.push({ index, context });
    return;
  }
  const response = draft(MessageKind.readIndexResp, from);
  response.index = index;
  response.context = context;
  core.send(response);
}
