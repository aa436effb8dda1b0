import { quote } from '@flotilla/base';
import type { BackupErrorReason } from '../backup-error.ts';
import { BackupError } from '../backup-error.ts';
import { backupStartTime } from '../names.ts';
import { chainsAfter, sourceIn } from './build.ts';
import { chainOf, type Listed } from './catalog.ts';
import { Continuity, continuityWith, hasRevisions } from './continuity.ts';
import { MissingFileError } from './missing-files.ts';
import {
  ancestryOf,
  type Chain,
  endOf,
  type Instant,
  instantsOf,
  isIntact,
  isPoint,
  lastOf,
  leadsTo,
  type Model,
  type Timeline,
} from './model.ts';

/** Decides what `backup prune` removes. */

/** An incomplete backup counts as in progress until nothing has been written to it for this long. */
export const ABANDONED_AFTER_MS: number = 24 * 3_600_000;

export interface PrunePlan {
  /** The IDs of backups, or of the points of a branch. A backup precedes its base, so an interrupted prune breaks no chain. */
  readonly removed: readonly string[];
  /** The IDs of the backups and points that take their place, and must be verified first. */
  readonly successors: ReadonlySet<string>;
}

interface Retention {
  /** The number of complete backups in each timeline. */
  readonly keep: number;
  readonly keepForMs?: number | undefined;
  /** This machine's time. */
  readonly now: number;
}

export function nothingPruned(reason: BackupErrorReason, why: string): BackupError {
  return new BackupError(reason, `nothing was pruned, because ${why}`);
}

function checkReadable({ backups, timelines }: Model): void {
  for (const backup of backups) {
    if (backup.state === 'unreadable')
      throw nothingPruned(
        backup.reason,
        `backup ${backup.id} may depend on any other. Repair or delete its directory first: ${backup.problem}`,
      );
  }
  for (const { ancestry, instants } of timelines.flatMap(({ chains }) => chains)) {
    for (const error of [ancestry, ...instants.map((each) => each.error)])
      if (error instanceof BackupError && error.reason !== 'damaged') throw error;
  }
}

/** Missing files may still arrive. */
function mayBeIntact(instant: Instant): boolean {
  return !instant.isBroken && (instant.error === undefined || instant.error instanceof MissingFileError);
}

/** Returns the instants that cover the time from `since` on, and the newest point, to which an archiver may still append. */
function recentAmong(ordered: readonly Instant[], since: number | undefined): (Instant | undefined)[] {
  const first = since === undefined ? ordered.length : ordered.findLastIndex(({ time }) => time <= since);
  return [ordered.findLast(isPoint), ...ordered.slice(Math.max(0, first))];
}

/** Returns the IDs of the backups that stay whatever `keep` is. */
function retainedIn(
  timeline: Timeline,
  timelines: readonly Timeline[],
  since: number | undefined,
): Set<string | undefined> {
  const { chains } = timeline;
  const all = instantsOf(chains).sort((left, right) => left.time - right.time);
  // Revisions catch up, so without such a backup the timeline would seem to continue its rival.
  const forks = timelines
    .filter((rival) => rival !== timeline)
    .map((rival) =>
      chainsAfter(chains, rival.chains).findLast(
        (each) => continuityWith(each, rival.chains) < Continuity.assumed,
      ),
    );
  const instants = [
    ...recentAmong(all.filter(isIntact), since),
    ...recentAmong(all.filter(mayBeIntact), since),
    lastOf(chains).instants[0],
    ...forks.map((each) => each?.instants[0]),
  ];
  return new Set(instants.map((instant) => instant?.backupId));
}

/** Returns the first instant of a later chain of the timeline that has all writes of `chain`. */
function successorIn(later: Chain, chain: Chain): Instant | undefined {
  const end = lastOf(chain.instants);
  return later.instants.find(
    (each) => mayBeIntact(each) && (each.time >= end.time || !isPoint(end)) && hasRevisions(each, end),
  );
}

/** Returns the backups that `keep` later ones replace, each with the ID of its newest successor. */
function replacedIn(
  chains: readonly Chain[],
  keep: number,
  retained: ReadonlySet<string | undefined>,
): Map<string, string> {
  const replaced = new Map<string, string>();
  const kept: Chain[] = [];
  for (const chain of chains.toReversed()) {
    const { id } = chain.backup;
    const successors = retained.has(id) ? [] : kept.flatMap((later) => successorIn(later, chain) ?? []);
    const [newest] = successors;
    if (newest?.error !== undefined && successors.length >= keep)
      throw nothingPruned(
        'damaged',
        `backup ${newest.backupId} cannot be restored: ${newest.error.message}. Otherwise take a full backup first`,
      );
    if (newest !== undefined && successors.filter(isIntact).length >= keep) replaced.set(id, newest.id);
    else kept.push(chain);
  }
  return replaced;
}

