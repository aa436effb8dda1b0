import { anomaly, type ListTransaction, quote } from './history.ts';

/** Recovers the order of the writers of each key from the reads, and reports anomalies within one key. */

/** All appends of one transaction to one key. They must appear together and in order. */
export interface Write {
  readonly writer: ListTransaction;
  readonly elements: string[];
}

/** The list as a committed transaction found it, before its own appends. */
interface Read {
  readonly reader: ListTransaction;
  readonly list: readonly string[];
}

interface KeyAccesses {
  readonly writeByElement: Map<string, Write>;
  readonly reads: Read[];
}

export interface KeyOrder {
  readonly key: string;
  /** The writes that some read contains, in list order. */
  readonly observed: readonly Write[];
  /** The other writes. Those that took effect follow all observed writes, in an unknown order. */
  readonly unobserved: readonly Write[];
  /** Each reader, with the number of observed writes that it saw. */
  readonly readers: readonly { readonly reader: ListTransaction; readonly seen: number }[];
}

export function keyOrders(history: readonly ListTransaction[]): KeyOrder[] {
  const keys = new Map<string, KeyAccesses>();
  for (const transaction of history) addAccesses(transaction, keys);
  return [...keys].map(([key, accesses]) => orderOf(key, accesses));
}

function addAccesses(transaction: ListTransaction, keys: Map<string, KeyAccesses>): void {
  const writes = new Map<string, Write>();
  const firstReads = new Map<string, readonly string[]>();
  for (const step of transaction.steps) {
    const { key } = step;
    const accesses = keys.getOrInsertComputed(key, () => ({ writeByElement: new Map(), reads: [] }));
    if (step.kind === 'append') {
      const write = writes.get(key) ?? { writer: transaction, elements: [] };
      const earlier = accesses.writeByElement.get(step.element);
      if (earlier !== undefined) {
        const message = `invalid history: ${quote(step.element)} is appended to ${quote(key)} twice; elements must be unique`;
        throw anomaly(message, [...new Set([earlier.writer, transaction])]);
      }
      writes.set(key, write);
      write.elements.push(step.element);
      accesses.writeByElement.set(step.element, write);
    } else if (transaction.outcome === 'committed') {
      const list = withoutOwnAppends(transaction, key, step.list, writes.get(key)?.elements ?? []);
      const first = firstReads.get(key);
      if (first === undefined) {
        firstReads.set(key, list);
        accesses.reads.push({ reader: transaction, list });
      } else if (first.length !== list.length || mismatch(list, first) !== -1) {
        throw anomaly(`internal inconsistency: two reads of ${quote(key)} by T1 differ`, [transaction]);
      }
    }
  }
}

function withoutOwnAppends(
  transaction: ListTransaction,
  key: string,
  list: readonly string[],
  own: readonly string[],
): readonly string[] {
  if (own.length === 0) return list;
  if (mismatch(own, list, list.length - own.length) === -1) return list.slice(0, -own.length);
  const message = `internal inconsistency: a read of ${quote(key)} by T1 does not end with its own appends`;
  throw anomaly(message, [transaction]);
}

/** The first index at which `part` differs from `list` at `offset`, or -1. */
function mismatch(part: readonly string[], list: readonly string[], offset = 0): number {
  return part.findIndex((element, at) => element !== list[offset + at]);
}

function orderOf(key: string, { writeByElement, reads }: KeyAccesses): KeyOrder {
  const unobserved = new Set(writeByElement.values());
  if (reads.length === 0) return { key, observed: [], unobserved: [...unobserved], readers: [] };

  const longest = reads.reduce((best, read) => (read.list.length > best.list.length ? read : best));
  const observed = writesIn(key, longest, writeByElement);
  const seenByLength = new Map([[0, 0]]);
  let length = 0;
  for (const write of observed) {
    unobserved.delete(write);
    length += write.elements.length;
    seenByLength.set(length, seenByLength.size);
  }

  const readers = reads.map(({ reader, list }) => {
    const at = mismatch(list, longest.list);
    if (at !== -1) {
      const [left, right] = [list[at], longest.list[at]].map((element) => quote(element as string));
      const message = `incompatible orders: element ${at + 1} of ${quote(key)} is ${left} for T1 and ${right} for T2`;
      throw anomaly(message, [reader, longest.reader]);
    }
    const seen = seenByLength.get(list.length);
    if (seen === undefined)
      throw intermediateRead(key, reader, writeByElement.get(list.at(-1) as string) as Write);
    if (observed[seen - 1]?.writer === reader)
      throw anomaly(`internal inconsistency: T1 read its append to ${quote(key)} before making it`, [reader]);
    return { reader, seen };
  });
  return { key, observed, unobserved: [...unobserved], readers };
}

/** Splits a list into the writes that produced it. */
function writesIn(key: string, { reader, list }: Read, writeByElement: ReadonlyMap<string, Write>): Write[] {
  const distinct = new Set<string>();
  for (const element of list) {
    if (distinct.has(element))
      throw anomaly(`duplicate element: T1 read ${quote(element)} twice in ${quote(key)}`, [reader]);
    distinct.add(element);
  }
  const writes: Write[] = [];
  for (let at = 0; at < list.length;) {
    const element = list[at] as string;
    const write = writeByElement.get(element);
    if (write === undefined)
      throw anomaly(`unknown element: T1 read ${quote(element)} in ${quote(key)}, which nobody appended`, [
        reader,
      ]);
    if (write.writer.outcome === 'not-applied') {
      const message = `aborted read: T1 read ${quote(element)} in ${quote(key)}, but T2 was not applied`;
      throw anomaly(message, [reader, write.writer]);
    }
    if (mismatch(write.elements, list, at) !== -1) throw intermediateRead(key, reader, write);
    writes.push(write);
    at += write.elements.length;
  }
  return writes;
}

function intermediateRead(key: string, reader: ListTransaction, { writer }: Write): Error {
  const message = `intermediate read: T1 did not read the appends of T2 to ${quote(key)} complete, adjacent and in order`;
  return anomaly(message, [reader, writer]);
}
