import { assert, type ConfState, EntryKind, type RaftId } from '@flotilla/base';
import type { Core } from '../core.ts';
import { describeConfChange, describeConfState, hex } from '../describe.ts';
import { becomeFollower } from '../election/roles.ts';
import { releaseConfirmedReads, startWaitingReads } from '../read/reads.ts';
import { proposeChange } from '../replication/proposals.ts';
import { broadcastAppend, broadcastMissing, maybeCommit } from '../replication/replication.ts';
import { type ConfChange, LEAVE_JOINT } from './conf-change.ts';
import { changeMembership } from './membership.ts';

/** Applies conf changes and leaves joint configurations automatically. */

/**
 * Applies a committed conf change. With asynchronous storage writes, a snapshot may overtake it:
 *
 * 1. Entry 5 (add voter 4) is queued for the apply thread.
 * 2. A snapshot at index 9 arrives. Its configuration, from which 4 was removed again, becomes active.
 * 3. The host applies entry 5 before installing the snapshot. It must persist the configuration as of entry
 *    5, but the active one must not regain voter 4.
 *
 * While a snapshot is pending, changes therefore apply to `confBeforeSnapshot`.
 */
export function applyConfChange(core: Core, change: ConfChange): ConfState {
  const overtaken = core.confBeforeSnapshot;
  const outcome = changeMembership(overtaken ?? core.tracker.conf, change);
  // The leader validated the change against the same configuration, so a failure here is a bug.
  assert(
    outcome.ok,
    () =>
      `committed change ${describeConfChange(change)} cannot be applied: ${outcome.ok ? '' : outcome.reason}`,
  );
  if (overtaken === undefined) return switchTo(core, outcome.conf, outcome.fresh);
  core.confBeforeSnapshot = outcome.conf;
  return outcome.conf;
}

/** Switches to a snapshot's configuration and resets the progress of all members. */
export function switchToSnapshot(core: Core, conf: ConfState): void {
  core.confBeforeSnapshot ??= core.tracker.conf;
  core.tracker.configure(
    conf,
    [...conf.voters, ...conf.votersOutgoing, ...conf.learners],
    core.log.lastIndex,
  );
  logConfiguration(core);
}

function logConfiguration(core: Core): void {
  core.logger?.log(
    'info',
    () => `${hex(core.id)} switched to configuration ${describeConfState(core.tracker.conf)}`,
  );
}

function switchTo(core: Core, conf: ConfState, fresh: readonly RaftId[]): ConfState {
  core.tracker.configure(conf, fresh, core.log.lastIndex);
  logConfiguration(core);
  if (core.role !== 'leader') return conf;
  const self = core.tracker.get(core.id);
  if (self === undefined || self.isLearner) {
    // A removed or demoted leader may keep sending heartbeats and appends until the next election, without
    // counting toward the quorum. It skips the commit and probes below because it is no longer a voter.
    if (core.config.stepDownOnRemoval) becomeFollower(core, core.term, 0);
    return conf;
  }
  // The new quorum may already have entries that the old one lacked.
  if (maybeCommit(core)) {
    startWaitingReads(core);
    broadcastAppend(core);
  } else {
    // New members are probed at once, not with the next heartbeat.
    broadcastMissing(core);
  }
  releaseConfirmedReads(core);
  if (core.transferee !== 0 && !core.tracker.isVoter(core.transferee)) core.transferee = 0;
  return conf;
}

/** Advances the applied index. Duplicate and stale notifications are harmless. */
export function appliedTo(core: Core, index: number, bytes: number): void {
  core.log.appliedTo(Math.max(index, core.log.applied), bytes);
  leaveJointIfDue(core);
}

export function snapshotApplied(core: Core, index: number): void {
  core.log.unstable.stableSnapshotTo(index);
  if (core.log.unstable.snapshot === undefined) core.confBeforeSnapshot = undefined;
  appliedTo(core, index, 0);
}

/**
 * Proposes leaving an auto-leave joint configuration once `pendingConfIndex` is applied. Until then the log
 * may hold a pending change, including an earlier leave-joint proposal.
 */
export function leaveJointIfDue(core: Core): void {
  if (core.role !== 'leader' || !core.tracker.conf.autoLeave) return;
  if (core.log.applied < core.pendingConfIndex) return;
  const outcome = proposeChange(core, EntryKind.confChangeV2, LEAVE_JOINT);
  const conf = core.tracker.conf;
  if (outcome.accepted) {
    core.logger?.log(
      'info',
      () => `initiating automatic transition out of joint configuration ${describeConfState(conf)}`,
    );
  } else {
    core.logger?.log(
      'debug',
      () =>
        `not initiating automatic transition out of joint configuration ${describeConfState(conf)}: raft proposal dropped`,
    );
  }
}
