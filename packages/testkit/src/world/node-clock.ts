import { assert, type VirtualTime } from '@flotilla/base';
import type { Clock, TimerId, Timers } from '@flotilla/ports';
import type { ProcessGate } from './process-gate.ts';

/**
 * The clock of one machine, with its own origin and rate, and a wall clock that can be stepped. It keeps
 * running while the process is down and resets only on reboot.
 */
export class NodeClock implements Clock {
  readonly time: VirtualTime;
  readonly #ownRate: number;
  #rate: number;
  /** Number of rate changes, suspensions and skips. */
  changes = 0;
  #origin: number;
  #wallOffset: number;
  #busyUntilMs = 0;
  /** The total duration of modelled work. */
  workedMs = 0;
  /** The clock's reading while suspended. */
  #suspendedAtMs: number | undefined;
  #stopsWall = false;
  /** How far the wall clock is behind, because it was stopped too. */
  #wallLagMs = 0;
  /** The clock's reading when it last resumed. Earlier timestamps are older than they appear. */
  wokeMs: number = Number.NEGATIVE_INFINITY;

  constructor(
    time: VirtualTime,
    options: { readonly rate?: number; readonly originMs?: number; readonly wallMs?: number } = {},
  ) {
    this.time = time;
    this.#ownRate = options.rate ?? 1;
    this.#rate = this.#ownRate;
    assert(this.#rate > 0.5 && this.#rate < 2, 'a clock rate near one');
    this.#origin = options.originMs ?? 0;
    this.#wallOffset = (options.wallMs ?? time.wallMs()) - this.monoMs();
  }

  /** Milliseconds of this clock per millisecond of simulation time. */
  get rate(): number {
    return this.#rate;
  }

  monoMs(): number {
    return this.#suspendedAtMs ?? this.#origin + (this.time.monoMs() + this.busyMs) * this.#rate;
  }

  /** How far modelled work has taken the process ahead of the simulation. */
  get busyMs(): number {
    return this.#busyUntilMs === 0 ? 0 : Math.max(0, this.#busyUntilMs - this.time.monoMs());
  }

  work(ms: number): void {
    this.workedMs += ms;
    this.#busyUntilMs = this.time.monoMs() + this.busyMs + ms;
  }

  get standsStill(): boolean {
    return this.#suspendedAtMs !== undefined;
  }

  /** Stops the clock, as when the machine is suspended. */
  standStill(stopsWall = false): void {
    this.#stopsWall = stopsWall;
    this.changes++;
    this.#suspendedAtMs = this.monoMs();
  }

  /** Resumes the monotonic clock where it stopped. The wall clock catches up, unless it was stopped too. */
  goOn(): void {
    const suspendedAtMs = this.#suspendedAtMs;
    if (suspendedAtMs === undefined) return;
    this.#suspendedAtMs = undefined;
    const missedMs = this.monoMs() - suspendedAtMs;
    this.#origin -= missedMs;
    if (this.#stopsWall) this.#wallLagMs += missedMs;
    else this.#wallOffset += missedMs;
    this.wokeMs = suspendedAtMs;
  }

  /** Corrects a wall clock that was stopped, as a time service does. */
  catchUp(): void {
    this.stepWall(this.#wallLagMs);
    this.#wallLagMs = 0;
  }

  /** Scales the clock's base rate without making it jump. */
  drift(factor: number): void {
    const rate = this.#ownRate * factor;
    if (rate === this.#rate) return;
    this.changes++;
    this.#origin += this.time.monoMs() * (this.#rate - rate);
    this.#rate = rate;
  }

  /** Follows a skip of the simulation's time by `ms`, which this clock counts without drift. */
  skipped(ms: number): void {
    this.changes++;
    this.#origin += ms * (1 - this.#rate);
  }

  wallMs(): number {
    return this.monoMs() + this.#wallOffset;
  }

  stepWall(byMs: number): void {
    this.#wallOffset += byMs;
  }
}

/** A multiplication by the rate may round down by this much; a timer must never come early on its own clock. */
function roundingMs({ time }: NodeClock): number {
  return Math.max(1e-6, 4 * Number.EPSILON * time.monoMs());
}

/** The timers of one process. They follow the machine's clock and fire only while the process is alive. */
export class NodeTimers implements Timers {
  readonly #clock: NodeClock;
  readonly #gate: ProcessGate;
  /** Timers rescheduled because the clock slowed down, keyed by their original ID. */
  readonly #rescheduled = new Map<TimerId, TimerId>();
  /** Timers that became due during a pause. An earlier callback may still clear them on resume. */
  readonly #held = new Set<TimerId>();

  constructor(clock: NodeClock, gate: ProcessGate) {
    this.#clock = clock;
    this.#gate = gate;
  }

  set(delayMs: number, callback: () => void): TimerId {
    const { changes, time } = this.#clock;
    const dueMs = this.#clock.monoMs() + delayMs;
    const id = time.set(this.#clock.busyMs + this.#trueMs(delayMs), () => {
      if (changes === this.#clock.changes) this.#enter(id, callback);
      else this.#due(id, dueMs, callback);
    });
    return id;
  }

  /** Rechecks a timer after a rate change, because it must never fire early on its own clock. */
  #due(id: TimerId, dueMs: number, callback: () => void): void {
    if (this.#clock.standsStill) {
      // The process is paused too, so check again when both resume.
      this.#enter(id, () => this.#due(id, dueMs, callback));
      return;
    }
    const leftMs = dueMs - this.#clock.monoMs();
    if (leftMs <= roundingMs(this.#clock)) {
      this.#rescheduled.delete(id);
      this.#enter(id, callback);
      return;
    }
    this.#rescheduled.set(
      id,
      this.#clock.time.set(this.#trueMs(leftMs), () => this.#due(id, dueMs, callback)),
    );
  }

  #enter(id: TimerId, work: () => void): void {
    if (!this.#gate.isPaused) {
      this.#gate.enter(work);
      return;
    }
    this.#held.add(id);
    this.#gate.enter(() => {
      if (this.#held.delete(id)) work();
    });
  }

  #trueMs(delayMs: number): number {
    const { rate } = this.#clock;
    if (delayMs <= 0) return delayMs;
    // Adding a shorter delay to the time may leave it unchanged, and a caller that waits for the rest would never end.
    const leastMs = roundingMs(this.#clock);
    return rate === 1 ? Math.max(delayMs, leastMs) : delayMs / rate + leastMs;
  }

  clear(id: TimerId): void {
    const again = this.#rescheduled.get(id);
    this.#rescheduled.delete(id);
    this.#held.delete(id);
    this.#clock.time.clear(again ?? id);
  }

  soon(callback: () => void): void {
    this.#clock.time.soon(() => {
      const { time } = this.#clock;
      // As in Node.js, the input that arrives during a callback is handled first.
      if (this.#clock.busyMs > 0) time.set(this.#clock.busyMs, () => this.#gate.enter(callback));
      else this.#gate.enter(callback);
    });
  }
}
