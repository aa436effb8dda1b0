import type { ClusterConfig, ClusterStatus } from '@flotilla/client';

/** The phase of a replica replacement, derived from the config and status. */

type ReplicaPhase =
  /** Not scheduled yet. */
  | 'queued'
  /** The target store has not started the replica. */
  | 'waiting'
  | 'copying'
  /** The new replica is promoted and the old one is being removed. */
  | 'joining'
  /** A replica is being removed without a replacement. */
  | 'removing'
  | 'cancelling'
  /** The group has lost its quorum. */
  | 'blocked';

export interface ReplicaProgress {
  readonly gid: number;
  /** Empty for an addition. */
  readonly from: string;
  /** Empty for a removal, and until a target is chosen. */
  readonly to: string;
  readonly phase: ReplicaPhase;
  /** Entries that the new replica lacks, if known. */
  readonly lag: number | undefined;
  /** The snapshot that the new replica is being sent. */
  readonly snapshot?: { readonly bytes: number; readonly totalBytes: number } | undefined;
  /** For a blocked group, the stores without a healthy, reachable replica. */
  readonly missing?: readonly string[];
}

/** One group, or all replicas of a store. */
type WatchedVoters = { readonly gid: number } | { readonly store: string };

type WatchedLearners = { readonly gid: number; readonly learners: readonly string[] };

export type Watched = WatchedVoters | WatchedLearners;

export function activeReplacements(
  config: ClusterConfig,
  status: ClusterStatus,
  watched: Watched,
): readonly ReplicaProgress[] {
  const open = 'learners' in watched ? learnerSteps(config, status, watched) : steps(config, status, watched);
  return open.map((step) => {
    const group = status.groups.find(({ gid }) => gid === step.gid);
    const isRemoval = step.phase === 'removing';
    if (group === undefined || (group.leader !== '' && !isRemoval)) return step;
    // A removal needs a quorum of the replicas that remain.
    const needed = group.replicas.filter(({ storeId }) => !isRemoval || storeId !== step.from);
    const missing = needed.filter(({ role }) => role === 'unknown').map(({ storeId }) => storeId);
    // With a quorum, the group is only holding an election.
    if (2 * missing.length < needed.length) return step;
    return { ...step, phase: 'blocked', lag: undefined, missing };
  });
}

/**
 * Returns the progress of a group's new read replicas. A leader sends snapshots to one read replica at a time, so
 * only the first unfinished one is shown.
 */
function learnerSteps(
  config: ClusterConfig,
  status: ClusterStatus,
  { gid, learners }: WatchedLearners,
): readonly ReplicaProgress[] {
  if (status.configNumber < config.number)
    return [{ gid, from: '', to: '', phase: 'queued', lag: undefined }];
  const group = status.groups.find((each) => each.gid === gid);
  const next = group?.learners?.find(({ storeId, role }) => learners.includes(storeId) && role !== 'learner');
  if (group === undefined || next === undefined) return [];
  const progress = { gid, from: '', to: next.storeId };
  if (next.role === 'unknown') return [{ ...progress, phase: 'waiting', lag: undefined }];
  return [
    {
      ...progress,
      phase: 'copying',
      lag: Math.max(0, group.commitIndex - next.match),
      snapshot: next.snapshot,
    },
  ];
}

function steps(
  config: ClusterConfig,
  status: ClusterStatus,
  watched: WatchedVoters,
): readonly ReplicaProgress[] {
  return [config.controller, ...config.groups].flatMap(
    ({ gid, replicas, learners = [], change }): ReplicaProgress[] => {
      const from = replicas.find((place) => place.raftId === change?.remove)?.storeId ?? '';
      const isWatched = 'gid' in watched ? gid === watched.gid : from === watched.store;
      const hasTarget = config.extensions?.replicaTargets?.some((target) => target.gid === gid) === true;
      if (change === undefined && isWatched && hasTarget) {
        return [{ gid, from: '', to: '', phase: 'queued', lag: undefined }];
      }
      if (change === undefined || !isWatched) {
        const isHeld =
          'store' in watched && [...replicas, ...learners].some((place) => place.storeId === watched.store);
        return isHeld ? [{ gid, from: watched.store, to: '', phase: 'queued', lag: undefined }] : [];
      }
      const seen = status.groups.find((group) => group.gid === gid);
      const progress = { gid, from, to: change.add.storeId };
      if (change.cancelling) return [{ ...progress, phase: 'cancelling', lag: undefined }];
      if (progress.to === '') return [{ ...progress, phase: 'removing', lag: undefined }];
      const { role = 'unknown', match = 0, snapshot } = seen?.incoming ?? {};
      if (role === 'unknown') return [{ ...progress, phase: 'waiting', lag: undefined }];
      // Until its snapshot is installed, the new replica does not know that it is a learner.
      if (role !== 'learner' && match > 0) return [{ ...progress, phase: 'joining', lag: 0 }];
      const lag = Math.max(0, (seen?.commitIndex ?? 0) - match);
      return [{ ...progress, phase: 'copying', lag, snapshot }];
    },
  );
}

const phaseLabels: Readonly<Record<ReplicaPhase, string>> = {
  queued: 'queued',
  waiting: 'waiting for the new store',
  copying: 'copying',
  joining: 'joining',
  removing: 'removing',
  cancelling: 'cancelling',
  blocked: 'waiting for a quorum',
};

/** `group 1  s3 -> s4  copying`. */
export function progressText({ gid, from, to, phase, missing }: ReplicaProgress): string {
  const name = gid === 0 ? 'controller' : `group ${gid}`;
  const way = to === '' ? from : from === '' ? `add ${to}` : `${from} -> ${to}`;
  const why =
    missing === undefined
      ? ''
      : `: the replicas on ${missing.join(', ')} are unavailable; see flotilla doctor`;
  return `${name}  ${way}  ${phaseLabels[phase]}${why}`;
}
