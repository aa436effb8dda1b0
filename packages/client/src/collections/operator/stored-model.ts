import { scan } from '../../calls/ranges.ts';
import type { Scope } from '../../calls/scope.ts';
import { get } from '../../calls/single-key.ts';
import { JsonCodec } from '../../json/codec.ts';
import type { CallOptions } from '../../promise-operations.ts';
import type { KeyRecord } from '../../values.ts';
import { type Declaration, modelOf } from '../declaration.ts';
import { CATALOGS, type Catalog, checkName, type Definition, NAME } from '../layout.ts';
import { definitionOf, type Model } from '../model.ts';
import { partitionsOf } from '../partitions.ts';

/** Models without a schema, for a program that does not have the application's code. */

const ANY_VALUE = {
  '~standard': { version: 1, vendor: 'flotilla', validate: (value: unknown) => ({ value }) },
} as const;

export function declaredModel(
  scope: Scope,
  name: string,
  declaration: Omit<Declaration<unknown>, 'schema'>,
): Model {
  return {
    ...modelOf(scope, name, { ...declaration, schema: ANY_VALUE }),
    codec: new JsonCodec(scope.keys, {}),
  };
}

/** `record` is a catalog or a definition. */
export function modelIn(scope: Scope, name: string, record: KeyRecord): Model {
  const { partition, key } = record.json<Definition>();
  const model = { scope, name, partition, key, indexes: [], codec: new JsonCodec(scope.keys, {}) };
  const { indexes } = definitionOf(model, record);
  return { ...model, indexes: indexes.filter(({ state }) => state !== 'dropping') };
}

/** Returns undefined if there is no such collection. A partition that was restored into another cluster has no catalog. */
export async function storedModel(
  scope: Scope,
  name: string,
  options: CallOptions,
): Promise<Model | undefined> {
  checkName('a collection', name);
  const catalog = await get(scope, CATALOGS + name, options);
  if (catalog !== undefined) return modelIn(scope, name, catalog);
  for (const partition of [undefined, 'any'])
    for await (const { definition } of partitionsOf({ scope, name, partition } as Model, options))
      if (definition !== undefined) return modelIn(scope, name, definition);
  return undefined;
}

export async function* catalogsIn(scope: Scope): AsyncGenerator<Catalog & { readonly name: string }> {
  for await (const record of scan(scope, { prefix: CATALOGS })) {
    const name = record.key.slice(CATALOGS.length);
    if (NAME.test(name)) yield { name, ...definitionOf<Catalog>(modelIn(scope, name, record), record) };
  }
}
