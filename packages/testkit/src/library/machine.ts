import type {
  AnyMachine,
  ApplyContext,
  ReadonlyState,
  VersionedMapMachine,
  VersionedMemoryMachine,
} from '@flotilla/library/assemble';
import { textOf } from './texts.ts';

export type TestMachine =
  | AnyMachine
  | VersionedMapMachine<unknown, unknown>
  | VersionedMemoryMachine<unknown, unknown, unknown, unknown>;

/** Only a machine with an `applyVersion` receives the version. */
export type Context = ApplyContext & { readonly version?: number };

/** The members of every kind of machine. */
export interface Machine {
  readonly applyVersion?: number | undefined;
  readonly oldestApplyVersion?: number | undefined;
  initial?(): unknown;
  validate?(state: unknown, command: unknown, context: Context): unknown;
  apply(state: unknown, command: unknown, context: Context): unknown;
  snapshot?(state: unknown, context?: { readonly version: number }): unknown;
  restore?(snapshot: unknown, context?: { readonly version: number }): unknown;
}

/** Calls `snapshot` or `restore` as a node does. Without that function, it returns the value. */
export function convert(
  machine: Machine,
  name: 'snapshot' | 'restore',
  value: unknown,
  version = 1,
): unknown {
  if (machine[name] === undefined) return value;
  const takesVersion = machine.applyVersion !== undefined && (machine[name] as unknown) !== Array.from;
  return takesVersion ? machine[name](value, { version }) : machine[name](value);
}

/** The whole state of a machine. `view` is what its reads receive. */
export function stateText(machine: Machine, view: unknown, version: number | undefined): string {
  return textOf(
    machine.initial ? convert(machine, 'snapshot', view, version) : (view as ReadonlyState).scan(),
  );
}
