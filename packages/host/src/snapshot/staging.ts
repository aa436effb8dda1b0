import type { SnapshotMeta } from '@flotilla/base';

/** A snapshot that is complete and durable under a generation that the log does not reference yet. */
export interface StagedSnapshot {
  readonly meta: SnapshotMeta;
  readonly generation: number;
}

/** The progress of a replica's incoming snapshot, from its first chunk to its installation. */
export class SnapshotStaging {
  /** The highest generation under which the replica may have stored data. */
  generationsUsed: number;
  staged: StagedSnapshot | undefined;
  /** The Raft core accepted the staged snapshot, and its log commit is in progress. */
  isInstalling = false;

  constructor(generationsUsed: number) {
    this.generationsUsed = generationsUsed;
  }

  allocateGeneration(): number {
    return ++this.generationsUsed;
  }

  stage(snapshot: StagedSnapshot): void {
    this.staged = snapshot;
  }

  beginInstall(): void {
    this.isInstalling = true;
  }

  clear(): void {
    this.staged = undefined;
    this.isInstalling = false;
  }
}
