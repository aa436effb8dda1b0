import { quote } from '@flotilla/base';
import { sessionLimits } from '@flotilla/wire';
import type { Scope } from '../../calls/scope.ts';
import { InvalidValueError } from '../../errors.ts';
import { traced } from '../../telemetry.ts';
import { runTransaction } from '../../transactions/run.ts';
import type { Tx } from '../../transactions/types.ts';
import { putJob } from '../add.ts';
import {
  decodeState,
  encode,
  isUnreadable,
  SCHEDULES,
  type ScheduleLease,
  type ScheduleRecord,
} from '../layout.ts';
import { locate } from '../records.ts';
import type { Declaration } from './declaration.ts';
import { jobIdOf } from './occurrence.ts';
import { REMOVED, readSchedule, withRule } from './record.ts';
import { latestOccurrence } from './recurrence.ts';

/** The estimates of the cluster's time differ between processes by much less. */
const AHEAD_MARGIN_MS = 60_000;
/**
 * This process's estimate of the time may be the wrong one, as after a suspension of its machine. After this long, the estimate
 * comes from a newer session.
 */
const RESET_AFTER_MS = sessionLimits.use + 60_000;
/** Between distant occurrences, a schedule still notices a changed clock, a denial, and the start of its previous job. */
const PAUSE_MS_MAX = 60_000;
/** A replaced declaration applies again if the lease is this much overdue. That covers the longest pause after an error. */
const OVERDUE_MS = 30_000;

/**
 * What a process has found in the record. `wakeAt` is the cluster's time of its next call. The calls before `dueAt` can be
 * omitted if no other process runs either.
 */
export type Step =
  | {
      readonly state: 'current';
      readonly wakeAt: number;
      readonly dueAt: number;
      readonly at: number;
      readonly declared: number;
    }
  | {
      readonly state: 'replaced';
      readonly wakeAt: number;
      readonly dueAt: number;
      readonly lease: ScheduleLease;
      readonly resumeAt: number;
    }
  | { readonly state: 'removed' };

/**
 * Adds the due occurrence of a schedule, and advances the schedule's record in the same transaction. Only the latest declaration of
 * a running process does so.
 */
export class ScheduleAdvancer {
  readonly #scope: Scope;
  readonly #declaration: Declaration;
  readonly #key: string;
  /** This process is responsible for the occurrences after this time, even if the record is lost. */
  #from = Number.POSITIVE_INFINITY;
  /** Orders the declarations. It is 0 if there was no other, and undefined until the first success. */
  #declared: number | undefined;
  /** The time of the first success, and the removal that the record had then. */
  #start: { readonly at: number; readonly removedAt: number | undefined } | undefined;
  /** Undefined after an error, because an outage also keeps the other processes from renewing their lease. */
  #last: Step | undefined;
  /** The monotonic time since which the record has been in the future. */
  #aheadSinceMs: number | undefined;

  constructor(scope: Scope, declaration: Declaration) {
    this.#scope = scope;
    this.#declaration = declaration;
    this.#key = SCHEDULES + declaration.name;
  }

