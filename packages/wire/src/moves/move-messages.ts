import { DecodeError, type GroupName, Reader, utf8Decode, utf8Encode, Writer } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import { limits } from '../limits.ts';
import {
  CURSOR_BYTES_MAX,
  type FrozenState,
  type MoveEntry,
  type MoveOutcome,
  readFrozenState,
  readMoveEntry,
  readMoveOutcome,
  writeFrozenState,
  writeMoveEntry,
  writeMoveOutcome,
} from './move-entries.ts';

/**
 * Peer messages for shard moves. Copy requests go to any replica of the source, on the bulk lane. Steps for
 * the source's log go to its leader, on the consensus lane. Responses may be stale: each describes committed
 * state, and the target applies it only if it matches the target's own state.
 *
 *   moveAsk:        id u53 · gid u32 · incarnation u53 · kind u8 · moveId u53 · shard u16 · fields by kind
 *   moveReply:      id u53 · `MoveReplyStatus` u8 · fields by status
 *   moveStep:       id u53 · gid u32 · incarnation u53 · step (see `move-entries.ts`)
 *   moveStepReply:  id u53 · `MoveStepStatus` u8 · fields by status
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

export interface DeltaHead {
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

interface MoveRef {
  readonly moveId: number;
  readonly shard: number;
}

export type CopyRequestBody = MoveRef &
  (
    | {
        readonly kind: typeof CopyRequestKind.page;
        readonly cursor: Uint8Array;
        readonly minView: number;
        /**
         * Small pages delay other work less; large ones are more efficient. The source may use a lower limit.
         */
        readonly bytesMax: number;
        /** Since format 3: the page starts where the source's previous page for this store ended, not at `cursor`. */
        readonly isNext?: true;
      }
    | { readonly kind: typeof CopyRequestKind.changes; readonly from: number; readonly bytesMax: number }
    /** Asks the source's leader to limit writes to the shard to this rate for the next few seconds. */
    | { readonly kind: typeof CopyRequestKind.throttle; readonly bytesPerSecond: number }
  );

export interface CopyRequest {
  readonly id: number;
  readonly group: GroupName;
  readonly question: CopyRequestBody;
}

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

export type MoveReply =
  | {
      readonly verdict: typeof MoveReplyStatus.page;
      readonly openBytes: number;
      /** Total size of the shard's records, for progress reporting. */
      readonly totalBytes: number;
      /** Sealed; used unchanged in an `importChunk`. */
      readonly page: Uint8Array;
    }
  | {
      readonly verdict: typeof MoveReplyStatus.changes;
      readonly openBytes: number;
      readonly frozen: FrozenState | undefined;
      /** Sealed; used unchanged in an `importDelta`. Empty if nothing changed. */
      readonly delta: Uint8Array;
    }
  | { readonly verdict: typeof MoveReplyStatus.behind; readonly revision: number }
  | { readonly verdict: typeof MoveReplyStatus.gone; readonly r0: number }
  | { readonly verdict: typeof MoveReplyStatus.busy; readonly retryAfterMs: number }
  | {
      readonly verdict:
        | typeof MoveReplyStatus.noted
        | typeof MoveReplyStatus.notSource
        | typeof MoveReplyStatus.noReplica;
    };

function writeGroupName(out: Writer, group: GroupName): void {
  out.u32(group.gid);
  out.u53(group.incarnation);
}

function readGroupName(from: Reader): GroupName {
  return { gid: from.u32(), incarnation: from.u53() };
}

export function encodeCopyRequest(request: CopyRequest): Uint8Array {
  const { question } = request;
  const out = new Writer(64);
  out.u53(request.id);
  writeGroupName(out, request.group);
  out.u8(question.kind === CopyRequestKind.page && question.isNext ? NEXT_PAGE_KIND : question.kind);
  out.u53(question.moveId);
  out.u16(question.shard);
  switch (question.kind) {
    case CopyRequestKind.page:
      out.bytes16(question.cursor);
      out.u53(question.minView);
      out.u32(question.bytesMax);
      break;
    case CopyRequestKind.changes:
      out.u53(question.from);
      out.u32(question.bytesMax);
      break;
    case CopyRequestKind.throttle:
      out.u53(question.bytesPerSecond);
  }
  return out.take();
}

export function decodeCopyRequest(body: Uint8Array): CopyRequest {
  const from = new Reader(body);
  const id = from.u53();
  const group = readGroupName(from);
  const question = readRequestBody(from);
  from.expectEnd();
  return { id, group, question };
}

function readRequestBody(from: Reader): CopyRequestBody {
  const kind = from.u8() as CopyRequestKind | typeof NEXT_PAGE_KIND;
  const moveId = from.u53();
  const shard = from.u16();
  switch (kind) {
    case CopyRequestKind.page:
    case NEXT_PAGE_KIND:
      return {
        kind: CopyRequestKind.page,
        ...(kind === NEXT_PAGE_KIND ? { isNext: true } : {}),
        moveId,
        shard,
        cursor: from.bytes16(CURSOR_BYTES_MAX).slice(),
        minView: from.u53(),
        bytesMax: from.u32(),
      };
    case CopyRequestKind.changes:
      return { kind, moveId, shard, from: from.u53(), bytesMax: from.u32() };
    case CopyRequestKind.throttle:
      return { kind, moveId, shard, bytesPerSecond: from.u53() };
    default:
      throw new DecodeError(`unknown move request kind ${kind}`, { kind });
  }
}

