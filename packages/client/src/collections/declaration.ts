import { quote } from '@flotilla/base';
import type { Scope } from '../calls/scope.ts';
import { InvalidArgumentError } from '../errors.ts';
import { JsonCodec } from '../json/codec.ts';
import type { StandardSchema } from '../json/schema.ts';
import { adviceByName, checkOptions, type OptionRules, typeName } from '../options/check.ts';
import { checkName, type Index, PRIMARY } from './layout.ts';
import type { Model } from './model.ts';

/** The options of `collection`, as a caller without type checking can give them. */
export interface Declaration<T> {
  readonly schema: StandardSchema<unknown, T>;
  readonly partition?: unknown;
  readonly key: unknown;
  readonly indexes?: unknown;
}

export const INDEXES_MAX = 32;
const FIELDS_MAX = 16;

const collectionRules: OptionRules<Declaration<unknown>> = {
  options: { schema: 'value', partition: 'value', key: 'value', indexes: 'value' },
  advice: adviceByName({
    'use "key"': 'primaryKey primary id',
    'use "partition"': 'partitionKey shardKey tenant',
    'declare an index with unique: true': 'unique',
    'records of a collection do not expire; use db.json': 'ttl',
  }),
  suggest: () => 'use collection(name, { schema, key })',
};

const indexRules: OptionRules<{ fields?: unknown; unique?: unknown }> = {
  options: { fields: 'value', unique: 'boolean' },
  suggest: () => "use a list of fields, such as ['status', 'updatedAt'], or { fields, unique: true }",
};

function fieldsOf(what: string, given: unknown, partition: unknown): string[] {
  const fields: unknown[] = Array.isArray(given) ? [...given] : [];
  const areNames = fields.every((field) => typeof field === 'string' && field !== '');
  if (!areNames || fields.length === 0 || fields.length > FIELDS_MAX || new Set(fields).size < fields.length)
    throw new InvalidArgumentError(`${what} needs a list of 1 to ${FIELDS_MAX} different names of fields`);
  if (fields.includes(partition))
    throw new InvalidArgumentError(
      `${what} already applies within one ${quote(String(partition))}: omit that field`,
    );
  const path = (fields as string[]).find((field) => field.includes('.'));
  if (path !== undefined)
    throw new InvalidArgumentError(
      `${what} cannot use the nested field ${quote(path)}: move it to the top of the record`,
    );
  return fields as string[];
}

function indexOf(name: string, given: unknown, partition: unknown): Index {
  checkName('an index', name);
  if (name === PRIMARY)
    throw new InvalidArgumentError(`the index "${PRIMARY}" is the key itself: use another name`);
  const what = `the index ${quote(name)}`;
  const options = (Array.isArray(given) ? { fields: given } : given) as {
    fields?: unknown;
    unique?: unknown;
  };
  checkOptions(what, options, indexRules);
  return { name, fields: fieldsOf(what, options.fields, partition), unique: options.unique === true };
}

export function modelOf<T>(scope: Scope, name: string, declaration: Declaration<T>): Model<T> {
  checkName('a collection', name);
  checkOptions('collection', declaration, collectionRules);
  const { schema, partition, key, indexes = {} } = declaration;
  if (schema === undefined)
    throw new InvalidArgumentError(
      'a collection needs a schema: use a validator such as Zod, Valibot or ArkType',
    );
  if ('partition' in declaration && (typeof partition !== 'string' || !/^[^.]+$/.test(partition)))
    throw new InvalidArgumentError('partition must be the name of one field: give it, or omit the option');
  if (typeName(indexes) !== 'an object' || Object.keys(indexes as object).length > INDEXES_MAX)
    throw new InvalidArgumentError(
      `indexes must be an object of at most ${INDEXES_MAX} indexes, such as { byStatus: ['status'] }`,
    );
  return {
    scope,
    name,
    partition: partition as string | undefined,
    key: fieldsOf('the key', typeof key === 'string' ? [key] : key, partition),
    indexes: Object.entries(indexes as object).map(([index, given]) => indexOf(index, given, partition)),
    codec: new JsonCodec(scope.keys, { schema }),
  };
}
