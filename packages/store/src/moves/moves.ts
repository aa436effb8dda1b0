import type { StoreId } from '@flotilla/base';
import { type ClusterConfig, FrameKind, type MoveProgress } from '@flotilla/wire';
import { Cancels } from './cancels.ts';
import { MoveCalls } from './move-calls.ts';
import { MoveDriver } from './move-driver.ts';
import { MoveDuties } from './move-duties.ts';
import { MoveFigures } from './move-figures.ts';
import { type MoveOrder, ordersOf } from './move-order.ts';
import type { MoveWorld } from './move-world.ts';
import { SourceDesk } from './source-desk.ts';
import { StepDesk } from './step-desk.ts';
import { Throttle } from './throttle.ts';

/**
 * The store's move subsystem. It drives moves into groups that the store leads, serves copies from local
 * replicas, cleans up after ended moves, and carries out cancellations for the controller.
 */
export class Moves {
  readonly throttle: Throttle;
  readonly figures: MoveFigures = new MoveFigures();
  readonly #world: MoveWorld;
  readonly #sourceDesk: SourceDesk;
  readonly #stepDesk: StepDesk;
  readonly #calls: MoveCalls;
  readonly #driver: MoveDriver;
  readonly #duties: MoveDuties;
  readonly #cancels: Cancels;
  #orders: readonly MoveOrder[] = [];
  #ordered: ClusterConfig | undefined;
  #isPlanned = false;
  #isStopped = false;
  /** A full planning pass is needed, not just steps of individual runs. */
  #isPlanDue = false;

  constructor(world: MoveWorld) {
    const { storeId, host, links, timers, random, stampFor, now, rare } = world;
    this.#world = world;
    this.throttle = new Throttle(now);
    this.#sourceDesk = new SourceDesk({ host, links, timers, throttle: this.throttle, rare });
    this.#stepDesk = new StepDesk({ host, links, stampFor, rare });
    const desks = { sourceDesk: this.#sourceDesk, stepDesk: this.#stepDesk };
    this.#calls = new MoveCalls({ storeId, host, links, timers, random, ...desks });
    this.#driver = new MoveDriver(world, this.#calls, this.figures, () => this.#wake());
    this.#duties = new MoveDuties(world);
    this.#cancels = new Cancels(world, this.#calls, () => this.changed());
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { moveSteps: this.#stepDesk.open, moveCancels: this.#cancels.asking };
  }

  /** Returns open and recently ended moves into groups that this store leads. */
  progress(): readonly MoveProgress[] {
    return this.#driver.progress();
  }

  /** Starts new moves and retries unanswered requests. All other work is event-driven. */
  tick(): void {
    const config = this.#world.config();
    if (config !== this.#ordered) this.#orders = ordersOf(config);
    this.#ordered = config;
    this.#driver.plan(this.#orders);
    this.#cancels.tick(this.#orders);
    this.#duties.tick();
  }

  /** Schedules a planning pass after an event that may affect every move, such as a new config. */
  changed(): void {
    this.#isPlanDue = true;
    this.#wake();
  }

  /** Returns true if the frame belongs to the move protocol. */
  onFrame(from: StoreId, kind: number, body: Uint8Array): boolean {
    switch (kind) {
      case FrameKind.moveAsk:
        this.#sourceDesk.onFrame(from, body);
        return true;
      case FrameKind.moveReply:
        this.#calls.onReply(from, body);
        return true;
      case FrameKind.moveStep:
        this.#stepDesk.onFrame(from, body);
        return true;
      case FrameKind.moveStepReply:
        this.#calls.onStepReply(from, body);
        return true;
      default:
        return false;
    }
  }

  peerDown(storeId: StoreId): void {
    this.#calls.peerDown(storeId);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Coalesces wake-ups into one pass per turn of the event loop. */
  #wake(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.#world.timers.soon(() => {
      this.#isPlanned = false;
      if (this.#isStopped) return;
      const isTurnFree = this.#driver.work();
      if (!isTurnFree && !this.#isPlanDue) return;
      this.#isPlanDue = false;
      this.tick();
    });
  }
}
