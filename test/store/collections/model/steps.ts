import { type Application, type Calls, DEFAULT_PRIORITY, INDEXES, type Row } from './application.ts';

/** Each call of a collection, together with its meaning for an in-memory table. */

export class Table {
  readonly #rows: Map<string, Row>;
  /** The unique indexes that the steps on this copy have violated. */
  readonly violated: Set<string> = new Set();

  constructor(rows: Iterable<readonly [string, Row]>) {
    this.#rows = new Map(rows);
  }

  static of(rows: readonly Row[]): Table {
    return new Table(rows.map((row) => [nameOf(row), row]));
  }

  copy(): Table {
    return new Table(this.#rows);
  }

  get rows(): Row[] {
    return [...this.#rows.values()];
  }

  get(key: Key): Row | undefined {
    return this.#rows.get(nameOf(key));
  }

  set(row: Row): Row {
    this.#rows.set(nameOf(row), row);
    const others = this.rows.filter(({ tenant, id }) => tenant === row.tenant && id !== row.id);
    if (row.code !== null && others.some(({ code }) => code === row.code)) this.violated.add('byCode');
    if (row.slug !== null && others.some(({ slug }) => slug === row.slug)) this.violated.add('bySlug');
    return row;
  }

  delete(key: Key): boolean {
    return this.#rows.delete(nameOf(key));
  }
}

export type Key = Pick<Row, 'tenant' | 'id'>;

export function nameOf({ tenant, id }: Key): string {
  return `${tenant}/${id}`;
}

export interface Step {
  readonly text: string;
  /** Only a write outside a transaction uses options. */
  run(calls: Calls, ...options: object[]): Promise<unknown>;
  /** Changes the table, and returns what `run` must. */
  apply(table: Table): unknown;
}

/** Returns the fields that the table has and that this version knows. */
export function seenBy({ isNewer }: Pick<Application, 'isNewer'>, record: object | undefined): unknown {
  if (record === undefined) return undefined;
  const { marks: _, priority, ...rest } = Object.fromEntries(Object.entries(record));
  return isNewer ? { ...rest, priority } : rest;
}

function keyIn({ isPartitioned }: Application, { tenant, id }: Key): object {
  return isPartitioned ? { tenant, id } : { id };
}

export function get(app: Application, key: Key): Step {
  return {
    text: `get ${nameOf(key)}`,
    run: async (calls) => seenBy(app, await calls.get(keyIn(app, key))),
    apply: (table) => seenBy(app, table.get(key)),
  };
}

/** Older code keeps the priority of the record that it replaces. */
export function store(app: Application, call: 'insert' | 'put', row: Row): Step {
  return {
    text: `${call} ${JSON.stringify(seenBy(app, row))}`,
    run: async (calls, ...options) =>
      seenBy(app, await calls[call]({ ...(seenBy(app, row) as Row), marks: '' }, ...options)),
    apply(table) {
      const before = table.get(row);
      if (call === 'insert' && before !== undefined) table.violated.add('primary');
      const priority = app.isNewer ? row.priority : (before?.priority ?? DEFAULT_PRIORITY);
      return seenBy(app, table.set({ ...row, priority }));
    },
  };
}

export function update(app: Application, key: Key, patch: Partial<Row>, isFunction: boolean): Step {
  const change = (row: Row): Row => ({ ...row, ...patch, updates: row.updates + Number(isFunction) });
  return {
    text: `update ${nameOf(key)} ${JSON.stringify(patch)}`,
    run: async (calls, ...options) =>
      seenBy(app, await calls.update(keyIn(app, key), isFunction ? change : patch, ...options)),
    apply(table) {
      const before = table.get(key);
      return before && seenBy(app, table.set(change(before)));
    },
  };
}

export function remove(app: Application, key: Key): Step {
  return {
    text: `delete ${nameOf(key)}`,
    run: (calls, ...options) => calls.delete(keyIn(app, key), ...options),
    apply: (table) => table.delete(key),
  };
}

export interface Query {
  readonly tenant: string;
  readonly index: Exclude<keyof typeof INDEXES, 'byMarks'> | 'primary';
  /** The values of the first fields. */
  readonly equal: readonly unknown[];
  /** Bounds of the next field, which is a number. */
  readonly range?: { readonly gt: number; readonly lte: number } | undefined;
}

function fieldsOf({ index }: Query): readonly (keyof Row)[] {
  return index === 'primary' ? ['id'] : [...INDEXES[index].fields, 'id'];
}

function whereOf({ isPartitioned }: Application, query: Query): object {
  const values = query.range === undefined ? query.equal : [...query.equal, query.range];
  const conditions = Object.fromEntries(values.map((value, at) => [fieldsOf(query)[at], value]));
  return isPartitioned ? { tenant: query.tenant, ...conditions } : conditions;
}

export function matches(query: Query, row: Row): boolean {
  const { tenant, equal, range } = query;
  const values = fieldsOf(query).map((field) => row[field]);
  const next = values[equal.length] as number;
  return (
    row.tenant === tenant &&
    equal.every((value, at) => value === values[at]) &&
    (range === undefined || (next > range.gt && next <= range.lte))
  );
}

function compare(query: Query, left: Row, right: Row): number {
  const field = fieldsOf(query).find((name) => left[name] !== right[name]);
  if (field === undefined) return 0;
  const [ours, theirs] = [left[field], right[field]];
  return ours === null || (theirs !== null && ours < theirs) ? -1 : 1;
}

export function count(app: Application, query: Query): Step {
  return {
    text: `count ${JSON.stringify(query)}`,
    run: (calls) => calls.count(query.index, whereOf(app, query)),
    apply: (table) => table.rows.filter((row) => matches(query, row)).length,
  };
}

export interface Paging {
  readonly limit: number;
  readonly reverse: boolean;
  /** The previous page. */
  readonly after?: { readonly cursor: string; readonly last: Row } | undefined;
}

export function page(
  app: Application,
  query: Query,
  { limit, reverse, after }: Paging,
  onPage?: (items: readonly Row[], cursor: string | undefined) => void,
): Step {
  const order = (left: Row, right: Row): number => compare(query, left, right) * (reverse ? -1 : 1);
  const resultOf = (rows: readonly Row[], hasMore: boolean): unknown => ({
    items: rows.map((row) => seenBy(app, row)),
    hasMore,
  });
  return {
    text: `list ${JSON.stringify({ ...query, limit, reverse, after: after?.last })}`,
    async run(calls) {
      const options = { limit, reverse, cursor: after?.cursor };
      const { items, cursor } = await calls.list(query.index, whereOf(app, query), options);
      onPage?.(items, cursor);
      return resultOf(items, cursor !== undefined);
    },
    apply(table) {
      const rows = table.rows.filter((row) => matches(query, row) && (!after || order(after.last, row) < 0));
      return resultOf(rows.sort(order).slice(0, limit), rows.length > limit);
    },
  };
}
