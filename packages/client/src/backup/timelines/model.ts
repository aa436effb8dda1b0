import { must } from '@flotilla/base';
import { BackupError } from '../backup-error.ts';
import type { Ancestry } from '../ports.ts';
import type { Listed } from './catalog.ts';

/** The model of a backup destination, from which every command decides (decision 156). */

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
  /** Why the file of a point could not be read. */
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

/** One history of the data: each of its backups continues the earlier ones. */
export interface Timeline {
  /** The end of the ID of its last backup. */
  readonly name: string;
  /** Oldest first; at least one. */
  readonly chains: readonly Chain[];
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

/** Divides a timeline by cluster. Nothing shows whether a restored cluster replaces its source or is a copy, so each part has a name. */
export function partsOf({ chains }: Timeline): Timeline[] {
  const clusters = Map.groupBy(chains, ({ backup }) => backup.clusterId);
  return Array.from(clusters.values(), (own) => ({ name: nameOf(lastOf(own)), chains: own }));
}

export function timeText(time: number): string {
  return new Date(time).toISOString();
}

export function instantText(instant: Pick<Instant, 'id' | 'backupId' | 'time'>): string {
  return `the ${isPoint(instant) ? 'restore point' : 'backup'} of ${timeText(instant.time)}`;
}
