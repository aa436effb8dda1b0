import { BackupError, listRestorePoints, type RestorePoint } from '@flotilla/client';
import type { Listed } from './catalog.ts';
import type { Destination } from './destination.ts';

/** The times to which a destination can restore. */

/** A backup or a restore point. */
export interface Instant extends RestorePoint {
  readonly backupId: string;
  readonly clusterId: string;
}

/** A time during which an archiver observed a cluster without interruption, or the instant of a backup. */
export interface Period {
  readonly clusterId: string;
  readonly from: number;
  to: number;
  points: number;
  /** The size of the points. */
  fileBytes: number;
}

export function timeText(time: number): string {
  return new Date(time).toISOString();
}

export function isPoint({ id, backupId }: Pick<Instant, 'id' | 'backupId'>): boolean {
  return id !== backupId;
}

/** Returns each backup that has a manifest, followed by its points. */
export async function listInstants(store: Destination, backups: readonly Listed[]): Promise<Instant[]> {
  const instants: Instant[] = [];
  for (const backup of backups) {
    if (!('clusterId' in backup)) continue;
    const { id, time, clusterId, state } = backup;
    const own = { id, time, followsGap: true, isBroken: state === 'broken', fileBytes: 0 };
    for (const each of [own, ...(await listRestorePoints(store, id))])
      instants.push({ ...each, backupId: id, clusterId });
  }
  return instants;
}

/** Returns the recoverable periods, oldest first. Those of one cluster do not overlap. */
export function periodsOf(instants: readonly Instant[]): Period[] {
  const parts: Period[] = [];
  for (const instant of instants.filter(({ isBroken }) => !isBroken)) {
    const { clusterId, time, followsGap, fileBytes } = instant;
    const part = { clusterId, from: time, to: time, points: Number(isPoint(instant)), fileBytes };
    const last = parts.at(-1);
    if (followsGap || last === undefined) parts.push(part);
    else extend(last, part);
  }
  const periods: Period[] = [];
  for (const part of parts.sort((left, right) => left.from - right.from)) {
    const last = periods.findLast(({ clusterId }) => clusterId === part.clusterId);
    if (last === undefined || last.to < part.from) periods.push(part);
    else extend(last, part);
  }
  return periods;
}

function extend(period: Period, { to, points, fileBytes }: Period): void {
  period.to = Math.max(period.to, to);
  period.points += points;
  period.fileBytes += fileBytes;
}

/**
 * Returns the pairs of backups, the older first, whose points come from two copies of one cluster that ran at the same time. One
 * archiver stores each point in the older chain before the newer, and only the first point of the newer may get another time.
 */
export function forksOf(instants: readonly Instant[]): (readonly [Instant, Instant])[] {
  const chains = [...Map.groupBy(instants, ({ backupId }) => backupId).values()].filter(
    ({ length }) => length > 1,
  );
  return chains.flatMap((older, at) => {
    const whole = older.filter(({ isBroken }) => !isBroken);
    const times = new Set(whole.map(({ time }) => time));
    const end = whole.at(-1);
    const isForeign = ({ clusterId, time }: Instant): boolean =>
      clusterId === end?.clusterId && time < end.time && !times.has(time);
    return chains
      .slice(at + 1)
      .filter((newer) => newer.some((each, index) => index > 1 && isForeign(each)))
      .map((newer) => [older[0] as Instant, newer[0] as Instant] as const);
  });
}

/** Returns the instants of the one cluster that a time can refer to. `liveId` is the cluster that will receive the keys. */
function ofOneCluster(
  instants: readonly Instant[],
  time: number,
  liveId: string | undefined,
): readonly Instant[] {
  const earlier = instants.filter((each) => each.time <= time).sort((left, right) => left.time - right.time);
  const lasts = new Map(earlier.map((each) => [each.clusterId, each]));
  const only = lasts.size === 1 ? earlier[0] : lasts.get(liveId ?? '');
  if (only !== undefined) return instants.filter(({ clusterId }) => clusterId === only.clusterId);
  if (lasts.size === 0) return instants;
  const choices = [...lasts.values()].map(
    (each) => `--id ${each.backupId} for cluster ${each.clusterId} at ${timeText(each.time)}`,
  );
  throw new BackupError('not-found', `the destination has several clusters: add ${choices.join(', or ')}`);
}

/**
 * Returns the last instant at or before a time. A time in a gap is refused, because much may have been written since that
 * instant. A broken instant is returned, and fails when it is opened: it is never a reason to choose an older one.
 */
export function instantAt(all: readonly Instant[], time: number, liveId?: string): Instant {
  const instants = ofOneCluster(all, time, liveId);
  const chosen = instants
    .filter((instant) => instant.time <= time)
    .sort((left, right) => left.time - right.time || Number(right.isBroken) - Number(left.isBroken))
    .at(-1);
  const periods = periodsOf(instants);
  const next = periods.find(({ from }) => from > time);
  // A misdated point can have an earlier time than its backup.
  if (chosen === undefined || !instants.some((each) => !isPoint(each) && each.time <= time)) {
    throw new BackupError(
      'not-found',
      next === undefined
        ? 'there is no complete backup: check the location, or run flotilla backup create'
        : `nothing is as old as ${timeText(time)}: the earliest recoverable time is ${timeText(next.from)}`,
    );
  }
  const fork = forksOf(instants).find(
    (pair) => pair[1].time <= time && pair.some(({ id }) => id === chosen.backupId),
  );
  if (fork !== undefined)
    throw new BackupError(
      'not-found',
      `a cluster and its clone have both recorded points here, or a clock was set back: add --id ${fork[0].id} or --id ${fork[1].id}`,
    );
  const isCovered = periods.some(({ from, to }) => from <= time && time <= to);
  if (isCovered || next === undefined || chosen.isBroken) return chosen;
  throw new BackupError(
    'not-found',
    `${timeText(time)} is in a gap without restore points: use --at ${timeText(chosen.time)} before it, or --at ${timeText(next.from)} after it`,
  );
}