/** Returns the backups of a timeline that later ones replace. Those of a successor count only for the writes that it started with. */
function replacedOf(
  timeline: Timeline,
  { timelines, takeovers }: Model,
  keep: number,
  since: number | undefined,
): [string, string][] {
  const { chains } = timeline;
  const retained = retainedIn(timeline, timelines, since);
  // The former primary's later writes are found by a comparison with this point.
  for (const { point } of takeovers) retained.add(point?.id.split('/')[0]);
  const bySuccessors = timelines.flatMap((later) => {
    const source = leadsTo(timeline, later) ? sourceIn(chains, later.chains) : undefined;
    if (source === undefined) return [];
    retained.add(source.backupId);
    const shared = chains.filter(
      ({ backup, instants }) => backup.id === source.backupId || lastOf(instants).time <= source.time,
    );
    const others = later.chains.map(({ backup }) => backup.id);
    return [...replacedIn([...shared, ...later.chains], keep, new Set([...retained, ...others]))];
  });
  return [...bySuccessors, ...replacedIn(chains, keep, retained)].filter(([id]) => !retained.has(id));
}

/** Returns the IDs of the unwanted backups that no other backup depends on, each before its base. */
function removable(backups: readonly Listed[], isUnwanted: (id: string) => boolean): string[] {
  const needed = new Set(
    backups.flatMap((backup) => (isUnwanted(backup.id) ? [] : chainOf(backup, backups))),
  );
  return backups
    .filter((backup) => !needed.has(backup))
    .map((backup) => ({ id: backup.id, depth: chainOf(backup, backups).length }))
    .sort((left, right) => right.depth - left.depth)
    .map(({ id }) => id);
}

/** Removes the backups that later ones of their timeline or of its successor replace, and abandoned ones. */
export function planPrune(model: Model, { keep, keepForMs, now: localNow }: Retention): PrunePlan {
  checkReadable(model);
  const { backups, timelines, unplaced } = model;
  const chains = timelines.flatMap((timeline) => timeline.chains);
  // Time has passed only if both this machine and the cluster say so.
  const now = chains.length === 0 ? 0 : Math.min(localNow, endOf(chains).time);
  const since = keepForMs === undefined ? undefined : now - keepForMs;
  const successorOf = new Map(timelines.flatMap((timeline) => replacedOf(timeline, model, keep, since)));
  for (const { backup, isCopied, pointTimes } of unplaced) {
    if (backup.state !== 'incomplete') continue;
    const { id, modifiedAt } = backup;
    const startedAt = backupStartTime(id);
    if (now - Math.max(modifiedAt, startedAt) <= ABANDONED_AFTER_MS) continue;
    // One that has lost its manifest may be the end of another timeline.
    const replaces = (chain: Chain): boolean =>
      !isCopied ||
      ancestryOf(chain)?.ancestors.some(
        (each) => each.id === id && each.pointsUntil >= (pointTimes.at(-1) ?? 0),
      ) === true;
    const successor = chains.findLast(
      (chain) => chain.backup.state === 'complete' && chain.backup.time > startedAt && replaces(chain),
    );
    if (successor !== undefined) successorOf.set(id, successor.backup.id);
  }
  const removed = removable(backups, (id) => successorOf.has(id));
  return { removed, successors: new Set(removed.flatMap((id) => successorOf.get(id) ?? [])) };
}

/** Removes a timeline. It needs the current name, so that no backup is removed that the operator has not seen. */
export function planRemoval(model: Model, name: string): PrunePlan {
  checkReadable(model);
  const timeline = model.timelines.find((each) => each.name === name);
  if (timeline === undefined)
    throw nothingPruned(
      'not-found',
      `no timeline is named ${quote(name)}. A name changes with each backup: see flotilla backup list`,
    );
  const others = model.timelines.filter((each) => each !== timeline);
  if (others.length === 0)
    throw nothingPruned('not-found', `${name} is the only timeline. To remove its old backups, use --keep`);
  const shared = new Set(others.flatMap(({ chains }) => instantsOf(chains).map(({ id }) => id)));
  const own = instantsOf(timeline.chains).filter(({ id }) => !shared.has(id));
  const ownIds = new Set(own.map(({ id }) => id));
  const dependent = model.backups.find(
    (each) => !ownIds.has(each.id) && 'base' in each && ownIds.has(each.base ?? ''),
  );
  if (dependent !== undefined)
    throw nothingPruned(
      'unusable-base',
      `the ${dependent.state} backup ${dependent.id} has its base in that timeline. Try again when a prune with --keep has removed that backup`,
    );
  const branch = own.filter(({ backupId }) => shared.has(backupId)).map(({ id }) => id);
  return {
    removed: [...branch.reverse(), ...removable(model.backups, (id) => ownIds.has(id))],
    successors: new Set([lastOf(lastOf(others).chains).backup.id]),
  };
}
