import { EntryKind, type Message, MessageKind, type RaftId } from '@flotilla/base';
import {
  type ConfChange,
  confChangeProblem,
  decodeConfChange,
  encodeConfChange,
} from '../confchange/conf-change.ts';
import { changeMembership, isJoint } from '../confchange/membership.ts';
import type { Core } from '../core.ts';
import { describeConfChange, describeConfState, hex } from '../describe.ts';
import { draft } from '../messages.ts';
import type { StepResult } from '../step-result.ts';
import { appendEmpty, appendOwn, broadcastAppend } from './replication.ts';

/**
 * Why a proposal was not appended. `forwarded` means that it was sent to the leader and its outcome is
 * unknown. `conf-change-*` means that it conflicts with the configuration or with a pending change.
 */
type ProposalRefusal =
  | 'no-leader'
  | 'not-leader'
  | 'forwarded'
  | 'transferring'
  | 'overloaded'
  | 'not-member'
  | 'conf-change-pending'
  | 'conf-change-joint'
  | 'conf-change-not-joint'
  | 'conf-change-impossible';

export type Proposal =
  | {
      readonly accepted: true;
      /** Index of the proposal's last entry. Its entries are consecutive. */
      readonly index: number;
      readonly term: number;
    }
  | {
      readonly accepted: false;
      readonly reason: ProposalRefusal;
      /** The current leader; 0 if unknown. */
      readonly leader: RaftId;
    };

/** Proposes normal entries, in any role. */
export function proposeData(core: Core, data: readonly Uint8Array[]): Proposal {
  if (core.role !== 'leader') return forwardProposal(core, EntryKind.normal, data);
  const refusal = refusalOfLeader(core);
  if (refusal !== undefined) return refuse(core, refusal);
  if (!appendOwn(core, EntryKind.normal, data)) return refuse(core, 'overloaded');
  broadcastAppend(core);
  return accepted(core);
}

/** Proposes a conf change, in any role. */
export function proposeChange(core: Core, kind: EntryKind, change: ConfChange): Proposal {
  // An undecodable entry would stop every replica.
  if (confChangeProblem(change) !== undefined) return refuse(core, 'conf-change-impossible');
  if (core.role !== 'leader') return forwardProposal(core, kind, [encodeConfChange(change)]);
  const refusal = refusalOfLeader(core);
  if (refusal !== undefined) return refuse(core, refusal);
  const outcome = appendChange(core, kind, change);
  if (outcome !== 'conf-change-impossible' && outcome !== 'overloaded') broadcastAppend(core);
  return outcome === undefined ? accepted(core) : refuse(core, outcome);
}

function accepted(core: Core): Proposal {
  return { accepted: true, index: core.log.lastIndex, term: core.term };
}

function refuse(core: Core, reason: ProposalRefusal): Proposal {
  return { accepted: false, reason, leader: core.leaderId };
}

function refusalOfLeader(core: Core): ProposalRefusal | undefined {
  // A removed leader keeps replicating its log, including its own removal, but accepts no new entries.
  if (core.tracker.get(core.id) === undefined) return 'not-member';
  if (core.transferee !== 0) {
    // New entries would keep the target from catching up and would probably be lost.
    core.logger?.log(
      'debug',
      () =>
        `${hex(core.id)} [term ${core.term}] transfer leadership to ${hex(core.transferee)} is in progress; dropping proposal`,
    );
    return 'transferring';
  }
  return undefined;
}

function forwardProposal(core: Core, kind: EntryKind, data: readonly Uint8Array[]): Proposal {
  const reason = forwardingRefusal(core);
  if (reason !== undefined) return refuse(core, reason);
  const message = draft(MessageKind.prop, core.leaderId);
  message.entries = data.map((bytes) => ({ index: 0, term: 0, kind, data: bytes }));
  core.send(message);
  return refuse(core, 'forwarded');
}

