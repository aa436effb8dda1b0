import { quote } from '@flotilla/base';
import { scan } from '../calls/ranges.ts';
import { get } from '../calls/single-key.ts';
import { IndexNotReadyError, InvalidArgumentError, InvalidValueError } from '../errors.ts';
import { copyOf, type Fields, fieldOf } from '../json/tree.ts';
import type { CallOptions } from '../promise-operations.ts';
import { adopt, adopted, advance, BuildFailure, hasWork } from './build-partition.ts';
import { checkImported } from './check-imported.ts';
import { INDEXES_MAX } from './declaration.ts';
import { encodePart, NULL_PART } from './key-parts.ts';
import { CATALOGS, type Catalog, checkName, type Index, RECORDS, type StoredIndex } from './layout.ts';
import { catalogOf, checkSameIndex, definitionOf, type Model } from './model.ts';
import { partitionsOf, step, visitPartitions } from './partitions.ts';
import { jsonOf } from './stored-form.ts';
import type { Work } from './work.ts';

/** Builds and drops indexes. Each first changes the catalog, and then makes all partitions follow it. */

const SAMPLES_MAX = 100;

/** Changes the catalog in a transaction, and creates it if necessary. */
export function changeCatalog(
  model: Model,
  options: CallOptions,
  change: (catalog: Catalog, version: number) => Catalog,
): Promise<Catalog> {
  const key = CATALOGS + model.name;
  return step(model, options, async (tx) => {
    const record = await tx.get(key);
    const catalog = change(catalogOf(model, record), record?.version ?? 0);
    if (JSON.stringify(catalog) !== record?.text()) tx.put(key, JSON.stringify(catalog));
    return catalog;
  });
}

/** Makes one partition follow the catalog. */
export async function follow(
  model: Model,
  prefix: string,
  work: Work,
  builds: boolean,
  hasFailed: () => boolean,
): Promise<void> {
  while (await step(model, work.options, (tx) => adopt(tx, model, prefix, builds)))
    for (let records: number | undefined = 0; records !== undefined;) {
      if (hasFailed()) return;
      records = await step(model, work.options, (tx) => advance(tx, model, prefix, builds));
      if (records !== undefined) work.add(0, records);
    }
}

/**
 * Visits all partitions until the catalog has not changed during a visit. Without `builds`, it only drops. Returns the final
 * catalog, and the names of the indexes that the partitions had.
 */
async function settle(
  model: Model,
  work: Work,
  builds: boolean,
): Promise<{ catalog: Catalog; seen: Set<string> }> {
  const { options } = work;
  const seen = new Set<string>();
  for (;;) {
    const record = await get(model.scope, CATALOGS + model.name, options);
    const wanted = catalogOf(model, record);
    await visitPartitions(model, options, async ({ prefix, definition }, hasFailed) => {
      if (definition === undefined) return;
      const stored = definitionOf(model, definition);
      for (const { name } of stored.indexes) seen.add(name);
      if (builds && stored.imported && model.codec.schema !== undefined)
        await checkImported(model, prefix, stored, work);
      if (hasWork(adopted(wanted, stored, builds), builds))
        await follow(model, prefix, work, builds, hasFailed);
      if (!hasFailed()) work.add(1, 0);
    });
    let isSettled = false;
    const catalog = await changeCatalog(model, options, (current, version) => {
      isSettled = version === (record?.version ?? 0);
      if (!isSettled) return current;
      const kept = current.indexes.filter(({ state }) => state !== 'dropping');
      if (!builds) return { ...current, indexes: kept };
      const failed = current.failed?.filter((name) => !kept.some((index) => index.name === name));
      return {
        ...current,
        ...(failed && { failed }),
        indexes: kept.map((index) => ({ ...index, state: 'ready' })),
      };
    });
    if (isSettled) return { catalog, seen };
  }
}

/** Returns what the schema makes of JSON, or undefined if it is invalid. */
async function outputOf({ codec, name }: Model, json: Fields): Promise<unknown> {
  const parsed = await codec.parse(name, JSON.stringify(json), undefined);
  return parsed instanceof InvalidValueError ? undefined : parsed.value;
}