export function encodeMoveReply(id: number, reply: MoveReply): Uint8Array {
  const bytes = reply.verdict === MoveReplyStatus.page ? reply.page.length : 64;
  const out = new Writer(bytes + 64);
  out.u53(id);
  out.u8(reply.verdict);
  switch (reply.verdict) {
    case MoveReplyStatus.page:
      out.u53(reply.openBytes);
      out.u53(reply.totalBytes);
      out.bytes32(reply.page);
      break;
    case MoveReplyStatus.changes:
      out.u53(reply.openBytes);
      out.bool(reply.frozen !== undefined);
      if (reply.frozen !== undefined) writeFrozenState(out, reply.frozen);
      out.bytes32(reply.delta);
      break;
    case MoveReplyStatus.behind:
      out.u53(reply.revision);
      break;
    case MoveReplyStatus.gone:
      out.u53(reply.r0);
      break;
    case MoveReplyStatus.busy:
      out.u16(reply.retryAfterMs);
      break;
    default:
  }
  return out.take();
}

/** Page and delta are views into the body. */
export function decodeMoveReply(body: Uint8Array): { readonly id: number; readonly reply: MoveReply } {
  const from = new Reader(body);
  const id = from.u53();
  const reply = readReply(from);
  from.expectEnd();
  return { id, reply };
}

function readReply(from: Reader): MoveReply {
  const verdict = from.u8() as MoveReplyStatus;
  switch (verdict) {
    case MoveReplyStatus.page:
      return {
        verdict,
        openBytes: from.u53(),
        totalBytes: from.u53(),
        page: from.bytes32(limits.importBytes),
      };
    case MoveReplyStatus.changes:
      return {
        verdict,
        openBytes: from.u53(),
        frozen: from.bool() ? readFrozenState(from) : undefined,
        delta: from.bytes32(limits.importBytes),
      };
    case MoveReplyStatus.behind:
      return { verdict, revision: from.u53() };
    case MoveReplyStatus.gone:
      return { verdict, r0: from.u53() };
    case MoveReplyStatus.busy:
      return { verdict, retryAfterMs: from.u16() };
    case MoveReplyStatus.noted:
    case MoveReplyStatus.notSource:
    case MoveReplyStatus.noReplica:
      return { verdict };
    default:
      throw new DecodeError(`unknown move reply status ${verdict}`, { verdict });
  }
}

// Steps for another group's log

export interface MoveStepRequest {
  readonly id: number;
  readonly group: GroupName;
  readonly step: MoveEntry;
}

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

export type MoveStepResult =
  | { readonly status: typeof MoveStepStatus.answered; readonly outcome: MoveOutcome }
  /** `leader` is the last known leader's store, or empty. */
  | { readonly status: typeof MoveStepStatus.notLeader; readonly leader: string }
  | { readonly status: typeof MoveStepStatus.overloaded; readonly retryAfterMs: number }
  | { readonly status: typeof MoveStepStatus.unknown };

export function encodeMoveStepRequest(request: MoveStepRequest): Uint8Array {
  const out = new Writer(96);
  out.u53(request.id);
  writeGroupName(out, request.group);
  writeMoveEntry(out, request.step);
  return out.take();
}

export function decodeMoveStepRequest(body: Uint8Array): MoveStepRequest {
  const from = new Reader(body);
  const request = { id: from.u53(), group: readGroupName(from), step: readMoveEntry(from) };
  from.expectEnd();
  return request;
}

export function encodeMoveStepResult(id: number, reply: MoveStepResult): Uint8Array {
  const out = new Writer(128);
  out.u53(id);
  out.u8(reply.status);
  switch (reply.status) {
    case MoveStepStatus.answered:
      writeMoveOutcome(out, reply.outcome);
      break;
    case MoveStepStatus.notLeader:
      out.bytes16(utf8Encode(reply.leader));
      break;
    case MoveStepStatus.overloaded:
      out.u16(reply.retryAfterMs);
      break;
    case MoveStepStatus.unknown:
  }
  return out.take();
}

export function decodeMoveStepResult(body: Uint8Array): {
  readonly id: number;
  readonly reply: MoveStepResult;
} {
  const from = new Reader(body);
  const id = from.u53();
  const reply = readStepResult(from);
  from.expectEnd();
  return { id, reply };
}

function readStepResult(from: Reader): MoveStepResult {
  const status = from.u8() as MoveStepStatus;
  switch (status) {
    case MoveStepStatus.answered:
      return { status, outcome: readMoveOutcome(from) };
    case MoveStepStatus.notLeader:
      return { status, leader: utf8Decode(from.bytes16(64)) };
    case MoveStepStatus.overloaded:
      return { status, retryAfterMs: from.u16() };
    case MoveStepStatus.unknown:
      return { status };
    default:
      throw new DecodeError(`unknown move step status ${status}`, { status });
  }
}
