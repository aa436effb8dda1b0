import { periodStartAt } from './period.ts';
import type { Entry, Period, Takeover } from './record.ts';
import { type SuccessionState, stateOf } from './state.ts';

/** Follows recorded takeovers from one primary to the next, for every reader. It does no I/O. */

/** The records about each cluster, by its ID. */
export type RecordsByCluster = ReadonlyMap<string, readonly Entry[]>;

export interface ClusterPeriod extends Pick<Period, 'since'> {
  readonly clusterId: string;
}

/** One period of a cluster as the primary. */
export interface Primary extends ClusterPeriod {
  readonly state: SuccessionState;
  /** False if only a takeover shows the period, because the destination has no backup of it. */
  readonly isKnown: boolean;
}

export function takeoversIn(entries: readonly Entry[]): Takeover[] {
  return entries.filter((entry) => 'successorId' in entry);
}

/** Returns the known periods, and those that the takeovers show. Those of one cluster are in order. */
export function primariesOf(known: readonly ClusterPeriod[], records: RecordsByCluster): Primary[] {
  const takeovers = [...records.values()].flatMap(takeoversIn);
  const ids = new Set([
    ...known.map(({ clusterId }) => clusterId),
    ...takeovers.map(({ successorId }) => successorId),
  ]);
  return [...ids].flatMap((clusterId) => {
    const own = known.filter((each) => each.clusterId === clusterId).map(({ since }) => since);
    const recorded = takeovers.flatMap(({ successorId, point }) =>
      successorId === clusterId && point !== undefined ? periodStartAt(point.id) : [],
    );
    const starts = [...new Set([...own, ...recorded])].sort((left, right) => left - right);
    return (starts.length > 0 ? starts : [0]).map((since, at) => ({
      clusterId,
      since,
      state: stateOf(records.get(clusterId) ?? [], { since, until: starts[at + 1] }),
      isKnown: own.includes(since),
    }));
  });
}

function successorOf(former: Primary, primaries: readonly Primary[]): Primary | undefined {
  if (former.state.kind !== 'replaced') return undefined;
  const { successorId, point, isExplicit } = former.state.takeover;
  const periods = primaries.filter(({ clusterId }) => clusterId === successorId);
  if (point !== undefined) return periods.find(({ since }) => since >= periodStartAt(point.id));
  // Without a point, the successor was either serving already, or promoted by version 0.6.0.
  const found = isExplicit
    ? periods.findLast(({ since }) => since <= former.since)
    : periods.find(({ since }) => since > former.since);
  return found ?? periods[0];
}

/** Returns the primaries after one, in order. In a cycle, they end before the first repetition. */
export function successorsOf(
  first: Primary,
  primaries: readonly Primary[],
): { successors: Primary[]; hasCycle: boolean } {
  const path = [first];
  for (let [last, archived] = [first, first]; ;) {
    let next = successorOf(last, primaries);
    // If each site has its own destination, the switch back is recorded in the other one.
    if (last !== archived)
      next ??= primaries.find(
        ({ clusterId, since }) => clusterId === archived.clusterId && since > archived.since,
      );
    if (next === undefined || path.includes(next))
      return { successors: path.slice(1), hasCycle: next !== undefined };
    path.push(next);
    last = next;
    if (next.isKnown || next.clusterId === archived.clusterId) archived = next;
  }
}
