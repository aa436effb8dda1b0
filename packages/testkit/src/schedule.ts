import { Prng } from '@flotilla/base';
import { CLIENTS, REPLICAS, regionsOf, type Shape, shapeOf } from './cluster-shape.ts';
import { type FrozenHarm, type FrozenStore, frozenHarms } from './quorum-liveness.ts';
import { drawRegionalFaults } from './regions/regional-schedule.ts';
import type { ScheduleOptions } from './schedule-options.ts';
import { drawFailpoints, type EnabledFailpoints } from './world/failpoints.ts';
import {
  type FaultKind,
  faultKinds,
  makeSchedule,
  moveFaultKinds,
  type ScheduledFault,
} from './world/faults.ts';
import { lossKinds } from './world/machine-faults.ts';

/**
 * All decisions made before a run starts, as plain data. A schedule can be saved, shrunk and replayed even if
 * a later version generates a different one from the same seed. The seed then determines only details such as
 * delays, clocks and each caller's next operation.
 */
export interface Schedule {
  readonly shape: Shape;
  /** Faults during bootstrap, timed from the start of the stores. Empty in most runs. */
  readonly founding: readonly ScheduledFault[];
  /** Times are relative to half a second after the cluster becomes ready. */
  readonly faults: readonly ScheduledFault[];
  /** Enabled failpoints and their probabilities. */
  readonly rare: EnabledFailpoints;
  /** Stores that may stay faulty after the fault phase, in order of preference. Empty in half of all runs. */
  readonly frozen: readonly FrozenStore[];
}

/** The kinds and duration of faults during bootstrap. */
const BOOTSTRAP_FAULTS: readonly FaultKind[] = [
  'crash',
  'power-cut',
  'black-out',
  'reset',
  'one-way',
  'slow',
  'disk',
];
export const BOOTSTRAP_FAULTS_MS = 3_000;
const BOOTSTRAP_FAULTS_CHANCE = 0.2;
const FROZEN_CHANCE = 0.5;
/** A collection needs all groups and the controller for about a second. Some runs with tiering keep only a share of their faults. */
const SPARSE_CHANCE = 0.5;
const SPARSE_SHARE = 0.25;
/** Numbers the outages apart from the other crashes. */
const FIRST_OUTAGE = 1_000_000;

/** Generates the schedule for the given seed and options. */
export function drawSchedule(options: ScheduleOptions): Schedule {
  const { seed, seconds, movesMs, clients = CLIENTS } = options;
  const shape = shapeOf(options);
  const random = new Prng(seed);
  const stores = Array.from({ length: shape.stores }, (_, at) => `s${at + 1}`);
  const draw = (
    name: string,
    durationMs: number,
    kinds: readonly FaultKind[],
    callers: readonly string[],
  ): ScheduledFault[] =>
    makeSchedule(random.fork(name), {
      stores,
      clients: callers,
      groups: shape.groups,
      durationMs,
      kinds,
    }).filter((action) => action.atMs < durationMs);
  const hasBootstrapFaults = random.fork('founding').chance(BOOTSTRAP_FAULTS_CHANCE);
  const early = (options.faults ?? BOOTSTRAP_FAULTS).filter((kind) => BOOTSTRAP_FAULTS.includes(kind));
  const fitting = faultKinds.filter((kind) => movesMs !== undefined || !moveFaultKinds.includes(kind));
  const isTolerated = (kind: FaultKind): boolean =>
    kind === 'leader-standstill'
      ? shape.hasLeases !== true
      : (shape.replicas ?? REPLICAS) >= REPLICAS || !lossKinds.includes(kind);
  const callers = Array.from({ length: clients }, (_, at) => `c${at + 1}`);
  const regions = regionsOf(shape, clients);
  const isSparse =
    shape.tiering !== undefined &&
    options.faults === undefined &&
    random.fork('sparse?').chance(SPARSE_CHANCE);
  const isKept = ({ strike }: ScheduledFault): boolean =>
    !isSparse || random.fork(`keep ${strike}`).chance(SPARSE_SHARE);
  return {
    shape,
    founding: hasBootstrapFaults ? draw('founding faults', BOOTSTRAP_FAULTS_MS, early, []) : [],
    faults: [
      ...draw('faults', seconds * 1_000, (options.faults ?? fitting).filter(isTolerated), callers),
      ...(options.faults === undefined
        ? drawOutages(random.fork('outages'), shape, stores, seconds * 1_000)
        : []),
      ...(options.faults === undefined && regions !== undefined
        ? drawRegionalFaults(random.fork('regional faults'), regions, stores, seconds * 1_000)
        : []),
    ]
      .filter(isKept)
      .sort((left, right) => left.atMs - right.atMs),
    rare: drawFailpoints(random.fork('rare points')),
    frozen: random.fork('frozen?').chance(FROZEN_CHANCE) ? drawFrozen(random.fork('frozen'), stores) : [],
  };
}

/** Crashes that last about as long as self-repair waits, or longer. Other faults alone rarely start a repair. */
function drawOutages(
  random: Prng,
  { replaceAfterMs }: Shape,
  stores: readonly string[],
  durationMs: number,
): ScheduledFault[] {
  if (replaceAfterMs === undefined) return [];
  const actions: ScheduledFault[] = [];
  for (let atMs = random.below(2_000); atMs < durationMs; atMs += random.below(4_000)) {
    const store = stores[random.below(stores.length)] as string;
    const strike = `crash ${FIRST_OUTAGE + actions.length}`;
    actions.push({ atMs, kind: 'crash', store, strike });
    atMs += Math.round(replaceAfterMs * (0.5 + 2.5 * random.unit()));
    if (atMs < durationMs) actions.push({ atMs, kind: 'restart', store, strike });
  }
  return actions;
}

function drawFrozen(random: Prng, stores: readonly string[]): FrozenStore[] {
  const left = [...stores];
  const drawn: FrozenStore[] = [];
  while (left.length > 0) {
    const [store] = left.splice(random.below(left.length), 1) as [string];
    drawn.push({ store, harm: frozenHarms[random.below(frozenHarms.length)] as FrozenHarm });
  }
  return drawn;
}
