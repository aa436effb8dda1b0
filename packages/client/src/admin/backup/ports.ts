import type { BackupPage, BackupRecord, BackupSystemItem, PrefixPlacement, ShardMark } from '@flotilla/wire';
import type { ShardOrigin } from '@flotilla/wire/internal/shard-map';

export type { ShardMark };

/** Where the files of backups are kept. */
export interface BackupStore {
  /** Writes a file atomically and durably: it is either absent or complete. */
  write(name: string, data: AsyncIterable<Uint8Array>): Promise<void>;
  /** Reads a file. Fails with an error whose `code` is `ENOENT` if the file is absent. */
  read(name: string): AsyncIterable<Uint8Array>;
  /** Whether a file is encrypted with another key than new files. `encryptedBackupStore` provides it. */
  hasOldKey?(name: string): Promise<boolean>;
  /**
   * How often the key of new files has changed since the store was opened. It makes no request to the storage.
   * @internal
   */
  keyChanges?(): Promise<number>;
}

/** A backup store whose files can also be listed and deleted. It has one level of directories. */
export interface ArchiveStore extends BackupStore {
  directories(): Promise<string[]>;
  /**
   * The names are those that `read` takes: `DIRECTORY/FILE`. An absent directory has no files. A store may omit the names that
   * are before `range.from`, or not before `range.to`.
   */
  files(
    directory: string,
    range?: { readonly from: string; readonly to: string },
  ): Promise<{ readonly name: string; readonly bytes: number }[]>;
  /** Deletes a file durably. An absent file is not an error. */
  delete(name: string): Promise<void>;
  deleteDirectory(directory: string): Promise<void>;
  /** Whether the storage reports a file as replicated from another location. Later files of that location may be missing here. */
  isReplica?(name: string): Promise<boolean>;
}

/** An earlier backup that the cluster had recorded as its own. */
export interface Ancestor {
  readonly id: string;
  /** The cluster has the writes of this backup's points up to this time. */
  readonly pointsUntil: number;
  /** The cluster adds no later points to this backup. */
  readonly isClosed: boolean;
}

export interface Ancestry {
  /** Newest first, whatever their destination. */
  readonly ancestors: readonly Ancestor[];
  /** Backups before this time may be missing from the list. It is 0 if the list is complete. */
  readonly since: number;
  /** The backup or the point that the cluster was restored from. */
  readonly restoredFrom?: string | undefined;
}

/** The cluster's state at one instant. It stays readable, while writes continue, until it is closed. */
export interface BackupCut {
  readonly clusterId: string;
  readonly shardCount: number;
  /** The splits that created shards 1 and up. Present exactly in the range layout. */
  readonly origins?: readonly ShardOrigin[] | undefined;
  readonly attempt: number;
  /** Indexed by shard number. */
  readonly shards: readonly ShardMark[];
  /**
   * Lists every record of the shard, then its intents and decisions. Only records with a version above `valuesAbove`
   * have a value, so 0 reads a full copy. Retries across failovers.
   */
  pages(shard: number, valuesAbove: number): AsyncIterable<BackupPage>;
  /** Reads which backups and points this state continues. No shard may have been released. */
  ancestry(): Promise<Ancestry>;
  /** Frees a shard that has been copied, which lets it move again. */
  release(shard: number): Promise<void>;
  /** Releases the remaining shards and ends the attempt. With `completed`, the controller records the backup. */
  close(completed?: { readonly id: string }): Promise<void>;
}

/** A verified backup, merged with the backups that it is based on. */
export interface RestoreSource {
  readonly backupId: string;
  /** The encoded users and roles, if the cluster had any. */
  readonly auth?: string | undefined;
  /** The placement rules that the cluster had. */
  readonly prefixPlacements?: readonly PrefixPlacement[] | undefined;
  /** Absent if the backup is not signed, and `unchecked` if it was opened without a key. */
  readonly signature?: 'verified' | 'unchecked';
  readonly clusterId: string;
  readonly shardCount: number;
  /** The splits that created shards 1 and up. Present exactly in the range layout. */
  readonly origins?: readonly ShardOrigin[] | undefined;
  /** Indexed by shard number. */
  readonly shards: readonly ShardMark[];
  systemItems(shard: number): AsyncIterable<BackupSystemItem>;
  /** Yields the records of a shard in key order, all with values. It may omit those that start with none of `prefixes`. */
  records(shard: number, prefixes?: readonly Uint8Array[]): AsyncIterable<readonly BackupRecord[]>;
}
