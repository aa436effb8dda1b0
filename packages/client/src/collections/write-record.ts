import { get } from '../calls/single-key.ts';
import type { Fields } from '../json/tree.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { LateTx } from '../transactions/buffer.ts';
import type { KeyRecord } from '../values.ts';
import { type Address, entryOf, partIn, recordKey } from './address.ts';
import { NULL_PART } from './key-parts.ts';
import {
  CATALOGS,
  DEFINITION,
  type Definition,
  MIGRATIONS,
  type Migrations,
  POSITION,
  type StoredIndex,
} from './layout.ts';
import { catalogOf, definitionOf, type Model, remember } from './model.ts';
import { firstKey } from './reads.ts';
import { type Draft, jsonOf, normalize } from './stored-form.ts';
import { duplicateEntry, incomplete, misread, notIndexable, notReady } from './violations.ts';

/** Changes a record together with its entries. Every write of a record goes through this file. */

/** A transaction and the limits of its reads. Two changes of one collection must not overlap in it. */
export interface Writer {
  readonly tx: LateTx;
  readonly options: CallOptions;
}

/** What a change must have read. */
export interface Found {
  readonly definition: KeyRecord | undefined;
  readonly record: KeyRecord | undefined;
}

export async function find({ tx }: Writer, model: Model, address: Address): Promise<Found> {
  const key = address.prefix + DEFINITION;
  const [definition, record] = await tx.getMany([key, recordKey(address)]);
  remember(model.scope, key, definition);
  return { definition, record };
}

/**
 * An empty partition has every index ready. The commit checks the catalog, so a build that changes the catalog either finds
 * this partition, or has already added its index.
 */
async function newPartition(
  { tx, options }: Writer,
  model: Model,
  prefix: string,
): Promise<{ readonly definition: Definition; create(): void }> {
  const key = CATALOGS + model.name;
  // A load or a restore starts by writing the position, so the commit also conflicts with that.
  const [[record], first] = await Promise.all([
    tx.getMany([key, prefix + POSITION]),
    firstKey(model.scope, prefix, options),
  ]);
  // If another writer has just created the definition, the commit conflicts.
  if (first !== undefined && first !== DEFINITION) throw incomplete(model, prefix);
  const catalog = catalogOf(model, record);
  const { migrations, failed: _, ...rest } = catalog;
  const wanted = catalog.indexes.filter(({ state }) => state !== 'dropping');
  const definition: Definition = { ...rest, indexes: wanted.map((index) => ({ ...index, state: 'ready' })) };
  const create = (): void => {
    if (record === undefined) tx.put(key, JSON.stringify(catalog));
    tx.put(prefix + DEFINITION, JSON.stringify(definition));
    const finished: Migrations = migrations.map((name) => [name, true]);
    if (finished.length > 0) tx.put(prefix + MIGRATIONS, JSON.stringify(finished));
  };
  return { definition, create };
}

interface Move {
  readonly index: StoredIndex;
  readonly from: string | undefined;
  readonly to: string | undefined;
  problem: Error | undefined;
}

function moveIn(
  model: Model,
  index: StoredIndex,
  address: Address,
  before: Fields | undefined,
  after: Draft<unknown> | undefined,
): Move {
  const from = before && entryOf(model, index, address, before);
  const to = after && entryOf(model, index, address, after.json);
  const problem =
    after &&
    (to === undefined
      ? notIndexable(model, index, address, after.json)
      : misread(model, index, address, after));
  return { index, from, to, problem };
}

/** Returns the keys of unique entries whose owners matter. During a build, a record's former entry may belong to its duplicate. */
function contestedKeys({ index, from, to }: Move): string[] {
  return (index.unique ? [to, index.state === 'building' ? from : undefined] : []).filter(
    (key) => key !== undefined,
  );
}

/**
 * Code that declares a unique index relies on it. If the partition lacks it, a new value is refused, unless a build has begun,
 * which reports any duplicate.
 */
async function checkDeclared(
  { options }: Writer,
  model: Model,
  prefix: string,
  maintained: readonly StoredIndex[],
  before: Fields | undefined,
  after: Fields,
): Promise<void> {
  for (const index of model.indexes) {
    if (!index.unique || maintained.some(({ name, unique }) => name === index.name && unique)) continue;
    const parts = index.fields.map((field) => partIn(index, after, field));
    const isUnchanged =
      before && index.fields.every((field, at) => partIn(index, before, field) === parts[at]);
    if (isUnchanged || parts.includes(NULL_PART)) continue;
    const { indexes, failed } = catalogOf(model, await get(model.scope, CATALOGS + model.name, options));
    if (failed?.includes(index.name)) continue;
    if (!indexes.some(({ name, state }) => name === index.name && state === 'building'))
      throw notReady(model, index.name, prefix);
  }
}

/** Replaces or, without a draft, deletes the record that `find` has returned. It writes nothing if it throws. */
export async function writeRecord<T>(
  writer: Writer,
  model: Model<T>,
  address: Address,
  found: Found,
  draft: Draft<T> | undefined,
): Promise<T | undefined> {
  const { tx } = writer;
  const { prefix, id } = address;
  const created = found.definition === undefined ? await newPartition(writer, model, prefix) : undefined;
  const definition = created?.definition ?? definitionOf(model, found.definition as KeyRecord);
  const maintained = definition.indexes.filter(({ state }) => state !== 'dropping');
  const before = jsonOf(found.record);
  const indexed = maintained.flatMap(({ fields }) => fields);
  const after = draft && (await normalize(model, recordKey(address), draft, indexed));
  if (after !== undefined) await checkDeclared(writer, model, prefix, maintained, before, after.json);
  const moves = maintained
    .map((index) => moveIn(model, index, address, before, after))
    .filter(({ from, to, problem }) => from !== to || problem !== undefined);

  const contested = moves.flatMap(contestedKeys);
  const entries = contested.length === 0 ? [] : await tx.getMany(contested.map((key) => prefix + key));
  const otherOwner = (key: string | undefined): string | undefined => {
    const owner = entries[contested.indexOf(key as string)]?.text();
    return owner === id ? undefined : owner;
  };
  for (const move of moves) {
    const owner = otherOwner(move.to);
    if (owner !== undefined) move.problem ??= duplicateEntry(model, move.index, address, after?.json, owner);
    if (move.problem !== undefined && move.index.state === 'ready') throw move.problem;
  }

  if (after === undefined) tx.delete(recordKey(address));
  else tx.put(recordKey(address), after.text);
  created?.create();
  for (const { from, to, problem } of moves) {
    if (problem !== undefined) continue;
    if (from !== undefined && otherOwner(from) === undefined) tx.delete(prefix + from);
    if (to !== undefined) tx.put(prefix + to, id);
  }
  // An index that is not ready refuses no write. Its build starts again instead, and reports the record.
  const failed = moves.filter(({ problem }) => problem !== undefined).map(({ index }) => index);
  const isImport = model.codec.schema === undefined && after !== undefined;
  if (failed.length > 0 || (isImport && !definition.imported)) {
    const indexes = definition.indexes.map((index) =>
      failed.includes(index) ? { ...index, state: 'dropping' } : index,
    );
    tx.put(
      prefix + DEFINITION,
      JSON.stringify({ ...definition, indexes, ...(isImport && { imported: true }) }),
    );
  }
  return after?.value;
}
