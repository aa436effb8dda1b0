import type { Scope } from '../../calls/scope.ts';
import type { CallOptions } from '../../promise-operations.ts';
import { runTransaction } from '../../transactions/run.ts';
import type { Tx } from '../../transactions/types.ts';
import { decodeSchedule, encode, isUnreadable, SCHEDULES, type ScheduleRecord } from '../layout.ts';
import { clusterNow } from '../time.ts';

/** Reads and changes the record of a schedule. */

/** The rule of a removed schedule. A missing record would not end the schedule, because a restore can cause that too. */
export const REMOVED = 'none';
const FORMER_RULES_MAX = 4;

export async function readSchedule(tx: Tx, scope: Scope, name: string): Promise<ScheduleRecord | undefined> {
  const stored = await tx.get(SCHEDULES + name);
  const record = stored && decodeSchedule(scope, stored);
  if (isUnreadable(record)) throw record;
  return record;
}

/** Gives the record a rule that applies from `from` at the latest. A former rule regains its start, so a rollback loses no occurrence. */
export function withRule(record: ScheduleRecord, rule: string, from: number): ScheduleRecord {
  if (record.rule === rule) return { ...record, since: Math.min(record.since, from) };
  const known = [{ rule: record.rule, since: record.since }, ...(record.former ?? [])];
  const since = Math.min(known.find((it) => it.rule === rule)?.since ?? from, from);
  const former = known.filter((it) => it.rule !== rule).slice(0, FORMER_RULES_MAX);
  return { rule, since, at: record.at, former };
}

export function removeSchedule(scope: Scope, name: string, options: CallOptions): Promise<boolean> {
  const body = async (tx: Tx): Promise<boolean> => {
    const record = await readSchedule(tx, scope, name);
    if (record === undefined || record.rule === REMOVED) return false;
    const removedAt = Math.max(await clusterNow(scope, options), (record.removedAt ?? 0) + 1);
    tx.put(SCHEDULES + name, encode({ rule: REMOVED, since: 0, at: record.at, removedAt }));
    return true;
  };
  return runTransaction(scope, body, options) as Promise<boolean>;
}
