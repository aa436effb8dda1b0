import { assert, EMPTY_BYTES, EntryKind, type Message, MessageKind, Reader, Writer } from '@flotilla/base';
import type { Core } from '../core.ts';
import { hex } from '../describe.ts';
import { CAMPAIGN_TRANSFER, draft, messageKindName } from '../messages.ts';
import { broadcastAppend } from '../replication/replication.ts';
import type { StepResult } from '../step-result.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts';

/** Elections (paper 5.2, 5.4; pre-vote: thesis 9.6). */

export type Campaign = 'pre-election' | 'election' | 'transfer';

/** Bytes read per batch when scanning for unapplied conf changes. */
const SCAN_BYTES = 1 << 20;

/** Starts an election if this node is eligible. */
export function campaignIfAllowed(core: Core, campaign: Campaign): void {
  if (core.role === 'leader') {
    core.logger?.log('debug', () => `${hex(core.id)} ignoring MsgHup because already leader`);
    return;
  }
  if (!core.promotable) {
    core.logger?.log('warn', () => `${hex(core.id)} is unpromotable and can not campaign`);
    return;
  }
  if (hasUnappliedConfChange(core)) {
    core.logger?.log(
      'warn',
      () =>
        `${hex(core.id)} cannot campaign at term ${core.term} since there are still pending configuration changes to apply`,
    );
    return;
  }
  core.logger?.log('info', () => `${hex(core.id)} is starting a new election at term ${core.term}`);
  runCampaign(core, campaign);
}

/**
 * Whether the log has a conf change that is committed but not applied.
 *
 * A configuration takes effect on apply, so a node must not campaign with a committed but unapplied conf
 * change. Otherwise:
 *
 * 1. {1,2,3} adds 4 and then 5 by two simple changes. Both commit, but node 3 has applied neither.
 * 2. Nodes 1, 4 and 5 are a quorum of {1..5}. Nodes 2 and 3 are a quorum of {1,2,3}, which 3 still uses.
 * 3. Node 3 wins with the vote of 2 while 1 leads with 4 and 5, giving two leaders.
 *
 * Checking committed entries suffices: at most one change is pending, and quorums of consecutive
 * configurations intersect.
 *
 * Scanning a long apply backlog would block the host for seconds, so each scan resumes where the last ended
 * and stops at the last possible conf change.
 */
function hasUnappliedConfChange(core: Core): boolean {
  const { log } = core;
  const last = Math.min(log.committed, log.confIndexMax);
  core.scannedIndex = Math.max(core.scannedIndex, log.applied);
  while (core.scannedIndex < last) {
    const entries = log.slice(core.scannedIndex + 1, last + 1, SCAN_BYTES);
    assert(entries !== undefined, 'entries are kept until they are applied');
    for (const entry of entries) if (entry.kind !== EntryKind.normal) return true;
    core.scannedIndex += entries.length;
  }
  return false;
}

function runCampaign(core: Core, campaign: Campaign): void {
  const pre = campaign === 'pre-election';
  if (pre) becomePreCandidate(core);
  else becomeCandidate(core);
  const kind = pre ? MessageKind.preVote : MessageKind.vote;
  // A pre-vote requests the next term without entering it.
  const term = pre ? core.term + 1 : core.term;
  const { lastIndex, lastTerm } = core.log;
  for (const id of core.tracker.voters) {
    if (id === core.id) {
      // Like any vote, the self-vote counts only once durable. Otherwise the candidate could crash after
      // counting it and vote again in the same term.
      const own = draft(responseKind(kind), id);
      own.term = term;
      core.send(own);
      continue;
    }
    core.logger?.log(
      'info',
      () =>
        `${hex(core.id)} [logterm: ${lastTerm}, index: ${lastIndex}] sent ${messageKindName(kind)} request to ${hex(id)} at term ${core.term}`,
    );
    const request = draft(kind, id);
    request.term = term;
    request.index = lastIndex;
    request.logTerm = lastTerm;
    request.context = campaign === 'transfer' ? CAMPAIGN_TRANSFER : EMPTY_BYTES;
    core.send(request);
  }
}

function responseKind(kind: MessageKind): MessageKind {
  return kind === MessageKind.preVote ? MessageKind.preVoteResp : MessageKind.voteResp;
}

/**
 * Handles a vote or pre-vote request in any role. Neither node needs to be a voter in the local
 * configuration, which may be stale. Otherwise a learner that has not yet applied its promotion could block
 * the election.
 */
export function handleVoteRequest(core: Core, message: Message): StepResult {
  const { kind, from, index, logTerm } = message;
  const mayVote =
    // A repeated request gets the same response.
    core.vote === from ||
    // This node has not voted and knows of no leader in this term.
    (core.vote === 0 && core.leaderId === 0) ||
    // A pre-vote is not binding.
    (kind === MessageKind.preVote && message.term > core.term);
  const granted = mayVote && core.log.isUpToDate(index, logTerm);
  core.logger?.log('info', () => {
    const { lastTerm, lastIndex } = core.log;
    const verb = granted ? 'cast' : 'rejected';
    const name = messageKindName(kind);
    return `${hex(core.id)} [logterm: ${lastTerm}, index: ${lastIndex}, vote: ${hex(core.vote)}] ${verb} ${name} ${granted ? 'for' : 'from'} ${hex(from)} [logterm: ${logTerm}, index: ${index}] at term ${core.term}`;
  });
  const response = draft(responseKind(kind), from);
  if (granted) {
    // Echo the request's term: a pre-vote is for a term that neither node has entered.
    response.term = message.term;
    response.context = encodePosition(index, logTerm);
    core.send(response);
    if (kind === MessageKind.vote) {
      core.electionElapsed = 0;
      core.vote = from;
    }
  } else {
    response.term = core.term;
    response.reject = true;
    response.context = encodePosition(core.log.committed, core.log.term(core.log.committed) ?? 0);
    core.send(response);
  }
  return 'ok';
}

