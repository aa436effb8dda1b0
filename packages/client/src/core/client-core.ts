import { assert, BusySet, DecodeError } from '@flotilla/base';
import type { TimerId } from '@flotilla/ports';
import {
  type AdminMethod,
  type AdminParams,
  type ClientWelcome,
  clusterFormat,
  readConfig,
  SERVED_FORMAT,
} from '@flotilla/wire';
import { Dispatcher } from './batching/dispatcher.ts';
import type { ChannelEnd } from './connection/channel.ts';
import { Closure } from './connection/closure.ts';
import { ForeignEndpoints } from './connection/foreign-endpoints.ts';
import { InitialConnection } from './connection/initial-connection.ts';
import type { Link, LinkOwner } from './connection/link.ts';
import { Links } from './connection/links.ts';
import { lockedOutText, refusesCredentials } from './connection/refused-credentials.ts';
import {
  type ClientFailure,
  cursorExpired,
  type FailureCode,
  failure,
  retryReasons,
  SHARDS_MERGED,
} from './failure.ts';
import { OpenWork } from './open-work.ts';
import { AdminCall } from './operations/admin-call.ts';
import { CountQueue } from './operations/count-queue.ts';
import type { Operation, ReadOperation, WriteOperation } from './operations/operation.ts';
import { type ClientOptions, type ClientPorts, type Settings, settingsOf, tuning } from './options.ts';
import { fullJitterMs } from './retry/backoff.ts';
import type { Session } from './retry/session.ts';
import { Routes } from './routing/routes.ts';
import { ShardSets } from './routing/shard-sets.ts';
import { SilentLeaders } from './routing/silent-leaders.ts';
import { HomeKeys } from './transactions/home-keys.ts';
import { HotKeys } from './transactions/hot-keys.ts';

interface RouteWait {
  readonly done: (failure: ClientFailure | undefined) => void;
  timer: TimerId | undefined;
}

/** Stores of this version admit no client below `SERVED_FORMAT`. Earlier ones do, and could misread its requests. */
const OLD_CLUSTER =
  'the cluster is older than version 0.8.0, or its upgrade to 0.8.0 is not finalized: ' +
  'run `flotilla upgrade finalize` of version 0.8.0 once all stores have that version, ' +
  'or stop all stores and start them with the version of this client';
const CLOSED = failure('closed', 'the client was closed');

/**
 * The synchronous, callback-based core of the client. It uses only injected ports, so it also runs in the
 * simulator. It wires the components together and maintains the connections and the config.
 */
export class ClientCore implements LinkOwner {
  readonly ports: ClientPorts;
  readonly settings: Settings;
  readonly routes: Routes = new Routes();
  readonly shardSets: ShardSets = new ShardSets(this.routes);
  readonly links: Links;
  /** A transaction awaits its ticket before it uses one of these keys. */
  readonly hotKeys: HotKeys;
  readonly homeKeys: HomeKeys;
  readonly counts: CountQueue;
  /** The priority of the newest transaction. */
  lastPriority: number | undefined;
  /** The running watches, which end with the client. */
  readonly watches: Set<{ giveUp(code: FailureCode, message: string): void }> = new Set();
  readonly work: OpenWork = new OpenWork();
  readonly closure: Closure = new Closure();
  readonly #dispatcher: Dispatcher;
  readonly #silentLeaders: SilentLeaders;
  readonly #foreignEndpoints: ForeignEndpoints;
  readonly #calls = new Set<AdminCall>();
  #lockout: ClientFailure | undefined;
  readonly #closeListeners = new BusySet<(reason: ClientFailure) => void>();
  readonly #routeWaits = new Set<RouteWait>();
  /** See {@link uncongested}. */
  #secondary: ClientCore | undefined;
  #secondaryUsedMs = 0;
  #clusterId: string;
  #initialConnection: InitialConnection | undefined;
  #keepaliveTimer: TimerId | undefined;
  #lastKeepaliveMs = 0;
  #lastKeepaliveWallMs = 0;
  #configTimer: TimerId | undefined;
  #isFetchingConfig = false;
  #configFailures = 0;
  /** That of the routes by which the open operations have chosen their shards. */
  #mergeEpoch: number | undefined;
  /** The last config request failed. */
  #lastFetchFailed = false;
  /** Why the client has ended. */
  #ended: ClientFailure | undefined;

