import { Buffer } from 'node:buffer';
import { formatChoices, quote } from '@flotilla/base';
import { InvalidArgumentError } from '../errors.ts';
import { type Fields, isPlain } from '../json/tree.ts';
import { typeName } from '../options/check.ts';
import { checkFields, prefixOf } from './address.ts';
import { AFTER_PART, boundsOfType, encodePart, NULL_PART, PART_END } from './key-parts.ts';
import { entriesOf, type Index, keyAfter, PRIMARY, RECORDS, type Span, spanOf } from './layout.ts';
import type { Model } from './model.ts';

/** Turns the conditions of a query and its cursor into a range of keys. */

export interface Query {
  /** The prefix of the partition. */
  readonly prefix: string;
  /** Undefined for a query by key, whose range has the records themselves. */
  readonly index: Index | undefined;
  readonly span: Span;
}

const BOUNDS = ['gt', 'gte', 'lt', 'lte'];

function partOf(field: string, value: unknown, isBound = false): string {
  const part = value === undefined ? undefined : encodePart(value);
  if (part !== undefined && !(isBound && part === NULL_PART)) return part;
  const advice = isBound ? 'give a value, or omit the bound' : 'give a value or a range, or omit the field';
  throw new InvalidArgumentError(
    `a query cannot compare ${quote(field)} with ${typeof value === 'number' ? value : typeName(value)}: ${advice}`,
  );
}

/** As in SQL, a range has no nulls. It has only values of its bounds' type. */
function rangeOf(start: string, field: string, range: Fields): Span {
  const names = Object.keys(range);
  const lower = names.filter((name) => name.startsWith('g'));
  if (
    names.length === 0 ||
    !names.every((name) => BOUNDS.includes(name)) ||
    lower.length > 1 ||
    names.length - lower.length > 1
  )
    throw new InvalidArgumentError(`a range of ${quote(field)} needs gt or gte, lt or lte, or one of each`);
  const parts = names.map((name) => partOf(field, range[name], true));
  let [from, to] = boundsOfType(parts[0] as string);
  if (parts.some((part) => boundsOfType(part)[0] !== from))
    throw new InvalidArgumentError(
      `the bounds of ${quote(field)} have different types: give both in the type of the field`,
    );
  for (const [at, name] of names.entries()) {
    const part = parts[at] as string;
    const bound = name === 'gt' || name === 'lte' ? part.slice(0, -1) + AFTER_PART : part;
    if (name.startsWith('g')) from = bound;
    else to = bound;
  }
  return { from: start + from, to: start + to };
}

function indexNamed(model: Model, name: unknown): Index | undefined {
  const index = model.indexes.find((each) => each.name === name);
  if (index !== undefined || name === PRIMARY) return index;
  const choices = formatChoices(
    [PRIMARY, ...model.indexes.map((each) => each.name)].map((each) => quote(each)),
  );
  throw new InvalidArgumentError(
    `${quote(model.name)} declares no index ${typeof name === 'string' ? quote(name) : `that is ${typeName(name)}`}: use ${choices}`,
  );
}

export function queryOf(model: Model, name: unknown, conditions: unknown): Query {
  const index = indexNamed(model, name);
  const fields = index?.fields ?? model.key;
  const allowed = model.partition === undefined ? fields : [model.partition, ...fields];
  const where = checkFields(model, conditions, allowed, `the index ${quote(name as string)}`);
  const prefix = prefixOf(model, where);
  let start = index === undefined ? RECORDS : entriesOf(index.name);
  let range: Span | undefined;
  let open: string | undefined;
  for (const field of fields) {
    if (!Object.hasOwn(where, field)) {
      open ??= field;
    } else if (open !== undefined) {
      throw new InvalidArgumentError(
        `the index ${quote(name as string)} can select by ${quote(field)} only within one value of ${quote(open)}: give that value, or use another index`,
      );
    } else if (isPlain(where[field])) {
      range = rangeOf(start, field, where[field]);
      open = field;
    } else start += partOf(field, where[field]);
  }
  return { prefix, index, span: range ?? spanOf(start) };
}

/** Compares as the stores do. JavaScript's order differs above U+FFFF. */
function isBefore(left: string, right: string): boolean {
  return Buffer.compare(Buffer.from(left), Buffer.from(right)) < 0;
}

export function isEmpty({ from, to }: Span): boolean {
  return !isBefore(from, to);
}

/** A cursor is the last key of a page within its partition, which names its index. It is a stored format. */
export function cursorOf(key: string): string {
  return Buffer.from(key).toString('base64url');
}

/** Returns the part of a range that follows a cursor. */
export function afterCursor(span: Span, cursor: unknown, reverse: boolean): Span {
  const key = typeof cursor === 'string' ? Buffer.from(cursor, 'base64url').toString() : '';
  if (
    cursorOf(key) !== cursor ||
    isBefore(key, span.from) ||
    !isBefore(key, span.to) ||
    !key.endsWith(PART_END)
  )
    throw new InvalidArgumentError(
      'the cursor is not from this query: repeat its index and conditions, or start without a cursor',
    );
  return reverse ? { from: span.from, to: key } : { from: keyAfter(key), to: span.to };
}
