import { countText } from '@flotilla/base';
import type { ClusterConfig, ClusterStatus } from '@flotilla/client';

/** How far replicas are that go from one store to another, put together from config and status. */

export type ReplicaPhase =
  /** Its turn has not come. */
  | 'queued'
  /** The new store has not begun. */
  | 'waiting'
  | 'copying'
  /** It has the log and gets its vote; the old replica goes. */
  | 'joining'
  | 'cancelling'
  /** The group has no majority, and decides nothing until it has one again. */
  | 'blocked';

export interface ReplicaProgress {
  readonly gid: number;
  readonly from: string;
  /** Empty while nothing is decided. */
  readonly to: string;
  readonly phase: ReplicaPhase;
  /** Entries that the new replica lacks; undefined while nobody can say. */
  readonly lag: number | undefined;
  /** Of a group that is blocked: the stores on which no sound replica of it answers. */
  readonly missing?: readonly string[];
}

/** What is watched: one group, or all that a store holds. */
export type Watched = { readonly gid: number } | { readonly store: string };

export function replicasUnderWay(
  config: ClusterConfig,
  status: ClusterStatus,
  watched: Watched,
): readonly ReplicaProgress[] {
  return steps(config, status, watched).map((step) => {
    const group = status.groups.find(({ gid }) => gid === step.gid);
    if (group?.leader !== '') return step;
    const missing = group.replicas.filter(({ role }) => role === 'unknown').map(({ storeId }) => storeId);
    // With a majority it is an election, and over before anybody could act.
    if (2 * missing.length < group.replicas.length) return step;
    return { ...step, phase: 'blocked', lag: undefined, missing };
  });
}

function steps(config: ClusterConfig, status: ClusterStatus, watched: Watched): readonly ReplicaProgress[] {
  return [config.controller, ...config.groups].flatMap(({ gid, replicas, change }): ReplicaProgress[] => {
    const from = replicas.find((place) => place.raftId === change?.remove)?.storeId;
    const isWatched = 'gid' in watched ? gid === watched.gid : from === watched.store;
    if (change === undefined || from === undefined || !isWatched) {
      const isHeld = 'store' in watched && replicas.some((place) => place.storeId === watched.store);
      return isHeld ? [{ gid, from: watched.store, to: '', phase: 'queued', lag: undefined }] : [];
    }
    const seen = status.groups.find((group) => group.gid === gid);
    const progress = { gid, from, to: change.add.storeId };
    if (change.cancelling) return [{ ...progress, phase: 'cancelling', lag: undefined }];
    const { role = 'unknown', match = 0 } = seen?.incoming ?? {};
    if (role === 'unknown') return [{ ...progress, phase: 'waiting', lag: undefined }];
    if (role !== 'learner') return [{ ...progress, phase: 'joining', lag: 0 }];
    const lag = Math.max(0, (seen?.commitIndex ?? 0) - match);
    return [{ ...progress, phase: 'copying', lag }];
  });
}

const phaseWords: Readonly<Record<ReplicaPhase, string>> = {
  queued: 'waits for its turn',
  waiting: 'waits for the new store',
  copying: 'copying',
  joining: 'joining',
  cancelling: 'taken back',
  blocked: 'waits for a majority',
};

/** `group 1  s3 -> s4  copying, 3,120 entries to go`. */
export function progressText({ gid, from, to, phase, lag, missing }: ReplicaProgress): string {
  const name = gid === 0 ? 'controller' : `group ${gid}`;
  const way = to === '' ? from : `${from} -> ${to}`;
  const left = phase === 'copying' && lag !== undefined ? `, ${countText(lag)} entries to go` : '';
  const why =
    missing === undefined
      ? ''
      : `: it misses its replicas on ${missing.join(', ')}; flotilla doctor tells what to do`;
  return `${name}  ${way}  ${phaseWords[phase]}${left}${why}`;
}