  /** `now` is the cluster's time. The call is safe to repeat after an unknown outcome. */
  async advance(now: number): Promise<Step> {
    this.#from = Math.min(this.#from, now);
    const last = this.#last;
    this.#last = undefined;
    let removedAt: number | undefined;
    const body = async (tx: Tx): Promise<Step> => {
      const stored = await readSchedule(tx, this.#scope, this.#declaration.name);
      removedAt = stored?.removedAt;
      if (stored !== undefined && this.#isRemoved(stored)) return { state: 'removed' };
      return this.#advanceIn(tx, stored, now, last);
    };
    const step = await traced(
      this.#scope,
      'transaction',
      runTransaction(this.#scope, body, {}) as Promise<Step>,
    );
    this.#start ??= { at: now, removedAt };
    if (step.state === 'current') {
      this.#from = Math.max(this.#from, step.at);
      this.#declared = step.declared;
    }
    this.#last = step;
    this.#aheadSinceMs = undefined;
    return step;
  }

  /** A restore can bring back the time of a removal that preceded this declaration. */
  #isRemoved({ rule, removedAt }: ScheduleRecord): boolean {
    const start = this.#start;
    if (start === undefined) return false;
    if (rule === REMOVED) return true;
    return removedAt !== undefined && removedAt !== start.removedAt && removedAt >= start.at;
  }

  async #advanceIn(
    tx: Tx,
    stored: ScheduleRecord | undefined,
    now: number,
    last: Step | undefined,
  ): Promise<Step> {
    const { recurrence, digest } = this.#declaration;
    const { rule } = recurrence;
    let found = stored ?? { rule, since: this.#from, at: 0 };
    if (this.#needsReset(found, now)) found = { rule, since: now, at: now };
    const dueAt = recurrence.next(now);
    const wakeAt = Math.min(dueAt, now + PAUSE_MS_MAX);
    // Version 0.8.0 drops the digest and the lease when it writes, so a process remembers whether it was replaced or has replaced another.
    const isSameData = found.digest === undefined ? last?.state !== 'replaced' : found.digest === digest;
    const isOwn = found.rule === rule && isSameData;
    const { lease } = found;
    const isContested = !isOwn || lease !== undefined || (this.#declared ?? 0) > 0;
    const declared = this.#declared ?? (isContested ? Math.max(now, (lease?.declared ?? 0) + 1) : 0);

    const other = lease ?? (last?.state === 'replaced' ? last.lease : undefined);
    if (!isOwn && other !== undefined && other.declared >= declared) {
      const resumeAt =
        last?.state === 'replaced' && last.lease.until === other.until
          ? last.resumeAt
          : Math.min(Math.max(other.until, now), now + PAUSE_MS_MAX) + OVERDUE_MS;
      if (now < resumeAt)
        return {
          state: 'replaced',
          wakeAt: Math.min(wakeAt, resumeAt),
          dueAt: Math.min(dueAt, resumeAt),
          lease: other,
          resumeAt,
        };
    }

    const record = {
      ...(await this.#addDue(tx, withRule(found, rule, this.#from), now)),
      digest,
      removedAt: stored?.removedAt,
      lease: isContested
        ? { declared: Math.max(declared, isOwn ? (lease?.declared ?? 0) : 0), until: wakeAt }
        : undefined,
    };
    if (stored === undefined || encode(record) !== encode(stored)) tx.put(this.#key, encode(record));
    return { state: 'current', wakeAt, dueAt, at: record.at, declared };
  }

  async #addDue(tx: Tx, record: ScheduleRecord, now: number): Promise<ScheduleRecord> {
    const { recurrence, payload } = this.#declaration;
    const { since, at, offset } = record;
    // By this process's zone data, the local time of the last occurrence may come later.
    const shift = offset === undefined ? 0 : Math.max(0, offset - (recurrence.offsetAt?.(at) ?? offset));
    const due = latestOccurrence(recurrence, Math.max(at + shift, since), now);
    if (due === undefined || (await this.#isWaiting(tx, at))) return record;
    const id = this.#idOf(due);
    const existing = Object.values(await locate(tx, this.#scope, id));
    if (existing.every((it) => it === undefined)) putJob(tx, this.#scope, id, payload.bytes, now);
    return { ...record, at: due, offset: recurrence.offsetAt?.(due) };
  }

  /** Throws while a record from the future suppresses occurrences, until this process can trust its own time. */
  #needsReset({ at, since }: ScheduleRecord, now: number): boolean {
    const recorded = Math.max(at, since);
    if (recorded <= this.#declaration.recurrence.next(now + AHEAD_MARGIN_MS)) return false;
    const { core, keys } = this.#scope;
    const monoMs = core.ports.clock.monoMs();
    this.#aheadSinceMs ??= monoMs;
    if (monoMs - this.#aheadSinceMs >= RESET_AFTER_MS) return true;
    const message = `its time, ${new Date(recorded).toISOString()}, is in the future`;
    const advice = `check the stores' clocks; the schedule resumes within ${RESET_AFTER_MS / 60_000} minutes, or when you delete the key`;
    const text = `${quote(keys.describe(this.#key))} pauses its schedule, because ${message}: ${advice}`;
    throw new InvalidValueError(text, this.#key, 0, [{ path: [], message }]);
  }

  /** Whether the job of an occurrence has not started yet. */
  async #isWaiting(tx: Tx, at: number): Promise<boolean> {
    const { payload, timer } = await locate(tx, this.#scope, this.#idOf(at));
    const state = payload && timer && decodeState(this.#scope, timer);
    return state !== undefined && !isUnreadable(state) && state.attempt === 0;
  }

  #idOf(at: number): string {
    return jobIdOf({ schedule: this.#declaration.name, at });
  }
}
