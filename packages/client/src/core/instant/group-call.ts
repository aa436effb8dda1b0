import { DecodeError, type Reader, type StoreId, type Writer } from '@flotilla/base';
import {
  type BackupRequest,
  BackupStatus,
  type BatchReply,
  BatchStatus,
  FrameKind,
  type JournalRequest,
  journalRequest,
  LOST_VALUE_DELAY_MS,
  readBackupStatus,
  writeBackupRequest,
} from '@flotilla/wire';
import { type PinRequest, pinRequest } from '@flotilla/wire/internal/read-snapshots';
import { coldValueLost, refusalOf } from '../backup/failures.ts';
import type { ClientCore } from '../client-core.ts';
import type { Link } from '../connection/link.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import { type ClientFailure, failure, retryReasons } from '../failure.ts';
import { FAILURES_MAX, retryDelayMs } from '../retry/backoff.ts';

/** A store that has not replied by then is skipped. */
const REPLY_MS = 2_000;
/** Interval between checks of a connection that is being opened. */
const DIAL_MS = 5;

export type Answer<T> =
  { readonly value: T; readonly failure?: undefined } | { readonly failure: ClientFailure };

export interface GroupCallOptions<T> {
  readonly gid: number;
  readonly request: BackupRequest | { readonly journal: JournalRequest } | { readonly pin: PinRequest };
  readonly timeoutMs: number;
  /** Decodes what follows the status. */
  readonly decode: (from: Reader) => T;
}

/** Sends the steps of a backup, an archiver or a snapshot to groups, and remembers which store answered for each. */
export class GroupCalls {
  readonly #core: ClientCore;
  readonly #targets = new Map<number, StoreId>();
  readonly #open = new Set<{ end(answer: Answer<never> | undefined): void }>();

  constructor(core: ClientCore) {
    this.#core = core;
  }

