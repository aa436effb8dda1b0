import { binaryText, utf8Decode } from '@flotilla/base';
import { type BackupSystemItem, decodeTransactionCommand, Op, type Prepare } from '@flotilla/wire';
import type { RecordChange } from '../world/record-changes.ts';
import { CheckFailure } from './failure.ts';

/** An intent's payload starts with the time of its preparation. */
const PREPARE_AT = 8;

export type CutRecord = Pick<RecordChange, 'value' | 'version' | 'createVersion'>;

function describe(record: CutRecord | undefined): string {
  return record?.value === undefined
    ? 'absent'
    : `${record.value} (version ${record.version}, created at ${record.createVersion})`;
}

/**
 * Checks that the records of a cut are the state of all shards at one point of the applied history. The point must
 * lie between `invokedAt` and `openedAt`, the lengths of the history when the cut was requested and when it was open.
 */
export function checkInstant(
  records: ReadonlyMap<string, CutRecord>,
  history: readonly RecordChange[],
  { invokedAt, openedAt }: { readonly invokedAt: number; readonly openedAt: number },
  checker = 'backup',
): void {
  const state = new Map<string, CutRecord>(history.slice(0, invokedAt).map((change) => [change.key, change]));
  const differs = (key: string): boolean => describe(records.get(key)) !== describe(state.get(key));
  const different = new Set([...state.keys(), ...records.keys()].filter(differs));
  const story = (): string[] =>
    [...different].map(
      (key) => `${key}: ${describe(records.get(key))} instead of ${describe(state.get(key))}`,
    );
  let closest = story();
  for (const change of history.slice(invokedAt, openedAt)) {
    state.set(change.key, change);
    if (differs(change.key)) different.add(change.key);
    else different.delete(change.key);
    if (different.size < closest.length) closest = story();
  }
  if (closest.length === 0) return;
  const message =
    'the records of a cut match no instant between its request and its opening; the closest differs in:';
  throw new CheckFailure(checker, message, closest);
}

/** Returns the values that a restore produces: the records, and the writes of the intents that have a decision. */
export function restoredValues(
  records: ReadonlyMap<string, CutRecord>,
  items: readonly BackupSystemItem[],
): Map<string, CutRecord> {
  const values = new Map(records);
  const decided = new Set(items.filter(({ type }) => type === 'decision').map(({ id }) => binaryText(id)));
  for (const { type, id, payload } of items) {
    if (type !== 'intent' || !decided.has(binaryText(id))) continue;
    const { part } = decodeTransactionCommand(Op.prepare, payload.subarray(PREPARE_AT)) as Prepare;
    for (const { key, value, update } of part.writes) {
      const name = utf8Decode(key);
      const text = value && utf8Decode(value);
      const result =
        update === undefined
          ? text
          : `${BigInt(values.get(name)?.value ?? 0) + BigInt(text?.split(',')[0] ?? 0)}`;
      values.set(name, { value: result, version: 0, createVersion: 0 });
    }
  }
  return values;
}
