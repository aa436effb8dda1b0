import { Prng } from '@flotilla/base';
import { type TierTuning, tierTuning } from '@flotilla/store';
import { fieldsOf, integerOf, probabilityOf } from '../input.ts';
import type { ScheduleOptions } from '../schedule-options.ts';
import { type ObjectFaults, objectFaultKinds } from './sim-object-store.ts';

/** The parameters of a run with tiered storage. */
export interface TierShape {
  readonly tuning: Partial<TierTuning>;
  readonly faults: ObjectFaults;
}

/** Each kind of fault is enabled in half of the runs, with a probability per request of up to this. */
const CHANCES_MAX: Required<ObjectFaults> = {
  'objects-slow': 0.02,
  'objects-down': 0.002,
  'objects-lost-reply': 0.05,
  'objects-late-write': 0.1,
  'objects-corrupt': 0.1,
};

/**
 * Draws the tiering settings of a seed. The intervals are short, so that an object can be uploaded, abandoned and
 * deleted within one move or one fault.
 */
export function drawTierShape({ seed, tieringPercent = 0 }: ScheduleOptions): TierShape | undefined {
  const random = new Prng(seed).fork('tiering');
  if (random.below(100) >= tieringPercent) return undefined;
  const pick = (...values: readonly number[]): number => values[random.below(values.length)] as number;
  const kinds = objectFaultKinds.filter(() => random.chance(0.5));
  const shape = {
    tuning: {
      passIntervalMs: pick(150, 300, 600),
      sampleIntervalMs: pick(100, 1_000),
      objectBytes: pick(256, 1_024, 65_536),
      uploadLifeMs: pick(200, 400, 1_000),
      graceMs: pick(1, 30, 300),
      cacheBytes: pick(0, 4_096, 1_048_576),
    },
    faults: Object.fromEntries(kinds.map((kind) => [kind, random.unit() * CHANCES_MAX[kind]])),
  };
  return { ...shape, tuning: { ...shape.tuning, retentionMs: pick(0, 0, 0, 1_500) } };
}

/** Throws `InputError`. */
export function readTierShape(value: unknown, place: string): TierShape {
  const fields = fieldsOf(value, place, ['tuning', 'faults']);
  const numbers = (
    field: string,
    names: readonly string[],
    read: (value: unknown, place: string) => number,
  ): Record<string, number> =>
    Object.fromEntries(
      Object.entries(fieldsOf(fields[field], `${place}.${field}`, names)).map(([name, each]) => [
        name,
        read(each, `${place}.${field}.${name}`),
      ]),
    );
  return {
    // An interval of 0 would stop virtual time.
    tuning: numbers('tuning', Object.keys(tierTuning), (each, at) =>
      integerOf(each, at, at.endsWith('IntervalMs') ? 1 : 0),
    ),
    faults: numbers('faults', objectFaultKinds, probabilityOf),
  };
}