function forwardingRefusal(core: Core): ProposalRefusal | undefined {
  if (core.leaderId === 0) {
    core.logger?.log('info', () => `${hex(core.id)} no leader at term ${core.term}; dropping proposal`);
    return 'no-leader';
  }
  if (!core.config.disableProposalForwarding) return undefined;
  core.logger?.log(
    'info',
    () =>
      `${hex(core.id)} not forwarding to leader ${hex(core.leaderId)} at term ${core.term}; dropping proposal`,
  );
  return 'not-leader';
}

/**
 * Appends a conf change, or an empty entry if it conflicts with a pending change or the joint state. Only one
 * change may be pending (thesis 4.1), because quorums two changes apart need not intersect.
 */
function appendChange(core: Core, kind: EntryKind, change: ConfChange): ProposalRefusal | undefined {
  const { conf } = core.tracker;
  const { applied } = core.log;
  let refusal: ProposalRefusal | undefined;
  let text = '';
  if (core.pendingConfIndex > applied) {
    refusal = 'conf-change-pending';
    text = `possible unapplied conf change at index ${core.pendingConfIndex} (applied to ${applied})`;
  } else if (isJoint(conf) && change.changes.length > 0) {
    refusal = 'conf-change-joint';
    text = 'must transition out of joint config first';
  } else if (!isJoint(conf) && change.changes.length === 0) {
    refusal = 'conf-change-not-joint';
    text = 'not in joint state; refusing empty conf change';
  }
  if (!core.config.disableConfChangeValidation) {
    if (refusal !== undefined) {
      core.logger?.log(
        'info',
        () =>
          `${hex(core.id)} ignoring conf change ${describeConfChange(change)} at config ${describeConfState(conf)}: ${text}`,
      );
      appendEmpty(core);
      return refusal;
    }
    // All earlier changes are applied, so this change will apply to `conf`. An invalid one must stay out of
    // the log, where it would stop every replica.
    const outcome = changeMembership(conf, change);
    if (!outcome.ok) {
      core.logger?.log(
        'info',
        () =>
          `${hex(core.id)} refusing conf change ${describeConfChange(change)} at config ${describeConfState(conf)}: ${outcome.reason}`,
      );
      return 'conf-change-impossible';
    }
  }
  if (!appendOwn(core, kind, [encodeConfChange(change)])) return 'overloaded';
  core.pendingConfIndex = core.log.lastIndex;
  return undefined;
}

/** Handles a forwarded proposal on a leader. Its entries may be of different kinds. */
export function handleForwardedProposal(core: Core, message: Message): StepResult {
  if (refusalOfLeader(core) !== undefined) return 'proposal-dropped';
  const { entries } = message;
  const changes: (ConfChange | undefined)[] = [];
  for (const { kind, data } of entries) {
    if (kind === EntryKind.normal) {
      changes.push(undefined);
      continue;
    }
    try {
      changes.push(decodeConfChange(data));
    } catch {
      return 'malformed';
    }
  }
  let result: StepResult = 'ok';
  let run: Uint8Array[] = [];
  const appendRun = (): void => {
    if (run.length > 0 && !appendOwn(core, EntryKind.normal, run)) result = 'proposal-dropped';
    run = [];
  };
  for (let at = 0; at < entries.length && result === 'ok'; at++) {
    const change = changes[at];
    const entry = entries[at];
    if (entry === undefined) break;
    if (change === undefined) {
      run.push(entry.data);
      continue;
    }
    appendRun();
    const refusal = appendChange(core, entry.kind, change);
    if (refusal === 'conf-change-impossible' || refusal === 'overloaded') result = 'proposal-dropped';
  }
  if (result === 'ok') appendRun();
  broadcastAppend(core);
  return result;
}

/** Handles a forwarded proposal on a node that is not the leader. */
export function handleProposalAsNonLeader(core: Core, message: Message): StepResult {
  if (core.role !== 'follower' || forwardingRefusal(core) !== undefined) {
    if (core.role !== 'follower') {
      core.logger?.log('info', () => `${hex(core.id)} no leader at term ${core.term}; dropping proposal`);
    }
    return 'proposal-dropped';
  }
  const forwarded = draft(MessageKind.prop, core.leaderId);
  forwarded.from = message.from;
  forwarded.entries = message.entries;
  core.send(forwarded);
  return 'ok';
}
