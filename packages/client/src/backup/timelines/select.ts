import { plural } from '@flotilla/base';
import { lacksAncestor } from '../ancestry.ts';
import { BackupError } from '../backup-error.ts';
import { backupStartTime, isLongBefore } from '../names.ts';
import { sourceIn } from './build.ts';
import { isAhead } from './continuity.ts';
import {
  ancestryOf,
  type Chain,
  endOf,
  hasAncestor,
  type Instant,
  instantsOf,
  instantText,
  isIntact,
  isPoint,
  lastOf,
  type Model,
  nameOf,
  type Timeline,
  timeText,
  type Unplaced,
} from './model.ts';
import { periodsOf } from './periods.ts';

/** Selects the backup or the point that a command reads. It fails where the model allows more than one answer. */

export const LATEST: number = Number.POSITIVE_INFINITY;

export interface Request {
  /** The value of `--at`. Without it, points are no candidates. */
  readonly time?: number | undefined;
  /** Considers only this backup and its points. */
  readonly backupId?: string | undefined;
  /** The value of `--timeline`. */
  readonly timeline?: string | undefined;
  /** The cluster that will receive the keys. Its own timelines are preferred, unless one is named. */
  readonly liveId?: string | undefined;
}

interface Selection {
  readonly chosen: Instant;
  /** The time of the last point that may belong to its timeline; 0 if there is none. */
  readonly pointsUntil: number;
  readonly warnings: readonly string[];
}

function notFound(message: string): BackupError {
  return new BackupError('not-found', message);
}

/** Returns the timelines that have a matching chain, without the clusters that were restored from its cluster. */
function endingWith(timelines: readonly Timeline[], matches: (chain: Chain) => boolean): Timeline[] {
  return timelines.flatMap(({ chains }) => {
    const clusterId = chains.find(matches)?.backup.clusterId;
    const own = chains.slice(0, chains.findLastIndex(({ backup }) => backup.clusterId === clusterId) + 1);
    return own.length === 0 ? [] : { name: nameOf(lastOf(own)), chains: own };
  });
}

/** Accepts a cluster ID, or any name that a timeline has had, because its name changes with each backup. */
export function timelinesNamed(
  timelines: readonly Timeline[],
  name: string | undefined,
): readonly Timeline[] {
  if (name === undefined) return timelines;
  const found = endingWith(timelines, (chain) =>
    [nameOf(chain), chain.backup.id, chain.backup.clusterId].includes(name),
  );
  if (found.length > 0) return found;
  throw notFound(`there is no timeline ${JSON.stringify(name)}: see flotilla backup list`);
}

/** Fails if a backup or a point is known to lie outside the named timeline. */
export function checkInTimeline({ timelines }: Model, id: string, name: string | undefined): void {
  const hasId = ({ chains }: Timeline): boolean => instantsOf(chains).some((each) => each.id === id);
  if (!timelinesNamed(timelines, name).some(hasId) && timelines.some(hasId))
    throw notFound(
      `${id} is not in the timeline ${name}: see flotilla backup list, and omit --id or --timeline`,
    );
}

function competing(timelines: readonly Timeline[]): BackupError {
  const lasts = timelines.map(({ chains }) => lastOf(chains));
  const choices = timelines.map(({ name, chains }) => {
    const { id, clusterId, records } = lastOf(chains).backup;
    return `--timeline ${name} for cluster ${clusterId} until ${timeText(endOf(chains).time)} (last backup: --id ${id}, ${plural(records, 'record')})`;
  });
  const isForked = new Set(lasts.map(({ backup }) => backup.clusterId)).size < lasts.length;
  const cause =
    lasts.map(({ ancestry }) => ancestry).find((each) => each instanceof BackupError)?.message ??
    (isForked
      ? 'a cluster was cloned, or may have lost writes that were backed up'
      : 'several clusters have used it');
  return notFound(
    `the destination has ${timelines.length} timelines, because ${cause}. Add ${choices.join(', or ')}`,
  );
}

/** Returns the model as if the destination had only one backup. */
function restrictedTo(model: Model, backupId: string): Model {
  if (!model.backups.some(({ id }) => id === backupId))
    throw notFound(`backup ${backupId} does not exist: see flotilla backup list`);
  const isNamed = ({ backup }: Chain | Unplaced): boolean => backup.id === backupId;
  const timelines = model.timelines
    .map(({ name, chains }) => ({ name, chains: chains.filter(isNamed) }))
    .filter(({ chains }) => chains.length > 0);
  return { ...model, timelines, unplaced: model.unplaced.filter(isNamed) };
}

