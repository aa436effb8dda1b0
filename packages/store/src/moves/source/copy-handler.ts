import { type GroupName, groupNameText, sameGroup } from '@flotilla/base';
import type { Host } from '@flotilla/host';
import type { Failpoints, Timers } from '@flotilla/ports';
import { type CopyRequestBody, CopyRequestKind, type MoveReply, MoveReplyStatus } from '@flotilla/wire';
import { type DataReplica, isDataReplica } from '../../node/data-replicas.ts';
import type { WriteThrottle } from '../throttle/write-throttle.ts';

/** Maximum number of queued requests. Further callers retry or use another replica. */
const WAITING_MAX = 16;
const BUSY_RETRY_MS = 20;

const NO_REPLICA: MoveReply = { verdict: MoveReplyStatus.noReplica };

interface QueuedRequest {
  readonly group: GroupName;
  readonly request: CopyRequestBody;
  readonly respond: (reply: MoveReply) => void;
}

export interface CopyHandlerOptions {
  readonly host: Host;
  readonly timers: Timers;
  readonly throttle: WriteThrottle;
  readonly failpoints?: Failpoints | undefined;
}

/**
 * Serves pages and changes of a moving shard from the local replica, leader or follower. Handles one request
 * per turn of the event loop, so clients never wait for more than one page.
 */
export class CopyHandler {
  readonly #options: CopyHandlerOptions;
  /** FIFO queue with one request per copy; a newer request replaces the older one. */
  readonly #waiting = new Map<string, QueuedRequest>();
  #isScheduled = false;

  constructor(options: CopyHandlerOptions) {
    this.#options = options;
  }

  handle(group: GroupName, request: CopyRequestBody, respond: (reply: MoveReply) => void): void {
    if (request.kind === CopyRequestKind.throttle) {
      respond(this.#throttleWrites(group, request, request.bytesPerSecond));
      return;
    }
    const name = `${groupNameText(group)} ${request.moveId} ${request.shard}`;
    const former = this.#waiting.get(name);
    const isFull = this.#waiting.size >= WAITING_MAX || this.#options.failpoints?.take('desk-busy') === true;
    if (former === undefined && isFull) {
      respond({ verdict: MoveReplyStatus.busy, retryAfterMs: BUSY_RETRY_MS });
      return;
    }
    this.#waiting.set(name, { group, request, respond });
    former?.respond({ verdict: MoveReplyStatus.busy, retryAfterMs: BUSY_RETRY_MS });
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    this.#options.timers.soon(() => {
      this.#isScheduled = false;
      this.#readOne();
      this.#schedule();
    });
  }

  #readOne(): void {
    for (const [name, { group, request, respond }] of this.#waiting) {
      this.#waiting.delete(name);
      respond(this.#read(group, request));
      return;
    }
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
    const isNoted = this.#options.throttle.request(group.gid, request.shard, bytesPerSecond);
    return isNoted ? reply : { verdict: MoveReplyStatus.busy, retryAfterMs: BUSY_RETRY_MS };
  }

  #replica(group: GroupName): DataReplica | undefined {
    const replica = this.#options.host.replica(group.gid);
    const isHealthy = isDataReplica(replica) && replica.broken === undefined;
    return isHealthy && sameGroup(replica.group, group) ? replica : undefined;
  }
}