async function validRecord(model: Model, options: CallOptions): Promise<Fields | undefined> {
  let left = SAMPLES_MAX;
  for await (const { prefix, definition } of partitionsOf(model, options)) {
    if (definition === undefined) continue;
    for await (const record of scan(model.scope, { prefix: prefix + RECORDS, limit: left, ...options })) {
      const json = jsonOf(record);
      if (json !== undefined && (await outputOf(model, json)) !== undefined) return json;
      if (--left === 0) return undefined;
    }
  }
  return undefined;
}

/** Standard Schema does not expose defaults, so this validates a record without each field. */
async function withDefaults(model: Model, index: Index, sample: Fields | undefined): Promise<Index> {
  const defaults: [string, unknown][] = [];
  for (const field of sample === undefined ? [] : index.fields) {
    const probe = async (): Promise<unknown> =>
      copyOf(fieldOf(await outputOf(model, { ...sample, [field]: undefined }), field));
    const value = await probe();
    const part = encodePart(value) ?? NULL_PART;
    // A generated value, such as a random ID, is no default of all records.
    if (typeof value !== 'bigint' && part !== NULL_PART && part === encodePart(await probe()))
      defaults.push([field, value]);
  }
  return defaults.length === 0 ? index : { ...index, defaults: Object.fromEntries(defaults) };
}

function storedAs({ indexes }: Catalog, { name }: Index): StoredIndex | undefined {
  return indexes.find((index) => index.name === name);
}

async function declare(model: Model, work: Work): Promise<void> {
  // With no declared indexes, an absent catalog has none either.
  const bare = { ...model, indexes: [] };
  let catalog = catalogOf(bare, await get(model.scope, CATALOGS + model.name, work.options));
  if (model.indexes.some((index) => storedAs(catalog, index)?.state === 'dropping'))
    ({ catalog } = await settle(model, work, false));
  const isComplete = model.indexes.every((index) => storedAs(catalog, index) !== undefined);
  const sample = isComplete ? undefined : await validRecord(model, work.options);
  const declared = await Promise.all(model.indexes.map((index) => withDefaults(model, index, sample)));
  await changeCatalog(bare, work.options, (current) => {
    const indexes = [...current.indexes];
    for (const index of declared) {
      const stored = storedAs(current, index);
      if (stored === undefined) indexes.push({ ...index, state: 'building' });
      else if (stored.state !== 'dropping') checkSameIndex(model, index, stored);
    }
    if (indexes.length <= Math.max(INDEXES_MAX, current.indexes.length)) return { ...current, indexes };
    throw new InvalidArgumentError(
      `${quote(model.name)} would have more than ${INDEXES_MAX} indexes: drop unused ones with dropIndex()`,
    );
  });
}

export async function buildIndexes(model: Model, work: Work): Promise<void> {
  await declare(model, work);
  let catalog: Catalog;
  try {
    ({ catalog } = await settle(model, work, true));
  } catch (error) {
    if (!(error instanceof BuildFailure)) throw error;
    // The partitions that have finished would otherwise enforce it.
    await changeCatalog(model, work.options, (current) => ({
      ...current,
      failed: [...new Set([error.index, ...(current.failed ?? [])])].slice(0, INDEXES_MAX),
      indexes: current.indexes.map((index) =>
        index.name === error.index && index.state === 'building' ? { ...index, state: 'dropping' } : index,
      ),
    }));
    await settle(model, work, false);
    error.cause.message += '. Then call buildIndexes() again';
    throw error.cause;
  }
  for (const index of model.indexes) {
    const stored = storedAs(catalog, index);
    if (stored === undefined)
      throw new IndexNotReadyError(
        `another process dropped the index ${quote(index.name)} of ${quote(model.name)}, or failed to build it: call buildIndexes() again`,
        { details: { index: index.name } },
      );
    checkSameIndex(model, index, stored);
  }
}

/** A restored partition can have an index that the catalog has forgotten, so the partitions are visited in any case. */
export async function dropIndex(model: Model, name: string, work: Work): Promise<boolean> {
  checkName('an index', name);
  let wasListed = false;
  await changeCatalog(model, work.options, (current, version) => {
    const others = current.indexes.filter((index) => index.name !== name);
    wasListed = version > 0 && others.length < current.indexes.length;
    const failed = current.failed?.filter((other) => other !== name);
    return {
      ...current,
      ...(failed && { failed }),
      indexes: [...others, { name, fields: [], unique: false, state: 'dropping' }],
    };
  });
  const { seen } = await settle(model, work, false);
  return wasListed || seen.has(name);
}
