import { limits } from '@flotilla/wire';
import { scan } from '../calls/ranges.ts';
import { scanMapped } from '../calls/scan-mapped.ts';
import { get } from '../calls/single-key.ts';
import type { TimeLimit } from '../calls/time-limit.ts';
import { InvalidArgumentError, InvalidValueError } from '../errors.ts';
import { orThrow } from '../json/codec.ts';
import { splitHandler } from '../json/reads.ts';
import { adviceByName, checkOptions, type OptionRules } from '../options/check.ts';
import { callOptions } from '../options/rules.ts';
import { type CallOptions, limitsOf } from '../promise-operations.ts';
import type { TransactionBuffer } from '../transactions/buffer.ts';
import { runTransaction } from '../transactions/run.ts';
import type { Tx } from '../transactions/types.ts';
import { type KeyRecord, wholeNumber } from '../values.ts';
import { entryOf } from './address.ts';
import { DEFINITION, type Index, RECORDS, type Span } from './layout.ts';
import { checkSameIndex, definitionOf, type Model, recall, remember } from './model.ts';
import { afterCursor, cursorOf, isEmpty, type Query } from './query.ts';
import { readRecord } from './read-record.ts';
import { countNow, firstKey, partitionScope, type Reads, transactionReads } from './reads.ts';
import type { ListOptions, Page } from './types.ts';
import { incomplete, misread, notReady } from './violations.ts';

/** Reads pages and counts. The definition that says whether an index is ready is always of the same instant. */

const LIMIT_DEFAULT = 100;
const LIMIT_MAX = 1_000;

const listRules: OptionRules<ListOptions> = {
  options: { limit: 'value', cursor: 'value', reverse: 'boolean', onInvalid: 'value', ...callOptions },
  advice: adviceByName({
    'pass the "cursor" of the previous page': 'after offset skip page next',
    'use reverse: true; the order is that of the index': 'desc descending order orderBy sort direction',
    'give conditions in the second argument': 'where filter from to range',
  }),
};

/** A query with the range of one page. It reads one more key than it returns, to learn whether another page follows. */
export interface PageQuery extends Query {
  readonly range: Span & { readonly limit: number; readonly reverse: boolean };
  readonly onInvalid: ListOptions['onInvalid'];
  readonly limits: CallOptions;
}

export function pageQuery(query: Query, options: ListOptions): PageQuery {
  checkOptions('list', options, listRules);
  const limit = options.limit === undefined ? LIMIT_DEFAULT : wholeNumber(options.limit, 'limit', 1);
  if (limit > LIMIT_MAX)
    throw new InvalidArgumentError(
      `limit is over ${LIMIT_MAX}: lower it, and continue with the page's cursor`,
    );
  const reverse = options.reverse === true;
  const span = options.cursor === undefined ? query.span : afterCursor(query.span, options.cursor, reverse);
  return {
    ...query,
    range: { ...span, limit: limit + 1, reverse },
    onInvalid: splitHandler(options)[0],
    limits: limitsOf(options),
  };
}

/** A key of a page within its partition, and the record that it names. */
interface Row {
  readonly key: string;
  readonly id: string;
  readonly record: KeyRecord | undefined;
}

function rowOfRecord(key: string, record: KeyRecord): Row {
  return { key, id: key.slice(RECORDS.length), record };
}

interface Rows {
  /** As the partition has it. */
  readonly index: Index | undefined;
  readonly rows: readonly Row[];
}

const NO_ROWS: Rows = { index: undefined, rows: [] };

function readyIndex(model: Model, { prefix, index }: Query, definition: KeyRecord): Index {
  const declared = index as Index;
  const { indexes, imported } = definitionOf(model, definition);
  const stored = indexes.find(({ name }) => name === declared.name);
  if (stored?.state !== 'ready' || imported) throw notReady(model, declared.name, prefix);
  checkSameIndex(model, declared, stored);
  return stored;
}

/** Returns undefined if the partition is empty. */
async function indexIn(reads: Reads, model: Model, query: Query): Promise<Index | undefined> {
  const [definition] = await reads.getMany([DEFINITION]);
  if (definition !== undefined) return readyIndex(model, query, definition);
  const first = await reads.firstKey();
  // If another writer has just created the definition, the commit conflicts.
  if (first !== undefined && first !== DEFINITION) throw incomplete(model, query.prefix);
  return undefined;
}