/** Whether nothing shows an origin in another timeline. It may then have had data of its own before its first backup. */
function isIndependent({ chains }: Timeline, timelines: readonly Timeline[]): boolean {
  const [first] = chains;
  if (first === undefined) return false;
  const { clusterId, time } = first.backup;
  const earlier = timelines.flatMap((each) => each.chains).filter(({ backup }) => backup.time < time);
  return (
    sourceIn(earlier, chains) === undefined && !earlier.some(({ backup }) => backup.clusterId === clusterId)
  );
}

function selectTimeline({ timelines, unplaced, location }: Model, request: Request): Timeline {
  const { time = LATEST, liveId } = request;
  if (timelines.length === 0) {
    const unreadable = unplaced.map(({ backup }) => backup).findLast((each) => each.state === 'unreadable');
    if (unreadable !== undefined) throw new BackupError(unreadable.reason, unreadable.problem);
    throw notFound(
      `there is no complete backup in ${location}: check the location, or run flotilla backup create`,
    );
  }
  const begun = timelines.filter(({ chains }) => chains.some(({ backup }) => backup.time <= time));
  if (begun.length === 0) {
    const first = Math.min(...timelines.flatMap(({ chains }) => chains.map(({ backup }) => backup.time)));
    throw notFound(
      `nothing is as old as ${timeText(time)}: the earliest recoverable time is ${timeText(first)}`,
    );
  }
  const own =
    request.timeline === undefined ? endingWith(begun, ({ backup }) => backup.clusterId === liveId) : [];
  const candidates =
    own.length > 0 ? own : timelines.filter((each) => begun.includes(each) || isIndependent(each, timelines));
  if (candidates.length > 1) throw competing(candidates);
  return lastOf(candidates);
}

/** Returns the last instant at or before a time, even one that is damaged. Damage is never a reason to choose an older one. */
function instantAt(chains: readonly Chain[], time: number): Instant {
  const lasts = chains
    .flatMap(({ instants }) => instants.findLast((each) => each.time <= time) ?? [])
    .sort((left, right) => left.time - right.time || Number(isIntact(left)) - Number(isIntact(right)));
  // The log times of two groups can differ slightly.
  return lasts.reduceRight((newest, each) => (isAhead(each, newest) ? each : newest));
}

function checkIntact(chains: readonly Chain[], chosen: Instant): void {
  if (isIntact(chosen) || !isPoint(chosen)) return;
  const {
    reason = 'damaged',
    message = `restore point ${chosen.id} depends on an earlier point, whose file is missing`,
  } = chosen.error ?? {};
  const earlier = instantsOf(chains)
    .filter((each) => isIntact(each) && each.time <= chosen.time)
    .sort((left, right) => left.time - right.time)
    .at(-1);
  if (earlier === undefined || reason === 'storage') throw new BackupError(reason, message);
  throw new BackupError(
    reason,
    `${message}. To use ${instantText(earlier)} instead, replace --at with --id ${earlier.id}`,
  );
}

function checkCovered(chains: readonly Chain[], chosen: Instant, time: number): void {
  const next = periodsOf(chains).find(({ to }) => to >= time);
  if (time === chosen.time || (next !== undefined && next.from <= time)) return;
  const before = `use --at ${timeText(chosen.time)}`;
  if (next !== undefined)
    throw notFound(
      `${timeText(time)} is in a gap without restore points: ${before} before it, or --at ${timeText(next.from)} after it`,
    );
  const why =
    endOf(chains).time > time
      ? 'the file of a restore point is missing or unreadable'
      : 'the cluster was idle or no archiver was running';
  throw notFound(
    `no restore point covers ${timeText(time)}, because ${why}: ${before} for the last state before it`,
  );
}

