import { randomBytes } from 'node:crypto';
import { quote } from '@flotilla/base';
import { InvalidArgumentError } from '../../errors.ts';

/** The names of backups and their files. Each backup is one directory, named by its ID. */

const ID = /^\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{8}$/;
const CLOCK_ERROR_MS_MAX = 24 * 3_600_000;

/** Returns a new backup ID. It starts with the client's time: `20260115T020000.123Z-9f86d081`. */
export function newBackupId(nowMs: number): string {
  return `${new Date(nowMs).toISOString().replaceAll(/[-:]/g, '')}-${randomBytes(4).toString('hex')}`;
}

/** Returns whether a value has the form of a backup ID, such as `20260115T020000.123Z-9f86d081`. */
export function isBackupId(given: unknown): given is string {
  return typeof given === 'string' && ID.test(given);
}

/**
 * The time at which a backup started, by the clock of its command. Its directory exists briefly before its first file.
 * @internal
 */
export function backupStartTime(id: string): number {
  return Date.parse(id.replace(/^(....)(..)(..)T(..)(..)(.{6}Z).*/, '$1-$2-$3T$4:$5:$6'));
}

/**
 * Whether the time in a name is so long before a backup or a point that a wrong clock is an unlikely cause (docs/internals/backups.md#choosing-and-pruning-backups).
 * It is no reason to delete anything.
 * @internal
 */
export function isLongBefore(
  namedTime: number,
  other: { readonly id: string; readonly time: number },
): boolean {
  return Math.min(backupStartTime(other.id), other.time) - namedTime > CLOCK_ERROR_MS_MAX;
}

export function checkBackupId(given: unknown): void {
  if (isBackupId(given)) return;
  throw new InvalidArgumentError(
    `${quote(given)} is not a backup ID, such as 20260115T020000.123Z-9f86d081: see flotilla backup list`,
  );
}

export function startName(id: string): string {
  return `${id}/start.json`;
}

export function ancestryName(id: string): string {
  return `${id}/ancestry.json`;
}

export function manifestName(id: string): string {
  return `${id}/manifest.json`;
}

export function shardFileName(id: string, shard: number, part: 'records' | 'system'): string {
  return `${id}/shard-${String(shard).padStart(4, '0')}.${part}`;
}
