import type { Prng } from '@flotilla/base';
import { type Failpoint, type Failpoints, failpointDescriptions } from '@flotilla/ports';

/** The failpoints enabled in a run, with their probabilities. */
export type EnabledFailpoints = { readonly [point in Failpoint]?: number };

const allPoints: readonly Failpoint[] = Object.keys(failpointDescriptions) as Failpoint[];

const OPEN_CHANCE = 0.25;
const [TAKE_CHANCE_MIN, TAKE_CHANCE_MAX] = [0.01, 0.1];

/**
 * Enables about a quarter of the failpoints, each with its own probability. Enabling all would crowd out
 * normal paths.
 */
export function drawFailpoints(random: Prng): EnabledFailpoints {
  const open: { [point in Failpoint]?: number } = {};
  for (const point of allPoints) {
    const stream = random.fork(point);
    if (!stream.chance(OPEN_CHANCE)) continue;
    const chance = TAKE_CHANCE_MIN + stream.unit() * (TAKE_CHANCE_MAX - TAKE_CHANCE_MIN);
    open[point] = Number(chance.toFixed(3));
  }
  return open;
}

/** Drives the failpoints of all processes in a simulation. All are initially disabled. */
export class SimFailpoints {
  /** Number of times that each failpoint fired. */
  readonly taken: Map<Failpoint, number> = new Map();
  readonly #random: Prng;
  #open = new Map<Failpoint, number>();

  constructor(random: Prng) {
    this.#random = random;
  }

  open(points: EnabledFailpoints): void {
    this.#open = new Map(Object.entries(points) as [Failpoint, number][]);
  }

  /** Disables all failpoints. */
  rest(): void {
    this.#open.clear();
  }

  /** Returns the failpoints of one process or disk. */
  of(name: string): Failpoints {
    const random = this.#random.fork(name);
    // One random stream per failpoint, so that disabling one does not affect the others.
    const streams = new Map<Failpoint, Prng>();
    return {
      take: (point) => {
        const chance = this.#open.get(point);
        if (chance === undefined) return false;
        const stream = streams.get(point) ?? random.fork(point);
        streams.set(point, stream);
        if (!stream.chance(chance)) return false;
        this.taken.set(point, (this.taken.get(point) ?? 0) + 1);
        return true;
      },
    };
  }
}
