import { failpointDescriptions } from '@flotilla/ports';
import { moveTuning } from '@flotilla/store';
import { learnerLimits, limits } from '@flotilla/wire';
import { CHECKPOINT_MS_MAX, type Shape, STORES_MAX } from './cluster-shape.ts';
import { fieldsOf, InputError, integerOf, listOf, numberOf, oneOf, probabilityOf, textOf } from './input.ts';
import { type FrozenStore, frozenHarms } from './quorum-liveness.ts';
import type { Schedule } from './schedule.ts';
import type { SimulationOptions } from './simulation-input.ts';
import { readTierShape } from './tiering/tier-shape.ts';
import { workloads } from './workload/coordination/workloads.ts';
import type { EnabledFailpoints } from './world/failpoints.ts';
import { readFaults } from './world/fault-fields.ts';

/** A saved run: all of its inputs, and the failure that it originally found. */
export interface SimCase {
  readonly found: Found;
  readonly options: Pick<
    SimulationOptions,
    'seed' | 'seconds' | 'workload' | 'movesMs' | 'clients' | 'workersPerClient'
  >;
  readonly schedule: Schedule;
}

interface Found {
  /** Human-readable reason for keeping the case. */
  readonly story: string;
  readonly checker: string;
  readonly message: string;
  /** The commit at which the run failed. */
  readonly commit: string;
}

const SECONDS_MAX = 3_600;
const CHANCE_MAX = 0.5;

type ShapeRow = { readonly [F in keyof Shape]-?: (value: unknown, place: string) => Shape[F] };

const whole =
  (least: number, most?: number) =>
  (value: unknown, place: string): number =>
    integerOf(value, place, least, most);
const pause = (value: unknown, place: string): number => numberOf(value, place, 0);

const shapeRow: ShapeRow = {
  stores: whole(1, STORES_MAX),
  groups: whole(1, 64),
  replicas: (value, place) =>
    value === undefined ? undefined : integerOf(value, place, 1, limits.replicasPerGroup),
  shards: whole(1, 4_096),
  ranges: (value, place) => {
    if (value === undefined) return undefined;
    const fields = fieldsOf(value, place, ['initialSplits', 'pauseMs', 'splitBytes']);
    return {
      initialSplits: integerOf(fields.initialSplits, `${place}.initialSplits`, 0, limits.shardCountMax),
      pauseMs: numberOf(fields.pauseMs, `${place}.pauseMs`, 1),
      splitBytes: integerOf(fields.splitBytes, `${place}.splitBytes`, 1),
    };
  },
  logKeepBytes: whole(0),
  pieceBytes: whole(1),
  moveTuning: (value, place) => {
    const names = Object.keys(moveTuning);
    const fields = Object.entries(fieldsOf(value, place, names));
    return Object.fromEntries(fields.map(([name, each]) => [name, integerOf(each, `${place}.${name}`, 1)]));
  },
  tiering: (value, place) => (value === undefined ? undefined : readTierShape(value, place)),
  checkpointMs: (value, place) =>
    value === undefined ? undefined : integerOf(value, place, 0, CHECKPOINT_MS_MAX),
  replaceAfterMs: (value, place) =>
    value === undefined ? undefined : integerOf(value, place, limits.replaceAfterMsMin),
  regionRoundTripMs: (value, place) => (value === undefined ? undefined : integerOf(value, place, 0, 200)),
  evidenceOffChance: (value, place) => (value === undefined ? undefined : probabilityOf(value, place)),
  doubleAtMs: (value, place) =>
    value === undefined ? undefined : integerOf(value, place, 0, Number.MAX_SAFE_INTEGER),
  learnersMax: (value, place) =>
    value === undefined ? undefined : integerOf(value, place, 0, learnerLimits.perGroup),
  hasLeases: (value, place) => {
    if (value === undefined || typeof value === 'boolean') return value;
    throw new InputError(place, 'true or false is required');
  },
  thinkMs: pause,
  bursts: (value, place) => {
    const bursts = listOf(value, place);
    if (bursts.length === 0) throw new InputError(place, 'a list of at least one number is required');
    return bursts.map((each, at) => integerOf(each, `${place}[${at}]`, 1, 1_000));
  },
  // With no pause, an idle operator would loop forever.
  operatorPauseMs: (value, place) => numberOf(value, place, 1),
  moveBytesPerSecond: whole(0),
  registers: whole(1),
  lists: whole(1),
  counters: whole(1),
};

