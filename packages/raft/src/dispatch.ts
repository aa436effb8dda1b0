import { assert, type Message, MessageKind } from '@flotilla/base';
import { confStateProblem } from './confchange/membership.ts';
import { appliedTo, snapshotApplied } from './confchange/reconfigure.ts';
import type { Core } from './core.ts';
import { describeRole, hex, type Role } from './describe.ts';
import { campaignIfAllowed, handleVoteRequest, handleVoteResponse } from './election/election.ts';
import { becomeFollower } from './election/roles.ts';
import { entriesBytes } from './log/storage.ts';
import {
  draft,
  isLocalKind,
  isResponseKind,
  isStorageThread,
  isTransferCampaign,
  MESSAGE_KIND_MAX,
  messageKindName,
  waitsForDurability,
} from './messages.ts';
import { handleReadRequest, handleReadResponse } from './read/reads.ts';
import {
  forwardTransfer,
  handleAppend,
  handleForgetLeader,
  handleHeartbeat,
  handleSnapshot,
  handleTimeoutNow,
} from './replication/follower.ts';
import {
  handleAppendResponse,
  handleBeat,
  handleCheckQuorum,
  handleHeartbeatResponse,
  handleSecondLeader,
  handleSnapshotStatus,
  handleTransfer,
  handleUnreachable,
} from './replication/leader.ts';
import { handleForwardedProposal, handleProposalAsNonLeader } from './replication/proposals.ts';
import { returnQuota } from './replication/replication.ts';
import type { StepResult } from './step-result.ts';

/** Message dispatch: validate the message, check its term, then call the handler for the current role. */

type Handler = (core: Core, message: Message) => StepResult;

const ANY_ROLE: readonly (readonly [MessageKind, Handler])[] = [
  [MessageKind.hup, handleHup],
  [MessageKind.vote, handleVoteRequest],
  [MessageKind.preVote, handleVoteRequest],
  [MessageKind.storageAppendResp, handleStorageAppended],
  [MessageKind.storageApplyResp, handleStorageApplied],
];

const CANDIDATE = table([
  [MessageKind.app, handleAppend],
  [MessageKind.heartbeat, handleHeartbeat],
  [MessageKind.snap, handleSnapshot],
  [MessageKind.voteResp, handleVoteResponse],
  [MessageKind.preVoteResp, handleVoteResponse],
  [MessageKind.prop, handleProposalAsNonLeader],
  [MessageKind.timeoutNow, ignoreTimeoutNow],
]);

/** Handlers by role and message kind. A message without a handler is stale or irrelevant and is ignored. */
const handlers: Readonly<Record<Role, readonly (Handler | undefined)[]>> = {
  follower: table([
    [MessageKind.app, handleAppend],
    [MessageKind.heartbeat, handleHeartbeat],
    [MessageKind.snap, handleSnapshot],
    [MessageKind.prop, handleProposalAsNonLeader],
    [MessageKind.readIndex, handleReadRequest],
    [MessageKind.readIndexResp, handleReadResponse],
    [MessageKind.transferLeader, forwardTransfer],
    [MessageKind.timeoutNow, handleTimeoutNow],
    [MessageKind.forgetLeader, handleForgetLeader],
  ]),
  'pre-candidate': CANDIDATE,
  candidate: CANDIDATE,
  leader: table([
    [MessageKind.app, handleSecondLeader],
    [MessageKind.heartbeat, handleSecondLeader],
    [MessageKind.appResp, handleAppendResponse],
    [MessageKind.heartbeatResp, handleHeartbeatResponse],
    [MessageKind.prop, handleForwardedProposal],
    [MessageKind.readIndex, handleReadRequest],
    [MessageKind.transferLeader, handleTransfer],
    [MessageKind.beat, handleBeat],
    [MessageKind.checkQuorum, handleCheckQuorum],
    [MessageKind.unreachable, handleUnreachable],
    [MessageKind.snapStatus, handleSnapshotStatus],
  ]),
};

function table(rows: readonly (readonly [MessageKind, Handler])[]): readonly (Handler | undefined)[] {
  const row: (Handler | undefined)[] = new Array(MESSAGE_KIND_MAX + 1).fill(undefined);
  for (const [kind, handler] of [...ANY_ROLE, ...rows]) {
    assert(row[kind] === undefined, () => `two handlers for ${messageKindName(kind)}`);
    row[kind] = handler;
  }
  return row;
}

