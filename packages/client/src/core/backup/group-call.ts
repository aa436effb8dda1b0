import { DecodeError, type Reader, type StoreId, Writer } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import {
  type BackupRequest,
  BackupStatus,
  type BatchReply,
  BatchStatus,
  beginFrame,
  FrameKind,
  readBackupStatus,
  writeBackupRequest,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import type { Link, Pending } from '../connection/link.ts';
import { type ClientFailure, failure, retryReasons } from '../failure.ts';
import { fullJitterMs } from '../retry/backoff.ts';
import { refusalOf } from './failures.ts';

/** A store that has not replied by then is skipped. */
const REPLY_MS = 2_000;
/** Interval between checks of a connection that is being opened. */
const DIAL_MS = 5;
/** Limits the backoff to under a second. */
const FAILURES_MAX = 5;

export type Answer<T> =
  | { readonly value: T; readonly failure?: undefined }
  | { readonly failure: ClientFailure };

export interface GroupCallOptions<T> {
  readonly gid: number;
  readonly request: BackupRequest;
  readonly timeoutMs: number;
  /** Decodes what follows the status. */
  readonly decode: (from: Reader) => T;
}

/** Sends the steps of a backup to groups, and remembers which store answered for each. */
export class GroupCalls {
  readonly #core: ClientCore;
  readonly #targets = new Map<number, StoreId>();
  readonly #open = new Set<{ end(answer: Answer<never> | undefined): void }>();

  constructor(core: ClientCore) {
    this.#core = core;
  }

  /** `done` is called once and asynchronously, unless the call is cancelled. */
  start<T>(options: GroupCallOptions<T>, done: (answer: Answer<T>) => void): void {
    const call = new GroupCall(this.#core, this.#targets, options, (answer) => {
      this.#open.delete(call);
      if (answer !== undefined) done(answer);
    });
    this.#open.add(call);
  }

  /** Ends all open calls with the failure, or silently. */
  cancel(reason?: ClientFailure): void {
    for (const call of [...this.#open]) call.end(reason && { failure: reason });
  }
}

/** One step, repeated on the group's replicas until one answers or the time is up. */
class GroupCall<T> {
  readonly #core: ClientCore;
  readonly #targets: Map<number, StoreId>;
  readonly #options: GroupCallOptions<T>;
  readonly #deadline: TimerId;
  #done: ((answer: Answer<T> | undefined) => void) | undefined;
  #timer: TimerId;
  /** Replies to other transmissions are ignored. */
  #pending: Pending | undefined;
  #failures = 0;
  #problem = 'no store has replied';

  constructor(
    core: ClientCore,
    targets: Map<number, StoreId>,
    options: GroupCallOptions<T>,
    done: (answer: Answer<T> | undefined) => void,
  ) {
    this.#core = core;
    this.#targets = targets;
    this.#options = options;
    this.#done = done;
    const { timers } = core.ports;
    this.#deadline = timers.set(options.timeoutMs, () => {
      const message = `group ${options.gid} is unavailable: ${this.#problem}; see \`flotilla status\``;
      this.end({ failure: failure('unavailable', message) });
    });
    this.#timer = this.#deadline;
    timers.soon(() => this.#attempt());
  }

  end(answer: Answer<T> | undefined): void {
    const done = this.#done;
    this.#done = undefined;
    this.#pending = undefined;
    this.#core.ports.timers.clear(this.#deadline);
    this.#core.ports.timers.clear(this.#timer);
    done?.(answer);
  }

  #after(delayMs: number, callback: () => void): void {
    const { timers } = this.#core.ports;
    if (this.#timer !== this.#deadline) timers.clear(this.#timer);
    this.#timer = timers.set(delayMs, callback);
  }

  #stores(): readonly StoreId[] {
    const group = this.#core.routes.config?.groups.find(({ gid }) => gid === this.#options.gid);
    return group?.replicas.map(({ storeId }) => storeId) ?? [];
  }

  #attempt(): void {
    if (this.#done === undefined) return;
    const core = this.#core;
    const { gid } = this.#options;
    const stores = this.#stores();
    const storeId = this.#targets.get(gid) ?? core.leaderLink(gid)?.storeId ?? stores[0];
    if (storeId === undefined || stores.length === 0) {
      this.end({ failure: failure('unavailable', `group ${gid} has left the cluster`) });
      return;
    }
    const link = core.links.of(storeId);
    const readiness = link?.readiness(core.ports.clock.monoMs());
    if (readiness === 'open') this.#send(link as Link, storeId);
    else if (readiness === 'soon') this.#after(DIAL_MS, () => this.#attempt());
    else this.#skip(storeId, link?.describe() ?? retryReasons.unreachable.text);
  }

  #send(link: Link, storeId: StoreId): void {
    const request = link.nextRequest();
    const out = new Writer(128);
    beginFrame(out);
    out.u32(request);
    out.u32(this.#options.gid);
    writeBackupRequest(out, this.#options.request);
    const pending: Pending = {
      operations: 0,
      onReply: (reply) => {
        if (this.#pending === pending) this.#onReply(storeId, reply);
      },
      onAdminReply: () => {
        throw new DecodeError('unexpected admin reply to a step of a backup');
      },
      onLost: () => {
        if (this.#pending === pending) this.#skip(storeId, retryReasons.lost.text);
      },
    };
    this.#pending = pending;
    this.#after(REPLY_MS * (1 + this.#failures), () => this.#skip(storeId, `store ${storeId} did not reply`));
    link.request(out, FrameKind.backup, request, pending);
  }

  #onReply(storeId: StoreId, reply: BatchReply): void {
    switch (reply.status) {
      case BatchStatus.results:
        this.#targets.set(this.#options.gid, storeId);
        this.end(this.#decode(reply.results));
        return;
      case BatchStatus.notLeader:
        if (reply.leader === '') this.#skip(storeId, retryReasons.leaderless.text);
        else this.#retry(reply.leader, retryReasons.leaderUnreachable.text);
        return;
      case BatchStatus.overloaded:
        this.#retry(storeId, reply.why, reply.retryAfterMs);
        return;
      case BatchStatus.denied:
        this.end({ failure: failure('denied', reply.why) });
        return;
      case BatchStatus.notNow:
      case BatchStatus.malformed:
        this.#skip(storeId, reply.why);
        return;
      default:
        this.#skip(storeId, retryReasons.leaderless.text);
    }
  }

  /** A decode error closes the connection, and the step is repeated when the reply times out. */
  #decode(from: Reader): Answer<T> {
    const status = readBackupStatus(from);
    if (status !== BackupStatus.ok) return { failure: refusalOf(status, this.#options.gid) };
    const value = this.#options.decode(from);
    from.expectEnd();
    return { value };
  }

  /** Continues with the group's next replica. */
  #skip(storeId: StoreId, problem: string): void {
    const stores = this.#stores();
    this.#retry(stores[(stores.indexOf(storeId) + 1) % stores.length] ?? storeId, problem);
  }

  #retry(storeId: StoreId, problem: string, atLeastMs = 0): void {
    this.#pending = undefined;
    this.#problem = problem;
    this.#targets.set(this.#options.gid, storeId);
    const delayMs = this.#failures === 0 ? 0 : fullJitterMs(this.#core.ports.random, this.#failures);
    this.#failures = Math.min(FAILURES_MAX, this.#failures + 1);
    this.#after(Math.max(atLeastMs, delayMs), () => this.#attempt());
  }
}
