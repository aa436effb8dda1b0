import { periodStartAt } from '../succession/period.ts';
import {
  type ClusterPeriod,
  type Primary,
  primariesOf,
  type RecordsByCluster,
  successorsOf,
} from '../succession/primaries.ts';
import { replacementText } from '../succession/state.ts';
import { clusterOf, type Model, originOf, type Timeline } from './model.ts';

/** Links the timelines of a destination by its succession records (docs/internals/backups.md#successors). */

function periodOf(timeline: Timeline): ClusterPeriod {
  return { clusterId: clusterOf(timeline), since: periodStartAt(originOf(timeline.chains)) };
}

function belongsTo(timeline: Timeline, primary: Primary): boolean {
  const { clusterId, since } = periodOf(timeline);
  return clusterId === primary.clusterId && since === primary.since;
}

function linksOf(
  primary: Primary,
  primaries: readonly Primary[],
  timelines: readonly Timeline[],
): Pick<Timeline, 'replacement' | 'doubt'> {
  const { clusterId, state } = primary;
  if (state.kind === 'unknown' && state.hasTakeover) return { doubt: replacementText(clusterId, state) };
  if (state.kind !== 'replaced') return {};
  const { successors, hasCycle } = successorsOf(primary, primaries);
  if (hasCycle)
    return { doubt: `the takeovers after cluster ${clusterId} conflict, because they form a cycle` };
  return {
    replacement: {
      takeover: state.takeover,
      clusterIds: successors.map((each) => each.clusterId),
      names: successors
        .flatMap((each) => timelines.filter((timeline) => belongsTo(timeline, each)))
        .map(({ name }) => name),
    },
  };
}

export function linkTimelines(
  timelines: readonly Timeline[],
  records: RecordsByCluster,
): Pick<Model, 'timelines' | 'takeovers' | 'findings'> {
  const primaries = primariesOf(timelines.map(periodOf), records).sort(
    (left, right) => left.since - right.since,
  );
  const linked = primaries.map((primary) => ({ ...primary, links: linksOf(primary, primaries, timelines) }));
  return {
    timelines: timelines.map((timeline) => ({
      ...timeline,
      ...linked.find((each) => belongsTo(timeline, each))?.links,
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
