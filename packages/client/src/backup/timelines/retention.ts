import type { BackupErrorReason } from '../backup-error.ts';
import { BackupError } from '../backup-error.ts';
import { backupStartTime } from '../names.ts';
import { chainsAfter, sourceIn } from './build.ts';
import { chainOf, type Listed } from './catalog.ts';
import { Continuity, continuityWith, hasRevisions, hasSameRecords } from './continuity.ts';
import {
  ancestryOf,
  type Chain,
  endOf,
  type Instant,
  instantsOf,
  isIntact,
  isPoint,
  lastOf,
  type Model,
  partsOf,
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
  /** The number of complete backups of each cluster in each timeline. */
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

/** Returns the last backup of a copy that shows that its idle source lived on. Without it, the copy looks like a replacement. */
function proofOfCopy(copy: readonly Chain[], original: readonly Chain[]): Chain | undefined {
  const [source, end] = [sourceIn(original, copy), endOf(original)];
  if (source === undefined || !hasSameRecords(source, end)) return undefined;
  return copy.findLast(({ backup }) => backup.time <= end.time);
}

/** Returns the IDs of the backups that stay whatever `keep` is. */
function retainedIn(
  part: Timeline,
  parts: readonly Timeline[],
  since: number | undefined,
): Set<string | undefined> {
  const { chains } = part;
  const ordered = instantsOf(chains)
    .filter(isIntact)
    .sort((left, right) => left.time - right.time);
  const first = since === undefined ? ordered.length : ordered.findLastIndex(({ time }) => time <= since);
  // An archiver may still append to it.
  const newestPoint = ordered.findLast(isPoint);
  // Revisions catch up, so without such a backup the timeline would seem to continue its rival.
  const forks = parts
    .filter((rival) => rival !== part)
    .flatMap((rival) => [
      chainsAfter(chains, rival.chains).findLast(
        (each) => continuityWith(each, rival.chains) < Continuity.assumed,
      ),
      proofOfCopy(chains, rival.chains),
    ]);
  const instants = [
    newestPoint,
    ...ordered.slice(Math.max(0, first)),
    ...forks.map((each) => each?.instants[0]),
  ];
  return new Set(instants.map((instant) => instant?.backupId));
}

/** Returns the first instant of a later chain of the timeline that has all writes of `chain`. */
function successorIn(later: Chain, chain: Chain): Instant | undefined {
  const end = lastOf(chain.instants);
  return later.instants.find(
    (each) => isIntact(each) && (each.time >= end.time || !isPoint(end)) && hasRevisions(each, end),
  );
}

/** Returns the backups of a timeline that `keep` later ones replace, each with the ID of its newest successor. */
function replacedIn(
  { chains }: Timeline,
  keep: number,
  retained: ReadonlySet<string | undefined>,
): Map<string, string> {
  const replaced = new Map<string, string>();
  const kept: Chain[] = [];
  for (const chain of chains.toReversed()) {
    const { id } = chain.backup;
    const successors = retained.has(id) ? [] : kept.flatMap((later) => successorIn(later, chain) ?? []);
    if (successors[0] !== undefined && successors.length >= keep) replaced.set(id, successors[0].id);
    else kept.push(chain);
  }
  return replaced;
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

/** Removes the backups that later ones of their own cluster and timeline replace, and abandoned ones. */
export function planPrune(model: Model, { keep, keepForMs, now: localNow }: Retention): PrunePlan {
  checkReadable(model);
  const { backups, timelines, unplaced } = model;
  const chains = timelines.flatMap((timeline) => timeline.chains);
  // Time has passed only if both this machine and the cluster say so.
  const now = chains.length === 0 ? 0 : Math.min(localNow, endOf(chains).time);
  const since = keepForMs === undefined ? undefined : now - keepForMs;
  const parts = timelines.flatMap(partsOf);
  const successorOf = new Map(
    parts.flatMap((part) => [...replacedIn(part, keep, retainedIn(part, parts, since))]),
  );
  // The source of a restore connects two parts of a timeline.
  for (const timeline of timelines) {
    const sources = partsOf(timeline).flatMap((part) => sourceIn(timeline.chains, part.chains) ?? []);
    for (const { backupId } of sources) successorOf.delete(backupId);
  }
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

/** Removes one cluster's part of a timeline. It needs the current name, so that no backup is removed that the operator has not seen. */
export function planRemoval(model: Model, name: string): PrunePlan {
  checkReadable(model);
  const parts = model.timelines.flatMap(partsOf);
  const timeline = parts.find((each) => each.name === name);
  if (timeline === undefined)
    throw nothingPruned(
      'not-found',
      `no timeline is named ${JSON.stringify(name)}. A name changes with each backup: see flotilla backup list`,
    );
  const others = parts.filter((each) => each !== timeline);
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
