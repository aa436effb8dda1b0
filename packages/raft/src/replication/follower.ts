import { type Message, MessageKind } from '@flotilla/base';
import { isMember } from '../confchange/membership.ts';
import { switchToSnapshot } from '../confchange/reconfigure.ts';
import type { Core } from '../core.ts';
import { hex } from '../describe.ts';
import { campaignIfAllowed } from '../election/election.ts';
import { becomeFollower } from '../election/roles.ts';
import { draft } from '../messages.ts';
import type { StepResult } from '../step-result.ts';

/** Handlers for messages from the leader. A candidate that receives one becomes a follower first. */

/** Accepts the sender as leader of the current term. A term has one leader, so a candidate has lost. */
function acceptLeader(core: Core, message: Message): void {
  if (core.role !== 'follower') becomeFollower(core, message.term, message.from);
  core.electionElapsed = 0;
  core.leaderId = message.from;
  if (core.config.readOnly === 'lease-based') core.reads.lease.promise(core.config.electionTicks);
}

export function handleAppend(core: Core, message: Message): StepResult {
  acceptLeader(core, message);
  const { log } = core;
  const { index: previous, logTerm, entries, from } = message;
  const answer = draft(MessageKind.appResp, from);
  if (previous < log.committed) {
    // The append starts below the commit index. Respond with the commit index.
    answer.index = log.committed;
    core.send(answer);
    return 'ok';
  }
  if (log.matches(previous, logTerm)) {
    const last = previous + entries.length;
    const conflict = log.findConflict(entries);
    if (conflict !== 0) log.append(entries.slice(conflict - previous - 1));
    // Entries after `last` may come from another leader, so neither commit nor acknowledge them.
    log.commitTo(Math.min(message.commit, last));
    answer.index = last;
    core.send(answer);
    return 'ok';
  }
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} [logterm: ${log.term(previous) ?? 0}, index: ${previous}] rejected MsgApp [logterm: ${logTerm}, index: ${previous}] from ${hex(from)}`,
  );
  // The logs differ at `previous`. Terms never decrease along a log, so they also differ at every earlier
  // index whose local term exceeds `logTerm`. The hint skips those in one step.
  const hint = log.findConflictByTerm(Math.min(previous, log.lastIndex), logTerm);
  answer.index = previous;
  answer.reject = true;
  answer.rejectHint = hint.index;
  answer.logTerm = hint.term;
  core.send(answer);
  return 'ok';
}

export function handleHeartbeat(core: Core, message: Message): StepResult {
  if (message.commit > core.log.lastIndex) {
    // The leader clamps the commit index to our match index, which covers only durable entries.
    core.logger?.log(
      'error',
      () =>
        `${hex(core.id)} received commit ${message.commit} but its log ends at ${core.log.lastIndex}: it lost acknowledged entries`,
    );
    return 'inconsistent';
  }
  acceptLeader(core, message);
  core.log.commitTo(message.commit);
  const answer = draft(MessageKind.heartbeatResp, message.from);
  answer.context = message.context;
  core.send(answer);
  return 'ok';
}

export function handleSnapshot(core: Core, message: Message): StepResult {
  const { snapshot } = message;
  if (snapshot === undefined) return 'malformed';
  acceptLeader(core, message);
  const restored = restore(core, message);
  const { index, term } = snapshot;
  const verb = restored ? 'restored' : 'ignored';
  core.logger?.log(
    'info',
    () => `${hex(core.id)} [commit: ${core.log.committed}] ${verb} snapshot [index: ${index}, term: ${term}]`,
  );
  const answer = draft(MessageKind.appResp, message.from);
  answer.index = restored ? core.log.lastIndex : core.log.committed;
  core.send(answer);
  return 'ok';
}

/** Returns true if the snapshot replaced the log, false if it is unnecessary or excludes this node. */
function restore(core: Core, message: Message): boolean {
  const { log } = core;
  const { snapshot } = message;
  if (snapshot === undefined || snapshot.index <= log.committed) return false;
  const { index, term, confState } = snapshot;
  if (!isMember(confState, core.id)) {
    // Restoring it would leave this node participating in a group of which it is not a member.
    core.logger?.log(
      'warn',
      () =>
        `${hex(core.id)} attempted to restore snapshot but it is not in the ConfState; should never happen`,
    );
    return false;
  }
  if (log.matches(index, term)) {
    const { lastIndex, lastTerm } = log;
    core.logger?.log(
      'info',
      () =>
        `${hex(core.id)} [commit: ${log.committed}, lastindex: ${lastIndex}, lastterm: ${lastTerm}] fast-forwarded commit to snapshot [index: ${index}, term: ${term}]`,
    );
    log.commitTo(index);
    return false;
  }
  log.restore(snapshot);
  switchToSnapshot(core, confState);
  core.logger?.log(
    'info',
    () =>
      `${hex(core.id)} [commit: ${log.committed}, lastindex: ${log.lastIndex}, lastterm: ${log.lastTerm}] restored snapshot [index: ${index}, term: ${term}]`,
  );
  return true;
}

/** Campaigns immediately for a leadership transfer, bypassing pre-vote and leases. */
export function handleTimeoutNow(core: Core, message: Message): StepResult {
  core.logger?.log(
    'info',
    () =>
      `${hex(core.id)} [term ${core.term}] received MsgTimeoutNow from ${hex(message.from)} and starts an election to get leadership.`,
  );
  campaignIfAllowed(core, 'transfer');
  return 'ok';
}

/** Forwards a leadership transfer request to the leader. */
export function forwardTransfer(core: Core, message: Message): StepResult {
  if (core.leaderId === 0) {
    core.logger?.log(
      'info',
      () => `${hex(core.id)} no leader at term ${core.term}; dropping leader transfer msg`,
    );
    return 'ok';
  }
  const forwarded = draft(MessageKind.transferLeader, core.leaderId);
  forwarded.from = message.from;
  core.send(forwarded);
  return 'ok';
}

/**
 * Forgets a leader that the host considers down, for example after a closed connection, so that this node can
 * vote immediately. The election timer keeps running. Ignored with lease-based reads, which rely on followers
 * not voting before the timeout.
 */
export function handleForgetLeader(core: Core): StepResult {
  if (core.config.readOnly === 'lease-based') {
    core.logger?.log('error', () => 'ignoring MsgForgetLeader due to ReadOnlyLeaseBased');
    return 'ok';
  }
  if (core.leaderId !== 0) {
    const { leaderId, term } = core;
    core.logger?.log('info', () => `${hex(core.id)} forgetting leader ${hex(leaderId)} at term ${term}`);
    core.leaderId = 0;
  }
  return 'ok';
}