/** Validates and handles a message from a peer or a storage thread. Invalid input does not throw. */
export function stepFromOutside(core: Core, message: Message): StepResult {
  const { kind, from } = message;
  const fromThread = isStorageThread(from);
  if (isLocalKind(kind) && !fromThread) return 'local-message';
  if (isResponseKind(kind) && !fromThread && core.tracker.get(from) === undefined) return 'unknown-peer';
  if (!fromThread && !isWellFormed(core, message)) {
    core.logger?.log(
      'error',
      () => `${hex(core.id)} received a malformed ${messageKindName(kind)} from ${hex(from)}`,
    );
    return 'malformed';
  }
  return step(core, message);
}

/** Handles a local or already validated message. Term 0 bypasses the term check. */
export function step(core: Core, message: Message): StepResult {
  const { term } = message;
  if (term > core.term) {
    if (!handleHigherTerm(core, message)) return 'ok';
  } else if (term < core.term && term !== 0) {
    handleLowerTerm(core, message);
    return 'ok';
  }
  const handler = handlers[core.role][message.kind];
  return handler === undefined ? 'ok' : handler(core, message);
}

/**
 * Checks the properties that the handlers assume. Without this, a message of term 0 would pass the term check
 * and non-contiguous entries would pass the log matching check.
 */
function isWellFormed(core: Core, message: Message): boolean {
  const { kind, term } = message;
  if (!hasSafeNumbers(message)) return false;
  if (message.to !== core.id || !isSafe(message.from) || message.from === 0) return false;
  if (message.from === core.id && !mayBeFromSelf(kind)) return false;
  if (kind === MessageKind.prop) return message.entries.length > 0;
  if (kind === MessageKind.readIndex) return true;
  // A newly bootstrapped node is at term 0 and may reject a pre-vote in that term.
  if (term === 0) return kind === MessageKind.preVoteResp && message.reject;
  if (kind === MessageKind.app) {
    let { index, logTerm } = message;
    for (const entry of message.entries) {
      index++;
      if (entry.index !== index || entry.term < logTerm || entry.term > term) return false;
      if (!isSafe(entry.term)) return false;
      logTerm = entry.term;
    }
    return true;
  }
  if (kind === MessageKind.snap) {
    const { snapshot } = message;
    return (
      snapshot !== undefined &&
      isSafe(snapshot.index) &&
      snapshot.index > 0 &&
      isSafe(snapshot.term) &&
      snapshot.term <= term &&
      confStateProblem(snapshot.confState) === undefined
    );
  }
  return true;
}

/** Terms and indexes must be non-negative safe integers, and the term must allow one more election. */
function hasSafeNumbers(message: Message): boolean {
  return (
    isSafe(message.term) &&
    message.term < Number.MAX_SAFE_INTEGER &&
    isSafe(message.index) &&
    isSafe(message.logTerm) &&
    isSafe(message.commit) &&
    isSafe(message.rejectHint)
  );
}

function isSafe(count: number): boolean {
  return Number.isSafeInteger(count) && count >= 0;
}

/**
 * Whether a node may receive this kind of message from itself. A node receives its own votes and acknowledgements
 * from storage, and its own requests by forwarding.
 */
function mayBeFromSelf(kind: MessageKind): boolean {
  return (
    waitsForDurability(kind) ||
    kind === MessageKind.prop ||
    kind === MessageKind.readIndex ||
    kind === MessageKind.transferLeader
  );
}

/** Handles a term above this node's. Returns false if the message must be dropped. */
function handleHigherTerm(core: Core, message: Message): boolean {
  const { kind, from } = message;
  const isVoteRequest = kind === MessageKind.vote || kind === MessageKind.preVote;
  if (isVoteRequest && !isTransferCampaign(message) && inLease(core)) {
    // The leader was active within the minimum election timeout, so the candidate is partitioned or removed.
    core.logger?.log('info', () => {
      const { lastTerm, lastIndex } = core.log;
      const timeoutTicksLeft = core.config.electionTicks - core.electionElapsed;
      const remaining = Math.max(timeoutTicksLeft, core.reads.lease.promisedTicks);
      return `${hex(core.id)} [logterm: ${lastTerm}, index: ${lastIndex}, vote: ${hex(core.vote)}] ignored ${messageKindName(kind)} from ${hex(from)} [logterm: ${message.logTerm}, index: ${message.index}] at term ${core.term}: lease is not expired (remaining ticks: ${remaining})`;
    });
    return false;
  }
  // Pre-vote requests and grants carry a future term. A rejection carries the sender's actual term.
  if (kind === MessageKind.preVote) return true;
  if (kind === MessageKind.preVoteResp && !message.reject) return true;
  core.logger?.log(
    'info',
    () =>
      `${hex(core.id)} [term: ${core.term}] received a ${messageKindName(kind)} message with higher term from ${hex(from)} [term: ${message.term}]`,
  );
  const isLeader = kind === MessageKind.app || kind === MessageKind.heartbeat || kind === MessageKind.snap;
  becomeFollower(core, message.term, isLeader ? from : 0);
  return true;
}

