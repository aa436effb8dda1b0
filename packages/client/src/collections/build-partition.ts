import { isDeepStrictEqual } from 'node:util';
import { InvalidValueError } from '../errors.ts';
import type { TransactionBuffer } from '../transactions/buffer.ts';
import { entryOf, recordKey } from './address.ts';
import {
  CATALOGS,
  DEFINITION,
  type Definition,
  entriesOf,
  type Index,
  POSITION,
  type StoredIndex,
  spanOf,
} from './layout.ts';
import { catalogOf, definitionOf, type Model } from './model.ts';
import { recordsAfter } from './partitions.ts';
import { transactionReads } from './reads.ts';
import { jsonOf, parseRecord } from './stored-form.ts';
import { duplicateEntry, misread, notIndexable } from './violations.ts';

/** The steps that give one partition the indexes of the catalog. Each is a transaction, so any process can take the next. */

const ENTRIES_PER_STEP = 500;

/** A record cannot enter an index. */
export class BuildFailure extends Error {
  readonly index: string;
  declare readonly cause: Error;
  constructor({ name }: Index, cause: Error) {
    super(cause.message, { cause });
    this.index = name;
  }
}

/** Returns the indexes that a partition should have next. Those that the catalog does not know stay. */
export function adopted(catalog: Definition, { indexes }: Definition, builds: boolean): StoredIndex[] {
  const kept = indexes.map((index): StoredIndex => {
    const wanted = catalog.indexes.find(({ name }) => name === index.name);
    const stays =
      wanted === undefined ||
      (wanted.state !== 'dropping' && isDeepStrictEqual({ ...wanted, state: index.state }, index));
    return stays ? index : { ...index, state: 'dropping' };
  });
  const added = catalog.indexes.filter(
    ({ name, state }) => builds && state !== 'dropping' && !indexes.some((index) => index.name === name),
  );
  return [...kept, ...added.map((index): StoredIndex => ({ ...index, state: 'building' }))];
}

function save(
  tx: TransactionBuffer,
  prefix: string,
  definition: Definition,
  indexes: readonly StoredIndex[],
): void {
  tx.put(prefix + DEFINITION, JSON.stringify({ ...definition, indexes }));
  // A new index needs the records before the position too.
  const hasNew = indexes.length > definition.indexes.length;
  if (hasNew || !indexes.some(({ state }) => state === 'building')) tx.delete(prefix + POSITION);
}

async function readDefinition(
  tx: TransactionBuffer,
  model: Model,
  prefix: string,
): Promise<Definition | undefined> {
  const record = await tx.get(prefix + DEFINITION);
  return record && definitionOf(model, record);
}

/** Only this step reads the catalog, which is usually in another group. Returns whether the partition has work left. */
export async function adopt(
  tx: TransactionBuffer,
  model: Model,
  prefix: string,
  builds: boolean,
): Promise<boolean> {
  const [catalog, definition] = await Promise.all([
    tx.get(CATALOGS + model.name),
    readDefinition(tx, model, prefix),
  ]);
  if (catalog === undefined || definition === undefined) return false;
  const indexes = adopted(catalogOf(model, catalog), definition, builds);
  if (!isDeepStrictEqual(indexes, definition.indexes)) save(tx, prefix, definition, indexes);
  return hasWork(indexes, builds);
}

export function hasWork(indexes: readonly StoredIndex[], builds: boolean): boolean {
  return indexes.some(({ state }) => state === 'dropping' || (builds && state === 'building'));
}

async function clear(
  tx: TransactionBuffer,
  model: Model,
  prefix: string,
  definition: Definition,
  index: Index,
): Promise<void> {
  const range = { ...spanOf(entriesOf(index.name)), limit: ENTRIES_PER_STEP };
  const entries = await Array.fromAsync(transactionReads(tx, model.scope, prefix).scan(range));
  for (const [key] of entries) tx.delete(prefix + key);
  if (entries.length === ENTRIES_PER_STEP) return;
  const others = definition.indexes.filter((other) => other !== index);
  save(tx, prefix, definition, others);
}

/** Adds the entries of the next records, and returns their number. Writers maintain the entries of all records meanwhile. */
async function fill(
  tx: TransactionBuffer,
  model: Model,
  prefix: string,
  definition: Definition,
): Promise<number> {
  const building = definition.indexes.filter(({ state }) => state === 'building');
  const position = await tx.get(prefix + POSITION);
  const { records, isLast } = await recordsAfter(tx, model, prefix, position?.text());
  const entries: { index: Index; id: string; json: unknown; key: string }[] = [];
  let reached = 0;
  for (const [id, record] of records) {
    if (entries.length >= ENTRIES_PER_STEP) break;
    reached++;
    const address = { prefix, id };
    const json = jsonOf(record);
    if (json === undefined) continue;
    const parsed = await parseRecord(model, recordKey(address), record);
    const value = parsed instanceof InvalidValueError ? undefined : parsed.value;
    for (const index of building) {
      const key = entryOf(model, index, address, json);
      const problem =
        key === undefined
          ? notIndexable(model, index, address, json)
          : misread(model, index, address, { json, value });
      if (problem !== undefined) throw new BuildFailure(index, problem);
      entries.push({ index, id, json, key: prefix + key });
    }
  }
  await tx.getMany(entries.filter(({ index }) => index.unique).map(({ key }) => key));
  for (const { index, id, json, key } of entries) {
    const owner = (index.unique ? tx.currentOf(key)?.text() : undefined) ?? id;
    if (owner !== id)
      throw new BuildFailure(index, duplicateEntry(model, index, { prefix, id }, json, owner));
    tx.put(key, id);
  }
  if (isLast && reached === records.length) {
    const ready = definition.indexes.map((index): StoredIndex => ({ ...index, state: 'ready' }));
    save(tx, prefix, definition, ready);
  } else tx.put(prefix + POSITION, records[reached - 1]?.[0] as string);
  return reached;
}

/** Takes the next step, and returns the number of records that it has read. Returns undefined if none is left. */
export async function advance(
  tx: TransactionBuffer,
  model: Model,
  prefix: string,
  builds: boolean,
): Promise<number | undefined> {
  const [definition] = await Promise.all([readDefinition(tx, model, prefix), tx.get(prefix + POSITION)]);
  if (definition === undefined || !hasWork(definition.indexes, builds)) return undefined;
  const dropped = definition.indexes.find(({ state }) => state === 'dropping');
  if (dropped === undefined) return await fill(tx, model, prefix, definition);
  await clear(tx, model, prefix, definition, dropped);
  return 0;
}
