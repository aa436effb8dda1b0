/**
 * A directed graph with a search for a short cycle. Junctions are nodes without a value: one junction connects
 * m nodes to n others with m + n edges. An edge has a label if and only if it ends at a node with a value.
 */

export interface GraphNode<Value, Label> {
  readonly value: Value | undefined;
  readonly edges: Edge<Value, Label>[];
}

interface Edge<Value, Label> {
  readonly from: GraphNode<Value, Label>;
  readonly to: GraphNode<Value, Label>;
  readonly label: Label | undefined;
}

/** A node of a cycle, with the label of the edge that enters it. */
export interface CycleStep<Value, Label> {
  readonly value: Value;
  readonly label: Label;
}

/** Bounds the breadth-first searches that shorten a cycle, each of which takes linear time. */
const SEARCHES_MAX = 16;

export class Graph<Value, Label> {
  readonly #nodes: GraphNode<Value, Label>[] = [];

  /** Adds a node, or a junction if there is no value. Junctions alone must not form a cycle. */
  add(value?: Value): GraphNode<Value, Label> {
    const node = { value, edges: [] };
    this.#nodes.push(node);
    return node;
  }

  connect(from: GraphNode<Value, Label>, to: GraphNode<Value, Label>, label?: Label): void {
    from.edges.push({ from, to, label });
  }

  /** A short cycle, not necessarily the shortest, or undefined if the graph is acyclic. */
  findCycle(): CycleStep<Value, Label>[] | undefined {
    let cycle = this.#anyCycle();
    if (cycle === undefined) return undefined;
    const searched = new Set<GraphNode<Value, Label>>();
    while (searched.size < SEARCHES_MAX) {
      const start: GraphNode<Value, Label> | undefined = cycle.find(({ to }) => !searched.has(to))?.to;
      if (start === undefined) break;
      searched.add(start);
      cycle = shortestCycleThrough(start);
    }
    return cycle.map(({ to, label }) => ({ value: to.value as Value, label: label as Label }));
  }

  /** Depth-first search. Returns the labelled edges of the first cycle. */
  #anyCycle(): Edge<Value, Label>[] | undefined {
    const states = new Map<GraphNode<Value, Label>, 'open' | 'closed'>();
    for (const root of this.#nodes) {
      if (states.has(root)) continue;
      states.set(root, 'open');
      const path = [{ node: root, taken: 0 }];
      for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
        const next = top.node.edges[top.taken++]?.to;
        if (next === undefined) {
          states.set(top.node, 'closed');
          path.pop();
        } else if (states.get(next) === 'open') {
          return path
            .slice(path.findIndex(({ node }) => node === next))
            .map(({ node, taken }) => node.edges[taken - 1] as Edge<Value, Label>)
            .filter(({ label }) => label !== undefined);
        } else if (!states.has(next)) {
          states.set(next, 'open');
          path.push({ node: next, taken: 0 });
        }
      }
    }
    return undefined;
  }
}

/** Breadth-first search in which junctions add no distance. `start` must be on a cycle. */
function shortestCycleThrough<Value, Label>(start: GraphNode<Value, Label>): Edge<Value, Label>[] {
  const enteredBy = new Map<GraphNode<Value, Label>, Edge<Value, Label>>();
  for (let level = [start]; !enteredBy.has(start);) {
    const nextLevel: GraphNode<Value, Label>[] = [];
    // Junctions extend the level that is being visited.
    for (const node of level) {
      for (const edge of node.edges) {
        if (enteredBy.has(edge.to)) continue;
        enteredBy.set(edge.to, edge);
        (edge.label === undefined ? level : nextLevel).push(edge.to);
      }
    }
    level = nextLevel;
  }
  const cycle: Edge<Value, Label>[] = [];
  let node = start;
  do {
    const edge = enteredBy.get(node) as Edge<Value, Label>;
    if (edge.label !== undefined) cycle.push(edge);
    node = edge.from;
  } while (node !== start);
  return cycle.reverse();
}
