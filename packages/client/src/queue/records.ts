import { scanKeys } from '../calls/ranges.ts';
import type { Scope } from '../calls/scope.ts';
import { UnsupportedError } from '../errors.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { LateTx } from '../transactions/buffer.ts';
import { runTransaction } from '../transactions/run.ts';
import type { Tx } from '../transactions/types.ts';
import type { KeyRecord } from '../values.ts';
import {
  decodePointer,
  encode,
  FAILURES,
  isUnreadable,
  newTimer,
  PAYLOADS,
  POINTERS,
  parseTimerKey,
  RUNNING,
  TIMERS,
  timerKey,
} from './layout.ts';
import { forgetIncomplete, wasIncomplete } from './listed-incomplete.ts';
import { clusterNow } from './time.ts';

/** Finds and changes the records of one job by its ID. */

type JobRecords = Readonly<
  Record<'payload' | 'pointer' | 'running' | 'failure' | 'timer', KeyRecord | undefined>
>;

type Reader = Pick<LateTx, 'getMany'>;

export function timerKeyOf(scope: Scope, id: string, pointer: KeyRecord | undefined): string | undefined {
  const decoded = pointer && decodePointer(scope, pointer);
  return decoded === undefined || isUnreadable(decoded) ? undefined : timerKey(decoded.at, id);
}

export async function locate(tx: Reader, scope: Scope, id: string): Promise<JobRecords> {
  const keys = [PAYLOADS, POINTERS, RUNNING, FAILURES].map((kind) => kind + id);
  const [payload, pointer, running, failure] = await tx.getMany(keys);
  const key = timerKeyOf(scope, id, pointer);
  const [timer] = key === undefined ? [] : await tx.getMany([key]);
  return { payload, pointer, running, failure, timer };
}

/** Like `locate`, but throws if a record of the job has a newer version. */
export async function locateToChange(tx: Reader, scope: Scope, id: string): Promise<JobRecords> {
  const records = await locate(tx, scope, id);
  for (const record of Object.values(records)) {
    // Every decoder checks the version first.
    const decoded = record && decodePointer(scope, record);
    if (decoded instanceof UnsupportedError) throw decoded;
  }
  return records;
}

/** Returns whether there were any. */
export function deleteRecords(tx: LateTx, records: JobRecords): boolean {
  const present = Object.values(records).filter((record) => record !== undefined);
  for (const { keyBytes } of present) tx.delete(keyBytes);
  return present.length > 0;
}

function changeJob(
  scope: Scope,
  id: string,
  options: CallOptions,
  change: (tx: Tx, records: JobRecords) => Promise<boolean>,
): Promise<boolean> {
  const body = async (tx: Tx): Promise<boolean> => await change(tx, await locateToChange(tx, scope, id));
  return runTransaction(scope, body, options) as Promise<boolean>;
}

export function retryJob(scope: Scope, id: string, options: CallOptions): Promise<boolean> {
  return changeJob(scope, id, options, async (tx, { payload, timer }) => {
    if (payload === undefined || timer !== undefined) return false;
    const { key, value, at } = newTimer(scope, id, await clusterNow(scope, options), { attempt: 0 });
    tx.delete(FAILURES + id);
    tx.put(key, value);
    tx.put(POINTERS + id, encode({ at }));
    return true;
  });
}

export function removeFailedJob(scope: Scope, id: string, options: CallOptions): Promise<boolean> {
  return changeJob(
    scope,
    id,
    options,
    async (tx, records) =>
      records.failure !== undefined && records.timer === undefined && deleteRecords(tx, records),
  );
}

export async function removeJob(
  scope: Scope,
  id: string,
  options: CallOptions,
  searchTimers: boolean,
): Promise<boolean> {
  if (await changeJob(scope, id, options, async (tx, records) => deleteRecords(tx, records))) return true;
  if (!searchTimers && !wasIncomplete(scope, id)) return false;
  const isRemoved = await removeStrayTimers(scope, id, options);
  forgetIncomplete(scope, id);
  return isRemoved;
}

/** A timer without a pointer can be found only among all timers. A job that is added meanwhile has a pointer, and stays. */
async function removeStrayTimers(scope: Scope, id: string, options: CallOptions): Promise<boolean> {
  const keys: Uint8Array[] = [];
  for await (const { key, keyBytes } of scanKeys(scope, { prefix: TIMERS, ...options }))
    if (parseTimerKey(key)?.id === id) keys.push(keyBytes);
  if (keys.length === 0) return false;
  return await changeJob(scope, id, options, async (tx, { pointer }) => {
    const timers =
      pointer === undefined ? (await tx.getMany(keys)).filter((timer) => timer !== undefined) : [];
    for (const timer of timers) {
      const decoded = decodePointer(scope, timer);
      if (decoded instanceof UnsupportedError) throw decoded;
      tx.delete(timer.keyBytes);
    }
    return timers.length > 0;
  });
}
