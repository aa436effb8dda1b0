import { plural, quote } from '@flotilla/base';
import { BackupError } from '../backup-error.ts';
import { sourceIn } from './build.ts';
import {
  type Chain,
  clusterOf,
  currentAmong,
  endOf,
  type Instant,
  instantsOf,
  instantText,
  lastOf,
  leadsTo,
  type Model,
  nameOf,
  successorText,
  type Timeline,
  takeoverBefore,
  timeText,
  type Unplaced,
} from './model.ts';

/** Selects the timeline that a command reads. It follows recorded takeovers, and infers none (docs/internals/backups.md#successors). */

export const LATEST: number = Number.POSITIVE_INFINITY;

export interface Request {
  /** The value of `--at`. Default: `LATEST`. */
  readonly time?: number | undefined;
  /** Considers only this backup and its points. */
  readonly backupId?: string | undefined;
  /** The value of `--timeline`. */
  readonly timeline?: string | undefined;
  /** The cluster that will receive the keys. Its own timelines are preferred, unless one is named. */
  readonly liveId?: string | undefined;
}

export function notFound(message: string): BackupError {
  return new BackupError('not-found', message);
}

/** Accepts a cluster ID, or any name that a timeline has had, because its name changes with each backup. */
function hasName({ chains }: Timeline, name: string | undefined): boolean {
  return chains.some((chain) =>
    [nameOf(chain), chain.backup.id, chain.backup.clusterId].some((each) => each === name),
  );
}

/** Whether the timeline is that of the cluster that will receive the keys, and not of an earlier period of it. */
function isLive(timeline: Timeline, { liveId, timeline: name }: Request): boolean {
  return (
    name === undefined &&
    clusterOf(timeline) === liveId &&
    timeline.replacement?.clusterIds.includes(liveId) !== true
  );
}

/** Returns the timelines with this name, and their recorded predecessors. */
export function timelinesNamed(
  timelines: readonly Timeline[],
  name: string | undefined,
): readonly Timeline[] {
  if (name === undefined) return timelines;
  const found = timelines.filter((each) => hasName(each, name));
  if (found.length > 0)
    return timelines.filter((each) => found.some((named) => each === named || leadsTo(each, named)));
  throw notFound(`there is no timeline ${quote(name)}: see flotilla backup list`);
}

/** Fails if a backup or a point is known to lie outside the named timeline. */
export function checkInTimeline({ timelines }: Model, id: string, name: string | undefined): void {
  const instantIn = ({ chains }: Timeline): Instant | undefined =>
    instantsOf(chains).find((each) => each.id === id);
  const isInside = timelinesNamed(timelines, name).some((timeline) => {
    const instant = instantIn(timeline);
    return (
      instant !== undefined && (hasName(timeline, name) || takeoverBefore(timeline, instant) === undefined)
    );
  });
  if (name !== undefined && !isInside && timelines.some(instantIn))
    throw notFound(
      `${id} is not in the timeline ${name}: see flotilla backup list, and omit --id or --timeline`,
    );
}

function competing(timelines: readonly Timeline[]): BackupError {
  const lasts = timelines.map(({ chains }) => lastOf(chains));
  const choices = timelines.map(({ name, chains }) => {
    const { id, clusterId, records } = lastOf(chains).backup;
    return `--timeline ${name} for cluster ${clusterId} until ${timeText(endOf(chains).time)} (last backup: ${id}, ${plural(records, 'record')})`;
  });
  const isForked = new Set(lasts.map(({ backup }) => backup.clusterId)).size < lasts.length;
  const cause =
    lasts.map(({ ancestry }) => ancestry).find((each) => each instanceof BackupError)?.message ??
    timelines.find(({ doubt }) => doubt !== undefined)?.doubt ??
    (isForked
      ? 'a cluster was cloned, or may have lost writes that were backed up'
      : 'several clusters have used it, and no takeover between them is recorded');
  return notFound(
    `the destination has ${timelines.length} timelines, because ${cause}. Add ${choices.join(', or ')}`,
  );
}

/** Returns the model as if the destination had only one backup. */
export function restrictedTo(model: Model, backupId: string): Model {
  if (!model.backups.some(({ id }) => id === backupId))
    throw notFound(`backup ${backupId} does not exist: see flotilla backup list`);
  const isNamed = ({ backup }: Chain | Unplaced): boolean => backup.id === backupId;
  const timelines = model.timelines
    .map((timeline) => ({ ...timeline, chains: timeline.chains.filter(isNamed) }))
    .filter(({ chains }) => chains.length > 0);
  return { ...model, timelines, unplaced: model.unplaced.filter(isNamed) };
}

/** Whether nothing shows an origin in another timeline. It may then have had data of its own before its first backup. */
function isIndependent(timeline: Timeline, timelines: readonly Timeline[]): boolean {
  const { chains } = timeline;
  const [first] = chains;
  if (first === undefined || timelines.some((each) => leadsTo(each, timeline))) return false;
  const { clusterId, time } = first.backup;
  const earlier = timelines.flatMap((each) => each.chains).filter(({ backup }) => backup.time < time);
  return (
    sourceIn(earlier, chains) === undefined && !earlier.some(({ backup }) => backup.clusterId === clusterId)
  );
}

export function selectTimeline({ timelines, unplaced, location }: Model, request: Request): Timeline {
  const { time = LATEST } = request;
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
  const own = begun.filter((each) => isLive(each, request));
  const candidates = currentAmong(
    own.length > 0 ? own : timelines.filter((each) => begun.includes(each) || isIndependent(each, timelines)),
  );
  if (candidates.length > 1) throw competing(candidates);
  return lastOf(candidates);
}

/** Fails if another cluster may have been the primary at `chosen`, unless the request names the timeline. Returns the warnings. */
export function checkSuccession(timeline: Timeline, chosen: Instant, request: Request): string[] {
  const { name, doubt } = timeline;
  const { time = LATEST, backupId } = request;
  const point = takeoverBefore(timeline, chosen);
  const replaced = successorText(timeline);
  if (backupId === undefined && !hasName(timeline, request.timeline) && !isLive(timeline, request)) {
    if (doubt !== undefined)
      throw notFound(`${doubt}. To use ${instantText(chosen)} anyway, add --timeline ${name}`);
    if (point !== undefined) {
      const other = point.id === '' ? '' : `, or --id ${point.id} without --at for the data of the takeover`;
      throw notFound(
        `${replaced}. The former primary may have later writes, which the successor lacks: use --timeline ${name} for ${instantText(chosen)}${other}`,
      );
    }
  }
  const wasPrimary = time <= (timeline.replacement?.takeover.point?.time ?? 0);
  return replaced === undefined || wasPrimary ? [] : [replaced];
}
