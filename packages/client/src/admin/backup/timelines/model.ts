import { must } from '@flotilla/base';
import { BackupError } from '../backup-error.ts';
import type { Ancestry } from '../ports.ts';
import type { PointRef, Takeover } from '../succession/record.ts';
import type { Listed } from './catalog.ts';

/** The model of a backup destination, from which every command decides (docs/internals/backups.md#choosing-and-pruning-backups). */

/** What a manifest or the header of a point says about the data. */
export interface Position {
  /** Indexed by shard number. */
  readonly revisions: readonly number[];
  /** Equal for two states with the same records. */
  readonly digest: string;
}

/** A backup or a restore point. */
export interface Instant {
  readonly id: string;
  readonly backupId: string;
  readonly clusterId: string;
  readonly time: number;
  /** The time of the previous instant if an archiver observed the cluster since then, and otherwise `time`. */
  readonly coversFrom: number;
  /** A file that it depends on is missing. */
  readonly isBroken: boolean;
  /** The size of a point; 0 for a backup. */
  readonly fileBytes: number;
  /** Known for every backup, and for its last readable point. */
  readonly position?: Position;
  /** Why the file of a point could not be read, or which file of its backup is missing. */
  readonly error?: BackupError;
}

/** A backup with a readable manifest, and its points. */
export interface Chain {
  readonly backup: Extract<Listed, { clusterId: string }>;
  /** Undefined in a backup of a version before 0.6.0, and an error if the file is unusable. */
  readonly ancestry: Ancestry | BackupError | undefined;
  /** The backup, and then its points, oldest first. */
  readonly instants: readonly [Instant, ...Instant[]];
  /** If a cluster and its clone both added points to a backup, each has a chain, with the tag of one of its own points. */
  readonly branch?: string;
}

/** How the cluster of a timeline was replaced. */
interface Replacement {
  readonly takeover: Takeover;
  /** The clusters that were the primary afterwards, in order. */
  readonly clusterIds: readonly string[];
  /** The names of their timelines. Empty if they have no backup in this destination. */
  readonly names: readonly string[];
}

export interface RecordedTakeover {
  readonly formerClusterId: string;
  readonly clusterId: string;
  readonly point: PointRef | undefined;
}

/** One history of a cluster's data: each of its backups continues the earlier ones. */
export interface Timeline {
  /** The end of the ID of its last backup. */
  readonly name: string;
  /** Oldest first; at least one. */
  readonly chains: readonly Chain[];
  readonly replacement?: Replacement;
  /** Why it is unknown whether another cluster has taken over. */
  readonly doubt?: string;
}

/** A backup without a readable manifest, whose timeline is unknown. */
export interface Unplaced {
  readonly backup: Exclude<Listed, { clusterId: string }>;
  readonly pointTimes: readonly number[];
  /** It has the file that is written just before the manifest, so it may once have been complete. */
  readonly isCopied: boolean;
}

export interface Model {
  /** The path or URL, for messages. */
  readonly location: string;
  /** Oldest first. */
  readonly backups: readonly Listed[];
  /** In the order in which they end. */
  readonly timelines: readonly Timeline[];
  readonly unplaced: readonly Unplaced[];
  readonly takeovers: readonly RecordedTakeover[];
  /** Describes the succession records that conflict or cannot be read. */
  readonly findings: readonly string[];
}

export function isPoint({ id, backupId }: Pick<Instant, 'id' | 'backupId'>): boolean {
  return id !== backupId;
}

export function isIntact({ isBroken, error }: Instant): boolean {
  return !isBroken && error === undefined;
}

export function lastOf<T>(items: readonly T[]): T {
  return must(items.at(-1), 'an item');
}

export function instantsOf(chains: readonly Chain[]): Instant[] {
  return chains.flatMap(({ instants }) => instants);
}

/** Returns the latest instant of at least one chain. */
export function endOf(chains: readonly Chain[]): Instant {
  return chains
    .map(({ instants }) => lastOf(instants))
    .reduce((latest, each) => (each.time >= latest.time ? each : latest));
}

export function ancestryOf({ ancestry }: Chain): Ancestry | undefined {
  return ancestry instanceof BackupError ? undefined : ancestry;
}

export function hasAncestor(chain: Chain, backupId: string): boolean {
  return ancestryOf(chain)?.ancestors.some(({ id }) => id === backupId) === true;
}

export function nameOf({ backup, branch }: Chain): string {
  return branch ?? lastOf(backup.id.split('-'));
}

export function clusterOf({ chains }: Timeline): string {
  return lastOf(chains).backup.clusterId;
}

/** Returns the ID of the backup or the point from which the cluster was restored or promoted. Not every backup names it. */
export function originOf(chains: readonly Chain[]): string | undefined {
  return chains.map((chain) => ancestryOf(chain)?.restoredFrom).find((id) => id !== undefined);
}

/** Whether recorded takeovers lead from one timeline to another. */
export function leadsTo(former: Timeline, later: Timeline): boolean {
  return former.replacement?.names.includes(later.name) === true;
}

/** Returns the timelines that have no successor among them. */
export function currentAmong(timelines: readonly Timeline[]): Timeline[] {
  return timelines.filter((each) => !timelines.some((later) => leadsTo(each, later)));
}

/** Returns the point of the timeline's takeover if `instant` may have later writes. A lossless promotion leaves none. */
export function takeoverBefore({ replacement }: Timeline, instant: Instant): PointRef | undefined {
  const { point, isExplicit } = replacement?.takeover ?? {};
  return isExplicit === true && point !== undefined && instant.time > point.time ? point : undefined;
}

export function timeText(time: number): string {
  return new Date(time).toISOString();
}

export function instantText(instant: Pick<Instant, 'id' | 'backupId' | 'time'>): string {
  return `the ${isPoint(instant) ? 'restore point' : 'backup'} of ${timeText(instant.time)}`;
}

export function takeoverText({ formerClusterId, clusterId, point }: RecordedTakeover): string {
  const data = point === undefined ? '' : ` with the data of ${timeText(point.time)}`;
  return `cluster ${clusterId} has taken over from cluster ${formerClusterId}${data}`;
}

/** Says which cluster has replaced that of a timeline, if any, and where its writes are. */
export function successorText(timeline: Timeline): string | undefined {
  if (timeline.replacement === undefined) return undefined;
  const {
    takeover: { successorId: clusterId, point },
    names,
  } = timeline.replacement;
  const where =
    names.length === 0 ? 'has no backup in this destination' : `the current timeline is ${lastOf(names)}`;
  return `${takeoverText({ formerClusterId: clusterOf(timeline), clusterId, point })}, and ${where}`;
}
