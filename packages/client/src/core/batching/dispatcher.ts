import { BusySet, type StoreId } from '@flotilla/base';
import { type Failpoints, noFailpoints, type TimerId } from '@flotilla/ports';
import { FrameKind, overtakes, urgencyOf } from '@flotilla/wire';
import { type Closure, closedRoleOf } from '../connection/closure.ts';
import type { Link } from '../connection/link.ts';
import type { Links } from '../connection/links.ts';
import {
  type ClientFailure,
  type FailureCode,
  failure,
  type RetryReason,
  retryReasons,
  roleReasons,
} from '../failure.ts';
import {
  BY_KEY,
  type Operation,
  outcomeOf,
  Phase,
  type ReadOperation,
  WriteOperation,
} from '../operations/operation.ts';
import { type ClientPorts, type Settings, tuning } from '../options.ts';
import { RetryBudget } from '../retry/backoff.ts';
import type { Session } from '../retry/session.ts';
import { Group, type Lane } from '../routing/group.ts';
import { encodeLeaderProbe } from '../routing/leader-probe.ts';
import { chooseFallbacks } from '../routing/move-fallback.ts';
import type { Routes } from '../routing/routes.ts';
import { chooseTarget } from '../routing/targets.ts';
import { BackoffQueue } from './backoff-queue.ts';
import { Batch, encodeReads, encodeWrites, formatOfBatch, frameKindOf, largeReadCount } from './batch.ts';
import { collectReads, collectWrites } from './collect.ts';
import type { DispatchContext } from './dispatch-context.ts';
import { failExpired } from './expiry.ts';
import { FinalCommands } from './final-commands.ts';
import { goesFirst, readLaneOf, roomOn, writeLaneOf } from './lane-choice.ts';
import { OperationQueue } from './operation-queue.ts';
import { beginNextScan, longestRangeBacklogMs, shedLoad, shortestBacklogMs } from './overload.ts';
import { extendDeadlines } from './paused-timeouts.ts';
import { ReplyHandler } from './reply-handler.ts';

function endFallback(operation: Operation): void {
  operation.fallback = undefined;
}

/**
 * Whether a small batch should wait for more writes. A store pays for each batch, whatever its group. If it leads
 * many groups, none of them has enough batches in flight for their size to grow, although the store is busy.
 */
function isWorthWaiting(lane: Lane, link: Link): boolean {
  return lane.isWrite && link.writeBatches >= tuning.busyWriteBatches && lane.length < tuning.smallWrites;
}

/** Whether the first writes of a lane are too large to send to a store that may not lead. */
function needsEmptyProbe(lane: Lane, link: Link): boolean {
  const bytes = lane.bytes * Math.min(1, tuning.probeCommands / lane.length);
  return bytes > tuning.probeBytes && lane.probedLink !== link && lane.group.replicas.length > 1;
}

export interface DispatcherOptions {
  readonly ports: ClientPorts;
  readonly settings: Settings;
  readonly links: Links;
  readonly routes: Routes;
  readonly closure: Closure;
  /** Requests a config refresh. */
  readonly needConfig: () => void;
}

/**
 * Queues operations and decides when to send them. At the end of each turn it sends one write batch and one
 * read batch per group. The more small batches are in flight, the larger the next must be, so batches grow
 * with load. Only large read batches are sent sooner, by `sendEarly`.
 *
 * An operation is always in exactly one place: a lane, an in-flight batch, the backoff queue, or parked until
 * a config locates its shard. It leaves exactly once, through `settle`.
 */
export class Dispatcher implements DispatchContext {
  readonly ports: ClientPorts;
  readonly links: Links;
  readonly routes: Routes;
  readonly settings: Settings;
  readonly needConfig: () => void;
  readonly closure: Closure;
  readonly budget: RetryBudget = new RetryBudget();
  /** Total number of operation retries. */
  retries = 0;
  readonly #groups = new Map<number, Group>();
  readonly #replyHandler: ReplyHandler;
  readonly #failpoints: Failpoints;
  /** Lanes with queued operations. */
  readonly #backlog = new BusySet<Lane>();
  /** Lanes that have just accumulated enough reads for an early batch. */
  readonly #earlyLanes: Lane[] = [];
  readonly #batches = new BusySet<Batch>();
  readonly #waiting: BackoffQueue;
  readonly #parked = new OperationQueue();
  #count = 0;
  #bytes = 0;
  #isFlushDue = false;
  #sweepTimer: TimerId | undefined;
  #sweepAtMs = Number.POSITIVE_INFINITY;
  #windowBlocks = false;
  #closed: ClientFailure | undefined;
  /** Set while the client closes. */
  #finalCommands: FinalCommands | undefined;
  readonly #flush = (): void => this.#flushNow();

