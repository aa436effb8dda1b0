import type { TransferPart } from '@flotilla/base';
import type { Urgency } from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';
import { type Account, Accounts } from './accounts.ts';
import { FairQueue } from './fair-queue.ts';
import { GroupWrites } from './group-writes.ts';
import type { ReadRequest, Rejection, Request, WriteRequest } from './request.ts';

/** How much work starts between two polls of the sockets, and the queueing delay that a group's window may cause. */
const paces = {
  alone: { readMs: 8, writeWeight: 8_388_608, queueMs: 200 },
  shared: { readMs: 8, writeWeight: 4_194_304, queueMs: 50 },
  besideLight: { readMs: 0.25, writeWeight: 65_536, queueMs: 0.5 },
} as const;

/** Converts the weight of writes to a cost. Most of their real cost arises later, and on other stores. */
const WEIGHT_PER_MS = 131_072;
/** The least cost of a step. */
const STEP_MS = 0.01;
const PAUSE_MS_MAX = 100;
/** Beyond this size of all queues, a connection may queue only its share of it. Twice the size is never exceeded. */
const QUEUED_BYTES = 134_217_728;
/** A request may plan to wait for this fraction of its time. */
const WAIT_SHARE = 3 / 4;
const RETRY_MS = 50;
const RETRY_MS_MAX = 1_000;
/** A client may pause for the whole delay, although the limit is raised meanwhile. */
const RATE_RETRY_MS_MAX = 60_000;
const SWEEP_TICKS = 5;

const EXPIRED: Rejection = {
  reason: 'queue-delay',
  retryAfterMs: RETRY_MS,
  what: 'the request has waited for most of its timeout',
};

export interface AdmissionOptions
  extends Pick<StoreContext, 'storeId' | 'now' | 'timers' | 'isStopped' | 'failpoints'> {
  /** Does what the end of a turn would do for requests that have run outside one, such as sending their replies. */
  readonly afterSteps: () => void;
  readonly peerHasLight: () => boolean;
}

/**
 * Decides when the reads and writes of clients run. Reads share the store's time, and writes share the window of their
 * group. A request starts at once if its resource is free or its connection is light. Otherwise it runs in steps from a
 * fair queue, or is refused if it would wait too long.
 */
