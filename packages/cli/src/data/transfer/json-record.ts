import { childrenOf, memberText, parseJson, repeatedField, type UsageError } from '@flotilla/base';
import { CommandFailure } from '../../framework/failure.ts';
import { parseOption } from '../../framework/globals.ts';
import { consulRecordOf } from './consul.ts';
import { etcdRecordOf, looksLikeEtcd } from './etcd.ts';
import {
  type FieldOptions,
  type Fields,
  IGNORED_FIELD,
  type LoadRecord,
  quoted,
  recordOf,
  wholeRecordOf,
} from './record.ts';

/**
 * A record in JSON: {"key": text, "value": anything}. A non-string value is stored as its original JSON tokens
 * without whitespace.
 */

/** How a JSON record is interpreted. `unknown` is `plain`, except that it rejects a record that may also be from etcd. */
export type Dialect = 'plain' | 'etcd' | 'consul' | 'map' | 'unknown';

const OTHER_FORMATS: readonly (readonly [RegExp, string])[] = [
  [
    /^error: "the dump is incomplete/,
    'the dump has failed here, so the file lacks records. Do not remove this line: make a new dump',
  ],
  [
    /^#/,
    'this is a comment, as in a .env or YAML file, which load does not read. Convert the file to JSON or CSV, without comments',
  ],
  [
    /^((export )?[\w.-]+ ?=|\[[a-z][\w. -]*\]$)/i,
    'this looks like a .env, INI or TOML file, which load does not read. Convert it to a JSON map, {"NAME": "value"}',
  ],
  [
    /^(---|- |[\w./-]+:( |$))/,
    'this looks like YAML, which load does not read. Convert it to JSON, for example with yq',
  ],
  [/^[┌╭┏]/, 'this table is drawn for a terminal: export it as CSV or JSON'],
  [/^\*{3,} 1\. row /, 'this is the vertical output of mysql: export the table with mysql --batch'],
  [/^\/\//, 'remove the comment'],
  [/\}\r\{/, 'the lines end with CR alone: save the file with LF or CRLF'],
  [/^</, 'this looks like XML or HTML, which load does not read. Convert it to JSON or CSV'],
  [/^[^{[].*[,;\t|]/, 'for a table, use --format csv'],
];

/** Throws {@link CommandFailure} for an invalid record. The caller adds the line number. */
export function parseJsonRecord(text: string, dialect: Dialect, options: FieldOptions): LoadRecord {
  if (dialect === 'map') return parseMember(text, options);
  let fields: Fields;
  try {
    fields = parseJson(text) as Fields;
  } catch (error) {
    const start = text.trim().slice(0, 1024);
    const advice = OTHER_FORMATS.find(([pattern]) => pattern.test(start))?.[1];
    throw new CommandFailure(
      advice === undefined ? String((error as UsageError).details.why) : `not JSON: ${advice}`,
    );
  }
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields)) {
    throw new CommandFailure('not a JSON object: expected {"key": "…", "value": …}');
  }
  // Values are stored as written, so only a repeat among the record's own fields loses anything.
  const repeated = repeatedField(text, 1);
  if (repeated !== undefined)
    options.warn(`${IGNORED_FIELD} ${quoted(repeated.name)} appears twice in a record: the last one is used`);
  if (dialect === 'etcd') return etcdRecordOf(fields, options);
  if (dialect === 'consul') return consulRecordOf(fields, options);
  const sourceOf = (name: string): string => jsonTextOf(name, fields, text);
  if (options.isWholeRecord) return wholeRecordOf(fields, childrenOf(text), options, sourceOf);
  if (dialect === 'unknown' && looksLikeEtcd(fields)) {
    throw new CommandFailure(
      'this looks like a record from etcdctl, with its key and value in base64: ' +
        'use --format etcd to decode them, or --format json to store them as written',
    );
  }
  return recordOf(fields, options, sourceOf);
}

/** Parses `"key": value`. An object for each would be much slower, because every one has a new shape. */
function parseMember(text: string, options: FieldOptions): LoadRecord {
  const [start, name] = /^("[^"\\]*(?:\\.[^"\\]*)*")\s*:/.exec(text) ?? [];
  if (start === undefined) throw new CommandFailure('not JSON: expected "key": value');
  const source = text.slice(start.length);
  const fields = parseOption('not JSON', () => ({
    key: JSON.parse(name as string),
    value: JSON.parse(source),
  }));
  return recordOf(fields, options, () => childrenOf(`[${source}]`)[0]?.text as string);
}

function jsonTextOf(name: string, fields: Fields, line: string): string {
  // Fast path for lines that round-trip exactly.
  if (JSON.stringify(fields) === line) return JSON.stringify(fields[name]);
  return memberText(line, name) ?? JSON.stringify(fields[name]);
}
