import { type Child, childrenOf, formatChoices } from '@flotilla/base';
import { mayRound } from '@flotilla/client/internal/collections';
import { CommandFailure } from '../../framework/failure.ts';
import { asArgument, fold, shown } from '../transfer/fields.ts';
import { parseTimestamp } from '../transfer/timestamp.ts';
import type { CollectionOptions, ColumnType } from './flags.ts';

/** Gives the columns of a row the names and types of a record's fields. Values are JSON text, so no number is rounded. */

export const NUMBER: RegExp = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d{1,3})?$/;
const BOOLEAN = /^(?:(t|true|y|yes|1)|f|false|n|no|0)$/i;
const TIME = /^"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)? ?(?:Z|UTC|[+-][\d:]+)?"$/;
/** The result of `Date.toJSON`. */
const ISO_TIME = /^"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z"$/;
const LATE_DAY = /^\d{4}-\d\d-(?:29|3\d)/;

type Options = Pick<CollectionOptions, 'types' | 'rename' | 'camelCase' | 'omitNulls' | 'timeZone'>;

interface Column {
  readonly field: string;
  readonly type: ColumnType | undefined;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Returns the types that a value without one could have, if they give different records. */
function doubtsAbout(json: string, isCell: boolean): readonly ColumnType[] | undefined {
  if (TIME.test(json) && !ISO_TIME.test(json)) return ['iso', 'ms', 'text'];
  if (!isCell) return NUMBER.test(json) && mayRound(json) ? ['text', 'number'] : undefined;
  const text = json.slice(1, -1);
  if (NUMBER.test(text)) return ['number', 'text'];
  if (/^(?:t|f|true|false)$/i.test(text)) return ['boolean', 'text'];
  return /^[{[]/.test(text) && (/^\{.*\}$/.test(text) || isJson(JSON.parse(json)))
    ? ['json', 'text']
    : undefined;
}

/** `Date` takes February 30 for a day in March. */
function hasRealDay(text: string): boolean {
  const day = LATE_DAY.exec(text)?.[0];
  return day === undefined || new Date(day).toJSON()?.startsWith(day) === true;
}

export class Columns {
  readonly #options: Options;
  /** Those that the rows have had, by name. */
  readonly #columns = new Map<string, Column>();
  readonly #indexed: readonly string[];

  /** `indexed` has the fields of the key and of the indexes. */
  constructor(options: Options, indexed: readonly string[]) {
    this.#options = options;
    this.#indexed = indexed;
  }

  /** Returns the name by which the header of a table is found. */
  columnOf(field: string): string {
    return this.#options.rename?.entries().find(([, renamed]) => renamed === field)?.[0] ?? field;
  }

  /** Returns the JSON of a record. The cells of a table have no types. */
  recordOf(members: readonly Child[], areCells: boolean): string {
    const fields = new Map<string, string>();
    const doubts: { name: string; json: string; types: readonly ColumnType[] }[] = [];
    for (const { name = '', text: json } of members) {
      const { field, type } = this.#columns.get(name) ?? this.#add(name);
      if (json === 'null' && this.#options.omitNulls) continue;
      if (fields.has(field))
        throw new CommandFailure(
          `two columns would be the field ${shown(field)}: use --rename or --ignore-fields`,
        );
      const types = type === undefined && json !== 'null' ? doubtsAbout(json, areCells) : undefined;
      if (types !== undefined) doubts.push({ name, json, types });
      const value = type === undefined || json === 'null' ? json : this.#convert(name, type, json, areCells);
      fields.set(field, `${JSON.stringify(field)}:${value}`);
    }
    if (doubts.length === 0) return `{${[...fields.values()].join(',')}}`;
    const what = doubts.map(
      ({ name, json, types }) =>
        `${shown(name)} (${shown(json.replace(/^"|"$/g, ''))}) can be ${formatChoices([...types])}`,
    );
    const chosen = [...(this.#options.types ?? []), ...doubts.map(({ name, types }) => [name, types[0]])];
    throw new CommandFailure(
      `${what.join('; ')}: name the types of the application's schema, like --types ${asArgument(chosen.map((pair) => pair.join('=')).join(','))}`,
    );
  }

  /** Returns the fields that no row has had. */
  unseen(fields: readonly string[]): string[] {
    return fields.filter((field) => !this.#columns.values().some((column) => column.field === field));
  }

  /** Returns the names in the options that no row has had. */
  unusedNames(): string[] {
    const { types = [], rename = [] } = this.#options;
    const names = [...this.unseen([...types].map(([name]) => name)), ...[...rename].map(([name]) => name)];
    return names.filter((name) => !this.#columns.has(name));
  }

  #add(name: string): Column {
    const { rename, camelCase, types } = this.#options;
    const field =
      rename?.get(name) ??
      (camelCase ? name.replace(/(?<=[^_])_([a-z\d])/g, (_, letter: string) => letter.toUpperCase()) : name);
    const meant = this.#indexed.find((other) => fold(other) === fold(field));
    if (meant !== undefined && !this.#indexed.includes(field) && !rename?.has(name))
      throw new CommandFailure(
        `the collection has the field ${shown(meant)}, but the column is ${shown(name)}: add --rename ${asArgument(`${name}=${meant}`)}`,
      );
    const column = { field, type: types?.get(name) ?? types?.get(field) };
    this.#columns.set(name, column);
    return column;
  }

  #convert(name: string, type: ColumnType, json: string, isCell: boolean): string {
    const isText = json.startsWith('"');
    if (type === 'text') return isText ? json : JSON.stringify(json);
    if (type === 'json' && !isCell) return json;
    const text = (isText ? (JSON.parse(json) as string) : json).trim();
    const refusal = (advice: string): CommandFailure =>
      new CommandFailure(`${shown(name)} is ${shown(text)}, which is not ${advice}`);
    if (type === 'number') {
      if (NUMBER.test(text)) return text;
      throw refusal('a number: write it like -1234.5, or use the type text. --null names the cell for NULL');
    }
    if (type === 'boolean') {
      const match = BOOLEAN.exec(text);
      if (match !== null) return String(match[1] !== undefined);
      throw refusal('a boolean: write true or false, or use the type text');
    }
    if (type === 'json') {
      if (isJson(text)) return childrenOf(`[${text}]`)[0]?.text as string;
      throw refusal(
        'JSON: use the type text. To keep the arrays of PostgreSQL, export the rows with row_to_json',
      );
    }
    const ms = hasRealDay(text) ? parseTimestamp(text, this.#options.timeZone) : Number.NaN;
    if (!Number.isNaN(ms)) return JSON.stringify(type === 'ms' ? ms : new Date(ms));
    throw refusal(
      hasRealDay(text) && !Number.isNaN(parseTimestamp(text, (local) => local))
        ? 'a time with a zone: add an option like --time-zone UTC'
        : 'a time: write it like 2030-01-31T12:00:00Z, or use the type text',
    );
  }
}
