import { BusyMap, DecodeError, must, Reader, type StoreId, type Writer } from '@flotilla/base';
import type { Failpoint } from '@flotilla/ports';
import {
  type BatchReply,
  type ClientWelcome,
  FrameKind,
  readAdmin,
  readBatchReply,
  SESSION_BYTES,
  sealFrame,
  sessionLimits,
} from '@flotilla/wire';
import { Capability } from '@flotilla/wire/internal/capabilities';
import { type ClientPorts, tuning } from '../options.ts';
import { fullJitterMs } from '../retry/backoff.ts';
import { Session } from '../retry/session.ts';
import { Channel, type ChannelEnd, type ChannelEvents } from './channel.ts';
import { Reauthentication } from './reauthentication.ts';
import { refusesCredentials } from './refused-credentials.ts';
import { Standby, type StandbyOwner } from './standby.ts';

/**
 * A link is the client's state for one store: at most one connection (opened on demand, reopened with
 * jittered backoff), its in-flight requests, and the session that the store issued. If the store's addresses are
 * unreachable, the connection is relayed by another store.
 */

/** An in-flight request. */
export interface Pending {
  readonly operations: number;
  onReply(reply: BatchReply): void;
  /** If further replies follow this one, handles it and returns true. */
  onPartialReply?(reply: BatchReply): boolean;
  onAdminReply(payload: Uint8Array): void;
  /** Called if the connection ends before the reply arrives. */
  onLost(reason: string): void;
}

export interface LinkOwner {
  readonly ports: ClientPorts;
  readonly links: { all(): readonly Link[] };
  /** Empty until learned from a store. */
  readonly clusterId: string;
  /** Returns a reason to reject the store, or undefined to accept it. */
  onWelcome(link: Link, welcome: ClientWelcome): { refusal: string; reason: string } | undefined;
  onUp(link: Link): void;
  onDown(link: Link): void;
  /** Called when a connection to the address has ended, or could not be opened. */
  onFailure(address: string, end: ChannelEnd): void;
  /** Returns the address of a store to ask for a relay, which differs from one attempt to the next. */
  findRelay(attempt: number): string | undefined;
  onConfig(bytes: Uint8Array): void;
  onConfigDelta(bytes: Uint8Array): void;
  /** Commands or reads were sent. */
  onRequest(): void;
  /** Replies were handled, which may have freed capacity. */
  onReplies(): void;
}

const makeReader = (bytes: Uint8Array): Reader => new Reader(bytes);

export class Link implements ChannelEvents, StandbyOwner {
  storeId: StoreId | undefined;
  /** Addresses to try, in turn. */
  addresses: string[];
  session: Session | undefined;
  /** Commands and reads in flight. */
  inFlight = 0;
  /** Write batches in flight, of all groups, except those that were sent to wait for a lock. */
  writeBatches = 0;
  /** Why the last attempt or connection ended. */
  lastEnd: ChannelEnd | undefined;
  lastAddress = '';
  /** Whether the store, or one that was to relay, has refused the credentials since the last welcome. */
  hasRefusedCredentials = false;
  /** As of the last welcome. A store of 0.8.0 would refuse a whole batch that contains one. */
  servesMappedScans = false;
  /** The duration of the fastest handshake. */
  roundTripMs: number = tuning.roundTripMax;
  readonly pending: BusyMap<number, Pending> = new BusyMap();
  readonly #owner: LinkOwner;
  #channel: Channel | undefined;
  #addressCursor = 0;
  #request = 0;
  #failures = 0;
  #retryAtMs = 0;
  #dialledMs = 0;
  #lastPingMs = 0;
  #pongDueMs = Number.POSITIVE_INFINITY;
  #renewal: Channel | undefined;
  #renewAtMs = 0;
  #closed = false;
  /** The store fell silent and has not completed a handshake since. */
  #isAbandoned = false;
  readonly #standby: Standby;
  #directRetryAtMs = 0;
  /** Belongs to the latest connection that was opened. */
  #reauthentication: Reauthentication | undefined;

  constructor(owner: LinkOwner, address: string, storeId?: StoreId) {
    this.#owner = owner;
    this.addresses = [address];
    this.storeId = storeId;
    this.#standby = new Standby(owner.ports, this, (failed, end) => this.#onFailure(failed, end));
  }

  get isOpen(): boolean {
    return this.#channel?.isOpen === true;
  }

  /** The address of the open connection, unless that is relayed. */
  get directAddress(): string | undefined {
    return this.isOpen && this.#channel?.relayTo === '' ? this.#channel.address : undefined;
  }

