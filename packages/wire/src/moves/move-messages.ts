import { Reader, Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  bytes16,
  code,
  converted,
  copied,
  groupName,
  message,
  optional,
  struct,
  text16,
  u16,
  u32,
  u53,
  type ValueOf,
  variants,
} from '../layout.ts';
import { limits } from '../limits.ts';
import { CURSOR_BYTES_MAX, frozenState, moveEntry, moveName, moveOutcome, sealed } from './move-entries.ts';

/**
 * Peer messages for shard moves. Copy requests go to any replica of the source, on the bulk lane. Steps for
 * the source's log go to its leader, on the consensus lane. Responses may be stale: each describes committed
 * state, and the target applies it only if it matches the target's own state.
 */

/**
 * Items of a page or delta.
 *
 *   live:     kind u8 · name length u16 · stored length u32 · name · stored bytes, including the item hash
 *   deleted:  kind u8 · name bytes16 · revision of the deletion u53
 *
 * System items, which hold the state of transactions and watches, exist since format 2.
 */
export const ItemKind = { record: 1, row: 2, recordGone: 3, rowGone: 4, system: 5, systemGone: 6 } as const;
export type ItemKind = (typeof ItemKind)[keyof typeof ItemKind];
export type LiveItemKind = typeof ItemKind.record | typeof ItemKind.row | typeof ItemKind.system;
export type DeletedItemKind = Exclude<ItemKind, LiveItemKind>;

/**
 * A cursor names the first item of a page: kind u8 (1 record, 2 row, 5 system) · name, or empty at the start. The copy
 * proceeds in the byte order of cursors.
 */
export interface PageHead {
  readonly moveId: number;
  readonly shard: number;
  readonly cursor: Uint8Array;
  /** The source's revision when the page was read. */
  readonly view: number;
  /** Where the next page begins; empty on the last one. */
  readonly next: Uint8Array;
  readonly isLast: boolean;
}

export interface Page extends PageHead {
  readonly items: Uint8Array;
}

interface DeltaHead {
  readonly moveId: number;
  readonly shard: number;
  /** The delta holds the current state of every item whose latest revision is in (from, to]. */
  readonly from: number;
  readonly to: number;
}

export interface Delta extends DeltaHead {
  readonly items: Uint8Array;
}

const CHECKSUM_BYTES = 8;

function seal(out: Writer, hasher: Hasher): Uint8Array {
  hasher.hash(out.bytes.subarray(0, out.length));
  const { low, high } = hasher;
  out.u32(low);
  out.u32(high);
  return out.take();
}

/** Verifies and strips the checksum. Returns undefined on a mismatch. */
function unseal(bytes: Uint8Array, hasher: Hasher): Uint8Array | undefined {
  if (bytes.length < CHECKSUM_BYTES) return undefined;
  const end = bytes.length - CHECKSUM_BYTES;
  const from = new Reader(bytes, end);
  hasher.hash(bytes.subarray(0, end));
  return hasher.low === from.u32() && hasher.high === from.u32() ? bytes.subarray(0, end) : undefined;
}

/** Writes a live item. Name and stored bytes are adjacent because they are hashed together. */
export function writeItem(out: Writer, kind: LiveItemKind, name: Uint8Array, stored: Uint8Array): void {
  out.u8(kind);
  out.u16(name.length);
  out.u32(stored.length);
  out.raw(name);
  out.raw(stored);
}

/** Writes the name of a deleted item and the revision of its deletion. */
export function writeDeletedItem(
  out: Writer,
  kind: DeletedItemKind,
  name: Uint8Array,
  revision: number,
): void {
  out.u8(kind);
  out.bytes16(name);
  out.u53(revision);
}

/** Encodes a page with its checksum. The result is sent and logged unchanged. */
export function sealPage(page: Page, hasher: Hasher): Uint8Array {
  const write = (items: Writer): Page => {
    items.raw(page.items);
    return page;
  };
  return writePage(page, page.items.length, write, hasher);
}

/**
 * Like {@link sealPage} without a copy: `write` appends about `bytes` of items and returns the next cursor.
 */
