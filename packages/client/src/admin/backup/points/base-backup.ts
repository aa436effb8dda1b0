import { clusterTimeOf } from '../../../core/index.ts';
import type { BackupInfo } from '../backup-info.ts';
import { type BackupCluster, createBackup } from '../create-backup.ts';
import { manifestName } from '../names.ts';
import type { BackupStore } from '../ports.ts';
import type { FollowOptions } from './follow-options.ts';

/** A full backup that runs beside the points of an archiver. */
export class BaseBackup {
  id = '';
  /** Whether the store has accepted a file. */
  hasWritten = false;
  /** The encryption key has changed since it started. */
  hasOldKey = false;
  /** Undefined while it runs. */
  outcome: { readonly info: BackupInfo } | { readonly error: unknown } | undefined;
  /** The instant of the backup, once it has passed. */
  time: number | undefined;
  /** Resolves once the instant of the backup has passed, or the backup has failed. */
  readonly started: Promise<void>;
  readonly ended: Promise<void>;
  readonly #options: FollowOptions;
  readonly #stop = new AbortController();
  /** Set once the manifest is being written. A write that reports an error may still succeed, even later. */
  #mayBeComplete = false;

  constructor(clusterOf: (signal: AbortSignal) => BackupCluster, options: FollowOptions) {
    this.#options = options;
    const { to, signKey, onProgress } = options;
    const { signal } = this.#stop;
    const cluster = clusterOf(signal);
    const started = Promise.withResolvers<void>();
    this.started = started.promise;
    const openCut: BackupCluster['openCut'] = async () => {
      const cut = await cluster.openCut();
      this.time = clusterTimeOf(cut.shards);
      started.resolve();
      return cut;
    };
    const write: BackupStore['write'] = async (name, data) => {
      this.#mayBeComplete ||= name === manifestName(this.id);
      await to.write(name, data);
      this.hasWritten = true;
    };
    this.ended = createBackup(
      { ...cluster, openCut },
      {
        to: { write, read: (name) => to.read(name) },
        signKey,
        signal,
        onProgress: (progress) => {
          this.id = progress.id;
          onProgress?.(progress);
        },
      },
    )
      .then(
        (info) => ({ info }),
        (error: unknown) => ({ error }),
      )
      .then((outcome) => {
        this.outcome = outcome;
        started.resolve();
      });
  }

  abort(): void {
    this.#stop.abort();
  }

  /** Ends the backup, and removes its files unless it may be complete. */
  async discard(): Promise<void> {
    this.abort();
    await this.ended;
    if (this.id === '' || this.#mayBeComplete) return;
    // If this fails too, a later prune removes the files.
    await this.#options.to.deleteDirectory(this.id).catch(() => {});
  }
}
