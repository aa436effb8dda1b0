import { hasSession, Status } from '@flotilla/wire';
import type { Link } from '../connection/link.ts';
import { failure, retryReasons } from '../failure.ts';
import type { Operation, ReadOperation, WriteOperation } from '../operations/operation.ts';
import { tuning } from '../options.ts';
import type { Session } from '../retry/session.ts';
import type { Lane } from '../routing/group.ts';
import type { DispatchContext } from './dispatch-context.ts';

/** Selects the operations for a lane's next batch. */

/** Used to estimate page sizes. If the reply overflows, the client retries the omitted reads. */
const RECORD_BYTES_TYPICAL = 1024;
/** Most scans without a limit read a short range. */
const FIRST_PAGE_BYTES_TYPICAL = 262_144;

/** Frame, request and entry headers. */
const HEAD_BYTES = 96;

/** Returns the next operation that still belongs to the lane, rerouting those that do not. */
function nextOf(dispatcher: DispatchContext, lane: Lane): Operation | undefined {
  for (;;) {
    const operation = lane.peek();
    if (operation === undefined) return undefined;
    if (dispatcher.routes.gidFor(operation) === lane.group.gid) return operation;
    lane.shift();
    dispatcher.route(operation);
  }
}

/**
 * Collects the writes of the next batch, which share one session. A retried write keeps its session; a new write
 * takes a fresh one. The first write that cannot join the batch ends it, which preserves the order within the lane.
 */
export function collectWrites(
  dispatcher: DispatchContext,
  lane: Lane,
  link: Link,
  maxOperations: number,
  nowMs: number,
): { list: WriteOperation[]; session: Session | undefined; bytes: number } | undefined {
  const list: WriteOperation[] = [];
  let session: Session | undefined;
  let fresh: Session | undefined;
  let bytes = HEAD_BYTES;
  while (list.length < maxOperations) {
    const operation = nextOf(dispatcher, lane) as WriteOperation | undefined;
    if (operation === undefined) break;
    if (operation.session?.canRetry(nowMs) === false) {
      endSession(dispatcher, operation);
      continue;
    }
    if (list.length > 0 && bytes + operation.bytes > dispatcher.settings.batchBytesMax) break;
    if (!hasSession(operation.op)) {
      lane.shift();
      list.push(operation);
      bytes += operation.bytes;
      continue;
    }
    fresh ??= operation.session === undefined ? dispatcher.sessionFor(link, nowMs) : undefined;
    const wanted = operation.session ?? fresh;
    if (wanted === undefined) {
      if (list.length > 0) break;
      lane.retryReason = retryReasons.noSession;
      dispatcher.scheduleLane(lane, tuning.slowDial);
      return undefined;
    }
    if (session !== undefined && wanted !== session) break;
    if (operation.session === undefined) {
      if (wanted.isFull) {
        dispatcher.onWindowFull(link, nowMs);
        dispatcher.scheduleLane(lane, tuning.slowDial);
        break;
      }
      operation.session = wanted;
      operation.seq = wanted.take();
    }
    session = wanted;
    lane.shift();
    list.push(operation);
    bytes += operation.bytes;
  }
  return list.length === 0 ? undefined : { list, session, bytes: bytes + (list.length >> 3) };
}

/** Detaches a write from its unusable session, or fails it if its outcome is unknown. */
function endSession(dispatcher: DispatchContext, operation: WriteOperation): void {
  if (operation.doubtful) failExpired(dispatcher, operation);
  else dispatcher.forgetSession(operation);
}

export function failExpired(dispatcher: DispatchContext, operation: WriteOperation): void {
  operation.failure = failure(
    'session-expired',
    `the session of a write to shard ${operation.shard} expired or was evicted while its outcome was unknown; ` +
      'a retry could apply it twice: read the key first',
    'unknown',
    { shard: operation.shard },
  );
  dispatcher.settle(operation);
}

/** After this many waits for a lock, a scan reads each shard separately. Only then do the stores protect it from starvation. */
const MERGED_LOCK_WAITS_MAX = 4;

function canMerge({ wantsStamp, validation, lockWaits }: ReadOperation): boolean {
  return (wantsStamp !== true && validation === undefined) || lockWaits < MERGED_LOCK_WAITS_MAX;
}

function expectedPageBytes({ bytesMax, limit, isContinuation }: ReadOperation): number {
  const fullBytes = Math.min(bytesMax, limit * RECORD_BYTES_TYPICAL);
  return isContinuation ? fullBytes : Math.min(fullBytes, FIRST_PAGE_BYTES_TYPICAL);
}

export function collectReads(
  dispatcher: DispatchContext,
  lane: Lane,
  link: Link,
  maxOperations: number,
): { list: ReadOperation[]; bytes: number } | undefined {
  const list: ReadOperation[] = [];
  const countMax = Math.min(maxOperations, tuning.readsPerFrame);
  let bytes = HEAD_BYTES;
  let pageBytes = 0;
  while (list.length < countMax) {
    const operation = nextOf(dispatcher, lane) as ReadOperation | undefined;
    if (operation === undefined) break;
    const isUnknown = operation.mapping !== undefined && !link.servesMappedScans;
    if (isUnknown || (operation.otherShards !== undefined && !canMerge(operation))) {
      operation.result = { status: Status.notMerged };
      dispatcher.settle(operation);
      continue;
    }
    // A second lock makes the scan read each shard separately.
    if (operation.otherShards !== undefined) operation.reportsLocks = operation.lockWaits === 0;
    const pages = expectedPageBytes(operation);
    const isFull = bytes + operation.bytes > dispatcher.settings.batchBytesMax;
    if (list.length > 0 && (isFull || pageBytes + pages > tuning.readFramePageBytes)) break;
    lane.shift();
    list.push(operation);
    bytes += operation.bytes;
    pageBytes += pages;
  }
  return list.length === 0 ? undefined : { list, bytes };
}
