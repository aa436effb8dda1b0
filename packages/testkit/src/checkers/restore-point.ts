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
import { CheckFailure } from './failure.ts';

/** What a backup and the points after it hold of one shard. */
export class ArchivedShard {
  readonly records: Map<string, BackupRecord>;
  readonly items: Map<string, BackupSystemItem>;

  constructor(records: Map<string, BackupRecord>, items: readonly BackupSystemItem[]) {
    this.records = records;
    this.items = new Map(items.map((item) => [item.type + binaryText(item.id), item]));
  }

  /** Applies the journal up to a point, and compares the records with the point's digest. */
  advance(journal: Uint8Array, { shard, recordDigest, records }: ShardMark, hasher: Hasher): void {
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
      if (value === undefined) this.items.delete(type + binaryText(key));
      else this.items.set(type + binaryText(key), { type, id: key, revision: version, payload: value });
    }
    const digest = new RecordDigest(hasher);
    for (const record of this.records.values()) digest.add(record);
    const { hi, lo } = digest.value();
    if (hi !== recordDigest.hi || lo !== recordDigest.lo || this.records.size !== records)
      throw new CheckFailure(
        'backup',
        `the archived records of shard ${shard} do not match its restore point`,
      );
  }
}
