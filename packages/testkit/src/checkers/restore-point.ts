import { binaryText, utf8Decode } from '@flotilla/base';
import type { Hasher } from '@flotilla/ports';
import {
  type BackupRecord,
  type BackupSystemItem,
  JournalItemType,
  RecordDigest,
  readJournalChanges,
  type ShardMark,
} from '@flotilla/wire';
import type { ReadonlyShardMap } from '@flotilla/wire/internal/shard-map';
import { CheckFailure } from './failure.ts';

/** What a backup and the points after it hold. */
export class ArchivedState {
  /** By key, whatever their shard, because splits change it. */
  readonly records: Map<string, BackupRecord> = new Map();
  readonly items: Map<string, BackupSystemItem> = new Map();

  /** Adds a shard of the backup. */
  load(shard: number, records: ReadonlyMap<string, BackupRecord>, items: readonly BackupSystemItem[]): void {
    for (const [key, record] of records) this.records.set(key, record);
    for (const item of items) this.items.set(itemName(shard, item.type, item.id), item);
  }

  /** Applies the journal of each shard up to a point, and compares the records with the point's digests. */
  advance(
    journals: readonly Uint8Array[],
    marks: readonly ShardMark[],
    map: ReadonlyShardMap,
    hasher: Hasher,
  ): void {
    for (const [shard, journal] of journals.entries()) this.#replay(shard, journal);
    const byShard = Map.groupBy([...this.records.values()], ({ key }) => map.locate(key, hasher).shard);
    for (const { shard, recordDigest, records } of marks) {
      const own = byShard.get(shard) ?? [];
      const digest = new RecordDigest(hasher);
      for (const record of own) digest.add(record);
      const { hi, lo } = digest.value();
      if (hi !== recordDigest.hi || lo !== recordDigest.lo || own.length !== records)
        throw new CheckFailure(
          'backup',
          `the archived records of shard ${shard} do not match its restore point`,
        );
    }
  }

  #replay(shard: number, journal: Uint8Array): void {
    const { changes, rest } = readJournalChanges(journal);
    if (rest.length > 0) throw new CheckFailure('backup', `a point of shard ${shard} lies within a change`);
    for (const change of changes) {
      const { key, value, version } = change;
      if (change.type === JournalItemType.record) {
        if (value === undefined) this.records.delete(utf8Decode(key));
        else this.records.set(utf8Decode(key), change);
        continue;
      }
      const type = change.type === JournalItemType.intent ? 'intent' : 'decision';
      if (value === undefined) this.items.delete(itemName(shard, type, key));
      else this.items.set(itemName(shard, type, key), { type, id: key, revision: version, payload: value });
    }
  }
}

function itemName(shard: number, type: BackupSystemItem['type'], id: Uint8Array): string {
  return `${shard} ${type} ${binaryText(id)}`;
}