export function writePage(
  head: Pick<PageHead, 'moveId' | 'shard' | 'cursor' | 'view'>,
  bytes: number,
  write: (items: Writer) => Pick<PageHead, 'next' | 'isLast'>,
  hasher: Hasher,
): Uint8Array {
  const out = new Writer(bytes + 2 * CURSOR_BYTES_MAX + 64);
  out.u53(head.moveId);
  out.u16(head.shard);
  out.bytes16(head.cursor);
  out.u53(head.view);
  const lengthAt = out.reserve(4);
  const begin = out.length;
  const { next, isLast } = write(out);
  out.patchU32(lengthAt, out.length - begin);
  out.bytes16(next);
  out.bool(isLast);
  return seal(out, hasher);
}

/**
 * Decodes a page into views of `bytes`. Returns undefined on a checksum mismatch, and throws `DecodeError` if
 * the checksum matches but the page is malformed.
 */
export function openPage(bytes: Uint8Array, hasher: Hasher): Page | undefined {
  const body = unseal(bytes, hasher);
  if (body === undefined) return undefined;
  const from = new Reader(body);
  const page = {
    moveId: from.u53(),
    shard: from.u16(),
    cursor: from.bytes16(CURSOR_BYTES_MAX),
    view: from.u53(),
    items: from.bytes32(limits.importBytes),
    next: from.bytes16(CURSOR_BYTES_MAX),
    isLast: from.bool(),
  };
  from.expectEnd();
  return page;
}

export function sealDelta(delta: Delta, hasher: Hasher): Uint8Array {
  const out = new Writer(delta.items.length + 64);
  out.u53(delta.moveId);
  out.u16(delta.shard);
  out.u53(delta.from);
  out.u53(delta.to);
  out.bytes32(delta.items);
  return seal(out, hasher);
}

export function openDelta(bytes: Uint8Array, hasher: Hasher): Delta | undefined {
  const body = unseal(bytes, hasher);
  if (body === undefined) return undefined;
  const from = new Reader(body);
  const delta = {
    moveId: from.u53(),
    shard: from.u16(),
    from: from.u53(),
    to: from.u53(),
    items: from.bytes32(limits.importBytes),
  };
  from.expectEnd();
  return delta;
}

// Copy requests

export const CopyRequestKind = { page: 1, changes: 2, throttle: 3 } as const;
export type CopyRequestKind = (typeof CopyRequestKind)[keyof typeof CopyRequestKind];

/** The kind on the wire of a page request with `isNext`. */
const NEXT_PAGE_KIND = 4;

const pageRequest = {
  ...moveName,
  cursor: copied(bytes16(CURSOR_BYTES_MAX)),
  minView: u53,
  /** Small pages delay other work less; large ones are more efficient. The source may use a lower limit. */
  bytesMax: u32,
};
const requestKind = code(
  { ...CopyRequestKind, NEXT_PAGE_KIND },
  (kind) => `unknown move request kind ${kind}`,
);
const encodedBody = variants('kind', requestKind, {
  [CopyRequestKind.page]: pageRequest,
  [CopyRequestKind.changes]: { ...moveName, from: u53, bytesMax: u32 },
  /** Asks the source's leader to limit writes to the shard to this rate for the next few seconds. */
  [CopyRequestKind.throttle]: { ...moveName, bytesPerSecond: u53 },
  [NEXT_PAGE_KIND]: pageRequest,
});
type EncodedBody = ValueOf<typeof encodedBody>;
type BodyOf<Kind extends keyof typeof CopyRequestKind> = Extract<
  EncodedBody,
  { kind: (typeof CopyRequestKind)[Kind] }
>;

export type CopyRequestBody =
  | BodyOf<'changes' | 'throttle'>
  | (BodyOf<'page'> & {
      /** Since format 3: the page starts where the source's previous page for this store ended, not at `cursor`. */
      readonly isNext?: true;
    });

