import { getMany } from '../calls/many-keys.ts';
import type { Scope } from '../calls/scope.ts';
import type { Check } from '../transactions/types.ts';
import type { Bytes } from '../values.ts';
import { FAILURES, POINTERS, type Timer, timerKey } from './layout.ts';
import { locateToChange } from './records.ts';

/** The records that hold the state of a job, which its completion deletes, and a check that no transition has replaced them. */
export interface Fence {
  readonly check: Check & { readonly key: Bytes };
  readonly keys: readonly Bytes[];
}

/** Assumes that the job still has the timer of a claim, and so needs no read. */
export function ownFence({ key, value }: Timer): Fence {
  return { check: { key, value }, keys: [key] };
}

/** Reads the state of a job whose claim has expired. Every transition writes or deletes the pointer. */
export async function currentFence(scope: Scope, { id, at }: Timer): Promise<Fence> {
  const { pointer, timer } = await locateToChange({ getMany: (keys) => getMany(scope, keys, {}) }, scope, id);
  // After a restore, the claim's timer can exist beside the current one.
  const keys = new Set([timerKey(at, id), timer?.key ?? FAILURES + id]);
  return { check: { key: POINTERS + id, version: pointer?.version ?? 0 }, keys: [...keys] };
}