  /** Sends a step to a group. `done` is called once and asynchronously, unless the call is cancelled. */
  start<T>(options: GroupCallOptions<T>, done: (answer: Answer<T>) => void): void {
    const call = new GroupCall(this.#core, this.#targets, options, (answer) => {
      this.#open.delete(call);
      if (answer !== undefined) done(answer);
    });
    this.#open.add(call);
  }

  /** By group, the store that has answered or is being asked. */
  storesOf(gids: readonly number[]): Map<number, StoreId> {
    return new Map([...this.#targets].filter(([gid]) => gids.includes(gid)));
  }

  /** Ends all open calls with the failure, or silently. */
  cancel(reason?: ClientFailure): void {
    for (const call of [...this.#open]) call.end(reason && { failure: reason });
  }
}

/** One step, repeated on the group's replicas until one answers or the time is up. */
class GroupCall<T> extends UnbatchedCall {
  protected override readonly waitsForTransfers: boolean = true;
  readonly #core: ClientCore;
  readonly #targets: Map<number, StoreId>;
  readonly #options: GroupCallOptions<T>;
  readonly #done: (answer: Answer<T> | undefined) => void;
  /** The store of the latest attempt. */
  #storeId: StoreId = '';
  #failures = 0;
  #problem = 'no store has replied';

  constructor(
    core: ClientCore,
    targets: Map<number, StoreId>,
    options: GroupCallOptions<T>,
    done: (answer: Answer<T> | undefined) => void,
  ) {
    super(core.ports, core.deadlineMs(options.timeoutMs));
    this.#core = core;
    this.#targets = targets;
    this.#options = options;
    this.#done = done;
    core.ports.timers.soon(() => this.#attempt());
  }

  end(answer: Answer<T> | undefined): void {
    if (this.isDone) return;
    this.finish();
    this.#done(answer);
  }

  protected onDeadline(): void {
    const message = `group ${this.#options.gid} is unavailable: ${this.#problem}; see \`flotilla status\``;
    const permanent = this.#core.links.permanentFailure();
    this.end({ failure: failure(permanent?.code ?? 'unavailable', permanent?.message ?? message) });
  }

  #stores(): readonly StoreId[] {
    const group = this.#core.routes.config?.groups.find(({ gid }) => gid === this.#options.gid);
    return group?.replicas.map(({ storeId }) => storeId) ?? [];
  }

  #attempt(): void {
    if (this.isDone) return;
    const core = this.#core;
    const { gid } = this.#options;
    const stores = this.#stores();
    const storeId = this.#targets.get(gid) ?? core.leaderLink(gid)?.storeId ?? stores[0];
    if (storeId === undefined || stores.length === 0) {
      this.end({ failure: failure('unavailable', `group ${gid} has left the cluster`) });
      return;
    }
    this.#storeId = storeId;
    const link = core.links.of(storeId);
    const readiness = link?.readiness(core.ports.clock.monoMs());
    if (readiness === 'open') this.#send(link as Link);
    else if (readiness === 'soon') this.wait(DIAL_MS, () => this.#attempt());
    else this.#skip(link?.describe() ?? retryReasons.unreachable.text);
  }

  #send(link: Link): void {
    const step = this.#options.request;
    const write = (out: Writer, request: number): void => {
      out.u32(request);
      out.u32(this.#options.gid);
      if ('pin' in step) pinRequest.write(out, step.pin);
      else if ('journal' in step) journalRequest.write(out, step.journal);
      else writeBackupRequest(out, step);
    };
    const kind = 'journal' in step ? FrameKind.journal : FrameKind.backup;
    this.send(link, 'pin' in step ? FrameKind.readSnapshot : kind, write, {
      ms: REPLY_MS * (1 + this.#failures),
      onTimeout: () => this.#skip(`store ${this.#storeId} did not reply`),
    });
  }

  onLost(): void {
    this.#skip(retryReasons.lost.text);
  }

  /**
   * Rejects a reply of the wrong kind. A decode error closes the connection, and the step is repeated when the reply
   * times out.
   */
  override onAdminReply(): void {
    throw new DecodeError('unexpected admin reply to a step of a backup');
  }

  override onReply(reply: BatchReply): void {
    switch (reply.status) {
      case BatchStatus.results:
        this.#targets.set(this.#options.gid, this.#storeId);
        this.end(this.#decode(reply.results));
        return;
      case BatchStatus.notLeader:
        if (reply.leader === '') this.#skip(retryReasons.leaderless.text);
        else this.#retry(reply.leader, retryReasons.leaderUnreachable.text);
        return;
      case BatchStatus.overloaded:
        this.#retry(this.#storeId, reply.why, reply.retryAfterMs);
        return;
      case BatchStatus.denied:
        if (this.retryDenied(reply.why, () => this.#attempt())) this.#problem = reply.why;
        else this.end({ failure: failure('denied', reply.why) });
        return;
      case BatchStatus.notNow:
        if (reply.retryAfterMs === LOST_VALUE_DELAY_MS) this.end({ failure: coldValueLost(reply.why) });
        else this.#skip(reply.why);
        return;
      case BatchStatus.malformed:
        this.#skip(reply.why);
        return;
      default:
        this.#skip(retryReasons.leaderless.text);
    }
  }

  #decode(from: Reader): Answer<T> {
    const status = readBackupStatus(from);
    if (status !== BackupStatus.ok) return { failure: refusalOf(status, this.#options.gid) };
    const value = this.#options.decode(from);
    from.expectEnd();
    return { value };
  }

  /** Continues with the group's next replica. */
  #skip(problem: string): void {
    const stores = this.#stores();
    this.#retry(stores[(stores.indexOf(this.#storeId) + 1) % stores.length] ?? this.#storeId, problem);
  }

  #retry(storeId: StoreId, problem: string, atLeastMs = 0): void {
    this.#problem = problem;
    this.#targets.set(this.#options.gid, storeId);
    const delayMs = retryDelayMs(this.ports.random, this.#failures);
    this.#failures = Math.min(FAILURES_MAX, this.#failures + 1);
    this.wait(Math.max(atLeastMs, delayMs), () => this.#attempt());
  }
}
