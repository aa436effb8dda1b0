import { formatChoices, quote } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { loadFlags } from '../transfer/load-flags.ts';

const TYPES = ['text', 'number', 'boolean', 'json', 'iso', 'ms'] as const;
export type ColumnType = (typeof TYPES)[number];

const FORMATS = loadFlags.format[2].choices.filter(
  (format) => !['map', 'redis', 'dynamodb', 'etcd', 'consul'].includes(format),
);

/** Splits `name=value`. */
export function pairOf(text: string, example: string): [name: string, value: string] {
  const at = text.indexOf('=');
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw new CommandFailure(`${quote(text)} is not a name with a value: write it like ${example}`);
}

function pairsOf(list: string, example: string): Map<string, string> {
  const pairs = new Map<string, string>();
  for (const item of list.split(',')) {
    const [name, value] = pairOf(item, example).map((part) => part.trim()) as [string, string];
    if (value === '' || pairs.has(name))
      throw new CommandFailure(`${quote(name)} needs exactly one value: write it like ${example}`);
    pairs.set(name, value);
  }
  return pairs;
}

function typesOf(list: string): ReadonlyMap<string, ColumnType> {
  const types = pairsOf(list, '--types id=number,updated_at=iso');
  const unknown = types.values().find((type) => !TYPES.includes(type as ColumnType));
  if (unknown === undefined) return types as Map<string, ColumnType>;
  throw new CommandFailure(`--types: ${quote(unknown)} is unknown: use ${formatChoices([...TYPES])}`);
}

const repeatable = { collect: (text: string, earlier: string[] = []): string[] => [...earlier, text] };

export const importFlags = {
  key: ['--key <fields>', 'comma-separated fields that identify a record; needed to create the collection'],
  partition: ['--partition <field>', 'the field that selects a partition'],
  index: ['--index <name=fields>', 'an index of a new collection; repeatable', repeatable],
  unique: ['--unique <name=fields>', 'a unique index of a new collection; repeatable', repeatable],
  types: [
    '--types <column=type,...>',
    'text, number, boolean, json, or a time as iso (text in UTC) or ms (a number)',
    { parse: typesOf },
  ],
  rename: [
    '--rename <column=field,...>',
    'store columns under other names',
    { parse: (list: string): ReadonlyMap<string, string> => pairsOf(list, '--rename updated_at=updatedAt') },
  ],
  camelCase: ['--camel-case', 'rename the other columns as updated_at to updatedAt'],
  omitNulls: ['--omit-nulls', 'leave out the fields that are NULL'],
  ignoreFields: loadFlags.ignoreFields,
  ifAbsent: ['--if-absent', 'skip the rows whose keys have other records'],
  allowPartial: ['--allow-partial', 'accept empty input'],
  continueOnError: loadFlags.continueOnError,
  format: [loadFlags.format[0], loadFlags.format[1], { choices: FORMATS }],
  encoding: loadFlags.encoding,
  columns: loadFlags.columns,
  null: loadFlags.null,
  timeZone: loadFlags.timeZone,
} as const satisfies Flags;

export const collectionFlags = {
  namespace: ['--namespace <prefix>', 'the prefix that the application passes to db.namespace'],
  yes: ['--yes', 'do not ask for confirmation'],
  ...importFlags,
} as const satisfies Flags;
export type CollectionOptions = OptionsOf<typeof collectionFlags>;
