import { Reader, type Writer } from '@flotilla/base';
import {
  BatchStatus,
  FrameKind,
  isKeyRead,
  type Poll,
  type Read,
  Status,
  type WatchFilter,
  writeBatchDenied,
  writeBatchWait,
  writeDenied,
  writeStatus,
} from '@flotilla/wire';
import type { ClientConnection } from '../rpc/client-connection.ts';
import type { Access } from './access.ts';
import { frameRules, mayReadRecords, mayWatch, readRules } from './rules.ts';

/** Checks of frames, reads and polls. Each returns whether the request may proceed, and otherwise answers it. */

const STALE_RETRY_MS = 100;

export type Caller = Pick<ClientConnection, 'access'>;

export function checkFrame(connection: ClientConnection, kind: number, body: Uint8Array): boolean {
  const rule = frameRules[kind];
  if (rule === undefined) return false;
  if (rule === 'open' || rule === 'by-method') return true;
  const { access, replies } = connection;
  const staleness = access.staleness();
  if (staleness === undefined && (rule === 'by-key' || access.has(rule))) return true;
  const request = new Reader(body).u32();
  if (staleness === undefined) writeBatchDenied(replies, request, access.deny(frameName(kind), 'admin'));
  else writeBatchWait(replies, request, BatchStatus.notNow, STALE_RETRY_MS, staleness);
  connection.inFlight++;
  connection.replied();
  connection.flush();
  return false;
}

function frameName(kind: number): string {
  return Object.entries(FrameKind).find(([, each]) => each === kind)?.[0] ?? `frame ${kind}`;
}

/**
 * Checks a batch that this store will redirect. The next store would refuse the connection of a revoked client, which
 * would then wait until its timeout.
 */
export function checkRedirect(connection: ClientConnection, request: number, action: string): boolean {
  const { access, replies } = connection;
  if (access.has('user')) return true;
  writeBatchDenied(replies, request, access.deny(action, 'user'));
  connection.replied();
  return false;
}

export function checkRead({ access }: Caller, read: Read, out: Writer): boolean {
  const need = readRules[read.kind](access.rights, read);
  if (need !== undefined) writeDenied(out, access.deny(isKeyRead(read.kind) ? 'get' : 'scan', need));
  else if (read.mapping === undefined || mayReadRecords(access.rights, read.mapping)) return true;
  // The client then gets each record, and the user may have the right to those.
  else writeStatus(out, Status.notMerged);
  return false;
}

/**
 * Whether a poll is permitted. If not, writes its refusal. A poll can wait, so it is checked again when it is
 * answered. One without positions reveals nothing.
 */
export function checkPoll(access: Access, { request, filter, positions }: Poll, out: Writer): boolean {
  return checkWatch(access, request, positions.length === 0 ? undefined : filter, out);
}

/** Like `checkPoll`. A heartbeat has no filter. */
export function checkWatch(
  access: Access,
  request: number,
  filter: WatchFilter | undefined,
  out: Writer,
): boolean {
  const staleness = access.staleness();
  if (staleness !== undefined) writeBatchWait(out, request, BatchStatus.notNow, STALE_RETRY_MS, staleness);
  else if (filter === undefined ? access.has('user') : mayWatch(access.rights, filter)) return true;
  else writeBatchDenied(out, request, access.deny('watch', 'read'));
  return false;
}
