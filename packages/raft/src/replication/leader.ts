import { type Message, MessageKind, type RaftId } from '@flotilla/base';
import { leaveJointIfDue } from '../confchange/reconfigure.ts';
import type { Core } from '../core.ts';
import { describeProgress, hex, viewProgress } from '../describe.ts';
import { becomeFollower } from '../election/roles.ts';
import { draft } from '../messages.ts';
import { decodeRound } from '../read/read-only.ts';
import { releaseConfirmedReads, startWaitingReads } from '../read/reads.ts';
import type { StepResult } from '../step-result.ts';
import type { Progress } from '../tracker/progress.ts';
import {
  broadcastAppend,
  broadcastHeartbeat,
  handleRejection,
  maybeCommit,
  resumeAfterAck,
  sendAppend,
  sendMissing,
} from './replication.ts';

/** The leader's handlers for responses, host reports and leadership transfer. */

function memberOf(core: Core, id: RaftId): Progress | undefined {
  const progress = core.tracker.get(id);
  if (progress === undefined) {
    core.logger?.log('debug', () => `${hex(core.id)} no progress available for ${hex(id)}`);
  }
  return progress;
}

export function handleAppendResponse(core: Core, message: Message): StepResult {
  const progress = memberOf(core, message.from);
  if (progress === undefined) return 'ok';
  if (!message.reject && message.index > core.log.lastIndex) {
    core.logger?.log(
      'error',
      () =>
        `${hex(core.id)} leads term ${core.term} with a log up to ${core.log.lastIndex}, but ${hex(message.from)} acknowledged ${message.index}`,
    );
    return 'inconsistent';
  }
  progress.recentActive = true;
  if (message.reject) handleRejection(core, progress, message);
  else handleAck(core, progress, message.index);
  return 'ok';
}

function handleAck(core: Core, progress: Progress, index: number): void {
  // A probe acknowledged at the known match index still confirms that the logs match there. Index 0 is
  // instead a response to an append from an earlier term; replicating from there would send the whole log or
  // a snapshot.
  const agreed = index > 0 && progress.match === index && progress.state === 'probe';
  if (!progress.advance(index) && !agreed) return;
  const isSelf = progress.id === core.id;
  resumeAfterAck(core, progress);
  if (maybeCommit(core)) {
    startWaitingReads(core);
    broadcastAppend(core);
  } else if (!isSelf && progress.wantsCommit(core.log.committed)) {
    // The follower has not been sent this commit index, and no other append may follow soon.
    sendAppend(core, progress, true);
  }
  if (isSelf) return;
  // One acknowledgement may free capacity for several messages.
  sendMissing(core, progress);
  if (progress.id === core.transferee && progress.match === core.log.lastIndex) {
    core.logger?.log(
      'info',
      () => `${hex(core.id)} sent MsgTimeoutNow to ${hex(progress.id)} after received MsgAppResp`,
    );
    core.send(draft(MessageKind.timeoutNow, progress.id));
  }
}

export function handleHeartbeatResponse(core: Core, message: Message): StepResult {
  const progress = memberOf(core, message.from);
  if (progress === undefined) return 'ok';
  progress.recentActive = true;
  // The follower is alive, so earlier appends were acknowledged or lost. Allow one more to find out.
  progress.flowPaused = false;
  if (progress.match < core.log.lastIndex || progress.state === 'probe') sendAppend(core, progress, true);
  const round = decodeRound(message.context);
  if (round > 0) {
    core.reads.acknowledge(message.from, round);
    releaseConfirmedReads(core);
  }
  return 'ok';
}

export function handleBeat(core: Core): StepResult {
  broadcastHeartbeat(core);
  return 'ok';
}

/** Runs once per election timeout. Steps down unless a quorum responded since the last check (thesis 6.2). */
export function handleCheckQuorum(core: Core): StepResult {
  if (!core.tracker.quorumActive()) {
    core.logger?.log('warn', () => `${hex(core.id)} stepped down to follower since quorum is not active`);
    becomeFollower(core, core.term, 0);
  }
  for (const progress of core.tracker.members) {
    if (progress.id !== core.id) progress.recentActive = false;
  }
  return 'ok';
}

/** Handles a member that the host could not reach, whose in-flight appends are probably lost. */
export function handleUnreachable(core: Core, message: Message): StepResult {
  const progress = memberOf(core, message.from);
  if (progress === undefined) return 'ok';
  if (progress.state === 'replicate') progress.becomeProbe();
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} failed to send message to ${hex(message.from)} because it is unreachable [${describeProgress(viewProgress(progress))}]`,
  );
  return 'ok';
}

/** Handles the result of sending a snapshot. `reject` means failure. */
export function handleSnapshotStatus(core: Core, message: Message): StepResult {
  const progress = memberOf(core, message.from);
  if (progress === undefined || progress.state !== 'snapshot') return 'ok';
  // After a failure, probe from the match index instead of the snapshot index.
  if (message.reject) progress.pendingSnapshot = 0;
  progress.becomeProbe();
  const verb = message.reject ? 'failed' : 'succeeded';
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} snapshot ${verb}, resumed sending replication messages to ${hex(message.from)} [${describeProgress(viewProgress(progress))}]`,
  );
  // The snapshot may not be installed yet. Wait for its acknowledgement or the next heartbeat response.
  progress.flowPaused = true;
  return 'ok';
}

/** Transfers leadership to the member `from` once it has caught up (thesis 3.10). */
export function handleTransfer(core: Core, message: Message): StepResult {
  const target = message.from;
  const progress = memberOf(core, target);
  if (progress === undefined) return 'ok';
  const me = hex(core.id);
  const term = core.term;
  if (progress.isLearner) {
    core.logger?.log('debug', () => `${me} is learner. Ignored transferring leadership`);
    return 'ok';
  }
  const previous = core.transferee;
  if (previous !== 0) {
    if (previous === target) {
      core.logger?.log(
        'info',
        () =>
          `${me} [term ${term}] transfer leadership to ${hex(target)} is in progress, ignores request to same node ${hex(target)}`,
      );
      return 'ok';
    }
    core.transferee = 0;
    core.logger?.log(
      'info',
      () => `${me} [term ${term}] abort previous transferring leadership to ${hex(previous)}`,
    );
  }
  if (target === core.id) {
    core.logger?.log('debug', () => `${me} is already leader. Ignored transferring leadership to self`);
    // An aborted transfer may have blocked the automatic leave-joint proposal.
    leaveJointIfDue(core);
    return 'ok';
  }
  core.logger?.log('info', () => `${me} [term ${term}] starts to transfer leadership to ${hex(target)}`);
  // The leader aborts the transfer after one election timeout.
  core.electionElapsed = 0;
  core.transferee = target;
  if (progress.match === core.log.lastIndex) {
    core.send(draft(MessageKind.timeoutNow, target));
    core.logger?.log(
      'info',
      () =>
        `${me} sends MsgTimeoutNow to ${hex(target)} immediately as ${hex(target)} already has up-to-date log`,
    );
  } else {
    sendAppend(core, progress, true);
  }
  return 'ok';
}

/** Reports another node that claims leadership of this leader's term. */
export function handleSecondLeader(core: Core, message: Message): StepResult {
  core.logger?.log(
    'error',
    () => `${hex(core.id)} leads term ${core.term}, and so does ${hex(message.from)}: a vote was given twice`,
  );
  return 'inconsistent';
}