  constructor(options: DispatcherOptions) {
    this.ports = options.ports;
    this.#failpoints = options.ports.failpoints ?? noFailpoints;
    this.settings = options.settings;
    this.links = options.links;
    this.routes = options.routes;
    this.closure = options.closure;
    this.needConfig = options.needConfig;
    this.#replyHandler = new ReplyHandler(this);
    this.#waiting = new BackoffQueue(options.ports, (operation) => this.route(operation));
  }

  /** Operations that are not settled yet. */
  get openOperations(): number {
    return this.#count;
  }

  get rangeBacklogMs(): number {
    return longestRangeBacklogMs(this.#groups.values());
  }

  get backlogMs(): number {
    return shortestBacklogMs(this.#groups.values());
  }

  get parkedOperations(): number {
    return this.#parked.length;
  }

  /** The open link to the store that last served as the group's leader. */
  leaderLink(gid: number): Link | undefined {
    const leader = this.#groups.get(gid)?.leader;
    const link = leader === undefined ? undefined : this.links.of(leader);
    return link?.isOpen === true ? link : undefined;
  }

  /** Accepts an operation whose deadline is set. It may settle before this returns. */
  submit(operation: WriteOperation | ReadOperation): void {
    operation.measure();
    this.#count++;
    this.#bytes += operation.bytes;
    if (this.#closed !== undefined) {
      this.fail(operation, this.#closed.code, this.#closed.message);
      return;
    }
    if (operation.bytes > this.settings.operationBytesMax) {
      const limit = `operationBytesMax (${this.settings.operationBytesMax})`;
      this.fail(operation, 'invalid', `an operation of ${operation.bytes} bytes exceeds ${limit}: raise it`);
      return;
    }
    if (this.#count > this.settings.operationsMax || this.#bytes > this.settings.operationBytesMax) {
      const held = `${this.#count} operations with ${this.#bytes} bytes`;
      const advice = 'wait for some of them before you start more';
      this.fail(operation, 'overloaded', `this client already holds ${held}: ${advice}`);
      return;
    }
    if (operation.deadlineMs < this.#sweepAtMs) this.#armSweep(operation.deadlineMs);
    this.route(operation);
  }

  /**
   * Sends large read batches before the turn ends. Otherwise closed-loop callers run in lockstep, with the store
   * and the client idle in turn. Writes do not benefit, because each extra batch costs a replication round.
   */
  sendEarly(): void {
    for (let lane = this.#earlyLanes.pop(); lane !== undefined; lane = this.#earlyLanes.pop()) {
      if (lane.needsLeader && !lane.group.confirmed) continue;
      // Reserve half of the window, so that the rest of the turn need not wait for a reply.
      if (this.#hasCapacity(lane, 2 * lane.batchesInFlight + 1)) this.#pump(lane, this.ports.clock.monoMs());
    }
  }

  /** Called periodically, with the time since the last call. */
  pauseTimeouts(elapsedMs: number): void {
    extendDeadlines(this, this.#batches, this.#backlog, elapsedMs);
  }

  /** Cancels an operation. A command that was already sent may still execute. */
  giveUp(operation: Operation, code: FailureCode, message: string, cause?: unknown): void {
    if (operation.phase === Phase.done || operation.phase === Phase.idle) return;
    this.fail(operation, code, message, cause);
  }

  fail(operation: Operation, code: FailureCode, message: string, cause?: unknown): void {
    this.#finalCommands?.offer(operation);
    const namesReason = code === 'deadline' || (code === 'cluster-closed' && this.#closed === undefined);
    const reason = namesReason ? operation.retryReason?.reason : undefined;
    const details = { shard: operation.shard, ...(reason === undefined ? {} : { reason }) };
    operation.failure = failure(code, message, outcomeOf(operation), details, cause);
    this.settle(operation);
  }

  settle(operation: Operation): void {
    operation.queue?.remove(operation);
    operation.phase = Phase.done;
    this.#count--;
    this.#bytes -= operation.bytes;
    if (operation instanceof WriteOperation && operation.session !== undefined) this.#release(operation);
    operation.settled();
  }

  /** Clears the write's session and sequence number. Safe only if it definitely never executed. */
  forgetSession(operation: WriteOperation): void {
    this.#release(operation);
    operation.session = undefined;
    operation.seq = 0;
    operation.sessionPauses = 0;
  }

  /** Queues the operation for its group, or parks it if the group is unknown. */
  route(operation: Operation): void {
    const { routes } = this;
    if (routes.shardCount === 0) {
      this.#park(operation, retryReasons.noConfig);
      return;
    }
    if (operation.shard === BY_KEY) {
      operation.isKeyed = true;
      routes.locate(operation.key, this.ports.hasher, operation);
    }
    // A promotion opens the shards before the config tells whether it is a drill.
    if (this.closure.refusesDrill && closedRoleOf(routes.config) === 'standby') {
      operation.phase = Phase.waiting;
      operation.retryReason = roleReasons.standby;
      this.fail(operation, 'cluster-closed', roleReasons.standby.text);
      return;
    }
    const gid = routes.gidFor(operation);
    const group = gid === 0 ? undefined : this.#group(gid);
    if (group === undefined) {
      this.#park(operation, gid === 0 ? retryReasons.noOwner : retryReasons.noGroup);
      return;
    }
    const isWrite = operation instanceof WriteOperation;
    const lane = isWrite
      ? writeLaneOf(group, operation, this)
      : readLaneOf(group, operation as ReadOperation);
    this.#enqueue(operation, lane);
  }

  /** Sends an operation that has met a lock again at once, to wait in the store. Returns false if too many do. */
  resendBlocked(operation: Operation, from: Lane): boolean {
    const { group } = from;
    if (this.#groups.get(group.gid) !== group) return false;
    const lane = group.blockedLane(from);
    if (lane.length + lane.batchesInFlight >= tuning.blockedMax) return false;
    operation.retryReason = retryReasons.locked;
    this.#enqueue(operation, lane);
    return true;
  }

  #enqueue(operation: Operation, lane: Lane): void {
    const isRetry = operation.phase !== Phase.idle;
    operation.phase = Phase.queued;
    if (operation.fallback !== undefined) lane.hasFallbacks = true;
    if (isRetry) {
      this.retries++;
      const reason = operation.retryReason?.kind ?? 'route';
      this.ports.observe?.({ event: 'retry', shard: operation.shard, gid: lane.group.gid, reason });
    }
    (goesFirst(operation, lane, isRetry) ? lane.retries : lane.fresh).push(operation);
    if (!lane.isWrite && lane.length % largeReadCount(operation as ReadOperation) === 0)
      this.#earlyLanes.push(lane);
    this.#backlog.add(lane);
    this.wake();
  }

  /** Retries the operation after `delayMs`, without blocking its lane. */
  pause(operation: Operation, delayMs: number, retryReason: RetryReason): void {
    operation.retryReason = retryReason;
    operation.phase = Phase.waiting;
    operation.redirects = 0;
    operation.retryAtMs = this.ports.clock.monoMs() + Math.max(1, delayMs);
    this.#waiting.push(operation);
  }

  /** Suspends sending on the lane for `delayMs`. */
  pauseLane(lane: Lane, delayMs: number, retryReason: RetryReason): void {
    const now = this.ports.clock.monoMs();
    lane.retryReason = retryReason;
    lane.pausedUntilMs = Math.max(lane.pausedUntilMs, now + delayMs);
    if (lane.timer !== undefined) this.ports.timers.clear(lane.timer);
    lane.timer = undefined;
    this.scheduleLane(lane, lane.pausedUntilMs - now);
    if (retryReason.kind === 'overload' && lane.isWrite && lane === lane.group.writeLane())
      this.#rerouteUrgent(lane);
  }

  /** Renewals and urgent commands that were queued before a pause must not wait for its end. */
  #rerouteUrgent(lane: Lane): void {
    for (const queue of [lane.retries, lane.fresh]) {
      for (const operation of queue.takeAll()) {
        if (overtakes(urgencyOf(operation as WriteOperation))) this.route(operation);
        else queue.push(operation);
      }
    }
  }

  /** Schedules a flush at the end of this turn. */
  wake(): void {
    if (this.#isFlushDue || this.#backlog.size === 0) return;
    this.#isFlushDue = true;
    this.ports.timers.soon(this.#flush);
  }

  /** Called after a newer config or a redirect changed the routes. */
  onRoutes(): void {
    const config = this.routes.config;
    if (config === undefined) return;
    const records = new Map(config.groups.map((record) => [record.gid, record]));
    const unrouted: Operation[] = [];
    for (const [gid, group] of this.#groups) {
      const record = records.get(gid);
      if (record !== undefined) {
        group.update(record);
        continue;
      }
      this.#groups.delete(gid);
      for (const lane of group.lanes.values()) {
        unrouted.push(...lane.retries.takeAll(), ...lane.fresh.takeAll());
        this.#backlog.delete(lane);
      }
    }
    for (const operation of this.#parked.takeAll()) {
      // Once it has a route, a timeout has another cause.
      operation.retryReason = undefined;
      unrouted.push(operation);
    }
    for (const operation of unrouted) this.route(operation);
    // End the backoff of operations whose shard now has a new route.
    this.#waiting.each((operation) => {
      const isFound = this.routes.epochFor(operation) !== operation.epoch;
      if (operation.retryReason === retryReasons.moved && isFound) operation.retryAtMs = 0;
    });
    this.#waiting.retryDue();
    this.wake();
  }

  failAll(code: FailureCode, message: string): void {
    this.#endEach(
      () => true,
      (operation) => this.fail(operation, code, message),
    );
  }

  /** Fails the queued operations of each group whose stores meet the condition. */
  failGroups(isChosen: (storeIds: readonly StoreId[]) => boolean, code: FailureCode, message: string): void {
    const chosen = new Set([...this.#groups.values()].filter(({ replicas }) => isChosen(replicas)));
    if (chosen.size === 0) return;
    this.#endEach(
      (_, lane) => lane !== undefined && chosen.has(lane.group),
      (operation) => this.fail(operation, code, message),
    );
  }

  /** Fails all pending operations and accepts no more. */
  close(reason: ClientFailure): void {
    if (this.#closed !== undefined) return;
    this.#closed = reason;
    this.#finalCommands = new FinalCommands(this);
    this.failAll(reason.code, reason.message);
    if (this.#sweepTimer !== undefined) this.ports.timers.clear(this.#sweepTimer);
    this.#waiting.clearTimer();
    for (const group of this.#groups.values()) {
      for (const lane of group.lanes.values())
        if (lane.timer !== undefined) this.ports.timers.clear(lane.timer);
    }
    this.#backlog.clear();
  }

  /** Frees what the client holds in the cluster. Called after `close`, while the connections are still open. */
  sendFinalCommands(): void {
    this.#finalCommands?.send((gid) => this.leaderLink(gid));
    this.#finalCommands = undefined;
  }

  /** Returns a session for new writes, preferring that of the target store. */
  sessionFor(link: Link, nowMs: number): Session | undefined {
    const own = link.freshSession(nowMs);
    if (own !== undefined) return own;
    const others = this.links.all().filter((other) => other !== link);
    for (const other of others) {
      const borrowed = other.isOpen ? other.freshSession(nowMs) : other.session;
      if (borrowed?.isFresh(nowMs) === true) return borrowed;
    }
    // A store with a skewed clock issues no sessions, so dial another.
    others.find((other) => !other.isOpen && other.readiness(nowMs) === 'soon');
    return undefined;
  }

  /** Notes that the session accepts no more writes until its floor advances. */
  onWindowFull(link: Link, nowMs: number): void {
    this.#windowBlocks = true;
    link.onWindowFull(nowMs);
  }

  batchEnded(batch: Batch): void {
    this.#batches.delete(batch);
  }

  #release(operation: WriteOperation): void {
    this.releaseSequence(operation.session as Session, operation.seq);
  }

  releaseSequence(session: Session, seq: number): void {
    const floorAdvanced = session.release(seq);
    if (!floorAdvanced || !this.#windowBlocks) return;
    this.#windowBlocks = false;
    this.wake();
  }

  #group(gid: number): Group | undefined {
    let group = this.#groups.get(gid);
    if (group !== undefined) return group;
    const record = this.routes.config?.groups.find((candidate) => candidate.gid === gid);
    if (record === undefined) return undefined;
    group = new Group(record, this.ports.random.below(Math.max(1, record.replicas.length)));
    this.#groups.set(gid, group);
    return group;
  }

  #park(operation: Operation, retryReason: RetryReason): void {
    operation.retryReason = retryReason;
    operation.phase = Phase.waiting;
    this.#parked.push(operation);
    this.needConfig();
  }

  #flushNow(): void {
    this.#isFlushDue = false;
    this.#earlyLanes.length = 0;
    const now = this.ports.clock.monoMs();
    for (const lane of this.#backlog.list()) {
      if (lane.kind === 'ranges') beginNextScan(lane, now);
      if (lane.drain.isKnown) shedLoad(this, lane, now);
      let hasSent = false;
      while (this.#pump(lane, now)) hasSent = true;
      if (lane.length > 0 && lane.routesVersion !== this.routes.version) this.#reroute(lane);
      // Move a lane that has sent to the back, so that a busy lane cannot starve others on its connection.
      if (hasSent || lane.length === 0) this.#backlog.delete(lane);
      if (lane.length > 0) this.#backlog.add(lane);
    }
  }

  /** Whether the lane may send another batch with `batches` in flight. */
  #hasCapacity(lane: Lane, batches: number): boolean {
    return batches < this.settings.batchesInFlightMax && lane.congestion.hasCapacity(batches);
  }

  /** Sends the next batch of the lane; false if nothing more can be sent now. */
  #pump(lane: Lane, now: number): boolean {
    const { group } = lane;
    if (lane.length === 0) return false;
    if (now < lane.pausedUntilMs) {
      const { retryReason } = lane;
      if (retryReason === retryReasons.leaderless || retryReason === retryReasons.leaderUnreachable)
        this.#fallBack(lane, now);
      return false;
    }
    const inFlight = lane.isForBlocked ? 0 : lane.batchesInFlight;
    if (!this.#hasCapacity(lane, inFlight)) return false;
    if (inFlight > 0) {
      // Wait until the first reply confirms the leader.
      if (lane.needsLeader && !group.confirmed) return false;
      const small = inFlight - lane.largeReadsInFlight;
      if (lane.length < 2 ** (small - 1) || this.#failpoints.take('window-of-one')) return false;
    }
    if (lane.needsLeader && this.#failpoints.take('leader-forgotten')) group.forgetLeader();
    if (!lane.needsLeader && this.#failpoints.take('other-replica')) lane.replicaCursor++;
    const choice = chooseTarget(lane, this.links, this.settings.region, now);
    if ('link' in choice) {
      lane.link = choice.link;
      if (inFlight > 0 && isWorthWaiting(lane, choice.link)) return false;
      const linkRoom = roomOn(choice.link, lane, this.settings);
      const capacity = Math.min(linkRoom, lane.congestion.room(lane.operationsInFlight));
      return capacity > 0 && this.#send(lane, choice.link, capacity, now);
    }
    lane.link = undefined;
    group.search.miss(now);
    let { waitMs } = choice;
    if (choice.allDead) {
      const permanent = this.links.permanentFailure();
      if (permanent !== undefined) this.failAll(permanent.code, permanent.message);
      lane.retryReason = retryReasons.unreachable;
      // The group's replicas or their addresses may have changed.
      this.needConfig();
      waitMs = Math.min(waitMs, this.#fallBack(lane, now));
    }
    if (lane.length > 0) this.scheduleLane(lane, waitMs);
    return false;
  }

  /**
   * Handles a leaderless group: returns fallback operations to their source, and sends some of the group's
   * own operations to their move targets. Returns the delay until the next fallback, in ms.
   */
  #fallBack(lane: Lane, now: number): number {
    if (lane.hasFallbacks) {
      lane.hasFallbacks = false;
      for (const queue of [lane.retries, lane.fresh]) queue.each(endFallback);
      this.#reroute(lane);
    }
    const { marked, retryAfterMs } = chooseFallbacks(lane.group, this.routes, this.ports.random, now);
    if (marked > 0) for (const other of lane.group.lanes.values()) this.#reroute(other);
    return retryAfterMs;
  }

  /** Reroutes the operations that no longer belong to the lane. */
  #reroute(lane: Lane): void {
    lane.routesVersion = this.routes.version;
    for (const queue of [lane.retries, lane.fresh]) {
      for (const operation of queue.takeAll()) {
        if (this.routes.gidFor(operation) === lane.group.gid) queue.push(operation);
        else this.route(operation);
      }
    }
  }

  /** Sends one batch; false if none could be made now. */
  #send(lane: Lane, link: Link, capacity: number, now: number): boolean {
    const { settings } = this;
    const isProbe = lane.needsLeader && !lane.group.confirmed;
    const isOne = lane.isForBlocked || this.#failpoints.take('batch-of-one');
    const maxOperations = Math.min(
      isOne ? 1 : capacity,
      settings.batchCommandsMax,
      isProbe ? tuning.probeCommands : Number.MAX_SAFE_INTEGER,
    );
    const kind = frameKindOf(lane, isProbe || !this.#hasCapacity(lane, 1));
    const request = link.nextRequest();
    if (lane.isWrite) {
      lane.probedLink = isProbe && needsEmptyProbe(lane, link) ? link : undefined;
      if (lane.probedLink !== undefined) {
        const probe = new Batch(this.#replyHandler, lane, link, [], 0, now);
        link.request(encodeLeaderProbe(request, lane.group.gid), FrameKind.read, request, probe);
        return true;
      }
      const writes = collectWrites(this, lane, link, maxOperations, now);
      if (writes === undefined) return false;
      const { list, session, bytes } = writes;
      const batch = new Batch(this.#replyHandler, lane, link, list, bytes, now);
      batch.format = formatOfBatch(list, this.routes);
      const out = encodeWrites(list, session, batch.format, lane.group.gid, request, this.routes, bytes, now);
      this.#batches.add(batch);
      link.request(out, kind, request, batch, batch.operations === this.#count);
      return true;
    }
    const reads = collectReads(this, lane, link, maxOperations);
    if (reads === undefined) return false;
    const out = encodeReads(reads.list, lane, request, this.routes, reads.bytes, now);
    const batch = new Batch(this.#replyHandler, lane, link, reads.list, reads.bytes, now);
    this.#batches.add(batch);
    link.request(out, kind, request, batch, batch.operations === this.#count);
    if (batch.isLargeRead) link.flush();
    return true;
  }

  /** Schedules a flush after `delayMs`, unless the lane already has a timer. */
  scheduleLane(lane: Lane, delayMs: number): void {
    if (lane.timer !== undefined) return;
    lane.timer = this.ports.timers.set(delayMs, () => {
      lane.timer = undefined;
      // A pause always replaces the timer, so it ends now regardless of rounding.
      lane.pausedUntilMs = 0;
      this.wake();
    });
  }

  #armSweep(atMs: number): void {
    if (this.#sweepTimer !== undefined) this.ports.timers.clear(this.#sweepTimer);
    const now = this.ports.clock.monoMs();
    this.#sweepAtMs = Math.max(atMs, now);
    this.#sweepTimer = this.ports.timers.set(this.#sweepAtMs - now, () => this.#sweep());
  }

  /**
   * Fails the operations whose deadline has passed. One timer, set to the earliest deadline, serves all operations;
   * most settle long before it fires.
   */
  #sweep(): void {
    this.#sweepTimer = undefined;
    this.#sweepAtMs = Number.POSITIVE_INFINITY;
    const now = this.ports.clock.monoMs();
    let nextMs = Number.POSITIVE_INFINITY;
    const isDue = ({ deadlineMs }: Operation): boolean => {
      if (deadlineMs > now && deadlineMs < nextMs) nextMs = deadlineMs;
      return deadlineMs <= now;
    };
    this.#endEach(isDue, (operation, lane) => failExpired(this, operation, lane));
    // An operation submitted from one of those callbacks may already have armed the timer.
    if (nextMs < this.#sweepAtMs) this.#armSweep(Math.max(nextMs, now + tuning.sweepMin));
  }

  /** Ends the selected operations. Selects them all first, because a callback may end other operations. */
  #endEach(
    isChosen: (operation: Operation, lane: Lane | undefined) => boolean,
    end: (operation: Operation, lane: Lane | undefined) => void,
  ): void {
    const chosen: { readonly operation: Operation; readonly lane: Lane | undefined }[] = [];
    const visit = (operation: Operation, lane: Lane | undefined): void => {
      if (operation.phase !== Phase.done && isChosen(operation, lane)) chosen.push({ operation, lane });
    };
    for (const { list, lane } of this.#batches) for (const operation of list) visit(operation, lane);
    for (const group of this.#groups.values()) {
      for (const lane of group.lanes.values()) {
        for (const queue of [lane.retries, lane.fresh]) queue.each((operation) => visit(operation, lane));
      }
    }
    for (const queue of [this.#waiting, this.#parked]) queue.each((operation) => visit(operation, undefined));
    for (const { operation, lane } of chosen) if (operation.phase !== Phase.done) end(operation, lane);
  }
}
