import { LOG_TIME_SKEW_MS } from '../../../core/index.ts';
import { lacksAncestor } from '../ancestry.ts';
import { BackupError } from '../backup-error.ts';
import { ancestryOf, type Chain, type Instant, lastOf } from './model.ts';

/** Decides whether a backup continues earlier backups of its cluster, and their points (docs/internals/backups.md#timelines). */

export const Continuity = {
  /** The revisions or the points show two histories. */
  contradicted: 0,
  /** The ancestry does not include all of the earlier writes, or is unreadable. */
  unproven: 1,
  /** The revisions agree, and there is no ancestry that reaches back so far. */
  assumed: 2,
  proven: 3,
} as const;
export type Continuity = (typeof Continuity)[keyof typeof Continuity];

/** After a doubling, the lower half of a shard has its number and its revision. Unknown revisions count as present. */
export function hasRevisions({ position: later }: Instant, { position: earlier }: Instant): boolean {
  if (later === undefined || earlier === undefined) return true;
  return earlier.revisions.every((revision, shard) => (later.revisions[shard] ?? -1) >= revision);
}

export function isAhead(one: Instant, other: Instant): boolean {
  return one.clusterId === other.clusterId && hasRevisions(one, other) && !hasRevisions(other, one);
}

function hasSameRecords({ position: one }: Instant, { position: other }: Instant): boolean {
  return one !== undefined && one.digest === other?.digest;
}

function mayPrecede(earlier: Instant, later: Instant): boolean {
  return earlier.time <= later.time + LOG_TIME_SKEW_MS && hasRevisions(later, earlier);
}

function haveOrderedRevisions(later: Chain, earlier: Chain): boolean {
  const knownOf = ({ instants }: Chain): Instant[] => [
    instants[0],
    instants.findLast(({ position }) => position !== undefined) ?? instants[0],
  ];
  return knownOf(earlier).every((one) =>
    knownOf(later).every((other) => mayPrecede(one, other) || mayPrecede(other, one)),
  );
}

/** One archiver stores each point in the older chain before the newer. Only the first point of the newer may get another time. */
function haveOneArchiver(later: Chain, earlier: Chain): boolean {
  const whole = earlier.instants.filter(({ isBroken }) => !isBroken);
  const times = new Set(whole.map(({ time }) => time));
  const end = whole.at(-1)?.time ?? 0;
  return later.instants.slice(2).every(({ time }) => time >= end || times.has(time));
}

/** Whether the cluster was loaded again between two backups, as a former primary that became a standby. */
function hasOtherOrigin(later: Chain, earlier: Chain): boolean {
  const [origin, before] = [ancestryOf(later)?.restoredFrom, ancestryOf(earlier)];
  return origin !== undefined && before !== undefined && before.restoredFrom !== origin;
}

function continuityOf(later: Chain, earlier: Chain): Continuity {
  if (
    earlier.branch !== undefined ||
    !haveOrderedRevisions(later, earlier) ||
    !haveOneArchiver(later, earlier)
  )
    return Continuity.contradicted;
  const { ancestry } = later;
  if (ancestry === undefined) return Continuity.assumed;
  if (ancestry instanceof BackupError || lacksAncestor(ancestry, earlier.backup)) return Continuity.unproven;
  const ancestor = ancestry.ancestors.find(({ id }) => id === earlier.backup.id);
  if (ancestor === undefined)
    return hasOtherOrigin(later, earlier) ? Continuity.unproven : Continuity.assumed;

  const [start] = later.instants;
  const beyond = earlier.instants.slice(1).filter(({ time }) => time > ancestor.pointsUntil);
  if (beyond.length === 0) return Continuity.proven;
  // Before version 0.6.0, the end of a backup's points was not recorded.
  if (earlier.ancestry === undefined) return Continuity.assumed;
  // One point, or several attempts to store it, may await their acknowledgement.
  const pending = beyond.filter(({ time }) => ancestor.isClosed || time <= start.time);
  if (new Set(pending.map(({ coversFrom }) => coversFrom)).size > 1) return Continuity.unproven;
  const end = lastOf(beyond);
  const isStillFollowed = !pending.includes(end);
  return isStillFollowed || hasSameRecords(end, start) || hasSameRecords(end, earlier.instants[0])
    ? Continuity.proven
    : Continuity.unproven;
}

/** Compares a backup with the last backup of a timeline, and with the points that follow that one. */
export function continuityWith(later: Chain, timeline: readonly Chain[]): Continuity {
  const last = lastOf(timeline);
  const open = timeline.filter((chain) => chain === last || lastOf(chain.instants).time > last.backup.time);
  return Math.min(...open.map((chain) => continuityOf(later, chain))) as Continuity;
}