  constructor(ports: ClientPorts, options: ClientOptions) {
    this.ports = ports;
    this.settings = settingsOf(options);
    this.#clusterId = this.settings.clusterId;
    this.links = new Links(this, this.settings.endpoints);
    this.hotKeys = new HotKeys(ports.clock);
    this.homeKeys = new HomeKeys(ports.clock);
    this.counts = new CountQueue(ports.clock, this.settings.operationsMax);
    this.#silentLeaders = new SilentLeaders(ports, this.links);
    this.#foreignEndpoints = new ForeignEndpoints(ports, this.settings.endpoints);
    this.#dispatcher = new Dispatcher({
      ports,
      settings: this.settings,
      links: this.links,
      routes: this.routes,
      closure: this.closure,
      needConfig: () => this.#needConfig(),
    });
  }

  get clusterId(): string {
    return this.#clusterId;
  }

  get isEnded(): boolean {
    return this.#ended !== undefined;
  }

  get endReason(): ClientFailure | undefined {
    return this.#ended;
  }

  get openOperations(): number {
    return this.#dispatcher.openOperations;
  }

  /** How long a read of a range in every group would take behind this client's earlier ones. */
  get rangeBacklogMs(): number {
    return this.#dispatcher.rangeBacklogMs;
  }

  /** How long a get and a write would queue in this client, whatever their group. */
  get backlogMs(): number {
    return this.#dispatcher.backlogMs;
  }

  get retries(): number {
    return this.#dispatcher.retries;
  }

  /** Opens the first connection. Operations may be submitted before it is established. */
  start(done: (failure: ClientFailure | undefined) => void): void {
    assert(this.#initialConnection === undefined && this.#ended === undefined, 'a client is started once');
    this.#initialConnection = new InitialConnection(
      this.ports,
      this.links,
      this.settings.connectTimeoutMs,
      done,
    );
    this.#initialConnection.begin();
    this.#keepalive();
  }

  /**
   * Returns a client for a small request that must not wait behind a transfer. While a connection is congested, that is
   * a secondary client with its own connections and queues. Otherwise it is this one.
   */
  uncongested(): ClientCore {
    const links = this.links.all();
    if (!links.some((link) => link.isCongested)) return this;
    this.#secondaryUsedMs = this.ports.clock.monoMs();
    if (this.#secondary !== undefined) return this.#secondary;
    // The configured endpoints may have left the cluster.
    const direct = links.flatMap((link) => link.directAddress ?? []);
    const secondary = new ClientCore(
      { ...this.ports, onForeignEndpoint: () => {} },
      { ...this.settings, clusterId: this.#clusterId, endpoints: [...direct, ...this.settings.endpoints] },
    );
    this.#secondary = secondary;
    // If this fails, its operations dial again.
    secondary.start(() => {});
    return secondary;
  }

  /** The deadline of an operation that begins now. */
  deadlineMs(timeoutMs: number = this.settings.timeoutMs): number {
    return this.ports.clock.monoMs() + timeoutMs;
  }

  submit(operation: WriteOperation | ReadOperation): void {
    this.#dispatcher.submit(operation);
  }

  leaderLink(gid: number): Link | undefined {
    return this.#dispatcher.leaderLink(gid);
  }

  /** Sends a batch if many reads are queued for one group. Must not be called from a core callback. */
  sendEarly(): void {
    this.#dispatcher.sendEarly();
  }

  /** Calls `done`, possibly synchronously, once the shard count is known. */
  whenRouted(deadlineMs: number, done: (failure: ClientFailure | undefined) => void): void {
    if (this.#ended !== undefined) {
      done(this.#ended);
    } else if (this.routes.shardCount > 0) {
      done(undefined);
    } else {
      const wait: RouteWait = { done, timer: undefined };
      wait.timer = this.ports.timers.set(deadlineMs - this.ports.clock.monoMs(), () => {
        this.#routeWaits.delete(wait);
        done(failure('unavailable', `${retryReasons.noConfig.text} (${this.links.describe()})`));
      });
      this.#routeWaits.add(wait);
      this.#needConfig();
    }
  }

  /** Fetches the config soon, because the caller has found it outdated. */
  refreshConfig(): void {
    this.#needConfig();
  }

  /** Returns a session that has a free sequence number, or undefined if the caller must try again later. */
  openSession(): Session | undefined {
    const nowMs = this.ports.clock.monoMs();
    const link = this.links.all().find((each) => each.isOpen) ?? this.links.any(nowMs);
    const session = link && this.#dispatcher.sessionFor(link, nowMs);
    if (link === undefined || session?.isFull !== true) return session;
    this.#dispatcher.onWindowFull(link, nowMs);
    return undefined;
  }

  /** The last time that the stores refused the client's credentials. Each refusal creates a new object. */
  get lockout(): ClientFailure | undefined {
    return this.#lockout;
  }

  /** Releases a number that the caller took from a session of {@link openSession}. */
  releaseSequence(session: Session, seq: number): void {
    this.#dispatcher.releaseSequence(session, seq);
  }

  /** Calls the listener when the client closes. Returns a function that removes it. */
  onClosed(listener: (reason: ClientFailure) => void): () => void {
    this.#closeListeners.add(listener);
    return () => this.#closeListeners.delete(listener);
  }

  giveUp(operation: Operation, code: FailureCode, message: string, cause?: unknown): void {
    this.#dispatcher.giveUp(operation, code, message, cause);
  }

  admin<M extends AdminMethod>(
    method: M,
    params: AdminParams[M],
    deadlineMs: number,
    done: (call: AdminCall<M>) => void,
    store?: string,
  ): AdminCall<M> {
    const call = new AdminCall<M>(
      this.ports,
      this.links,
      method,
      params,
      deadlineMs,
      (ended) => {
        this.#calls.delete(ended as unknown as AdminCall);
        done(ended);
      },
      store,
    );
    this.#calls.add(call as unknown as AdminCall);
    if (this.#ended !== undefined) call.giveUp(this.#ended.code, this.#ended.message);
    else call.attempt();
    return call;
  }

  /** Returns a unique request ID of 80 random bits. */
  requestId(): string {
    const bytes = new Uint8Array(10);
    for (let at = 0; at < bytes.length; at++) bytes[at] = this.ports.random.u32() & 0xff;
    return bytes.toHex();
  }

  /** Closes all connections and fails all pending operations with `closed`. */
  close(): void {
    this.end(CLOSED);
  }

  /** Like {@link close}, with the reason that pending and later operations report. */
  end(reason: ClientFailure): void {
    if (this.isEnded) return;
    const { code, message } = reason;
    this.#ended = reason;
    this.closure.report(reason);
    this.#initialConnection?.stop();
    this.#silentLeaders.stop();
    this.#secondary?.close();
    this.#foreignEndpoints.stop();
    for (const timer of [this.#keepaliveTimer, this.#configTimer]) {
      if (timer !== undefined) this.ports.timers.clear(timer);
    }
    for (const watch of [...this.watches]) watch.giveUp(code, message);
    this.#dispatcher.close(reason);
    for (const call of [...this.#calls]) call.giveUp(code, message);
    this.#endRouteWaits(reason);
    for (const listener of this.#closeListeners.list()) listener(reason);
    this.#dispatcher.sendFinalCommands();
    for (const link of this.links.all()) link.close(CLOSED.message);
  }

  onWelcome(link: Link, welcome: ClientWelcome): { refusal: string; reason: string } | undefined {
    if (this.#clusterId !== '' && welcome.clusterId !== this.#clusterId) {
      const reason = `the store belongs to cluster ${welcome.clusterId}, this client to ${this.#clusterId}`;
      return { refusal: 'wrong-cluster', reason: `${reason}: check the endpoints` };
    }
    const config = welcome.config.length > 0 ? readConfig(welcome.config) : undefined;
    if (config === undefined || clusterFormat(config) < SERVED_FORMAT)
      return { refusal: 'wrong-protocol', reason: OLD_CLUSTER };
    if (!this.links.register(link, welcome.storeId)) {
      return { refusal: 'twice', reason: `store ${welcome.storeId} is already connected` };
    }
    this.#clusterId = welcome.clusterId;
    if (this.routes.take(config)) this.#onRoutes();
    return this.#ended && { refusal: 'ended', reason: this.#ended.message };
  }

  onUp(_link: Link): void {
    this.#initialConnection?.onUp();
    for (const call of [...this.#calls]) call.attempt();
    this.#dispatcher.wake();
  }

  onDown(_link: Link): void {
    this.#initialConnection?.onDown();
    this.#dispatcher.wake();
  }

  onFailure(address: string, end: ChannelEnd): void {
    this.#foreignEndpoints.onFailure(address, end);
    this.links.noteFailure(address, end, this.ports.clock.monoMs());
    if (refusesCredentials(end)) this.#failLockedOut(`${address}: ${end.reason}`);
    const permanent = this.links.permanentFailure();
    if (permanent === undefined) return;
    this.#dispatcher.failAll(permanent.code, permanent.message);
    for (const call of [...this.#calls]) call.giveUp(permanent.code, permanent.message);
    this.#endRouteWaits(failure(permanent.code, permanent.message));
  }

  /** No connection is left on which a store could deny these calls, and watches would wait for ever. */
  #failLockedOut(refusal: string): void {
    const message = lockedOutText(refusal);
    this.#dispatcher.failGroups((storeIds) => this.links.isLockedOut(storeIds), 'denied', message);
    const all = this.routes.config?.stores.map(({ storeId }) => storeId) ?? [];
    if (!this.links.isLockedOut(all)) return;
    this.#lockout = failure('denied', message);
    for (const call of [...this.#calls]) call.giveUp('denied', message);
  }

  findRelay(attempt: number): string | undefined {
    return this.links.findRelay(attempt, this.ports.clock.monoMs());
  }

  onConfig(bytes: Uint8Array): void {
    if (this.routes.takeBytes(bytes)) this.#onRoutes();
  }

  /** Applies a config delta. Several stores push the same delta. After a gap, the client fetches the full config. */
  onConfigDelta(bytes: Uint8Array): void {
    if (this.ports.failpoints?.take('config-missed') === true) return;
    const outcome = this.routes.takeDelta(bytes);
    if (outcome === 'taken') this.#onRoutes();
    else if (outcome === 'gap') this.#needConfig();
  }

  #onRoutes(): void {
    const config = this.routes.config;
    if (config !== undefined) {
      const reason = this.closure.onConfig(config);
      if (reason !== undefined) {
        this.end(reason);
        return;
      }
      this.links.take(config);
      this.#foreignEndpoints.onConfig(this.#clusterId, config);
      this.ports.observe?.({ event: 'config', number: config.number });
    }
    const { mergeEpoch } = this.routes;
    const hasMerged = mergeEpoch !== (this.#mergeEpoch ?? mergeEpoch);
    this.#mergeEpoch = mergeEpoch;
    if (hasMerged) this.#onMerge();
    this.#configFailures = 0;
    this.#dispatcher.onRoutes();
    this.#endRouteWaits(undefined);
  }

  /** The numbers of shards now name other keys, or none (docs/internals/standby.md#merging-emptied-shards). */
  #onMerge(): void {
    const watches = [...this.watches];
    this.#dispatcher.failAll('unavailable', SHARDS_MERGED);
    const { code, message } = cursorExpired('a restore or a resync has replaced the data of the cluster');
    for (const watch of watches) watch.giveUp(code, message);
  }

  onRequest(): void {
    this.#silentLeaders.start();
  }

  onReplies(): void {
    this.#dispatcher.wake();
  }

  #endRouteWaits(reason: ClientFailure | undefined): void {
    const waits = [...this.#routeWaits];
    this.#routeWaits.clear();
    for (const { timer, done } of waits) {
      if (timer !== undefined) this.ports.timers.clear(timer);
      done(reason);
    }
  }

  #keepalive(): void {
    this.#keepaliveTimer = this.ports.timers.set(tuning.keepalive, () => this.#keepalive());
    const now = this.ports.clock.monoMs();
    const isLate = now - this.#lastKeepaliveMs > 2 * tuning.keepalive;
    // The monotonic clock stops while a machine is suspended.
    const wallMs = this.ports.clock.wallMs();
    const gapMs = Math.max(now - this.#lastKeepaliveMs, wallMs - this.#lastKeepaliveWallMs);
    this.#lastKeepaliveMs = now;
    this.#lastKeepaliveWallMs = wallMs;
    if (gapMs >= tuning.frozen) for (const link of this.links.all()) link.verify(now);
    // After a stall of this process, read pending input before declaring a store silent.
    if (isLate) return;
    for (const link of this.links.all()) link.pulse(now);
    this.#dispatcher.pauseTimeouts(tuning.keepalive);
    if (this.#secondary?.openOperations === 0 && now - this.#secondaryUsedMs > tuning.secondaryIdle) {
      this.#secondary.close();
      this.#secondary = undefined;
    }
  }

  /** Schedules a config fetch, backing off while fetches return nothing newer. */
  #needConfig(): void {
    if (this.#isFetchingConfig || this.#configTimer !== undefined || this.isEnded) return;
    const jitter = fullJitterMs(this.ports.random, this.#configFailures);
    const delay = Math.min(
      tuning.configFetchMax,
      Math.max(this.#configFailures === 0 ? 0 : tuning.configFetchMin, jitter),
    );
    this.#configTimer = this.ports.timers.set(delay, () => {
      this.#configTimer = undefined;
      this.#fetchConfig();
    });
  }

  #fetchConfig(): void {
    this.#isFetchingConfig = true;
    const before = this.routes.config?.number ?? -1;
    // The connected stores may be partitioned from the controller.
    if (this.#lastFetchFailed && this.links.isConnected) this.links.dialAnother(this.ports.clock.monoMs());
    this.admin('config', { number: undefined }, this.deadlineMs(tuning.backoffMax), (call) => {
      this.#isFetchingConfig = false;
      this.#lastFetchFailed = call.result === undefined;
      try {
        if (call.result !== undefined) this.onConfig(call.result.config);
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error;
      }
      const isNewer = (this.routes.config?.number ?? -1) > before;
      if (!isNewer) this.#configFailures = Math.min(8, this.#configFailures + 1);
      if (this.#dispatcher.parkedOperations > 0 || this.#routeWaits.size > 0) this.#needConfig();
    });
  }
}
