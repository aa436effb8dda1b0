import { equalBytes } from '@flotilla/base';
import type { Db, SavedRecord } from '@flotilla/client';
import { isScheduleKey, type JobKey, jobKeyOf, timerOfPointer } from '@flotilla/client/internal/queue-keys';

/** A job has either a timer with its pointer, or a failure record. A copy must leave it in one state: its own, or the cluster's. */

type Copied = Pick<SavedRecord, 'key' | 'value'>;

async function liveTimer(database: Db, job: JobKey): Promise<Uint8Array | undefined> {
  const pointer = await database.get(job.pointer);
  return pointer && timerOfPointer(job, pointer.value);
}

/** Whether the key belongs to the state of a job that has another state in the cluster. */
export async function hasOtherState(database: Db, queue: Uint8Array, key: Uint8Array): Promise<boolean> {
  const job = jobKeyOf(queue, key);
  if (job === undefined) return false;
  if (job.kind === 'failure') return database.exists(job.pointer);
  if (await database.exists(job.failure)) return true;
  const timer = job.kind === 'timer' ? await liveTimer(database, job) : undefined;
  return timer !== undefined && !equalBytes(timer, key);
}

/** Whether the record belongs to a job, and has another value in the cluster. */
export async function isChangedJobRecord(
  database: Db,
  queue: Uint8Array,
  { key, value }: Copied,
): Promise<boolean> {
  const live = isScheduleKey(queue, key) ? undefined : await database.get(key);
  return live !== undefined && !equalBytes(live.value, value);
}

/** Returns the keys of the job's state in the cluster that a pointer or a failure record replaces. */
export async function replacedBy(
  database: Db,
  queue: Uint8Array,
  { key, value }: Copied,
): Promise<Uint8Array[]> {
  const job = jobKeyOf(queue, key);
  if (job === undefined || job.kind === 'timer') return [];
  const other = job.kind === 'pointer' ? job.failure : job.pointer;
  const kept = job.kind === 'pointer' ? timerOfPointer(job, value) : undefined;
  const timer = await liveTimer(database, job);
  return timer === undefined || (kept !== undefined && equalBytes(timer, kept)) ? [other] : [other, timer];
}
