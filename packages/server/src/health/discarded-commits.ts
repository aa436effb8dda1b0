import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { formatList, type StoreId, shell } from '@flotilla/base';
import { discardedFrameFiles } from '@flotilla/storage/internal/discarded-frames';
import type { ClusterConfig, StatusProblem } from '@flotilla/wire';

/** Reports the copies of discarded commits until an operator removes them. Only a start adds a copy. */
export class DiscardedCommits {
  readonly #storeId: StoreId;
  readonly #directory: string;
  #files: readonly string[] | undefined;

  constructor(storeId: StoreId, directory: string) {
    this.#storeId = storeId;
    this.#directory = resolve(directory);
  }

  conditions({ controller, groups }: ClusterConfig): StatusProblem[] {
    const files = this.#remainingFiles();
    if (files.length === 0) return [];
    const what = `store ${this.#storeId} discarded an incomplete last commit of its log`;
    const copies = `the folder "discarded" of its data directory has ${formatList(files.map((file) => basename(file)))}`;
    const command = shell`flotilla inspect discarded ${this.#directory} --keys`;
    // A single replica may have moved to another store since.
    if (![controller, ...groups].some(({ replicas }) => replicas.length === 1)) {
      const evidence = `this is normal after a crash, and loses nothing if its groups had other replicas; ${copies}`;
      const next = 'move the files out of that folder; to list their keys first, run on its machine';
      return [{ severity: 'advice', what, evidence, next, command }];
    }
    return [
      {
        code: 'commit-discarded',
        severity: 'warning',
        what: `${what}, which may have held the only copy of a write`,
        evidence: `a crash interrupted the commit, or the disk corrupted it after it was acknowledged; ${copies}`,
        next: 'check the keys of that commit, and then move the files out of that folder; to list the keys, run on its machine',
        command,
      },
    ];
  }

  #remainingFiles(): readonly string[] {
    try {
      this.#files ??= discardedFrameFiles(this.#directory);
    } catch {
      // An unreadable folder must not fail a status request. The next one tries again.
      return [];
    }
    return this.#files.filter((file) => existsSync(file));
  }
}
