import type { WorkState } from '../../framework/text/wait-progress.ts';
import type { ReplicaProgress } from './progress.ts';

/** The part of a replacement that its snapshot accounts for. The size of a snapshot is only an estimate. */
const SNAPSHOT_SHARE = 0.95;

interface GroupTally {
  /** The bytes sent of the snapshot in progress. */
  sentBytes: number;
  share: number;
}

/** Adds up the replacements of several groups across polls. A group that is no longer listed has finished. */
export class ReplicaTally {
  readonly #groups = new Map<number, GroupTally>();
  #bytes = 0;

  update(open: readonly ReplicaProgress[]): WorkState {
    for (const { gid, snapshot } of open) {
      const group = this.#groups.getOrInsert(gid, { sentBytes: 0, share: 0 });
      if (snapshot === undefined) continue;
      const { bytes, totalBytes } = snapshot;
      // A lower count belongs to another snapshot.
      this.#bytes += bytes < group.sentBytes ? bytes : bytes - group.sentBytes;
      group.sentBytes = bytes;
      group.share = SNAPSHOT_SHARE * Math.min(1, bytes / Math.max(1, totalBytes));
    }
    const unfinished = new Set(open.map(({ gid }) => gid));
    let shares = 0;
    for (const [gid, { share }] of this.#groups) shares += unfinished.has(gid) ? share : 1;
    const total = this.#groups.size;
    return { done: total - unfinished.size, total, share: shares / Math.max(1, total), bytes: this.#bytes };
  }
}
