import { CALLERS, CLIENTS } from './cluster-shape.ts';
import type { Schedule } from './schedule.ts';
import type { SimulationResult } from './simulation.ts';
import type { SimulationOptions } from './simulation-input.ts';
import { kindOf, type ScheduledFault } from './world/faults.ts';

/**
 * Shrinking minimizes a failing run. It keeps a smaller candidate if the same checker fails. Callers and
 * duration are reduced first, which makes later runs cheap. Then come whole fault kinds, individual faults
 * (by bisection, each together with its recovery), bootstrap faults, failpoints, unhealed stores, moves,
 * clients and callers. The passes repeat until none makes progress or time runs out. The result is a local
 * minimum.
 */

export interface ShrinkOptions {
  /** Wall-clock time after which no further run starts. */
  readonly budgetMs: number;
  readonly nowMs: () => number;
  readonly run: (options: SimulationOptions) => SimulationResult;
  /** Receives a progress line whenever the run shrinks. */
  readonly tell?: (line: string) => void;
}

export interface Shrunk {
  readonly options: SimulationOptions & { readonly schedule: Schedule };
  /** The result of the smallest run, which fails the same checker as the original. */
  readonly result: SimulationResult;
  readonly runs: number;
  /** False if time ran out, so the run may shrink further. */
  readonly isDone: boolean;
}

type Case = Shrunk['options'];

/** Returns undefined if the run does not fail. */
export function shrink(options: SimulationOptions, shrinkOptions: ShrinkOptions): Shrunk | undefined {
  const result = shrinkOptions.run(options);
  if (result.failure === undefined) return undefined;
  const shrinker = new Shrinker(options, result, shrinkOptions);
  const isDone = shrinker.run();
  return { options: shrinker.options, result: shrinker.result, runs: shrinker.runs, isDone };
}

/** Multipliers for the move interval, largest first. */
const MOVE_INTERVAL_FACTORS = [8, 4, 2];

class Shrinker {
  options: Case;
  result: SimulationResult;
  runs = 1;
  readonly #checker: string;
  /** Candidates that did not reproduce the failure, so that none is run twice. */
  readonly #rejected = new Set<string>();
  readonly #settings: ShrinkOptions;
  readonly #untilMs: number;
  /** True once the time budget is spent. */
  #isTimedOut = false;

  constructor(options: SimulationOptions, result: SimulationResult, how: ShrinkOptions) {
    this.options = { ...options, schedule: result.schedule };
    this.result = result;
    this.#checker = result.failure?.checker ?? '';
    this.#settings = how;
    this.#untilMs = how.nowMs() + how.budgetMs;
  }

  /** Returns true if nothing more can be removed. */
  run(): boolean {
    this.#reportProgress();
    for (let before = Number.POSITIVE_INFINITY; this.#size() < before && !this.#isTimedOut;) {
      before = this.#size();
      this.#reduceLoad();
      this.#shorten();
      this.#faults(kindOfAction);
      this.#prefix();
      this.#faults(strikeOf);
      this.#faults(pairOf);
      this.#bootstrapFaults();
      this.#failpoints();
      this.#objectFaults();
      this.#frozen();
      this.#moves();
      this.#callers();
    }
    return !this.#isTimedOut;
  }

