import { quote } from '@flotilla/base';
import { MoveStep } from '@flotilla/wire';
import {
  fieldsOf,
  flagOf,
  InputError,
  integerOf,
  listOf,
  numberOf,
  oneOf,
  probabilityOf,
  textOf,
} from '../input.ts';
import { type FaultAction, harms, moveEnds, type ScheduledFault } from './faults.ts';
import { ioErrorKinds } from './state-disks/state-disk.ts';

/** Parses one field of an action. An action without a row in the table is a compile error. */

type Read = (value: unknown, place: string, stores: readonly string[]) => unknown;
type FieldsOf<A> = { readonly [F in Exclude<keyof A, 'kind' | 'atMs'>]-?: Read };
type Table = { readonly [K in FaultAction['kind']]: FieldsOf<Extract<FaultAction, { readonly kind: K }>> };

const CLOCK_RATES = [0.6, 1.8] as const;

const text: Read = textOf;
const flag: Read = flagOf;
const number: Read = (value, place) => numberOf(value, place);
const duration: Read = (value, place) => numberOf(value, place, 0);
const whole: Read = (value, place) => integerOf(value, place, 0);
const texts: Read = (value, place) => {
  return listOf(value, place).map((each, at) => textOf(each, `${place}[${at}]`));
};
const part: Read = probabilityOf;
const store: Read = (value, place, stores) => {
  if (stores.includes(textOf(value, place))) return value;
  throw new InputError(place, `there is no store ${quote(value)} among ${stores.join(', ')}`);
};
/**
 * The range is far wider than leases tolerate, but excludes a stopped clock, with which a run would never
 * end.
 */
const clockRate: Read = (value, place) => {
  if (numberOf(value, place, CLOCK_RATES[0]) <= CLOCK_RATES[1]) return value;
  throw new InputError(
    place,
    `a clock rate must be from ${CLOCK_RATES[0]} to ${CLOCK_RATES[1]}, not ${value}`,
  );
};
const oneOfThese =
  (choices: readonly unknown[]): Read =>
  (value, place) =>
    oneOf(value, place, choices);

const onStore = { store };
const named = { name: text };
const onLeader = { name: text, gid: whole };
const losses = { loss: part, doubles: part, late: part };

const table: Table = {
  crash: onStore,
  'power-cut': onStore,
  'fail-commit': onStore,
  restart: onStore,
  pause: onStore,
  resume: onStore,
  cut: { name: text, directions: texts },
  slow: { name: text, left: text, right: text, ms: duration },
  heal: named,
  reset: { left: text, right: text, told: texts },
  lossy: losses,
  damage: { probability: part },
  disk: { store, delayMs: duration },
  stall: onStore,
  unstall: onStore,
  'clock-step': { store, ms: number },
  'leader-crash': onLeader,
  'leader-pause': onLeader,
  'leader-cut': onLeader,
  'leader-drop': onLeader,
  'leader-suspend': onLeader,
  'leader-standstill': onLeader,
  'voter-restart': { name: text, gid: whole, afterMs: duration },
  'leader-back': named,
  deaf: { name: text, store },
  hearing: named,
  'move-frames': losses,
  'move-leader': { name: text, end: oneOfThese(moveEnds), harm: oneOfThese(harms), choice: whole },
  'move-step': {
    name: text,
    step: oneOfThese(Object.values(MoveStep)),
    asLeader: flag,
    harm: oneOfThese(harms),
    delayMs: duration,
    forMs: duration,
  },
  bandwidth: { name: text, left: text, right: text, bytesPerMs: duration },
  'torn-frame': { left: text, right: text },
  drift: { store, factor: clockRate },
  'full-disk': { store, freeBytes: whole },
  room: onStore,
  'fail-state-commit': onStore,
  'fail-read': {
    store,
    errors: (value, place) => (value === undefined ? undefined : oneOf(value, place, ioErrorKinds)),
  },
  'blank-disk': onStore,
  'copy-state': onStore,
  'old-state': onStore,
  'old-disk': { store, forMs: duration },
  'cloned-disks': { choice: whole, forMs: duration },
  'bit-flip': { store, choice: whole },
};

const kinds = Object.keys(table) as FaultAction['kind'][];

/** Parses actions, which must be in time order and refer to the given stores. Throws {@link InputError}. */
export function readFaults(value: unknown, place: string, stores: readonly string[]): ScheduledFault[] {
  let last = 0;
  return listOf(value, place).map((each, at) => {
    const action = readFault(each, `${place}[${at}]`, stores);
    if (action.atMs < last) {
      throw new InputError(
        `${place}[${at}].atMs`,
        `${action.atMs} comes after ${last}: write actions in order`,
      );
    }
    last = action.atMs;
    return action;
  });
}

function readFault(value: unknown, place: string, stores: readonly string[]): ScheduledFault {
  const kind = oneOf(fieldsOf(value, place).kind, `${place}.kind`, kinds);
  const row: Readonly<Record<string, Read>> = table[kind];
  const fields = fieldsOf(value, place, ['atMs', 'kind', 'strike', ...Object.keys(row)]);
  const action: Record<string, unknown> = {
    atMs: numberOf(fields.atMs, `${place}.atMs`, 0),
    kind,
  };
  for (const [name, read] of Object.entries(row)) {
    action[name] = read(fields[name], `${place}.${name}`, stores);
  }
  action.strike = textOf(fields.strike, `${place}.strike`);
  return action as unknown as ScheduledFault;
}