/**
 * Adopts the commit index carried by a vote rejection. Without it, removing nodes can make the group
 * permanently unavailable:
 *
 * 1. Node 2 leads {1, 2} and removes itself (or 2 and 3 leave {1, 2, 3} together). It commits and applies the
 *    change, but 1 does not learn of the commit.
 * 2. Node 2 crashes with uncommitted entries after the change. It is no longer a voter and never campaigns.
 * 3. Node 1 is the only voter and has every committed entry. Its stale configuration requires the vote of 2,
 *    which has a longer log and always rejects.
 *
 * With the commit index, 1 applies the change and elects itself. This is safe: a committed (index, term) is
 * committed in every log that contains it.
 *
 * The election continues even if this commits an unapplied conf change, since that change is only one step
 * ahead. The log cannot hold a second one, whose append would have committed the first before the election.
 */
function learnCommit(core: Core, context: Uint8Array): void {
  const position = decodePosition(context);
  if (position !== undefined) core.log.maybeCommit(position.index, position.term);
}

/**
 * Whether a vote was granted for another log than the current one.
 *
 * A granted vote echoes the last log position of the request and counts only for that log. Requests are sent
 * before the candidate's state is durable, so after a crash it may campaign in the same term with a shorter
 * log:
 *
 * 1. Node 1 leads term 1. Entry 5 is committed on 1 and 3, and 2 is still writing it.
 * 2. Node 2 campaigns in term 2 with last index 5. Node 3 grants its vote, but the response is delayed.
 * 3. Node 2 loses power, entry 5 and term 2. It restarts and campaigns in term 2 with last index 4.
 * 4. The delayed vote arrives. If it counted, 2 would lead without entry 5 and overwrite it.
 */
function isForAnotherLog(core: Core, context: Uint8Array): boolean {
  const position = decodePosition(context);
  if (position === undefined) return false;
  return position.index !== core.log.lastIndex || position.term !== core.log.lastTerm;
}

const POSITION_BYTES = 16;

/** Encodes a log position as the context of a vote response. */
function encodePosition(index: number, term: number): Uint8Array {
  const out = new Writer(POSITION_BYTES);
  out.u53(index);
  out.u53(term);
  return out.take();
}

/** Returns undefined if the context holds no valid position. */
function decodePosition(context: Uint8Array): { readonly index: number; readonly term: number } | undefined {
  if (context.length !== POSITION_BYTES) return undefined;
  try {
    const from = new Reader(context);
    return { index: from.u53(), term: from.u53() };
  } catch {
    return undefined;
  }
}

/**
 * Counts a vote in the current election. Responses from the other phase are stale and ignored.
 *
 * A candidate becomes leader only once its own vote is durable, even if the others form a quorum. Otherwise:
 *
 * 1. Node 3 wins term 2 with the votes of 1 and 2 before its own write is durable. It sends (5, term 2) to 1,
 *    which persists it.
 * 2. Node 3 loses power, term, vote and entry. It restarts in term 1 and campaigns in term 2 again.
 * 3. Node 2 repeats its vote. Node 3 leads term 2 again and appends a different (5, term 2).
 * 4. Node 1 keeps its entry because index and term match. The logs diverge permanently.
 */
export function handleVoteResponse(core: Core, message: Message): StepResult {
  const { kind, from, reject } = message;
  const expected = core.role === 'pre-candidate' ? MessageKind.preVoteResp : MessageKind.voteResp;
  if (kind !== expected) return 'ok';
  if (reject) learnCommit(core, message.context);
  else if (isForAnotherLog(core, message.context)) return 'ok';
  const name = messageKindName(kind);
  core.logger?.log(
    'info',
    () =>
      `${hex(core.id)} received ${name}${reject ? ' rejection' : ''} from ${hex(from)} at term ${core.term}`,
  );
  core.tracker.recordVote(from, !reject);
  core.logger?.log('info', () => {
    const { granted, rejected } = core.tracker.countVotes();
    return `${hex(core.id)} has received ${granted} ${name} votes and ${rejected} vote rejections`;
  });
  const result = core.tracker.voteResult();
  if (result === 'won') {
    if (core.role === 'pre-candidate') {
      runCampaign(core, 'election');
    } else if (core.tracker.hasAnswered(core.id)) {
      becomeLeader(core);
      broadcastAppend(core);
    }
  } else if (result === 'lost') {
    // Keep the current term. If a rejection carried a higher one, `step` has already adopted it.
    becomeFollower(core, core.term, 0);
  }
  return 'ok';
}
