import { quote } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import { type Flags, type OptionsOf, rejectFlags } from '../../framework/flags.ts';
import { fold } from './fields.ts';
import type { Format, InputOptions } from './formats.ts';
import { isTableFormat } from './table/dialects.ts';
import { timeZoneOf } from './time-zone.ts';

/** The flags of `load`, and the formats to which each applies. */

const FORMATS = [
  'json',
  'jsonl',
  'map',
  'csv',
  'tsv',
  'spreadsheet',
  'literal',
  'postgres-text',
  'postgres-csv',
  'postgres-json',
  'mysql-outfile',
  'mysql-csv',
  'mysql-batch',
  'redis',
  'dynamodb',
  'etcd',
  'consul',
] as const satisfies readonly Format[];

/** Their records have no fields to choose from. */
const FIXED_FORMATS: readonly Format[] = ['map', 'redis', 'etcd', 'consul'];

function encodingOf(label: string): string {
  try {
    return new TextDecoder(label).encoding;
  } catch {
    throw new CommandFailure(
      `--encoding: ${quote(label)} is unknown: use a name like windows-1252 or shift_jis`,
    );
  }
}

function namesOf(list: string): string[] {
  return list.split(',').map((name) => name.trim());
}

export const loadFlags = {
  prefix: ['--prefix <prefix>', 'put this before every key'],
  hex: ['--hex', 'the prefix is hexadecimal'],
  ifAbsent: ['--if-absent', 'skip the records whose keys exist'],
  plan: ['--plan', 'dry run; check the file, and count the keys that it would overwrite'],
  continueOnError: [
    '--continue-on-error',
    'skip bad lines; the load still stops if the cluster is unavailable or full',
  ],
  allowRepeats: [
    '--allow-repeats',
    'accept repeated keys; the last record wins, or the first with --if-absent',
  ],
  allowPartial: [
    '--allow-partial',
    "accept empty input, or a part of an export or of an adapter's large value",
  ],
  allowReplacementCharacter: [
    '--allow-replacement-character',
    'accept U+FFFD in an export of Redis, where it usually marks damaged binary data',
  ],
  queues: [
    '--queues',
    'also load the work queues; jobs that were completed after the export run again',
    { conflicts: 'skipQueues' },
  ],
  skipQueues: ['--skip-queues', 'reset keys but not the work queues; completed jobs lose their effects'],
  keepRequestIds: [
    '--keep-request-ids',
    'do not repeat later requests; their changes to these keys stay lost',
  ],
  format: ['--format <name>', 'the format, or the program that wrote the file', { choices: FORMATS }],
  encoding: [
    '--encoding <name>',
    'encoding of text without a byte order mark, such as windows-1252',
    { parse: encodingOf },
  ],
  columns: ['--columns <names>', 'comma-separated names for a table without a header', { parse: namesOf }],
  null: ['--null <text>', 'the unquoted cell that stands for NULL in a table'],
  keyField: [
    '--key-field <names>',
    'comma-separated fields, columns or JSON paths that form the key (default: key)',
    { parse: namesOf },
  ],
  keySeparator: [
    '--key-separator <text>',
    'join several key fields, or the parts of a JSON array, with this',
  ],
  valueField: ['--value-field <name>', 'field or column that holds the value (default: value)'],
  wholeRecord: [
    '--whole-record',
    'store all fields as a JSON value (default with --key-field and no value column)',
    { conflicts: 'valueField' },
  ],
  defaultValue: [
    '--default-value <text>',
    "store this if the value column is NULL, or etcd's value is absent",
    { conflicts: 'wholeRecord' },
  ],
  ignoreFields: ['--ignore-fields <names>', 'comma-separated fields to omit', { parse: namesOf }],
  ttlField: [
    '--ttl-field <name>',
    'field or column that holds the time to live (default: ttl)',
    { conflicts: 'permanent' },
  ],
  ttlUnit: ['--ttl-unit <unit>', 'unit of a time to live that is a bare number', { choices: ['ms', 's'] }],
  expiresField: [
    '--expires-field <name>',
    'field or column that holds the time of expiry (default: expiresAt)',
    { conflicts: 'permanent' },
  ],
  timeZone: [
    '--time-zone <zone>',
    'zone of a time without one, like UTC or Europe/Paris',
    { parse: timeZoneOf },
  ],
  permanent: ['--permanent', 'no field holds a lifetime, whatever its name'],
} as const satisfies Flags;
export type LoadOptions = OptionsOf<typeof loadFlags>;