/** Whether a backup without a readable manifest is known neither to be newer than `chosen`, nor to be a competing timeline. */
function isSuperseded(
  { backup: { id }, pointTimes }: Unplaced,
  { chains }: Timeline,
  chosen: Instant,
  request: Request,
): boolean {
  const { time = LATEST, liveId, timeline } = request;
  const own = lastOf(chains.filter(({ backup }) => backup.id === chosen.backupId));
  const start = pointTimes[0] ?? backupStartTime(id);
  const end = pointTimes.at(-1) ?? 0;
  // Any time but the latest is covered by the timeline's own points, whatever else the timeline has.
  const isCovered = time !== LATEST;
  if (isCovered && (start > time || chains.some((chain) => hasAncestor(chain, id)))) return true;
  const ancestry = ancestryOf(own);
  const ancestor = ancestry?.ancestors.find((each) => each.id === id);
  if (ancestor !== undefined && (end <= ancestor.pointsUntil || !ancestor.isClosed)) return true;
  const precedesRestore = id <= (ancestry?.restoredFrom ?? '');
  const isTimelineGiven = timeline !== undefined || liveId === chosen.clusterId;
  const isForeign =
    ancestry !== undefined && (ancestor !== undefined || lacksAncestor(ancestry, { id, time: start }));
  if (isForeign && !precedesRestore && !isTimelineGiven) return false;
  return isCovered || (pointTimes.length > 0 ? start <= chosen.time : isLongBefore(start, chosen));
}

/** Fails if a backup without a readable manifest may be the better choice, and otherwise returns its warnings. */
function checkUnplaced(unplaced: Unplaced, timeline: Timeline, chosen: Instant, request: Request): string[] {
  const { backup, pointTimes, isCopied } = unplaced;
  const { id } = backup;
  const { time } = request;
  const later = pointTimes.findLast((each) => time !== undefined && chosen.time < each && each <= time);
  const isExact = time !== undefined && time !== LATEST;
  if (later === undefined && !isCopied) {
    const warning = `backup ${id} was skipped, because it is still running, has failed, or has lost its manifest`;
    return isExact || id < chosen.backupId ? [] : [warning];
  }
  const [reason, problem] =
    backup.state === 'unreadable'
      ? [backup.reason, `is unreadable: ${backup.problem}`]
      : ([
          'not-found',
          'has no manifest: wait if it is still running, put the manifest back, or move the backup away',
        ] as const);
  if (later === undefined && isSuperseded(unplaced, timeline, chosen, request))
    return [`backup ${id} was skipped, because it ${problem}`];
  const has = later === undefined ? 'may have later writes' : `has a restore point of ${timeText(later)}`;
  const remedy = isExact ? `replace --at with --id ${chosen.id}` : `add --id ${chosen.backupId}`;
  throw new BackupError(
    reason,
    `backup ${id} ${has}, but ${problem}. To use ${instantText(chosen)} instead, ${remedy}`,
  );
}

/** Without an ancestry, only the revisions show that `chosen` continues the recent points of another backup. */
function checkCompared(chains: readonly Chain[], chosen: Instant): void {
  for (const { backupId, time, error } of chains.map(({ instants }) => lastOf(instants))) {
    if (error?.reason !== 'storage' || isLongBefore(time, chosen) || hasAncestor(lastOf(chains), backupId))
      continue;
    throw new BackupError(
      'storage',
      `backup ${backupId} may have later writes, but is unreadable: ${error.message}. To use ${instantText(chosen)} instead, add --id ${chosen.backupId}`,
    );
  }
}

export function select(whole: Model, request: Request): Selection {
  const { time, backupId } = request;
  if (backupId !== undefined) checkInTimeline(whole, backupId, request.timeline);
  const named = { ...whole, timelines: timelinesNamed(whole.timelines, request.timeline) };
  const model = backupId === undefined ? named : restrictedTo(named, backupId);
  const timeline = selectTimeline(model, request);
  const { chains } = timeline;
  const chosen = time === undefined ? lastOf(chains).instants[0] : instantAt(chains, time);
  checkIntact(chains, chosen);
  const warnings = model.unplaced.flatMap((each) => checkUnplaced(each, timeline, chosen, request));
  if (time === LATEST) checkCompared(chains, chosen);
  else if (time !== undefined) checkCovered(chains, chosen, time);
  const ends = chains.map(({ instants }) => lastOf(instants)).filter(isPoint);
  const pointsUntil = Math.max(
    0,
    ...ends.map((end) => end.time),
    ...model.unplaced.map(({ pointTimes }) => pointTimes.at(-1) ?? 0),
  );
  return { chosen, pointsUntil, warnings };
}
