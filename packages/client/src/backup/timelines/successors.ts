import { periodStartAt } from '../succession/period.ts';
import type { Entry, Takeover } from '../succession/record.ts';
import { replacementText, type SuccessionState, stateOf } from '../succession/state.ts';
import { clusterOf, type Model, originOf, type Timeline } from './model.ts';

/** Links the timelines of a destination by its succession records (decision 207). */

/** The records about each cluster, by its ID. */
export type RecordsByCluster = ReadonlyMap<string, readonly Entry[]>;

/** One period of a cluster as the primary. */
interface Primary {
  readonly clusterId: string;
  readonly since: number;
  readonly state: SuccessionState;
  /** Empty if the destination has no backup of the period. */
  readonly timelines: readonly Timeline[];
}

export function takeoversIn(entries: readonly Entry[]): Takeover[] {
  return entries.filter((entry) => 'successorId' in entry);
}

/** Returns the periods that the backups or the takeovers show. Those of one cluster are in order. */
function primariesOf(all: readonly Timeline[], records: RecordsByCluster): Primary[] {
  const takeovers = [...records.values()].flatMap(takeoversIn);
  const ids = new Set([...all.map(clusterOf), ...takeovers.map(({ successorId }) => successorId)]);
  return [...ids].flatMap((clusterId) => {
    const own = all.filter((timeline) => clusterOf(timeline) === clusterId);
    const byStart = Map.groupBy(own, ({ chains }) => periodStartAt(originOf(chains)));
    const recorded = takeovers.flatMap(({ successorId, point }) =>
      successorId === clusterId && point !== undefined ? periodStartAt(point.id) : [],
    );
    const starts = [...new Set([...byStart.keys(), ...recorded])].sort((left, right) => left - right);
    return (starts.length > 0 ? starts : [0]).map((since, at) => ({
      clusterId,
      since,
      state: stateOf(records.get(clusterId) ?? [], { since, until: starts[at + 1] }),
      timelines: byStart.get(since) ?? [],
    }));
  });
}

function successorOf(former: Primary, primaries: readonly Primary[]): Primary | undefined {
  if (former.state.kind !== 'replaced') return undefined;
  const { successorId, point, isExplicit } = former.state.takeover;
  const periods = primaries.filter(({ clusterId }) => clusterId === successorId);
  if (point !== undefined) return periods.find(({ since }) => since === periodStartAt(point.id));
  // Without a point, the successor was either serving already, or promoted by version 0.6.0.
  const found = isExplicit
    ? periods.findLast(({ since }) => since <= former.since)
    : periods.find(({ since }) => since > former.since);
  return found ?? periods[0];
}

/** Returns the primaries after one, in order, or undefined if the takeovers form a cycle. */
function successorsOf(first: Primary, primaries: readonly Primary[]): Primary[] | undefined {
  const path = [first];
  for (let [last, archived] = [first, first]; ; ) {
    let next = successorOf(last, primaries);
    // If each site has its own destination, the switch back is recorded in the other one.
    if (last !== archived)
      next ??= primaries.find(
        ({ clusterId, since }) => clusterId === archived.clusterId && since > archived.since,
      );
    if (next === undefined) return path.slice(1);
    if (path.includes(next)) return undefined;
    path.push(next);
    last = next;
    if (next.timelines.length > 0 || next.clusterId === archived.clusterId) archived = next;
  }
}

function linksOf(primary: Primary, primaries: readonly Primary[]): Pick<Timeline, 'replacement' | 'doubt'> {
  const { clusterId, state } = primary;
  if (state.kind === 'unknown' && state.hasTakeover) return { doubt: replacementText(clusterId, state) };
  if (state.kind !== 'replaced') return {};
  const successors = successorsOf(primary, primaries);
  if (successors === undefined)
    return { doubt: `the takeovers after cluster ${clusterId} conflict, because they form a cycle` };
  return {
    replacement: {
      takeover: state.takeover,
      clusterIds: successors.map((each) => each.clusterId),
      names: successors.flatMap(({ timelines }) => timelines.map(({ name }) => name)),
    },
  };
}

export function linkTimelines(
  timelines: readonly Timeline[],
  records: RecordsByCluster,
): Pick<Model, 'timelines' | 'takeovers' | 'findings'> {
  const primaries = primariesOf(timelines, records).sort((left, right) => left.since - right.since);
  const linked = primaries.map((primary) => ({ ...primary, links: linksOf(primary, primaries) }));
  return {
    timelines: timelines.map((timeline) => ({
      ...timeline,
      ...linked.find((each) => each.timelines.includes(timeline))?.links,
    })),
    takeovers: primaries.flatMap(({ clusterId: formerClusterId, state }) =>
      state.kind === 'replaced'
        ? { formerClusterId, clusterId: state.takeover.successorId, point: state.takeover.point }
        : [],
    ),
    findings: linked.flatMap(
      ({ state, links }) => links.doubt ?? (state.kind === 'unknown' ? state.finding : []),
    ),
  };
}
