import type { Prng } from '@flotilla/base';
import type { FaultAction, ScheduledFault } from '../world/faults.ts';
import type { RegionLayout } from '../world/sim-regions.ts';

/** The topology and the faults of runs with regions. */

export const REGIONS = ['eu', 'us', 'ap'] as const;

export const regionalFaultKinds = ['region-lost', 'region-cut', 'region-slow'] as const;
type RegionalFaultKind = (typeof regionalFaultKinds)[number];

/** Assigns stores and clients to the regions in turn. Two regions are `nearMs` apart, and the third is further away. */
export function regionLayout(nearMs: number, stores: number, clients: number): RegionLayout {
  const namesIn = (region: number, prefix: string, count: number): string[] =>
    Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`).filter(
      (_, at) => at % REGIONS.length === region,
    );
  return {
    machines: Object.fromEntries(
      REGIONS.map((name, at) => [name, [...namesIn(at, 's', stores), ...namesIn(at, 'c', clients)]]),
    ),
    roundTripsMs: [
      ['eu', 'us', nearMs],
      ['us', 'ap', 2 * nearMs],
      ['eu', 'ap', 2.5 * nearMs],
    ],
    jitter: 0.2,
  };
}

/** One region at a time loses power, is cut off together with its clients, or gets slow links to the others. */
export function drawRegionalFaults(
  random: Prng,
  { machines }: RegionLayout,
  stores: readonly string[],
  durationMs: number,
): ScheduledFault[] {
  const regions = Object.values(machines);
  const actions: ScheduledFault[] = [];
  for (let atMs = random.below(3_000); atMs < durationMs; atMs += 1_000 + random.below(6_000)) {
    const kind = regionalFaultKinds[random.below(regionalFaultKinds.length)] as RegionalFaultKind;
    const inside = regions[random.below(regions.length)] ?? [];
    const outside = regions.filter((region) => region !== inside).flat();
    const strike = `${kind} ${actions.length}`;
    const endMs = atMs + 500 + random.below(4_500);
    const outage = { name: strike, atMs, endMs, inside, outside, stores, delayMs: 20 + random.below(400) };
    actions.push(...actionsOf(kind, outage).map((action) => ({ ...action, strike })));
    atMs = endMs;
  }
  return actions.filter(({ atMs }) => atMs < durationMs);
}

interface Outage {
  readonly name: string;
  readonly atMs: number;
  readonly endMs: number;
  readonly inside: readonly string[];
  readonly outside: readonly string[];
  readonly stores: readonly string[];
  readonly delayMs: number;
}

function actionsOf(kind: RegionalFaultKind, outage: Outage): FaultAction[] {
  const { name, atMs, endMs, inside, outside, stores, delayMs } = outage;
  const links = inside.flatMap((left) => outside.map((right) => [left, right] as const));
  switch (kind) {
    case 'region-lost':
      return stores
        .filter((store) => inside.includes(store))
        .flatMap((store) => [
          { atMs, kind: 'power-cut', store },
          { atMs: endMs, kind: 'restart', store },
        ]);
    case 'region-cut': {
      const directions = links.flatMap(([left, right]) => [`${left}>${right}`, `${right}>${left}`]);
      return [
        { atMs, kind: 'cut', name, directions },
        { atMs: endMs, kind: 'heal', name },
      ];
    }
    case 'region-slow':
      return links
        .filter((ends) => ends.every((end) => stores.includes(end)))
        .flatMap(([left, right], at) => [
          { atMs, kind: 'slow', name: `${name}.${at}`, left, right, ms: delayMs },
          { atMs: endMs, kind: 'heal', name: `${name}.${at}` },
        ]);
  }
}