/** Throws an {@link InputError} with the path of the invalid value. */
export function readCase(text: string): SimCase {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new InputError('', `invalid JSON: ${(error as Error).message}`);
  }
  const fields = fieldsOf(value, '', ['found', 'options', 'schedule']);
  return {
    found: readFound(fields.found),
    options: readOptions(fields.options),
    schedule: readSchedule(fields.schedule, 'schedule'),
  };
}

function readFound(value: unknown): Found {
  const fields = fieldsOf(value, 'found', ['story', 'checker', 'message', 'commit']);
  return {
    story: textOf(fields.story, 'found.story'),
    checker: textOf(fields.checker, 'found.checker'),
    message: textOf(fields.message, 'found.message'),
    commit: textOf(fields.commit, 'found.commit'),
  };
}

function readOptions(value: unknown): SimCase['options'] {
  const names = ['seed', 'seconds', 'workload', 'movesMs', 'clients', 'workersPerClient'];
  const { seed, seconds, workload, movesMs, clients, workersPerClient } = fieldsOf(value, 'options', names);
  return {
    seed: integerOf(seed, 'options.seed', 0, 0xffff_ffff),
    seconds: integerOf(seconds, 'options.seconds', 1, SECONDS_MAX),
    ...(workload === undefined ? {} : { workload: oneOf(workload, 'options.workload', workloads) }),
    ...(movesMs === undefined ? {} : { movesMs: integerOf(movesMs, 'options.movesMs', 1) }),
    ...(clients === undefined ? {} : { clients: integerOf(clients, 'options.clients', 0, 64) }),
    ...(workersPerClient === undefined
      ? {}
      : { workersPerClient: integerOf(workersPerClient, 'options.workersPerClient', 0, 64) }),
  };
}

/** Throws {@link InputError}. */
function readSchedule(value: unknown, place: string): Schedule {
  const fields = fieldsOf(value, place, ['shape', 'founding', 'faults', 'rare', 'frozen']);
  const names = Object.keys(shapeRow) as (keyof Shape)[];
  const given = fieldsOf(fields.shape, `${place}.shape`, names);
  const entries = names.map((name) => [name, shapeRow[name](given[name], `${place}.shape.${name}`)]);
  const shape = Object.fromEntries(entries) as Shape;
  const stores = Array.from({ length: shape.stores }, (_, at) => `s${at + 1}`);
  return {
    shape,
    founding: readFaults(fields.founding, `${place}.founding`, stores),
    faults: readFaults(fields.faults, `${place}.faults`, stores),
    rare: readPoints(fields.rare, `${place}.rare`),
    frozen: readFrozen(fields.frozen, `${place}.frozen`, stores),
  };
}

function readFrozen(value: unknown, place: string, stores: readonly string[]): readonly FrozenStore[] {
  return listOf(value, place).map((each, at) => {
    const { store, harm } = fieldsOf(each, `${place}[${at}]`, ['store', 'harm']);
    return {
      store: oneOf(store, `${place}[${at}].store`, stores),
      harm: oneOf(harm, `${place}[${at}].harm`, frozenHarms),
    };
  });
}

function readPoints(value: unknown, place: string): EnabledFailpoints {
  const fields = Object.entries(fieldsOf(value, place, Object.keys(failpointDescriptions)));
  return Object.fromEntries(fields.map(([name, each]) => [name, chanceOf(each, `${place}.${name}`)]));
}

/**
 * Reads the probability of a failpoint. The probability is capped because work that a failpoint always defers would
 * never run.
 */
function chanceOf(value: unknown, place: string): number {
  if (probabilityOf(value, place) <= CHANCE_MAX) return value as number;
  throw new InputError(place, `a failpoint probability must be at most ${CHANCE_MAX}, not ${value}`);
}

/** Serializes a case with one action per line, for readability. */
export function caseText({ found, options, schedule }: SimCase): string {
  const lines = (actions: readonly unknown[]): string => {
    return actions.length === 0
      ? '[]'
      : `[\n${actions.map((each) => `      ${JSON.stringify(each)}`).join(',\n')}\n    ]`;
  };
  const indented = (value: unknown, by: string): string =>
    JSON.stringify(value, undefined, 2).replaceAll('\n', `\n${by}`);
  return `{
  "found": ${indented(found, '  ')},
  "options": ${indented(options, '  ')},
  "schedule": {
    "shape": ${indented(schedule.shape, '    ')},
    "founding": ${lines(schedule.founding)},
    "faults": ${lines(schedule.faults)},
    "rare": ${indented(schedule.rare, '    ')},
    "frozen": ${lines(schedule.frozen)}
  }
}
`;
}

/** The run that the file describes. */
export function caseOptions({ options, schedule }: SimCase): SimulationOptions {
  return { ...options, schedule };
}
