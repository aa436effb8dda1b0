import { type GroupName, groupNameText, type StoreId, sameGroup } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import { ShardState } from '@flotilla/kv';
import type { Failpoints, Hasher, Timers } from '@flotilla/ports';
import {
  type CopyRequestBody,
  CopyRequestKind,
  limits,
  type MoveReply,
  MoveReplyStatus,
  openPage,
} from '@flotilla/wire';
import { type DataReplica, isDataReplica } from '../../node/data-replicas.ts';
import type { WriteThrottle } from '../throttle/write-throttle.ts';
import { PAGE_REQUESTS_MAX } from '../tuning.ts';

/** Maximum number of copies with waiting requests. Further callers retry or use another replica. */
const COPIES_MAX = limits.movesPerStoreMax;

const BUSY: MoveReply = { verdict: MoveReplyStatus.busy, retryAfterMs: 20 };
const NO_REPLICA: MoveReply = { verdict: MoveReplyStatus.noReplica };

interface QueuedRequest {
  readonly request: CopyRequestBody;
  readonly respond: (reply: MoveReply) => void;
}

/** The requests of one store for one move. */
interface Copy {
  readonly group: GroupName;
  readonly waiting: QueuedRequest[];
  /** Where the page after the last one served begins; undefined if there is none. */
  next: Uint8Array | undefined;
  readonly step: () => number;
}

export interface CopyHandlerOptions {
  readonly host: Host;
  readonly timers: Timers;
  readonly hasher: Hasher;
  readonly throttle: WriteThrottle;
  readonly failpoints?: Failpoints | undefined;
}

/**
 * Serves pages and changes of a moving shard from the local replica, leader or follower. Pages are background work.
 * Changes and the pages of a frozen shard are not, because the shard's writers may be waiting for them.
 */
export class CopyHandler {
  readonly #options: CopyHandlerOptions;
  /** Least recently used first. */
  readonly #copies = new Map<string, Copy>();

  constructor(options: CopyHandlerOptions) {
    this.#options = options;
  }

  handle(
    from: StoreId,
    group: GroupName,
    request: CopyRequestBody,
    respond: (reply: MoveReply) => void,
  ): void {
    if (request.kind === CopyRequestKind.throttle) {
      respond(this.#throttleWrites(group, request, request.bytesPerSecond));
      return;
    }
    const copy = this.#copyOf(`${from} ${groupNameText(group)} ${request.moveId} ${request.shard}`, group);
    // A request with a position of its own replaces those that its sender has given up.
    if (request.kind !== CopyRequestKind.page || request.isNext !== true)
      for (const former of copy?.waiting.splice(0) ?? []) former.respond(BUSY);
    if (copy === undefined || copy.waiting.length >= PAGE_REQUESTS_MAX) {
      respond(BUSY);
      return;
    }
    copy.waiting.push({ request, respond });
    this.#schedule(copy);
  }

  /** Returns undefined if there is no room for another copy. */
  #copyOf(name: string, group: GroupName): Copy | undefined {
    if (this.#options.failpoints?.take('desk-busy') === true) return undefined;
    const known = this.#copies.get(name);
    if (known === undefined && this.#copies.size >= COPIES_MAX) {
      const [unused] = [...this.#copies].find(([, { waiting }]) => waiting.length === 0) ?? [];
      if (unused === undefined) return undefined;
      this.#copies.delete(unused);
    }
    const copy: Copy = known ?? { group, waiting: [], next: undefined, step: () => this.#serveOne(copy) };
    this.#copies.delete(name);
    this.#copies.set(name, copy);
    return copy;
  }

  #schedule(copy: Copy): void {
    const { host, timers } = this.#options;
    const request = copy.waiting[0]?.request;
    if (request === undefined) return;
    const isFrozen = this.#replica(copy.group)?.machine.shard(request.shard)?.state === ShardState.frozen;
    if (request.kind === CopyRequestKind.page && !isFrozen) host.background.schedule('export', copy.step);
    else timers.soon(copy.step);
  }

  /** Returns the size of the page, if the response is one. */
  #serveOne(copy: Copy): number {
    const queued = copy.waiting.shift();
    if (queued === undefined) return 0;
    const { request, respond } = queued;
    let reply = BUSY;
    if (request.kind !== CopyRequestKind.page || request.isNext !== true)
      reply = this.#read(copy.group, request);
    else if (copy.next !== undefined) reply = this.#read(copy.group, { ...request, cursor: copy.next });
    const sealed = reply.verdict === MoveReplyStatus.page ? reply.page : undefined;
    const page = sealed && openPage(sealed, this.#options.hasher);
    copy.next = page?.isLast === false ? page.next.slice() : undefined;
    respond(reply);
    this.#schedule(copy);
    return sealed?.length ?? 0;
  }

  #read(group: GroupName, request: CopyRequestBody): MoveReply {
    const replica = this.#replica(group);
    if (replica === undefined) return NO_REPLICA;
    let reply = NO_REPLICA;
    this.#options.host.attempt(replica, () => {
      reply = replica.machine.answer(request);
    });
    return reply;
  }

  #throttleWrites(group: GroupName, request: CopyRequestBody, bytesPerSecond: number): MoveReply {
    // Only the leader accepts writes.
    if (this.#replica(group)?.isLeader === false) return { verdict: MoveReplyStatus.notSource };
    // A late request for a move that has ended must not throttle writes.
    const reply = this.#read(group, request);
    if (reply.verdict !== MoveReplyStatus.noted) return reply;
    return this.#options.throttle.request(group.gid, request.shard, bytesPerSecond) ? reply : BUSY;
  }

  #replica(group: GroupName): DataReplica | undefined {
    const replica = this.#options.host.replica(group.gid);
    const isHealthy = isDataReplica(replica) && replica.broken === undefined;
    return isHealthy && sameGroup(replica.group, group) ? replica : undefined;
  }
}
