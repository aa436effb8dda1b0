import { Writer } from '@flotilla/base';
import {
  type BatchReply,
  BatchStatus,
  beginFrame,
  FrameKind,
  KeyQueueAnswer,
  KeyQueueMode,
  type KeyQueueRequest,
  shardField,
  writeKeyQueueRequest,
} from '@flotilla/wire';
import type { ClientCore } from '../client-core.ts';
import type { Link } from '../connection/link.ts';
import { UnbatchedCall } from '../connection/unbatched-call.ts';
import { type ClientFailure, failure } from '../failure.ts';
import { FAILURES_MAX, retryDelayMs } from '../retry/backoff.ts';
import type { ShardId } from '../routing/routes.ts';
import { ShardProbe } from '../routing/shard-probe.ts';

const WAIT_TIMEOUT = 'its turn did not come in time; nothing was applied';

const AGE_MS_MAX = 0xffff_ffff;

/** The transaction that asks. */
export interface TicketOwner {
  readonly priority: number;
  readonly startedAtMs: number;
  readonly waitsUntilMs: number;
}

/** Waits for the ticket on one key, at whichever store leads its shard, and then holds it until `release`. */
export class KeyQueueCall extends UnbatchedCall {
  hasWaited = false;
  readonly #core: ClientCore;
  readonly #owner: TicketOwner;
  readonly #key: Uint8Array;
  readonly #mode: KeyQueueMode;
  readonly #done: (failure: ClientFailure | undefined) => void;
  #asked: { readonly link: Link; readonly wanted: Omit<KeyQueueRequest, 'request'> } | undefined;
  #probe: ShardProbe | undefined;
  #failures = 0;

  constructor(
    core: ClientCore,
    owner: TicketOwner,
    key: Uint8Array,
    isExclusive: boolean,
    done: (failure: ClientFailure | undefined) => void,
  ) {
    super(core.ports, owner.waitsUntilMs);
    this.#core = core;
    this.#owner = owner;
    this.#key = key;
    this.#mode = isExclusive ? KeyQueueMode.exclusive : KeyQueueMode.shared;
    this.#done = done;
  }

  /** Takes over from an earlier call for the same key, whose ticket must be released even if this one sends nothing. */
  replace(earlier: KeyQueueCall): void {
    this.#asked = earlier.#asked;
  }

  start(): void {
    if (this.timeLeftMs <= 0) {
      this.onDeadline();
      return;
    }
    const place = this.#place();
    const gid = this.#core.routes.owner[place.shard] as number;
    const link = this.#core.leaderLink(gid);
    if (link === undefined) {
      this.#findLeader();
      return;
    }
    const { priority, startedAtMs } = this.#owner;
    const ageMs = Math.min(AGE_MS_MAX, Math.floor(this.ports.clock.monoMs() - startedAtMs));
    const wanted = { gid, shard: shardField(place), priority, mode: this.#mode, ageMs, key: this.#key };
    this.#asked = { link, wanted };
    this.send(link, FrameKind.keyTurn, (out, request) => writeKeyQueueRequest(out, { ...wanted, request }));
  }

  /** Ends the wait or the ticket. If the message is lost, the store ends the ticket by itself. */
  release(): void {
    this.finish();
    if (this.#probe !== undefined) this.#core.giveUp(this.#probe, 'aborted', 'the transaction has ended');
    const asked = this.#asked;
    this.#asked = undefined;
    if (asked?.link.isOpen !== true) return;
    const out = new Writer(64 + this.#key.length);
    beginFrame(out);
    writeKeyQueueRequest(out, {
      ...asked.wanted,
      request: asked.link.nextRequest(),
      mode: KeyQueueMode.none,
    });
    asked.link.notify(out, FrameKind.keyTurn);
  }

  override onReply(reply: BatchReply): void {
    const answer = reply.status === BatchStatus.results && reply.results.remaining > 0 && reply.results.u8();
    this.hasWaited ||= answer === KeyQueueAnswer.grantedAfterWait;
    // A denied transaction runs without a ticket, and its reads or its commit report what it lacks.
    const isGranted = answer === KeyQueueAnswer.granted || answer === KeyQueueAnswer.grantedAfterWait;
    if (isGranted || reply.status === BatchStatus.denied) this.#end(undefined);
    else if (answer === KeyQueueAnswer.dropped) this.start();
    else if ('retryAfterMs' in reply) this.wait(reply.retryAfterMs, () => this.start());
    else this.#findLeader();
  }

  onLost(): void {
    this.#findLeader();
  }

  protected onDeadline(): void {
    this.#end(failure('deadline', WAIT_TIMEOUT));
  }

  #place(): ShardId {
    return this.#core.routes.map.locate(this.#key, this.ports.hasher);
  }

  #findLeader(): void {
    this.wait(retryDelayMs(this.ports.random, Math.min(this.#failures++, FAILURES_MAX)), () => {
      this.#probe = new ShardProbe(this.#place(), (reason) => {
        this.#probe = undefined;
        if (this.isDone) return;
        if (reason === undefined) this.start();
        else this.#end(reason);
      });
      this.#probe.deadlineMs = this.#owner.waitsUntilMs;
      this.#core.submit(this.#probe);
    });
  }

  #end(reason: ClientFailure | undefined): void {
    this.finish();
    this.#done(reason);
  }
}
