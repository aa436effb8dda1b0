import { type Prng, quote, UsageError } from '@flotilla/base';
import { isRegionName, REGION_NAME_RULE } from '@flotilla/wire';

export interface RegionLayout {
  /** The stores and clients of each region, by name. A machine without a region is near to all others. */
  readonly machines: Readonly<Record<string, readonly string[]>>;
  readonly roundTripsMs: readonly (readonly [left: string, right: string, ms: number])[];
  /** A message between regions takes longer by up to this fraction. Default: 0. */
  readonly jitter?: number;
}

/** The regions of the simulated machines, and the distances between them. */
export class SimRegions {
  readonly #regions = new Map<string, string>();
  readonly #roundTripsMs = new Map<string, number>();
  readonly #jitter: number;

  constructor({ machines, roundTripsMs, jitter = 0 }: RegionLayout) {
    if (!(jitter >= 0 && jitter <= 1)) throw new UsageError(`jitter must be from 0 to 1, not ${jitter}`);
    this.#jitter = jitter;
    for (const [region, names] of Object.entries(machines)) {
      if (!isRegionName(region))
        throw new UsageError(`${quote(region)} cannot name a region: use ${REGION_NAME_RULE}`);
      for (const name of names) this.#regions.set(name, region);
    }
    for (const [left, right, ms] of roundTripsMs) {
      if (!(left in machines && right in machines && ms >= 0 && Number.isFinite(ms)))
        throw new UsageError(
          `a round trip needs two listed regions and a duration, not ${left}, ${right}, ${ms}`,
        );
      this.#roundTripsMs.set(`${left}>${right}`, ms).set(`${right}>${left}`, ms);
    }
  }

  regionOf(machine: string): string | undefined {
    return this.#regions.get(machine);
  }

  /** The time that a message between two machines spends between their regions. */
  delayMs(from: string, to: string, random: Prng): number {
    const roundTripMs = this.#roundTripsMs.get(`${this.regionOf(from)}>${this.regionOf(to)}`);
    return roundTripMs === undefined ? 0 : (roundTripMs / 2) * (1 + random.unit() * this.#jitter);
  }
}
