import type { Writer } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  type BackupEntry,
  type BackupPageRead,
  type BackupRead,
  BackupStatus,
  BackupStep,
  backupLimits,
  type MarkedShard,
  writeMarkedShards,
  writeShardPositions,
} from '@flotilla/wire';
import type { Purge } from '../moves/purge.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { ColdHole } from '../tiering/stub.ts';
import { writeMarkedPage } from './page-reader.ts';

export interface MarkUsage {
  readonly marks: number;
  readonly imageBytes: number;
  /** The highest attempt among the marks. */
  readonly attempt: number;
}

function isRestoring({ restoring }: Shard): boolean {
  return restoring !== undefined;
}

/**
 * The backup steps of a data group. Steps may be delayed or repeated: each shard remembers the highest attempt that
 * it has seen, and is marked at most once for it.
 */
export class BackupTable {
  readonly #store: StateStore;
  readonly #shards: ShardTable;
  readonly #purge: Purge;
  readonly #pageBytes: number;
  readonly #stamp: () => number;

  /** `stamp` returns the group's log time. */
  constructor(store: StateStore, shards: ShardTable, purge: Purge, pageBytes: number, stamp: () => number) {
    this.#stamp = stamp;
    this.#store = store;
    this.#shards = shards;
    this.#purge = purge;
    this.#pageBytes = pageBytes;
  }

  apply(index: number, entry: BackupEntry, out: Writer | undefined): void {
    const { attempt } = entry;
    const serving = this.#serving();
    if (entry.step === BackupStep.unmark) {
      for (const shard of serving) {
        const isNamed = entry.shard === undefined || entry.shard === shard.number;
        if (isNamed && shard.backupAttempt <= attempt) this.#close(shard, attempt, index);
      }
      out?.u8(BackupStatus.ok);
      return;
    }
    if (serving.some((shard) => shard.backupAttempt > attempt)) {
      out?.u8(BackupStatus.superseded);
      return;
    }
    if (entry.step === BackupStep.mark && serving.some(isRestoring)) {
      out?.u8(BackupStatus.restoring);
      return;
    }
    const marked: MarkedShard[] = [];
    for (const shard of serving) {
      if (entry.step === BackupStep.mark && shard.backupAttempt < attempt) this.#mark(shard, attempt, index);
      const fields = shard.backupAttempt === attempt ? shard.mark?.fields : undefined;
      if (fields === undefined) continue;
      fields.expiresAt = Math.max(this.#stamp(), shard.timeFloor) + backupLimits.markLife;
      shard.dirty = true;
      marked.push({ ...fields, shard: shard.number });
    }
    out?.u8(BackupStatus.ok);
    if (out !== undefined && entry.step === BackupStep.mark) writeMarkedShards(out, marked);
  }

  /** Drops the shard's mark if it has not been renewed in time. Part of the time entry at `index`. */
  expire(shard: Shard, now: number, index: number): void {
    if (shard.mark !== undefined && shard.mark.fields.expiresAt <= now)
      this.#close(shard, shard.backupAttempt, index);
  }

  usage(): MarkUsage {
    const usage = { marks: 0, imageBytes: 0, attempt: 0 };
    for (const { mark, backupAttempt } of this.#shards.known) {
      if (mark === undefined) continue;
      usage.marks++;
      usage.imageBytes += mark.fields.imageBytes;
      usage.attempt = Math.max(usage.attempt, backupAttempt);
    }
    return usage;
  }

  hasMark({ shard: number, attempt, revision }: BackupPageRead): boolean {
    const shard = this.#shards.get(number);
    return shard?.backupAttempt === attempt && shard.mark?.fields.revision === revision;
  }

  /** Answers from the applied state. `logTime` is the store's. */
  read(read: BackupRead, logTime: number, out: Writer, holes?: ColdHole[]): void {
    if (read.step === BackupStep.page) {
      this.#page(read, out, holes);
      return;
    }
    out.u8(BackupStatus.ok);
    writeShardPositions(
      out,
      this.#serving().map(({ number, depth, revision, timeFloor, backupAttempt, mark }) => ({
        shard: number,
        revision,
        time: Math.max(logTime, this.#stamp(), timeFloor),
        attempt: backupAttempt,
        markExpiresAt: mark?.fields.expiresAt ?? 0,
        divisions: this.#shards.layout === 'range' ? depth : 0,
      })),
    );
  }

  #page(read: BackupPageRead, out: Writer, holes: ColdHole[] | undefined): void {
    const shard = this.#shards.get(read.shard);
    if (shard?.mark !== undefined && this.hasMark(read)) {
      out.u8(BackupStatus.ok);
      writeMarkedPage(this.#store, shard, shard.mark, read, this.#pageBytes, out, holes);
    } else {
      out.u8((shard?.backupAttempt ?? 0) > read.attempt ? BackupStatus.superseded : BackupStatus.markLost);
    }
  }

  #serving(): Shard[] {
    return this.#shards.known.filter(({ state }) => state === ShardState.serving);
  }

  #mark(shard: Shard, attempt: number, index: number): void {
    this.#close(shard, attempt, index);
    shard.setMark({
      index,
      revision: shard.revision,
      recordDigest: shard.records.value(),
      records: shard.recordCount,
      bytes: shard.recordBytes,
      expiresAt: 0,
      imageBytes: 0,
    });
  }

  /** Closes the attempts up to `attempt`, and drops the images of any mark. */
  #close(shard: Shard, attempt: number, index: number): void {
    const fields = shard.mark?.fields;
    if (fields !== undefined && fields.imageBytes > 0) this.#purge.drop(shard.number, fields.index, index);
    shard.closeBackup(attempt);
  }
}