const requestBody = converted<EncodedBody, CopyRequestBody>(
  encodedBody,
  (body) => (body.kind === NEXT_PAGE_KIND ? { ...body, kind: CopyRequestKind.page, isNext: true } : body),
  (body) => (body.kind === CopyRequestKind.page && body.isNext ? { ...body, kind: NEXT_PAGE_KIND } : body),
);

/** The body of a `moveAsk` frame. */
const copyRequest = message(struct({ id: u53, group: groupName, question: requestBody }));
export type CopyRequest = ValueOf<typeof copyRequest>;
export const encodeCopyRequest = copyRequest.encode;
export const decodeCopyRequest = copyRequest.decode;

export const MoveReplyStatus = {
  page: 1,
  changes: 2,
  noted: 3,
  /** This replica has no open export for the move. */
  notSource: 4,
  /** This replica has not applied the requested revision yet. */
  behind: 5,
  /** The requested changes have been trimmed from the change index. */
  gone: 6,
  /** The store is at its limit of concurrent copies. */
  busy: 7,
  /** The store has no healthy replica of the group. */
  noReplica: 8,
} as const;
export type MoveReplyStatus = (typeof MoveReplyStatus)[keyof typeof MoveReplyStatus];

const replyStatus = code(MoveReplyStatus, (status) => `unknown move reply status ${status}`);
const moveReply = variants('verdict', replyStatus, {
  [MoveReplyStatus.page]: {
    openBytes: u53,
    /** Total size of the shard's records, for progress reporting. */
    totalBytes: u53,
    /** Used unchanged in an `importChunk`. */
    page: sealed,
  },
  [MoveReplyStatus.changes]: {
    openBytes: u53,
    frozen: optional(frozenState),
    /** Used unchanged in an `importDelta`. Empty if nothing changed. */
    delta: sealed,
  },
  [MoveReplyStatus.noted]: {},
  [MoveReplyStatus.notSource]: {},
  [MoveReplyStatus.behind]: { revision: u53 },
  [MoveReplyStatus.gone]: { r0: u53 },
  [MoveReplyStatus.busy]: { retryAfterMs: u16 },
  [MoveReplyStatus.noReplica]: {},
});
export type MoveReply = ValueOf<typeof moveReply>;

const moveReplyFrame = message(struct({ id: u53, reply: moveReply }));
export const decodeMoveReply = moveReplyFrame.decode;

export function encodeMoveReply(id: number, reply: MoveReply): Uint8Array {
  return moveReplyFrame.encode({ id, reply });
}

// Steps for another group's log

/** The body of a `moveStep` frame. */
const stepRequest = message(struct({ id: u53, group: groupName, step: moveEntry }));
export type MoveStepRequest = ValueOf<typeof stepRequest>;
export const encodeMoveStepRequest = stepRequest.encode;
export const decodeMoveStepRequest = stepRequest.decode;

export const MoveStepStatus = {
  /** Committed and applied. */
  answered: 1,
  /** Not proposed: this replica is not the leader. */
  notLeader: 2,
  /** Not proposed: the leader is overloaded. */
  overloaded: 3,
  /** Proposed, and leadership ended: it may or may not be applied. */
  unknown: 4,
} as const;
export type MoveStepStatus = (typeof MoveStepStatus)[keyof typeof MoveStepStatus];

const stepStatus = code(MoveStepStatus, (status) => `unknown move step status ${status}`);
const stepResult = variants('status', stepStatus, {
  [MoveStepStatus.answered]: { outcome: moveOutcome },
  /** `leader` is the last known leader's store, or empty. */
  [MoveStepStatus.notLeader]: { leader: text16(64) },
  [MoveStepStatus.overloaded]: { retryAfterMs: u16 },
  [MoveStepStatus.unknown]: {},
});
export type MoveStepResult = ValueOf<typeof stepResult>;

const moveStepResultFrame = message(struct({ id: u53, reply: stepResult }));
export const decodeMoveStepResult = moveStepResultFrame.decode;

export function encodeMoveStepResult(id: number, reply: MoveStepResult): Uint8Array {
  return moveStepResultFrame.encode({ id, reply });
}
