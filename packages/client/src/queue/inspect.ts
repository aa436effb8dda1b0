import { getMany } from '../calls/many-keys.ts';
import { count, scan, scanKeys } from '../calls/ranges.ts';
import type { Scope } from '../calls/scope.ts';
import { parseValue } from '../json/numbers.ts';
import type { CallOptions } from '../promise-operations.ts';
import { runTransaction } from '../transactions/run.ts';
import type { KeyRecord } from '../values.ts';
import {
  decodeFailure,
  decodePayload,
  decodeState,
  FAILURES,
  isUnreadable,
  PAYLOADS,
  POINTERS,
  parseTimerKey,
  RUNNING,
  TIMERS,
  TIMERS_END,
  timerKey,
} from './layout.ts';
import { locate, timerKeyOf } from './records.ts';
import { clusterNow } from './time.ts';
import type { JobInfo, JobState, QueueSummary } from './types.ts';

/** Reads the state of a queue and its jobs, without a schema. */

/** Jobs whose payloads are read at once. Each can have 1 MiB. */
const PAGE_JOBS = 64;

export async function readStats(scope: Scope, options: CallOptions): Promise<QueueSummary> {
  const now = await clusterNow(scope, options);
  const dueRange = { ...options, from: TIMERS, to: timerKey(now + 1) };
  const [due, later, running, failed, oldest] = await Promise.all([
    count(scope, dueRange),
    count(scope, { ...options, from: dueRange.to, to: TIMERS_END }),
    count(scope, { ...options, prefix: RUNNING }),
    count(scope, { ...options, prefix: FAILURES }),
    pages(scanKeys(scope, { ...dueRange, limit: 1 }), 2).next(),
  ]);
  const oldestAt = parseTimerKey(oldest.value?.[0]?.key ?? '')?.at ?? now;
  return { due, delayed: Math.max(0, later - running), running, failed, oldestDueMs: now - oldestAt };
}

async function* pages<T>(items: AsyncIterable<T>, size: number): AsyncGenerator<T[], undefined> {
  let page: T[] = [];
  for await (const item of items) {
    if (page.push(item) < size) continue;
    yield page;
    page = [];
  }
  if (page.length > 0) yield page;
}

function idOf({ key }: { readonly key: string }): string {
  return parseTimerKey(key)?.id ?? key.slice(key.indexOf('/') + 1);
}

/** `record` is the job's timer, running record or failure record. */
function describe(
  scope: Scope,
  id: string,
  state: JobState,
  record: KeyRecord | undefined,
  stored: KeyRecord | undefined,
): JobInfo {
  const status = record && (state === 'failed' ? decodeFailure : decodeState)(scope, record);
  const payload = stored && decodePayload(scope, stored);
  const known = isUnreadable(status) ? undefined : status;
  const job = isUnreadable(payload) ? undefined : payload;
  const dueAt = state === 'due' || state === 'delayed' ? parseTimerKey(record?.key ?? '')?.at : undefined;
  const missing =
    stored === undefined ? 'its payload is missing' : record ? undefined : 'its timer is missing';
  return {
    id,
    state,
    data: job?.data === undefined ? undefined : parseValue(JSON.stringify(job.data)),
    // The repeat of a last attempt keeps its number.
    attempt: Math.min(known?.attempt ?? 0, job?.attempts ?? Number.POSITIVE_INFINITY),
    attempts: job?.attempts,
    at: state === 'failed' && known !== undefined && 'at' in known ? known.at : dueAt,
    ...(state === 'running' && known !== undefined && 'startedAt' in known
      ? { startedAt: known.startedAt, worker: known.worker }
      : {}),
    error: known?.error,
    problem: [status, payload].find(isUnreadable)?.message ?? missing,
  };
}

function isClaimed(scope: Scope, timer: KeyRecord): boolean {
  const state = decodeState(scope, timer);
  return !isUnreadable(state) && state.running === true;
}

export async function readJob(scope: Scope, id: string, options: CallOptions): Promise<JobInfo | undefined> {
  const now = await clusterNow(scope, options);
  const found = runTransaction(scope, (tx) => locate(tx, scope, id), options) as ReturnType<typeof locate>;
  const { payload, timer, failure, running } = await found;
  if (timer === undefined && failure !== undefined) return describe(scope, id, 'failed', failure, payload);
  if (timer === undefined && payload === undefined) return undefined;
  if (timer === undefined || payload === undefined) return describe(scope, id, 'incomplete', timer, payload);
  const isDue = (parseTimerKey(timer.key)?.at ?? 0) <= now;
  const isRunning = running !== undefined && isClaimed(scope, timer);
  return describe(scope, id, isRunning ? 'running' : isDue ? 'due' : 'delayed', timer, payload);
}

export async function* listJobs(
  scope: Scope,
  state: JobState,
  options: CallOptions,
): AsyncGenerator<JobInfo, void, undefined> {
  if (state === 'incomplete') {
    yield* withoutTimer(scope, options);
    return yield* withoutPayload(scope, options);
  }
  const firstLater = timerKey((await clusterNow(scope, options)) + 1);
  const range = {
    due: { from: TIMERS, to: firstLater },
    delayed: { from: firstLater, to: TIMERS_END },
    running: { prefix: RUNNING },
    failed: { prefix: FAILURES },
  }[state];
  for await (const all of pages(scan(scope, { ...range, ...options }), PAGE_JOBS)) {
    const page = state === 'delayed' ? all.filter((timer) => !isClaimed(scope, timer)) : all;
    const payloads = await getMany(
      scope,
      page.map((record) => PAYLOADS + idOf(record)),
      options,
    );
    for (const [at, record] of page.entries()) {
      const payload = payloads[at];
      // A job that has ended since the scan has no payload either.
      if (payload !== undefined || (await lacksPayload(scope, record, options)))
        yield describe(scope, idOf(record), state, record, payload);
    }
  }
}

/** Whether the record exists without its job's payload, at one instant. */
function lacksPayload(scope: Scope, record: KeyRecord, options: CallOptions): Promise<unknown> {
  return runTransaction(
    scope,
    async (tx) => {
      const [current, payload] = await tx.getMany([record.keyBytes, PAYLOADS + idOf(record)]);
      return current !== undefined && payload === undefined;
    },
    options,
  );
}

/** Finds candidates with plain reads, which a running worker can mislead, and confirms each in a transaction. */
async function* withoutTimer(scope: Scope, options: CallOptions): AsyncGenerator<JobInfo, void, undefined> {
  for await (const page of pages(scanKeys(scope, { prefix: PAYLOADS, ...options }), PAGE_JOBS)) {
    const ids = page.map(idOf);
    const pointers = await getMany(
      scope,
      ids.map((id) => POINTERS + id),
      options,
    );
    const keys = ids.map((id, at) => timerKeyOf(scope, id, pointers[at]) ?? FAILURES + id);
    const found = await getMany(scope, keys, options);
    for (const id of ids.filter((_, at) => found[at] === undefined)) {
      const job = await readJob(scope, id, options);
      if (job?.state === 'incomplete') yield job;
    }
  }
}

async function* withoutPayload(scope: Scope, options: CallOptions): AsyncGenerator<JobInfo, void, undefined> {
  for await (const page of pages(scan(scope, { prefix: TIMERS, ...options }), PAGE_JOBS)) {
    const payloads = await getMany(
      scope,
      page.map((timer) => PAYLOADS + idOf(timer)),
      options,
    );
    for (const timer of page.filter((_, at) => payloads[at] === undefined))
      if (await lacksPayload(scope, timer, options))
        yield describe(scope, idOf(timer), 'incomplete', timer, undefined);
  }
}
