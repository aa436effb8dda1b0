import type { StoreId } from '@flotilla/base';
import type { ClusterConfig, CopyLimit, MoveProgress } from '@flotilla/wire';
import { CancellationDriver } from './cancellation.ts';
import { MoveCleanup } from './cleanup.ts';
import type { MoveContext } from './context.ts';
import { MoveCalls } from './move-calls.ts';
import { type MoveOrder, ordersOf } from './move-order.ts';
import { CopyHandler } from './source/copy-handler.ts';
import { MoveStats } from './stats.ts';
import { MoveDriver } from './target/move-driver.ts';
import { WriteThrottle } from './throttle/write-throttle.ts';

/**
 * The store's move subsystem. It drives moves into groups that the store leads, serves copies from local
 * replicas, cleans up after ended moves, and carries out cancellations for the controller.
 */
export class Moves {
  readonly acceptsFrames = 'once-joined';
  readonly throttle: WriteThrottle;
  readonly stats: MoveStats = new MoveStats();
  readonly #context: MoveContext;
  readonly #calls: MoveCalls;
  readonly #driver: MoveDriver;
  readonly #cleanup: MoveCleanup;
  readonly #cancels: CancellationDriver;
  #orders: readonly MoveOrder[] = [];
  #ordered: ClusterConfig | undefined;
  #isScheduled = false;
  #isStopped = false;
  /** A full planning pass is needed, not just steps of individual runs. */
  #isPlanDue = false;

  constructor(context: MoveContext) {
    const { host, timers, random, hasher, now, failpoints } = context;
    this.#context = context;
    this.throttle = new WriteThrottle(now);
    const copyHandler = new CopyHandler({ host, timers, hasher, throttle: this.throttle, failpoints });
    this.#calls = new MoveCalls(context, random, copyHandler);
    this.#driver = new MoveDriver(context, this.#calls, this.stats, () => this.#wake());
    this.#cleanup = new MoveCleanup(context);
    this.#cancels = new CancellationDriver(context, this.#calls, () => this.changed());
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { moveSteps: this.#calls.openSteps, moveCancels: this.#cancels.inFlight };
  }

  /** Returns open and recently ended moves into groups that this store leads. */
  progress(): readonly MoveProgress[] {
    return this.#driver.progress();
  }

  /** What the copies are waiting for at this moment; undefined if none is running. */
  limit(): CopyLimit | undefined {
    return this.#driver.limit();
  }

  /** Starts new moves and retries unanswered requests. All other work is event-driven. */
  tick(): void {
    const config = this.#context.config();
    if (config !== this.#ordered) this.#orders = ordersOf(config);
    this.#ordered = config;
    if (this.#orders.length > 0) this.#context.host.tickAfter();
    this.#driver.plan(this.#orders);
    this.#cancels.tick(this.#orders);
    this.#cleanup.tick();
  }

  /** Schedules a planning pass after an event that may affect every move, such as a new config. */
  changed(): void {
    this.#isPlanDue = true;
    this.#wake();
  }

  onFrame(from: StoreId, kind: number, body: Uint8Array): boolean {
    return this.#calls.onFrame(from, kind, body);
  }

  peerDown(storeId: StoreId): void {
    this.#calls.peerDown(storeId);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Coalesces wake-ups into one pass per turn of the event loop. */
  #wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#context.timers.soon(() => {
      this.#isScheduled = false;
      if (this.#isStopped) return;
      const needsPlan = this.#driver.work();
      if (!needsPlan && !this.#isPlanDue) return;
      this.#isPlanDue = false;
      this.tick();
    });
  }
}
