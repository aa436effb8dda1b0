import { shellWord } from '@flotilla/base';
import { lacksAncestor } from '../ancestry.ts';
import { BackupError } from '../backup-error.ts';
import { backupStartTime, isLongBefore } from '../names.ts';
import { isAhead } from './continuity.ts';
import { MissingFileError } from './missing-files.ts';
import {
  ancestryOf,
  type Chain,
  clusterOf,
  endOf,
  hasAncestor,
  type Instant,
  instantsOf,
  instantText,
  isIntact,
  isPoint,
  lastOf,
  leadsTo,
  type Model,
  type Timeline,
  takeoverBefore,
  timeText,
  type Unplaced,
} from './model.ts';
import { periodsOf } from './periods.ts';
import {
  checkInTimeline,
  checkSuccession,
  LATEST,
  notFound,
  type Request,
  restrictedTo,
  selectTimeline,
  timelinesNamed,
} from './select-timeline.ts';

/** Selects the backup or the point that a command reads. It fails where the model allows more than one answer. */

interface Selected extends Timeline {
  /** The timelines from which recorded takeovers lead to it. */
  readonly predecessors: readonly Timeline[];
}

interface Selection {
  readonly chosen: Instant;
  /** The last backup of its timeline. */
  readonly lastBackup: Instant;
  /** The last restore point of its timeline. */
  readonly lastPoint: Instant | undefined;
  readonly warnings: readonly string[];
}

/** Returns the last instant at or before a time, even one that is damaged. Damage is never a reason to choose an older one. */
function instantAt(chains: readonly Chain[], time: number): Instant {
  const lasts = chains
    .flatMap(({ instants }) => instants.findLast((each) => each.time <= time) ?? [])
    .sort((left, right) => left.time - right.time || Number(isIntact(left)) - Number(isIntact(right)));
  // The log times of two groups can differ slightly.
  return lasts.reduceRight((newest, each) => (isAhead(each, newest) ? each : newest));
}

/** Tells the operator how to accept a state that may not be the latest. */
function choiceOf(instant: Instant): string {
  return `To use ${instantText(instant)} instead, omit --at and add --id ${instant.id}`;
}

function checkIntact(chains: readonly Chain[], chosen: Instant): void {
  if (isIntact(chosen) || (!isPoint(chosen) && chosen.error === undefined)) return;
  const {
    reason = 'damaged',
    message = `restore point ${chosen.id} depends on an earlier point, whose file is missing`,
  } = chosen.error ?? {};
  const earlier = instantsOf(chains)
    .filter((each) => isIntact(each) && each.time <= chosen.time)
    .sort((left, right) => left.time - right.time)
    .at(-1);
  const options = chosen.error instanceof MissingFileError ? { cause: chosen.error } : {};
  if (earlier === undefined || reason === 'storage') throw new BackupError(reason, message, options);
  throw new BackupError(reason, `${message}. ${choiceOf(earlier)}`, options);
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
  { chains, predecessors }: Selected,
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
  const precedesTakeover = predecessors.length > 0 && id <= (ancestry?.restoredFrom ?? '');
  const isTimelineGiven = timeline !== undefined || liveId === chosen.clusterId;
  const isForeign =
    ancestry !== undefined && (ancestor !== undefined || lacksAncestor(ancestry, { id, time: start }));
  if (isForeign && !precedesTakeover && !isTimelineGiven) return false;
  return isCovered || (pointTimes.length > 0 ? start <= chosen.time : isLongBefore(start, chosen));
}

/** Fails if a backup without a readable manifest may be the better choice, and otherwise returns its warnings. */
function checkUnplaced(unplaced: Unplaced, timeline: Selected, chosen: Instant, request: Request): string[] {
  const { backup, pointTimes, isCopied } = unplaced;
  const { id } = backup;
  const { time = LATEST } = request;
  const later = pointTimes.findLast((each) => chosen.time < each && each <= time);
  if (later === undefined && !isCopied) {
    const warning = `backup ${id} was skipped, because it is still running, has failed, or has lost its manifest`;
    return time !== LATEST || id < chosen.backupId ? [] : [warning];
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
  throw new BackupError(reason, `backup ${id} ${has}, but ${problem}. ${choiceOf(chosen)}`);
}

/** Whether the archiver of a timeline is taking this backup. It stores each point in both of its chains. */
function isRunningIn({ chains }: Timeline, { backup, pointTimes }: Unplaced): boolean {
  if (backup.state !== 'incomplete' || pointTimes.length === 0) return false;
  const times = new Set(instantsOf(chains).map(({ time }) => time));
  return pointTimes.slice(-2).every((time) => times.has(time));
}

/** Without an ancestry, only the revisions show that `chosen` continues the recent points of another backup. */
function checkCompared(chains: readonly Chain[], chosen: Instant): void {
  for (const { backupId, time, error } of chains.map(({ instants }) => lastOf(instants))) {
    if (error?.reason !== 'storage' || isLongBefore(time, chosen) || hasAncestor(lastOf(chains), backupId))
      continue;
    throw new BackupError(
      'storage',
      `backup ${backupId} may have later writes, but is unreadable: ${error.message}. ${choiceOf(chosen)}`,
    );
  }
}

/** Names the data of a replaced timeline that its successor did not start with. */
function omittedIn(former: Timeline, location: string): string[] {
  const end = endOf(former.chains);
  const point = takeoverBefore(former, end);
  if (point === undefined) return [];
  const digest = instantsOf(former.chains).find(({ id }) => id === point.id)?.position?.digest;
  if (digest !== undefined && digest === end.position?.digest) return [];
  return [
    `the replaced cluster ${clusterOf(former)} may have later writes, which this timeline lacks: the takeover has the data of ${timeText(point.time)}, and that cluster continues until ${timeText(end.time)}. To read them, run this with the same keys: flotilla dump --from-backup ${shellWord(location)} --timeline ${former.name}`,
  ];
}

export function select(whole: Model, request: Request): Selection {
  const { time = LATEST, backupId } = request;
  if (backupId !== undefined) checkInTimeline(whole, backupId, request.timeline);
  const named = { ...whole, timelines: timelinesNamed(whole.timelines, request.timeline) };
  const model = backupId === undefined ? named : restrictedTo(named, backupId);
  const timeline = selectTimeline(model, request);
  const { chains } = timeline;
  const chosen = instantAt(chains, time);
  const warnings = [...whole.findings, ...checkSuccession(timeline, chosen, request)];
  checkIntact(chains, chosen);
  const predecessors = whole.timelines.filter((each) => leadsTo(each, timeline));
  const unplaced = model.unplaced.filter((each) => !predecessors.some((former) => isRunningIn(former, each)));
  for (const each of unplaced)
    warnings.push(...checkUnplaced(each, { ...timeline, predecessors }, chosen, request));
  if (time === LATEST) {
    warnings.push(...predecessors.flatMap((each) => omittedIn(each, whole.location)));
    checkCompared(chains, chosen);
  } else checkCovered(chains, chosen, time);
  const lastPoint = chains
    .map(({ instants }) => lastOf(instants))
    .filter(isPoint)
    .sort((left, right) => left.time - right.time)
    .at(-1);
  return { chosen, lastBackup: lastOf(chains).instants[0], lastPoint, warnings };
}