function checkFormat(format: Format, options: LoadOptions): void {
  const reject = (problem: string, ...names: (keyof typeof loadFlags)[]): void =>
    rejectFlags(options, Object.fromEntries(names.map((name) => [name, loadFlags[name]])), problem);
  const problem = `does not apply to the format ${format}: omit it, or choose another --format`;
  if (!isTableFormat(format)) reject(problem, 'columns', 'null');
  else if ((options.keyField?.length ?? 1) === 1)
    reject('needs several columns in --key-field, like tenant,id', 'keySeparator');
  if (!isTableFormat(format) && format !== 'etcd') reject(problem, 'defaultValue');
  if (format !== 'redis') reject(problem, 'allowReplacementCharacter');
  if (format === 'map') reject(problem, 'ignoreFields');
  if (!FIXED_FORMATS.includes(format)) return;
  reject(problem, 'keyField', 'keySeparator', 'valueField', 'wholeRecord');
  reject(problem, 'ttlField', 'ttlUnit', 'expiresField', 'timeZone', 'permanent');
}

export function inputOptions(fileName: string, options: LoadOptions): InputOptions {
  const {
    format,
    keyField: keyFields = ['key'],
    valueField = 'value',
    ignoreFields: ignoredFields = [],
  } = options;
  if (options.hex && options.prefix === undefined)
    throw new CommandFailure('--hex needs --prefix: in a file, use the fields keyHex and valueHex');
  if (format !== undefined) checkFormat(format, options);
  if (keyFields.length > 1 && options.keySeparator === undefined)
    throw new CommandFailure(
      '--key-field names several fields: to join them, add an option like --key-separator /',
    );
  const isLifetimeChosen = options.permanent || (options.ttlField ?? options.expiresField) !== undefined;
  if (format === 'dynamodb' && !isLifetimeChosen)
    throw new CommandFailure(
      "an export of DynamoDB does not name the table's TTL attribute: add --expires-field NAME, or --permanent if the table has none",
    );
  const taken = [...keyFields, valueField, ...ignoredFields].map(fold);
  const byDefault = (name: string): string | undefined =>
    isLifetimeChosen || taken.includes(fold(name)) ? undefined : name;
  const ttlField = options.ttlField ?? byDefault('ttl');
  const expiresField = options.expiresField ?? byDefault('expiresAt');
  if (options.ttlUnit !== undefined && ttlField === undefined)
    throw new CommandFailure('--ttl-unit has no field to apply to: omit it, or add --ttl-field');
  if (options.timeZone !== undefined && expiresField === undefined)
    throw new CommandFailure('--time-zone has no field to apply to: omit it, or add --expires-field');
  return {
    fileName,
    format,
    checkFormat: (detected) => checkFormat(detected, options),
    encoding: options.encoding,
    columns: options.columns,
    nullText: options.null,
    keyFields,
    keySeparator: options.keySeparator,
    valueField,
    isWholeRecord: options.wholeRecord || (format === 'dynamodb' && options.valueField === undefined),
    mayLackValue: options.keyField !== undefined && options.valueField === undefined,
    defaultValue: options.defaultValue,
    ignoredFields,
    ttlField,
    expiresField,
    isLifetimeChosen,
    ttlUnit: options.ttlUnit,
    timeZone: options.timeZone,
    allowsPartial: options.allowPartial,
    allowsReplacement: options.allowReplacementCharacter,
  };
}