export class Admission {
  readonly accounts: Accounts;
  readonly #options: AdmissionOptions;
  readonly #reads = new FairQueue<ReadRequest>();
  readonly #groups = new WeakMap<object, GroupWrites>();
  /** The groups with waiting writes, in the order in which they are served. */
  readonly #backlogged = new Set<GroupWrites>();
  #queuedBytes = 0;
  #proposedWeight = 0;
  /** The work that has started in this turn. */
  #readMs = 0;
  #writeWeight = 0;
  #isScheduled = false;
  #ticks = 0;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.accounts = new Accounts(options.storeId, options.now);
  }

  get #pace(): (typeof paces)[keyof typeof paces] {
    if (this.accounts.hasLight || this.#options.peerHasLight()) return paces.besideLight;
    return this.accounts.isShared ? paces.shared : paces.alone;
  }

  /** The size of the results that a queued batch of reads may hold. */
  get resultBytesMax(): number {
    return QUEUED_BYTES / Math.max(1, this.#reads.length);
  }

  /** Counts a request against the rate limits of its user. */
  checkRate({ user }: Account, operations: number, bytes: number, urgency: Urgency): Rejection | undefined {
    const { limiter, totals } = user;
    const retryAfterMs = Math.ceil(limiter?.admit(operations, bytes, urgency, this.#options.now()) ?? 0);
    if (retryAfterMs === 0) {
      totals.operations += operations;
      totals.bytes += bytes;
      return undefined;
    }
    totals.refused++;
    const what = `user ${user.name} exceeds its rate limit of ${limiter?.describe()} (see \`flotilla user list\`)`;
    return { reason: 'rate-limit', retryAfterMs: Math.min(retryAfterMs, RATE_RETRY_MS_MAX), what };
  }

  /** Returns for how long reads of the connection may run now. Those that remain must be queued. */
  readTimeMs(account: Account): number {
    if (this.#options.failpoints?.take('reads-queued') === true) return 0;
    const leftMs = this.#reads.length === 0 ? this.#pace.readMs - this.#readMs : 0;
    if (leftMs > 0) return leftMs;
    return this.accounts.isLight(account) && !this.#reads.has(account) ? paces.besideLight.readMs : 0;
  }

  /** Records a step of reads, and returns its cost. */
  chargeReads(account: Account, tookMs: number, resultBytes: number): number {
    this.#readMs += tookMs;
    account.user.totals.bytes += resultBytes;
    account.user.limiter?.takeBytes(resultBytes);
    this.accounts.charge(account, STEP_MS + tookMs);
    return STEP_MS + tookMs;
  }

  queueReads(request: ReadRequest): void {
    this.#enqueue(this.#reads, request);
  }

  /** Whether a batch of writes may be proposed now. Otherwise it must be queued. */
  mayPropose(replica: object, account: Account, weight: number): boolean {
    const { accounts } = this;
    const { queue, room, fullLimit, bypassedWeight } = this.#group(replica);
    if (queue.length === 0) {
      if (this.#pace === paces.alone && room > 0) return true;
      // A batch beyond the pace is divided. Otherwise the window would take the time of its work for the shortest latency.
      const { writeWeight } = this.#pace;
      if (weight <= Math.min(room, writeWeight) && this.#writeWeight < writeWeight) return true;
    }
    // Light requests must not keep the window so full that the queue starves.
    if (queue.length > 0 && bypassedWeight > fullLimit) return false;
    return (
      weight <= fullLimit * accounts.shareOf(account) && accounts.isLight(account) && !queue.has(account)
    );
  }

  queueWrites(replica: object, request: WriteRequest): void {
    const group = this.#group(replica);
    this.#enqueue(group.queue, request);
    this.#backlogged.add(group);
  }

  /** Records a proposal, which must be passed to `endProposal` when it has an outcome. */
  beginProposal(replica: object, account: Account, weight: number): TransferPart {
    this.#writeWeight += weight;
    this.#proposedWeight += weight;
    this.accounts.charge(account, costOf(weight));
    const group = this.#group(replica);
    if (group.queue.length > 0) group.bypassedWeight += weight;
    return group.window.send(weight, this.#options.now());
  }

  endProposal(replica: object, part: TransferPart, isApplied: boolean): void {
    const group = this.#group(replica);
    const { window, queue } = group;
    this.#proposedWeight -= part.bytes;
    if (this.#pace === paces.besideLight) window.trim();
    // Under any load, an entry also waits for the commit that is in progress.
    if (isApplied) window.acknowledge(part, this.#options.now(), window.shortestMs + this.#pace.queueMs);
    else window.release(part);
    if (isApplied) group.adaptLimit(this.#pace === paces.besideLight);
    if (isApplied && this.#pace === paces.besideLight) this.#pause(group, this.#pauseMs(group, part));
    if (queue.length > 0) this.#schedule();
  }

  /** The time to leave to the light connections where the window cannot protect them; otherwise 0. */
  #pauseMs({ limit, isSaturating, window }: GroupWrites, part: TransferPart): number {
    const queuedMs = window.latestMs - window.shortestMs;
    // A command that exceeds the window cannot be divided.
    if (part.bytes > limit) return queuedMs;
    // Together, even the smallest windows can saturate a peer that no quorum waits for.
    return isSaturating && this.#options.peerHasLight() ? queuedMs * this.#backlogged.size : 0;
  }

  #pause(group: GroupWrites, ms: number): void {
    if (ms === 0 || group.isPaused) return;
    group.isPaused = true;
    this.#options.timers.set(Math.min(PAUSE_MS_MAX, ms), () => {
      group.isPaused = false;
      this.#schedule();
    });
  }

  endTurn(): void {
    this.#readMs = 0;
    this.#writeWeight = 0;
  }

  tick(): void {
    this.endTurn();
    this.accounts.tick(this.#queuedBytes > 0 || this.#proposedWeight > paces.besideLight.writeWeight);
    if (this.#queuedBytes === 0 || ++this.#ticks % SWEEP_TICKS !== 0) return;
    const nowMs = this.#options.now();
    for (const queue of [this.#reads, ...[...this.#backlogged].map((group) => group.queue)])
      queue.removeIf((request: Request) => this.#expires(request, nowMs));
    this.#options.afterSteps();
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { queuedBytes: this.#queuedBytes, proposedWeight: this.#proposedWeight };
  }

  #group(replica: object): GroupWrites {
    let group = this.#groups.get(replica);
    if (group === undefined) {
      group = new GroupWrites();
      this.#groups.set(replica, group);
    }
    return group;
  }

  #enqueue<Kind extends Request>(queue: FairQueue<Kind>, request: Kind): void {
    const nowMs = this.#options.now();
    const rejection = this.#checkQueue(queue, request, nowMs);
    if (rejection !== undefined) {
      request.account.user.totals.refused++;
      request.reject(rejection);
      return;
    }
    this.#countQueued(request, 1);
    queue.push(request, nowMs);
    this.#schedule();
  }

  #checkQueue<Kind extends Request>(
    queue: FairQueue<Kind>,
    request: Kind,
    nowMs: number,
  ): Rejection | undefined {
    const { account, bytes, deadlineMs, urgency } = request;
    const waitMs = urgency === 'normal' ? queue.waitMs(account) : 0;
    // What waits for one group must not keep the connection from another.
    const isOverShare =
      urgency === 'normal' &&
      queue.length > 0 &&
      account.queuedBytes + bytes > QUEUED_BYTES * this.accounts.shareOf(account);
    if (this.#queuedBytes + bytes > (isOverShare ? 1 : 2) * QUEUED_BYTES)
      return { reason: 'queue-full', retryAfterMs: RETRY_MS, what: 'its queue of requests is full' };
    if (waitMs <= WAIT_SHARE * (deadlineMs - nowMs)) return undefined;
    const what = `the request would wait for about ${Math.ceil(waitMs)} ms, which is too long for its timeout`;
    return { reason: 'queue-delay', retryAfterMs: Math.min(Math.ceil(waitMs / 2), RETRY_MS_MAX), what };
  }

  #countQueued({ account, bytes }: Request, sign: 1 | -1): void {
    account.queuedBytes += sign * bytes;
    this.#queuedBytes += sign * bytes;
  }

  #expires(request: Request, nowMs: number): boolean {
    if (nowMs < request.deadlineMs || request.urgency === 'cleanup') return false;
    this.#countQueued(request, -1);
    request.reject(EXPIRED);
    return true;
  }

  /** Defers twice, so that a turn of the host answers what has arrived before the next steps run. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const { timers } = this.#options;
    timers.soon(() => timers.soon(() => this.#run()));
  }

  #run(): void {
    this.#isScheduled = false;
    if (this.#options.isStopped()) return;
    this.endTurn();
    this.#runWrites();
    this.#runReads();
    this.#options.afterSteps();
  }

  #runWrites(): void {
    // A group that is added again is visited again.
    for (const group of this.#backlogged) {
      if (group.queue.length === 0) this.#backlogged.delete(group);
      const weightMax = Math.min(group.limit, this.#pace.writeWeight) / 2;
      // Light requests use some of the window too.
      if (group.queue.length === 0 || group.room < weightMax / 2) continue;
      if (this.#writeWeight >= this.#pace.writeWeight) {
        this.#schedule();
        return;
      }
      this.#step(group.queue, (request) => costOf(request.propose(weightMax)));
      group.bypassedWeight = 0;
      this.#backlogged.delete(group);
      this.#backlogged.add(group);
    }
  }

  #runReads(): void {
    const { readMs } = this.#pace;
    while (this.#reads.length > 0 && this.#readMs < readMs)
      this.#step(this.#reads, (request) => request.resume(readMs - this.#readMs));
    if (this.#reads.length > 0) this.#schedule();
  }

  #step<Kind extends Request>(queue: FairQueue<Kind>, work: (request: Kind) => number): void {
    const nowMs = this.#options.now();
    queue.serve(nowMs, (request) => {
      if (this.#expires(request, nowMs)) return 0;
      const costMs = work(request);
      if (request.isDone) this.#countQueued(request, -1);
      return costMs;
    });
  }
}

function costOf(weight: number): number {
  return STEP_MS + weight / WEIGHT_PER_MS;
}