  /** Describes the state of the link, for error messages. */
  describe(): string {
    const name = this.storeId === undefined ? '' : `${this.storeId} at `;
    const channel = this.#channel;
    if (channel?.isOpen === true) {
      return channel.relayTo === ''
        ? `${name}${channel.address}: connected`
        : `${name}${this.addresses[0]}: connected through ${channel.address}`;
    }
    const state = this.lastEnd?.reason ?? (channel === undefined ? 'not tried' : 'no response');
    const { problem } = this.#standby;
    return `${name}${this.lastAddress || this.addresses[0]}: ${state}${problem === '' ? '' : `, and ${problem}`}`;
  }

  /** When the current silence of the store began; undefined without a connection. */
  get heardMs(): number | undefined {
    return this.#channel?.heardMs;
  }

  /** Whether the connection moves bytes, but so slowly that requests wait behind a transfer. */
  get isCongested(): boolean {
    return this.#channel?.isCongested(this.roundTripMs) === true;
  }

  /** When a new attempt is allowed. */
  get retryAtMs(): number {
    return this.#retryAtMs;
  }

  get isDialling(): boolean {
    return this.#channel !== undefined && !this.isOpen;
  }

  get dialProblem(): string | undefined {
    return this.#channel?.dialProblem;
  }

  /** Whether the socket's send buffer is full, or the connection is about to be replaced. The dispatcher checks again after each reply. */
  get isCrowded(): boolean {
    if (this.#reauthentication?.isSwitching === true) return true;
    return this.#channel !== undefined && this.#channel.bufferedBytes >= tuning.bufferedBytesMax;
  }

  /** Starts dialling if backoff allows. `soon`: worth waiting for; `dead`: try another store. */
  readiness(nowMs: number): 'open' | 'soon' | 'dead' {
    if (this.isOpen) return 'open';
    if (this.#closed) return 'dead';
    if (this.#channel === undefined && nowMs >= this.#retryAtMs) this.#dial(nowMs);
    const isNew = this.isDialling && nowMs - this.#dialledMs < tuning.slowDial;
    if (!isNew || this.#failures > 0) this.#tryRelay(nowMs);
    return isNew && !this.#isAbandoned ? 'soon' : 'dead';
  }

  /** The address to try first from now on, for example after the config changed. */
  prefer(address: string): void {
    if (this.addresses[0] === address) return;
    this.addresses = [address, ...this.addresses.filter((other) => other !== address)].slice(0, 4);
    this.#addressCursor = 0;
    this.#retryAtMs = 0;
  }

  nextRequest(): number {
    this.#request = (this.#request + 1) >>> 0;
    return this.#request;
  }

  /** Seals and sends the frame; the reply goes to `pending`. For `isLast`, see {@link Channel.send}. */
  request(out: Writer, kind: number, number: number, pending: Pending, isLast = false): void {
    const channel = must(this.#channel, 'a request needs an open connection');
    if (this.pending.size === 0) channel.heardMs = this.#owner.ports.clock.monoMs();
    this.pending.set(number, pending);
    this.inFlight += pending.operations;
    channel.send(sealFrame(out, kind, this.#owner.ports.hasher, true), isLast);
    if (pending.operations > 0) this.#owner.onRequest();
  }

  /** Seals and sends a frame that has no reply of its own, unless the connection has ended. */
  notify(out: Writer, kind: number): void {
    if (this.isOpen) this.#channel?.send(sealFrame(out, kind, this.#owner.ports.hasher, true));
  }

  /** Sends buffered requests without waiting for the end of the turn. */
  flush(): void {
    this.#channel?.flush();
  }

  /** Pings a silent connection, and closes it after the keepalive timeout. */
  pulse(nowMs: number): void {
    const channel = this.#channel;
    if (channel === undefined || !channel.isOpen) return;
    if (nowMs >= this.#pongDueMs) {
      channel.fail('lost', 'the store did not answer a ping after a pause of this process');
      return;
    }
    if (channel.relayTo !== '') this.#tryDirect(nowMs);
    channel.checkPartialFrame(nowMs);
    channel.measure(nowMs);
    const silent = nowMs - channel.heardMs;
    const isBusy = this.pending.size > 0;
    const isDead = silent >= (isBusy ? tuning.deadBusy : tuning.deadIdle);
    if (isDead || this.#failpoint('link-given-up')) {
      this.abandon(`the store was silent for ${Math.round(silent)} ms`);
      return;
    }
    const pingAfterMs = isBusy ? tuning.pingBusy : tuning.pingIdle;
    if (silent < pingAfterMs || nowMs - this.#lastPingMs < pingAfterMs) return;
    this.#lastPingMs = nowMs;
    this.ping();
  }

  /** Requires a prompt pong. Other frames prove nothing, because they may have arrived while the process was paused. */
  verify(nowMs: number): void {
    this.#pongDueMs = nowMs + tuning.pongWait + 2 * this.roundTripMs;
    this.ping();
  }

  checkPartialFrame(nowMs: number): void {
    this.#channel?.checkPartialFrame(nowMs);
  }

  ping(): void {
    this.#channel?.sendBare(FrameKind.ping);
  }

  /** Disconnects a silent store. No call waits for the next dial, which the kernel accepts even for a frozen process. */
  abandon(reason: string): void {
    this.#isAbandoned = true;
    this.#channel?.fail('lost', reason);
  }

  /** Whether a request that the store has just denied should be sent again, because the client has newer credentials. */
  retriesDenial(why: string): boolean {
    return this.isOpen && this.#reauthentication?.onDenial(why) === true;
  }

  /** Returns this store's session if it accepts new writes. Renews an ageing session in the background. */
  freshSession(nowMs: number): Session | undefined {
    const session = this.session;
    const isFresh = session?.isFresh(nowMs) === true;
    const isOld = !isFresh || nowMs - (session as Session).bornMs >= tuning.renewAt * sessionLimits.use;
    if (isOld || this.#failpoint('session-renewed-early')) this.renew(nowMs);
    return isFresh ? session : undefined;
  }

  /** If a stuck write pins the floor, fetches a new session so that later writes can proceed. */
  onWindowFull(nowMs: number): void {
    const session = this.session;
    if (session?.isFull !== true) return;
    session.fullSinceMs ??= nowMs;
    if (nowMs - session.fullSinceMs >= tuning.stuckWindow) this.renew(nowMs);
  }

  /** Fetches a new session over a short-lived connection, because only handshakes issue sessions. */
  renew(nowMs: number): void {
    if (this.#closed || this.#renewal !== undefined || !this.isOpen || nowMs < this.#renewAtMs) return;
    this.#renewAtMs = nowMs + 1_000;
    const { ports, clusterId } = this.#owner;
    const { address } = this.#channel as Channel;
    // Naming the store finds it through a relay or a load balancer too.
    this.#renewal = new Channel(
      ports,
      address,
      clusterId,
      {
        onWelcome: (welcome, channel) => {
          this.#renewal = undefined;
          channel.close('only a session was needed');
          if (welcome.storeId !== this.storeId) return;
          this.#takeSession(welcome, channel.helloMs);
          this.#announceUser(channel);
          this.#owner.onReplies();
        },
        onFrame: () => {},
        onEnd: () => {
          this.#renewal = undefined;
        },
      },
      this.storeId,
    );
  }

  close(reason: string): void {
    this.#closed = true;
    this.#reauthentication?.stop();
    this.#standby.reset();
    this.#renewal?.close(reason);
    this.#renewal = undefined;
    this.#channel?.close(reason);
    this.#channel = undefined;
    this.#failPending(reason);
  }

  adopt(channel: Channel, welcome: ClientWelcome): void {
    const reason = 'replaced by another connection to the store';
    this.#reauthentication?.stop();
    this.#channel?.close(reason);
    this.#channel = channel;
    // A store that resumes may answer the relay first, although its own address works.
    this.#directRetryAtMs = this.#isAbandoned ? 0 : this.#owner.ports.clock.monoMs() + tuning.directRetry;
    this.#failPending(reason);
    this.onWelcome(welcome, channel);
  }

  onWelcome(welcome: ClientWelcome, channel: Channel): void {
    if (this.storeId !== undefined && this.storeId !== welcome.storeId) {
      const reason = `the address belongs to store ${welcome.storeId}, not ${this.storeId}`;
      channel.fail('refused', reason, 'wrong-store');
      return;
    }
    const rejection = this.#owner.onWelcome(this, welcome);
    if (rejection !== undefined) {
      channel.fail('refused', rejection.reason, rejection.refusal);
      return;
    }
    this.storeId = welcome.storeId;
    this.servesMappedScans = ((welcome.capabilities ?? 0) & Capability.mappedScans) !== 0;
    this.#failures = 0;
    this.#isAbandoned = false;
    this.#pongDueMs = Number.POSITIVE_INFINITY;
    this.roundTripMs = Math.min(this.roundTripMs, channel.heardMs - channel.helloMs);
    this.lastEnd = undefined;
    this.hasRefusedCredentials = false;
    this.#standby.reset();
    // Keep a recent session across reconnects: each session costs a row in every shard that it writes to.
    const age = this.session === undefined ? Number.POSITIVE_INFINITY : channel.helloMs - this.session.bornMs;
    if (age > sessionLimits.use / 2 || this.session?.expired === true || this.session?.isRefused === true)
      this.#takeSession(welcome, channel.helloMs);
    this.#reauthentication = new Reauthentication(this.#owner, this, channel);
    this.#announceUser(channel);
    this.#owner.ports.observe?.({ event: 'connected', address: channel.address, storeId: welcome.storeId });
    this.#owner.onUp(this);
  }

  onFrame(kind: number, body: Uint8Array): void {
    if (kind === FrameKind.reply) {
      const from = new Reader(body);
      while (from.remaining > 0) {
        const reply = readBatchReply(from, makeReader);
        if (this.pending.get(reply.request)?.onPartialReply?.(reply) === true) continue;
        const pending = this.#takePending(reply.request);
        if (this.#failpoint('reply-lost')) pending?.onLost('the reply was lost');
        else pending?.onReply(reply);
      }
      this.#owner.onReplies();
    } else if (kind === FrameKind.adminReply) {
      const { request, payload } = readAdmin(body);
      this.#takePending(request)?.onAdminReply(payload);
      this.#owner.onReplies();
    } else if (kind === FrameKind.config) {
      this.#owner.onConfig(body);
    } else if (kind === FrameKind.configDelta) {
      this.#owner.onConfigDelta(body);
    } else if (kind === FrameKind.pong) {
      this.#pongDueMs = Number.POSITIVE_INFINITY;
    } else {
      throw new DecodeError(`frame kind ${kind} is not valid for clients`, { kind });
    }
  }

  onEnd(end: ChannelEnd, channel: Channel): void {
    if (channel !== this.#channel) return;
    const now = this.#owner.ports.clock.monoMs();
    this.#channel = undefined;
    this.#reauthentication?.stop();
    this.lastEnd = end;
    this.lastAddress = channel.relayTo === '' ? channel.address : '';
    this.#onFailure(channel.address, end);
    // `prefer` may have changed the order since the dial.
    this.#addressCursor = this.addresses.indexOf(channel.address) + 1;
    const pauseMs = fullJitterMs(this.#owner.ports.random, this.#failures++);
    this.#retryAtMs = this.#failpoint('dial-without-pause') ? now : now + pauseMs;
    this.#owner.ports.observe?.({ event: 'disconnected', address: channel.address, reason: end.reason });
    this.#failPending(end.reason);
    this.#owner.onDown(this);
  }

  #onFailure(address: string, end: ChannelEnd): void {
    this.hasRefusedCredentials ||= !this.isOpen && refusesCredentials(end);
    this.#owner.onFailure(address, end);
  }

  #announceUser(channel: Channel): void {
    for (const link of this.#owner.links.all())
      if (link.isOpen) link.#reauthentication?.onOtherWelcome(channel);
  }

  #failpoint(point: Failpoint): boolean {
    return this.#owner.ports.failpoints?.take(point) === true;
  }

  #tryRelay(nowMs: number): void {
    if (this.storeId === undefined || !this.#standby.isReady(nowMs)) return;
    const address = this.#owner.findRelay(this.#standby.failures);
    if (address !== undefined) this.#standby.dial(address, this.#owner.clusterId, this.storeId);
  }

  #tryDirect(nowMs: number): void {
    if (nowMs < this.#directRetryAtMs || !this.#standby.isReady(nowMs)) return;
    this.#directRetryAtMs = nowMs + tuning.directRetry;
    const address = this.addresses[this.#standby.failures % this.addresses.length] as string;
    this.#standby.dial(address, this.#owner.clusterId, '');
  }

  #dial(nowMs: number): void {
    const address = this.addresses[this.#addressCursor % this.addresses.length] as string;
    this.#dialledMs = nowMs;
    this.#channel = new Channel(this.#owner.ports, address, this.#owner.clusterId, this);
  }

  #takeSession(welcome: ClientWelcome, helloMs: number): void {
    // A store with a skewed clock issues no session.
    if (welcome.session.length === SESSION_BYTES) this.session = new Session(welcome.session, helloMs);
  }

  #takePending(request: number): Pending | undefined {
    const pending = this.pending.get(request);
    if (pending === undefined) return undefined;
    this.pending.delete(request);
    this.inFlight -= pending.operations;
    return pending;
  }

  #failPending(reason: string): void {
    const lost = [...this.pending.values()];
    this.pending.clear();
    this.inFlight = 0;
    for (const pending of lost) pending.onLost(reason);
  }
}
