import { type CycleStep, Graph, type GraphNode } from './graph.ts';
import { anomaly, type ListTransaction, quote } from './history.ts';
import { type KeyOrder, keyOrders, type Write } from './key-order.ts';

export type { ListTransaction } from './history.ts';

/**
 * Checks list-append transactions for strict serializability, by the method of Elle (Kingsbury and Alvaro, 2020).
 * A read of a list shows the order of all earlier appends, so no search is needed: a serial order exists if and
 * only if each key is consistent and the graph of dependencies and real-time order has no cycle.
 *
 * Takes O(s + n log n) time for n transactions with s steps and list elements.
 */
export function checkTransactions(history: readonly ListTransaction[]): void {
  const orders = keyOrders(history);
  // A transaction with an unknown outcome that nobody observed is assumed not to have taken effect.
  const applied = new Set(history.filter(({ outcome }) => outcome === 'committed'));
  for (const { observed } of orders) for (const { writer } of observed) applied.add(writer);

  const dependencies = new Dependencies(applied);
  for (const order of orders) dependencies.addKey(order);
  dependencies.addRealTime();
  const cycle = dependencies.graph.findCycle();
  if (cycle !== undefined) throw cycleAnomaly(cycle);
}

/** Why one transaction precedes another. */
type Dependency =
  | { readonly kind: 'real-time' }
  | {
      readonly kind: 'write-write' | 'write-read' | 'read-write';
      readonly key: string;
      readonly write: Write;
    };

type Node = GraphNode<ListTransaction, Dependency>;

class Dependencies {
  readonly graph = new Graph<ListTransaction, Dependency>();
  readonly #nodes = new Map<ListTransaction, Node>();

  constructor(applied: Iterable<ListTransaction>) {
    for (const transaction of applied) this.#nodes.set(transaction, this.graph.add(transaction));
  }

  addKey(order: KeyOrder): void {
    const { key, observed, readers } = order;
    for (const [at, write] of observed.entries()) {
      const next = observed[at + 1];
      if (next !== undefined)
        this.#connect(write.writer, next.writer, { kind: 'write-write', key, write: next });
    }
    for (const { reader, seen } of readers) {
      const last = observed[seen - 1];
      const next = observed[seen];
      if (last !== undefined) this.#connect(last.writer, reader, { kind: 'write-read', key, write: last });
      if (next !== undefined) this.#connect(reader, next.writer, { kind: 'read-write', key, write: next });
    }
    this.#addUnobserved(order);
  }

  /** Orders all readers of the longest list before all applied writes that no read contains. */
  #addUnobserved({ key, observed, unobserved, readers }: KeyOrder): void {
    const writes = unobserved.filter(({ writer }) => this.#nodes.has(writer));
    const lastReaders = new Set(
      readers.filter(({ seen }) => seen === observed.length).map(({ reader }) => reader),
    );
    // A junction would make a reader that also writes precede itself, so that reader takes its place.
    const both = writes.find(({ writer }) => lastReaders.has(writer));
    const middle = both === undefined ? this.graph.add() : this.#node(both.writer);
    for (const reader of lastReaders) {
      if (both === undefined) this.graph.connect(this.#node(reader), middle);
      else this.#connect(reader, both.writer, { kind: 'read-write', key, write: both });
    }
    for (const write of writes) {
      if (write !== both)
        this.graph.connect(middle, this.#node(write.writer), { kind: 'read-write', key, write });
    }
  }

  /** Links a chain of junctions, one per response. Each invocation follows the latest response before it. */
  addRealTime(): void {
    const events = [...this.#nodes].flatMap(([{ invokedAt, respondedAt, outcome }, node]) => {
      const invocation = { node, at: invokedAt, isResponse: false };
      if (outcome !== 'committed' || respondedAt === undefined) return [invocation];
      return [invocation, { node, at: respondedAt, isResponse: true }];
    });
    events.sort((left, right) => left.at - right.at || Number(left.isResponse) - Number(right.isResponse));
    let latest = this.graph.add();
    for (const { node, isResponse } of events) {
      if (isResponse) {
        const junction = this.graph.add();
        this.graph.connect(latest, junction);
        this.graph.connect(node, junction);
        latest = junction;
      } else this.graph.connect(latest, node, { kind: 'real-time' });
    }
  }

  #node(transaction: ListTransaction): Node {
    return this.#nodes.get(transaction) as Node;
  }

  #connect(from: ListTransaction, to: ListTransaction, dependency: Dependency): void {
    if (from !== to) this.graph.connect(this.#node(from), this.#node(to), dependency);
  }
}

function cycleAnomaly(found: readonly CycleStep<ListTransaction, Dependency>[]): Error {
  const first = found.reduce((best, step) => (step.value.invokedAt < best.value.invokedAt ? step : best));
  const start = found.indexOf(first);
  const cycle = [...found.slice(start), ...found.slice(0, start)];
  const explanation = cycle.map((_, at) => {
    const next = (at + 1) % cycle.length;
    return explain(`T${at + 1}`, `T${next + 1}`, (cycle[next] as typeof first).label);
  });
  const kinds = cycle.map(({ label }) => label.kind).join();
  const message =
    kinds === 'read-write,real-time'
      ? 'lost append or stale read: T2 did not read an append that T1 had already committed'
      : `dependency cycle: no serial order of ${cycle.length} transactions agrees with the reads and with real time`;
  return anomaly(
    message,
    cycle.map(({ value }) => value),
    explanation,
  );
}

function explain(before: string, after: string, dependency: Dependency): string {
  const claim = `${before} precedes ${after}`;
  if (dependency.kind === 'real-time') return `${claim}: ${before} ended before ${after} began`;
  const append = `${quote(dependency.write.elements[0] as string)} in ${quote(dependency.key)}`;
  switch (dependency.kind) {
    case 'write-write':
      return `${claim}: ${append}, appended by ${after}, follows the appends of ${before}`;
    case 'write-read':
      return `${claim}: ${after} read ${append}, appended by ${before}`;
    case 'read-write':
      return `${claim}: ${before} did not read ${append}, appended by ${after}`;
  }
}