export async function rowsIn(reads: Reads, model: Model, query: PageQuery): Promise<Rows> {
  const [index, found] = await Promise.all([
    query.index && indexIn(reads, model, query),
    isEmpty(query.range) ? [] : Array.fromAsync(reads.scan(query.range)),
  ]);
  if (query.index === undefined)
    return { index, rows: found.map(([key, record]) => rowOfRecord(key, record)) };
  const records = await reads.getMany(found.map(([, entry]) => RECORDS + entry.text()));
  return { index, rows: found.map(([key, entry], at) => ({ key, id: entry.text(), record: records[at] })) };
}

/** A scan is of one instant if it fits in one page of the stores. Half of that leaves room for what each record adds. */
async function recordsAtOnce(
  model: Model,
  { prefix, range }: PageQuery,
  limit: TimeLimit,
): Promise<Rows | undefined> {
  const scope = { ...partitionScope(model.scope, prefix), validator: model.scope.core };
  const rows: Row[] = [];
  let bytes = 0;
  for await (const record of scan(scope, { ...range, ...limit.next() })) {
    bytes += scope.keys.prefixBytes + record.keyBytes.length + record.value.length;
    if (bytes > limits.scanPageBytes / 2) return undefined;
    rows.push(rowOfRecord(record.key, record));
  }
  return { index: undefined, rows };
}

/** Reads the entries of a partition and their records in one round trip. Returns undefined if the stores cannot. */
async function entriesAtOnce(model: Model, query: PageQuery, limit: TimeLimit): Promise<Rows | undefined> {
  const { prefix, range } = query;
  const mapped = { ...range, guard: DEFINITION, recordPrefix: RECORDS };
  const page = await scanMapped(partitionScope(model.scope, prefix), mapped, limit.next());
  if (page === undefined) return undefined;
  if (page.guard !== undefined) return { index: readyIndex(model, query, page.guard), rows: page.entries };
  // Without a definition, the partition is empty or incomplete.
  return (await firstKey(model.scope, prefix, limit.next())) === undefined ? NO_ROWS : undefined;
}

export async function rowsNow(model: Model, query: PageQuery, limit: TimeLimit): Promise<Rows> {
  const atOnce = query.index === undefined ? recordsAtOnce : entriesAtOnce;
  const isShort = query.range.limit <= limits.mappedScanEntries && !isEmpty(query.range);
  const rows = isShort ? await atOnce(model, query, limit) : undefined;
  const body = (tx: Tx): Promise<Rows> =>
    rowsIn(transactionReads(tx as TransactionBuffer, model.scope, query.prefix), model, query);
  return rows ?? ((await runTransaction(model.scope, body, limit.next())) as Rows);
}

export async function pageOf<T>(model: Model<T>, query: PageQuery, { index, rows }: Rows): Promise<Page<T>> {
  const { prefix, range, onInvalid } = query;
  const size = range.limit - 1;
  const items: T[] = [];
  for (const { key, id, record } of rows.slice(0, size)) {
    if (record === undefined) continue;
    const address = { prefix, id };
    const result = readRecord(model, address, record, query.limits);
    const { json, parsed: read } = result instanceof Promise ? await result : result;
    const isChecked = index?.defaults === undefined || read instanceof InvalidValueError;
    const parsed = isChecked ? read : (misread(model, index, address, { json, value: read.value }) ?? read);
    // After a write by another program, a record may not have the entry that named it.
    if (index !== undefined && json !== undefined && entryOf(model, index, address, json) !== key) continue;
    if (parsed instanceof InvalidValueError && onInvalid !== undefined) onInvalid(parsed);
    else items.push(orThrow(parsed).value);
  }
  return { items, cursor: rows.length > size ? cursorOf((rows[size - 1] as Row).key) : undefined };
}

export async function countIn(reads: Reads, model: Model, query: Query): Promise<number> {
  const [, total] = await Promise.all([
    query.index && indexIn(reads, model, query),
    isEmpty(query.span) ? 0 : reads.count(query.span),
  ]);
  return total;
}

/** The index was ready throughout the count if the definition has the same version before and after it. */
export async function countAtOnce(model: Model, query: Query, limit: TimeLimit): Promise<number> {
  const { scope } = model;
  const { prefix, span } = query;
  const counted = (): Promise<number> | number =>
    isEmpty(span) ? 0 : countNow(scope, prefix, span, limit.next());
  if (query.index === undefined) return await counted();
  for (let before = recall(scope, prefix + DEFINITION); ;) {
    const total = before && (await counted());
    const after = await get(scope, prefix + DEFINITION, limit.next());
    remember(scope, prefix + DEFINITION, after);
    if (after === undefined) {
      const first = await firstKey(scope, prefix, limit.next());
      if (first === undefined) return 0;
      if (first !== DEFINITION) throw incomplete(model, prefix);
    } else {
      readyIndex(model, query, after);
      if (after.version === before?.version) return total as number;
    }
    before = after;
  }
}