  #size(): number {
    const { seconds, movesMs, clients = CLIENTS, workersPerClient = CALLERS, schedule } = this.options;
    const { founding, faults, rare: failpoints, frozen } = schedule;
    const drawn = founding.length + faults.length + frozen.length + Object.keys(failpoints).length;
    return drawn + seconds + clients * workersPerClient + (movesMs === undefined ? 0 : 10_000 / movesMs);
  }

  #fails(options: Case): boolean {
    this.#isTimedOut ||= this.#settings.nowMs() >= this.#untilMs;
    const words = JSON.stringify(options);
    if (this.#isTimedOut || this.#rejected.has(words)) return false;
    const result = this.#settings.run(options);
    this.runs++;
    if (result.failure?.checker !== this.#checker) {
      this.#rejected.add(words);
      return false;
    }
    this.options = options;
    this.result = result;
    this.#reportProgress();
    return true;
  }

  #failsWith(drawn: Partial<Schedule>): boolean {
    return this.#fails({ ...this.options, schedule: { ...this.options.schedule, ...drawn } });
  }

  /** Tries minimal load first: permanent failures rarely need load, and such runs are much faster. */
  #reduceLoad(): void {
    const { clients = CLIENTS, workersPerClient = CALLERS, schedule } = this.options;
    if (clients * workersPerClient > 1) this.#fails({ ...this.options, clients: 1, workersPerClient: 1 });
    if (schedule.shape.bursts.some((burst) => burst > 1)) {
      this.#failsWith({ shape: { ...schedule.shape, bursts: [1] } });
    }
  }

  /** Finds the shortest failing duration by doubling, then bisecting. */
  #shorten(): void {
    const cutTo = (seconds: number): boolean => {
      const { schedule } = this.options;
      const faults = schedule.faults.filter((action) => action.atMs < seconds * 1_000);
      return this.#fails({ ...this.options, seconds, schedule: { ...schedule, faults } });
    };
    const { seconds } = this.options;
    let tooShort = 0;
    for (let length = 1; length < seconds; length *= 2) {
      if (cutTo(length)) break;
      tooShort = length;
    }
    while (this.options.seconds - tooShort > 1) {
      const middle = Math.floor((tooShort + this.options.seconds) / 2);
      if (!cutTo(middle)) tooShort = middle;
    }
  }

  /** Finds the shortest failing prefix of the faults, since faults after the failure are irrelevant. */
  #prefix(): void {
    const all = this.options.schedule.faults;
    const names = [...Map.groupBy(all, strikeOf).keys()];
    let tooFew = -1;
    let enough = names.length;
    while (enough - tooFew > 1) {
      const middle = Math.floor((tooFew + enough) / 2);
      const kept = new Set(names.slice(0, middle));
      if (this.#failsWith({ faults: all.filter((action) => kept.has(action.strike)) })) enough = middle;
      else tooFew = middle;
    }
  }

  /**
   * Delta debugging over indivisible units. `failsWithout` reports whether the run fails without the given
   * units.
   */
  #leaveOut<T>(units: readonly T[], failsWithout: (gone: readonly T[]) => boolean): void {
    let left = units;
    for (let parts = 1; left.length > 0;) {
      const size = Math.ceil(left.length / parts);
      const starts = Array.from({ length: Math.ceil(left.length / size) }, (_, at) => at * size);
      const gone = starts.find((from) => failsWithout(left.slice(from, from + size)));
      if (gone !== undefined) {
        left = left.toSpliced(gone, size);
        parts = Math.max(1, parts - 1);
      } else if (size === 1) {
        return;
      } else {
        parts = Math.min(left.length, parts * 2);
      }
    }
  }

  #faults(unitOf: (action: ScheduledFault) => string): void {
    const units = [...Map.groupBy(this.options.schedule.faults, unitOf).keys()];
    this.#leaveOut(units, (gone) =>
      this.#failsWith({
        faults: this.options.schedule.faults.filter((action) => !gone.includes(unitOf(action))),
      }),
    );
  }

  #bootstrapFaults(): void {
    const units = [...Map.groupBy(this.options.schedule.founding, strikeOf).keys()];
    this.#leaveOut(units, (gone) =>
      this.#failsWith({
        founding: this.options.schedule.founding.filter((action) => !gone.includes(action.strike)),
      }),
    );
  }

  #failpoints(): void {
    this.#leaveOut(Object.keys(this.options.schedule.rare), (gone) => {
      const left = Object.entries(this.options.schedule.rare).filter(([point]) => !gone.includes(point));
      return this.#failsWith({ rare: Object.fromEntries(left) });
    });
  }

  #frozen(): void {
    this.#leaveOut(this.options.schedule.frozen, (gone) =>
      this.#failsWith({ frozen: this.options.schedule.frozen.filter((each) => !gone.includes(each)) }),
    );
  }

  #moves(): void {
    const { movesMs, ...others } = this.options;
    if (movesMs === undefined || this.#fails(others)) return;
    // An interval longer than the run simplifies nothing and would grow forever.
    if (movesMs > 1_000 * others.seconds) return;
    MOVE_INTERVAL_FACTORS.find((times) => this.#fails({ ...others, movesMs: movesMs * times }));
  }

  #objectFaults(): void {
    for (const kind of Object.keys(this.options.schedule.shape.tiering?.faults ?? {})) {
      const { shape } = this.options.schedule;
      if (shape.tiering === undefined) return;
      const faults = Object.fromEntries(
        Object.entries(shape.tiering.faults).filter(([each]) => each !== kind),
      );
      this.#failsWith({ shape: { ...shape, tiering: { ...shape.tiering, faults } } });
    }
  }

  #callers(): void {
    const { clients = CLIENTS, workersPerClient = CALLERS } = this.options;
    for (let fewer = 1; fewer < clients; fewer++) {
      if (this.#fails({ ...this.options, clients: fewer })) break;
    }
    for (let fewer = 1; fewer < workersPerClient; fewer++) {
      if (this.#fails({ ...this.options, workersPerClient: fewer })) break;
    }
  }

  #reportProgress(): void {
    const { seconds, movesMs, clients = CLIENTS, workersPerClient = CALLERS, schedule } = this.options;
    const founding =
      schedule.founding.length === 0 ? '' : ` and ${schedule.founding.length} during bootstrap`;
    this.#settings.tell?.(
      `run ${this.runs}: fails with ${schedule.faults.length} fault actions${founding}, ${Object.keys(schedule.rare).length} failpoints, ${seconds} s, ` +
        `${clients} clients of ${workersPerClient} callers, ` +
        `${movesMs === undefined ? 'no moves' : `a move every ${movesMs} ms`}`,
    );
  }
}

function kindOfAction(action: ScheduledFault): string {
  return kindOf(action.strike);
}

function strikeOf(action: ScheduledFault): string {
  return action.strike;
}

/** Splits a multi-store fault into one unit per store. */
function pairOf(action: ScheduledFault): string {
  return `${action.strike} ${'store' in action ? action.store : ''}`;
}
