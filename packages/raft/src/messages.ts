import {
  APPEND_THREAD,
  APPLY_THREAD,
  EMPTY_BYTES,
  type Message,
  MessageKind,
  type RaftId,
} from '@flotilla/base';
import { NO_ENTRIES } from './log/log.ts';

/** A message under construction. Once sent, it is an immutable {@link Message}. */
export type Draft = { -readonly [Field in keyof Message]: Message[Field] };

const NO_RESPONSES: readonly Message[] = [];

/** Creates every message, so that all share one hidden class. `send` sets the sender and term. */
export function draft(kind: MessageKind, to: RaftId): Draft {
  return {
    kind,
    from: 0,
    to,
    term: 0,
    logTerm: 0,
    index: 0,
    commit: 0,
    vote: 0,
    reject: false,
    rejectHint: 0,
    entries: NO_ENTRIES,
    snapshot: undefined,
    context: EMPTY_BYTES,
    responses: NO_RESPONSES,
  };
}

export const MESSAGE_KIND_MAX: number = MessageKind.storageApplyResp;

const NAMES = new Map<MessageKind, string>([
  [MessageKind.app, 'MsgApp'],
  [MessageKind.appResp, 'MsgAppResp'],
  [MessageKind.vote, 'MsgVote'],
  [MessageKind.voteResp, 'MsgVoteResp'],
  [MessageKind.preVote, 'MsgPreVote'],
  [MessageKind.preVoteResp, 'MsgPreVoteResp'],
  [MessageKind.snap, 'MsgSnap'],
  [MessageKind.heartbeat, 'MsgHeartbeat'],
  [MessageKind.heartbeatResp, 'MsgHeartbeatResp'],
  [MessageKind.prop, 'MsgProp'],
  [MessageKind.readIndex, 'MsgReadIndex'],
  [MessageKind.readIndexResp, 'MsgReadIndexResp'],
  [MessageKind.transferLeader, 'MsgTransferLeader'],
  [MessageKind.timeoutNow, 'MsgTimeoutNow'],
  [MessageKind.hup, 'MsgHup'],
  [MessageKind.beat, 'MsgBeat'],
  [MessageKind.unreachable, 'MsgUnreachable'],
  [MessageKind.snapStatus, 'MsgSnapStatus'],
  [MessageKind.checkQuorum, 'MsgCheckQuorum'],
  [MessageKind.forgetLeader, 'MsgForgetLeader'],
  [MessageKind.storageAppend, 'MsgStorageAppend'],
  [MessageKind.storageAppendResp, 'MsgStorageAppendResp'],
  [MessageKind.storageApply, 'MsgStorageApply'],
  [MessageKind.storageApplyResp, 'MsgStorageApplyResp'],
]);

/** Returns the name that etcd's raft uses for the kind in logs and test data. */
export function messageKindName(kind: MessageKind): string {
  return NAMES.get(kind) ?? `Msg(${kind})`;
}

export function isStorageThread(id: RaftId): boolean {
  return id === APPEND_THREAD || id === APPLY_THREAD;
}

/** Kinds that never come from another process. */
export function isLocalKind(kind: MessageKind): boolean {
  return kind > MessageKind.timeoutNow;
}

/** Whether a message is a response. Responses are accepted only from members. */
export function isResponseKind(kind: MessageKind): boolean {
  switch (kind) {
    case MessageKind.appResp:
    case MessageKind.voteResp:
    case MessageKind.preVoteResp:
    case MessageKind.heartbeatResp:
    case MessageKind.readIndexResp:
    case MessageKind.unreachable:
    case MessageKind.storageAppendResp:
    case MessageKind.storageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Votes and acknowledgements promise durability, so they wait until the unstable state is persisted. */
export function waitsForDurability(kind: MessageKind): boolean {
  return kind === MessageKind.appResp || kind === MessageKind.voteResp || kind === MessageKind.preVoteResp;
}

/** The context of a vote request for a leadership transfer, which bypasses leases. */
const TRANSFER = 'CampaignTransfer';
export const CAMPAIGN_TRANSFER: Uint8Array = Uint8Array.from(TRANSFER, (letter) => letter.charCodeAt(0));

export function isTransferCampaign(message: Message): boolean {
  const { context } = message;
  if (context.length !== CAMPAIGN_TRANSFER.length) return false;
  for (let at = 0; at < context.length; at++) if (context[at] !== CAMPAIGN_TRANSFER[at]) return false;
  return true;
}