/** Uses the minimum election timeout, because leaders cannot rely on the randomized one. */
function inLease(core: Core): boolean {
  // With lease-based reads, the promise holds even if the leader is no longer known.
  if (core.reads.lease.promisedTicks > 0) return true;
  return core.config.checkQuorum && core.leaderId !== 0 && core.electionElapsed < core.config.electionTicks;
}

function handleLowerTerm(core: Core, message: Message): void {
  const { kind, from } = message;
  if (
    (core.config.checkQuorum || core.config.preVote) &&
    (kind === MessageKind.heartbeat || kind === MessageKind.app)
  ) {
    // Ignoring the message usually suffices, since the sender learns our term when we campaign. The
    // exception:
    //
    // 1. This node campaigned during a partition (without pre-vote, or before it was enabled) and rejoins
    //    with a higher term than the leader.
    // 2. The others ignore its vote requests because of the lease, so the leader never adopts its term.
    // 3. It ignores the leader's messages because their term is lower, and never catches up.
    //
    // Responding with our term makes the leader step down and forces an election.
    core.send(draft(MessageKind.appResp, from));
    return;
  }
  if (kind === MessageKind.preVote) {
    // Before pre-vote was enabled everywhere, a node may have reached a higher term with a shorter log.
    // Neither side could then win a pre-vote. The rejection carries our term to the candidate.
    core.logger?.log('info', () => {
      const { lastTerm, lastIndex } = core.log;
      return `${hex(core.id)} [logterm: ${lastTerm}, index: ${lastIndex}, vote: ${hex(core.vote)}] rejected ${messageKindName(kind)} from ${hex(from)} [logterm: ${message.logTerm}, index: ${message.index}] at term ${core.term}`;
    });
    const refusal = draft(MessageKind.preVoteResp, from);
    refusal.term = core.term;
    refusal.reject = true;
    core.send(refusal);
    return;
  }
  if (kind === MessageKind.storageAppendResp) {
    // The write began in an earlier term. Its entries may have been overwritten twice since, so that index
    // and term match again while a write is still in progress (ABA):
    //
    // 1. Term 1: a write of entry (5, term 1) starts.
    // 2. Term 2: (5, term 2) replaces it, and that write starts too.
    // 3. Term 3: the new leader restores (5, term 1), which waits to be written.
    // 4. Write 1 completes. (5, term 1) matches, but storage is about to overwrite it with (5, term 2).
    if (message.index !== 0) {
      core.logger?.log(
        'info',
        () =>
          `${hex(core.id)} [term: ${core.term}] ignored entry appends from a ${messageKindName(kind)} message with lower term [term: ${message.term}]`,
      );
    }
    // A snapshot is committed state, so its acknowledgement is valid in any term.
    if (message.snapshot !== undefined) snapshotApplied(core, message.snapshot.index);
    return;
  }
  core.logger?.log(
    'info',
    () =>
      `${hex(core.id)} [term: ${core.term}] ignored a ${messageKindName(kind)} message with lower term from ${hex(from)} [term: ${message.term}]`,
  );
}

function handleHup(core: Core): StepResult {
  campaignIfAllowed(core, core.config.preVote ? 'pre-election' : 'election');
  return 'ok';
}

function handleStorageAppended(core: Core, message: Message): StepResult {
  if (message.index !== 0) core.log.unstable.stableTo(message.index, message.logTerm);
  if (message.snapshot !== undefined) snapshotApplied(core, message.snapshot.index);
  return 'ok';
}

function handleStorageApplied(core: Core, message: Message): StepResult {
  const { entries } = message;
  const last = entries[entries.length - 1];
  if (last === undefined) return 'ok';
  appliedTo(core, last.index, entriesBytes(entries));
  returnQuota(core, entries);
  return 'ok';
}

function ignoreTimeoutNow(core: Core, message: Message): StepResult {
  core.logger?.log(
    'debug',
    () =>
      `${hex(core.id)} [term ${core.term} state ${describeRole(core.role)}] ignored MsgTimeoutNow from ${hex(message.from)}`,
  );
  return 'ok';
}
