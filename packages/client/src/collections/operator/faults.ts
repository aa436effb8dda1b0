import { quote } from '@flotilla/base';
import type { Fields } from '../../json/tree.ts';
import type { KeyRecord } from '../../values.ts';
import { addressOf, entryOf, fitsInKey, recordKey } from '../address.ts';
import { type Definition, ENTRIES, RECORDS } from '../layout.ts';
import type { Model } from '../model.ts';
import type { Reads } from '../reads.ts';
import { jsonOf } from '../stored-form.ts';
import { duplicateEntry, notIndexable } from '../violations.ts';

/** Compares records with their entries. Keys do not include the partition's prefix. */

export interface Fault {
  readonly kind:
    | 'missing-entry'
    | 'wrong-entry'
    | 'orphaned-entry'
    | 'duplicate'
    | 'invalid-record'
    | 'wrong-key'
    | 'no-definition'
    | 'other-indexes';
  /** The record, the entry or the definition at which it was found. */
  readonly key: string;
  readonly message: string;
  /** The entry that a repair sets to `id`, or deletes. */
  readonly fix?: { readonly key: string; readonly id?: string };
}

export interface Subject {
  readonly model: Model;
  readonly prefix: string;
  readonly definition: Definition;
  readonly getMany: Reads['getMany'];
}

export type Keyed = readonly (readonly [key: string, record: KeyRecord])[];

function wrongKey({ model, prefix }: Subject, key: string, json: Fields): string | undefined {
  try {
    const right = recordKey(addressOf(model, json));
    return right === prefix + key
      ? undefined
      : `its fields belong under ${quote(model.scope.keys.describe(right))}`;
  } catch (error) {
    return (error as Error).message;
  }
}

export async function faultsOfRecords(subject: Subject, records: Keyed): Promise<Fault[]> {
  const { model, prefix, definition, getMany } = subject;
  const ready = definition.indexes.filter(({ state }) => state === 'ready');
  const faults: Fault[] = [];
  const wanted = records.flatMap(([key, record]) => {
    const json = jsonOf(record);
    if (json === undefined) {
      faults.push({ kind: 'invalid-record', key, message: 'the record is not a JSON object' });
      return [];
    }
    const message = wrongKey(subject, key, json);
    if (message !== undefined) faults.push({ kind: 'wrong-key', key, message });
    const address = { prefix, id: key.slice(RECORDS.length) };
    return ready.flatMap((index) => {
      const entry = entryOf(model, index, address, json);
      if (entry !== undefined) return { key, address, json, index, entry };
      faults.push({
        kind: 'invalid-record',
        key,
        message: notIndexable(model, index, address, json).message,
      });
      return [];
    });
  });
  const entries = await getMany(wanted.map(({ entry }) => entry));
  const lacking = wanted
    .map((each, at) => ({ each, owner: entries[at]?.text() }))
    .filter(({ each, owner }) => owner !== each.address.id);
  for (const { each, owner } of lacking) {
    const { key, address, json, index, entry } = each;
    const other = owner === undefined ? undefined : jsonOf(await recordNamed(subject, owner));
    if (
      owner !== undefined &&
      other !== undefined &&
      entryOf(model, index, { prefix, id: owner }, other) === entry
    )
      faults.push({
        kind: 'duplicate',
        key,
        message: duplicateEntry(model, index, address, json, owner).message,
      });
    else {
      const message = `the record has no entry in the index ${quote(index.name)}`;
      faults.push({ kind: 'missing-entry', key, message, fix: { key: entry, id: address.id } });
    }
  }
  return faults;
}

/** Another program can have stored a value that is too long for a key. */
function isReadable({ model, prefix }: Subject, id: string): boolean {
  return fitsInKey(model, recordKey({ prefix, id }));
}

async function recordNamed(subject: Subject, id: string): Promise<KeyRecord | undefined> {
  return isReadable(subject, id) ? (await subject.getMany([RECORDS + id]))[0] : undefined;
}

export async function faultsOfEntries(subject: Subject, entries: Keyed): Promise<Fault[]> {
  const { model, prefix, definition, getMany } = subject;
  const ids = entries.map(([, entry]) => (isReadable(subject, entry.text()) ? entry.text() : ''));
  const records = await getMany(ids.map((id) => RECORDS + id));
  return entries.flatMap(([key], at): Fault | [] => {
    const name = key.slice(ENTRIES.length, key.indexOf('/', ENTRIES.length));
    const index = definition.indexes.find((each) => each.name === name);
    const fault = (kind: Fault['kind'], message: string): Fault => ({ kind, key, message, fix: { key } });
    if (index === undefined) return fault('orphaned-entry', `the partition has no index ${quote(name)}`);
    if (index.state === 'dropping') return [];
    if (records[at] === undefined) return fault('orphaned-entry', 'the entry names no record');
    const json = jsonOf(records[at]);
    const isRight =
      json !== undefined && entryOf(model, index, { prefix, id: ids[at] as string }, json) === key;
    return isRight ? [] : fault('wrong-entry', 'the record that the entry names has other values');
  });
}
