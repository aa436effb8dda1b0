import { quote } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { get } from '../calls/single-key.ts';
import type { ClientCore } from '../core/index.ts';
import { InvalidArgumentError, UnsupportedError } from '../errors.ts';
import type { JsonCodec } from '../json/codec.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { KeyRecord } from '../values.ts';
import { CATALOGS, type Catalog, type Definition, type Index, LAYOUT, type Shape } from './layout.ts';

/** A collection as one process declares it. */
export interface Model<T = unknown> extends Shape {
  readonly scope: Scope;
  readonly name: string;
  readonly indexes: readonly Index[];
  readonly codec: JsonCodec<T>;
}

function describeShape({ partition, key }: Shape): string {
  return JSON.stringify({ partition, key });
}

/** Parses a definition or a catalog. Throws unless the declaration identifies records in the same way. */
export function definitionOf<D extends Definition = Definition>(model: Model, record: KeyRecord): D {
  const stored = record.json<D>();
  if (stored.layout !== LAYOUT)
    throw new UnsupportedError(
      `the collection ${quote(model.name)} has layout ${stored.layout}, which this client does not know: upgrade the client`,
    );
  if (describeShape(stored) === describeShape(model)) return stored;
  throw new InvalidArgumentError(
    `the collection ${quote(model.name)} is stored with ${describeShape(stored)}, but declared with ${describeShape(model)}: correct the declaration, or copy the records to a collection with another name`,
  );
}

/** Without a record, it returns the catalog of a new collection, which has the declared indexes. */
export function catalogOf(model: Model, record: KeyRecord | undefined): Catalog {
  if (record !== undefined) return definitionOf<Catalog>(model, record);
  const indexes = model.indexes.map((index) => ({ ...index, state: 'ready' as const }));
  return { layout: LAYOUT, partition: model.partition, key: model.key, indexes, migrations: [] };
}

export function checkSameIndex(model: Model, declared: Index, stored: Index): void {
  const [ours, theirs] = [declared, stored].map(({ fields, unique }) => JSON.stringify({ fields, unique }));
  if (ours !== theirs)
    throw new InvalidArgumentError(
      `the index ${quote(declared.name)} of ${quote(model.name)} is stored as ${theirs}, but declared as ${ours}: give the new index another name, or call dropIndex() first`,
    );
}

const REMEMBERED_MAX = 10_000;

/** By client and key, the definitions that were last read. A remembered one is used only if its version is then checked. */
const remembered = new WeakMap<ClientCore, Map<string, KeyRecord>>();

export function recall({ core, keys }: Scope, key: string): KeyRecord | undefined {
  return remembered.get(core)?.get(keys.describe(key));
}

export function remember({ core, keys }: Scope, key: string, record: KeyRecord | undefined): void {
  const records = remembered.getOrInsertComputed(core, () => new Map());
  const name = keys.describe(key);
  // A transaction's own write has version 0.
  if (record === undefined || record.version === 0) records.delete(name);
  else if (records.get(name)?.version !== record.version) records.set(name, record);
  if (records.size > REMEMBERED_MAX) records.clear();
}

const checked = new WeakSet<Model>();

/** With other key fields, a read would find nothing. This compares them with the catalog, which a client reads once. */
export async function checkShape(model: Model, options: CallOptions): Promise<void> {
  if (checked.has(model)) return;
  const { scope } = model;
  const key = CATALOGS + model.name;
  const known = recall(scope, key);
  if (known === undefined || describeShape(known.json()) !== describeShape(model)) {
    const record = await get(scope, key, options);
    remember(scope, key, record);
    if (record === undefined) return;
    definitionOf(model, record);
  }
  checked.add(model);
}
