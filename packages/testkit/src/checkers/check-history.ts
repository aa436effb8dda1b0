import { checkAppends, checkCounter, splitAtSemicolons } from './exactly-once.ts';
import { byKey, isUnknown, mayChange, type Operation } from './history.ts';
import type { RecordedHistory } from './history-lines.ts';
import { checkKey } from './linearizability.ts';
import { checkScans } from './scans.ts';
import { checkTransactions } from './transactions/check.ts';

/**
 * Runs every check that needs only the history, and throws a `CheckFailure` on a violation. Keys are
 * initially absent. A key that received only appends (or only increments) and was read after they all
 * completed also gets the exactly-once check, which needs no search and reports more specific failures.
 */
export function checkHistory({ operations, scans, transactions }: RecordedHistory): void {
  if (transactions !== undefined) checkTransactions(transactions);
  checkScans(operations, scans);
  for (const [key, list] of byKey(operations, scans)) {
    const last = finalRead(list);
    const kind = onlyKind(list);
    const uniqueValues = hasUniqueValues(list);
    if (last !== undefined && kind === 'append' && uniqueValues && list.every(endsInSemicolon)) {
      checkAppends(key, list, valueIn(last), splitAtSemicolons);
    }
    if (last !== undefined && kind === 'increment') checkCounter(key, list, valueIn(last));
    checkKey(key, list, { uniqueValues });
  }
}

/** Cost limit of the quadratic uniqueness test. Above it, values are treated as not unique. */
const UNIQUENESS_COST_MAX = 1e9;

/** Returns the kind of the writes if they are all of one kind and unconditional. */
function onlyKind(list: readonly Operation[]): Operation['call']['kind'] | undefined {
  const kinds = new Set<Operation['call']['kind']>();
  for (const { call } of list) {
    if (call.kind === 'get') continue;
    if (call.condition !== undefined) return undefined;
    kinds.add(call.kind);
  }
  const [kind, other] = kinds;
  return other === undefined ? kind : undefined;
}

/** Returns a read that was invoked after every write with a known outcome had completed, if any. */
function finalRead(list: readonly Operation[]): Operation | undefined {
  const last = list.findLast(({ call, outcome }) => call.kind === 'get' && hasSeen(outcome.kind));
  if (last === undefined) return undefined;
  const isLast = list.every((each) =>
    each === last || each.invokedAt > last.invokedAt
      ? !mayChange(each)
      : isUnknown(each) || (each.respondedAt as number) < last.invokedAt || !mayChange(each),
  );
  return isLast ? last : undefined;
}

function hasSeen(kind: Operation['outcome']['kind']): boolean {
  return kind === 'found' || kind === 'absent';
}

function valueIn({ outcome }: Operation): string | undefined {
  return outcome.kind === 'found' ? outcome.value : undefined;
}

function endsInSemicolon({ call }: Operation): boolean {
  return call.kind !== 'append' || /^[^;]+;$/.test(call.value);
}

/**
 * Whether no written value is a substring of another value or of consecutive appends (`bc` occurs in `ab` +
 * `cd`). With appends, all values must end in the same character, which occurs nowhere else. A sum does not
 * identify its writer, so increments must not be mixed with puts or appends.
 */
function hasUniqueValues(list: readonly Operation[]): boolean {
  const values = list.flatMap(({ call }) =>
    call.kind === 'put' || call.kind === 'append' ? [call.value] : [],
  );
  const has = (kind: Operation['call']['kind']): boolean => list.some(({ call }) => call.kind === kind);
  const end = values[0]?.at(-1);
  const isEnd = (value: string): boolean => value !== '' && value.indexOf(end as string) === value.length - 1;
  if (has('increment') && values.length > 0) return false;
  if (has('append') && !values.every(isEnd)) return false;
  const joined = values.join('\0');
  if (values.length * joined.length > UNIQUENESS_COST_MAX) return false;
  return values.every((value) => value !== '' && joined.indexOf(value) === joined.lastIndexOf(value));
}
