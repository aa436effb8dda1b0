import { CorruptionError, prefixEnd, Scratch } from '@flotilla/base';
import type { Hasher, StateCheck, StateView } from '@flotilla/ports';
import { DigestSum } from '@flotilla/wire';
import { addStoredHash, matchesHash } from '../items/item-codec.ts';
import { changeWeight } from '../moves/change-index.ts';
import { expiryKey, GROUP_SHARD, GroupKind, KeySpace, Kind, kindPrefixEnd } from '../records/keys.ts';
import {
  isCold,
  isValidRecord,
  recordExpiresAt,
  recordValueBytes,
  recordVersion,
} from '../records/record-format.ts';
import { isValidRow } from '../sessions/session-row.ts';
import { Shard } from '../shards/shard.ts';
import { readShard } from '../shards/shard-record.ts';
import { isValidSystemItem } from '../system/system-format.ts';
import { isIntactRecord } from '../tiering/stub.ts';

const itemScratch = new Scratch();

/** The items of a shard are wrong or missing although their checksums are valid, so a read would not notice. */
export class ShardMismatchError extends CorruptionError {}

/** The keys of a data group that belong to no copy of a shard: the group record and the shard records. */
export function groupMetadataRange(prefix: Uint8Array): StateCheck['ranges'][number] {
  return [new KeySpace(prefix).copyHead(GROUP_SHARD, 0), prefixEnd(prefix)];
}

/** Recomputes the digests, counts and indexes of one shard from its stored items, and compares them with its record. */
export class ShardCheck implements StateCheck {
  /** Omits copies that the shard has dropped: they are deleted in the background. */
  readonly ranges: StateCheck['ranges'];
  readonly #shard: Shard;
  readonly #hasher: Hasher;
  readonly #nameAt: number;
  readonly #records = new DigestSum();
  readonly #rows = new DigestSum();
  readonly #expectedExpiries = new DigestSum();
  readonly #storedExpiries = new DigestSum();
  /** The records as of the mark: images, and live records that have not changed since. */
  readonly #marked = new DigestSum();
  #recordCount = 0;
  #coldBytes = 0;
  #rowCount = 0;
  #changeBytes = 0;
  #imageBytes = 0;

  /** The check of the first stored shard whose number is at least `from`. */
  static next(view: StateView, prefix: Uint8Array, hasher: Hasher, from: number): ShardCheck | undefined {
    const keys = new KeySpace(prefix);
    const head = keys.head(GROUP_SHARD, 0, GroupKind.shard);
    let check: ShardCheck | undefined;
    view.scan(new Shard(from, keys).key, kindPrefixEnd(head), (key, value) => {
      const shard = new Shard((key[head.length] as number) * 256 + (key[head.length + 1] as number), keys);
      readShard(value, shard);
      check = new ShardCheck(shard, keys, hasher);
      return false;
    });
    return check;
  }

  private constructor(shard: Shard, keys: KeySpace, hasher: Hasher) {
    this.#shard = shard;
    this.#hasher = hasher;
    this.#nameAt = keys.nameAt;
    this.ranges = shard.named.map((generation) => [
      keys.copyHead(shard.number, generation),
      keys.copyHead(shard.number, generation + 1),
    ]);
  }

  get shard(): number {
    return this.#shard.number;
  }

  visit(key: Uint8Array, value: Uint8Array): void {
    const name = key.subarray(this.#nameAt);
    switch (key[this.#nameAt - 1]) {
      case Kind.record:
        this.#visitRecord(name, value);
        return;
      case Kind.row:
        this.#require(isValidRow(value), 'a session row is malformed');
        this.#require(this.#addItem(this.#rows, name, value), 'a session row does not match its hash');
        this.#rowCount++;
        return;
      case Kind.system:
        this.#require(isValidSystemItem(value), 'a system item is malformed');
        this.#require(this.#addItem(this.#rows, name, value), 'a system item does not match its hash');
        return;
      case Kind.expiry:
        this.#add(this.#storedExpiries, key);
        return;
      case Kind.change:
        this.#changeBytes += changeWeight(value);
        return;
      case Kind.recordImage:
        this.#require(this.#addItem(this.#marked, name, value, true), 'an image does not match its hash');
        this.#imageBytes += name.length + value.length;
        return;
      case Kind.systemImage:
        this.#require(this.#addItem(new DigestSum(), name, value), 'an image does not match its hash');
        this.#imageBytes += name.length + value.length;
        return;
      default:
        this.#require(false, 'a key has an unknown kind');
    }
  }

  finish(): void {
    const { records, recordCount, rows, rowCount, openExport, mark } = this.#shard;
    this.#require(
      this.#recordCount === recordCount,
      `found ${this.#recordCount} records, expected ${recordCount}`,
    );
    this.#require(this.#rowCount === rowCount, `found ${this.#rowCount} session rows, expected ${rowCount}`);
    this.#require(this.#records.equals(records), 'the records do not match their digest');
    this.#require(this.#rows.equals(rows), 'the session rows do not match their digest');
    this.#require(
      this.#storedExpiries.equals(this.#expectedExpiries),
      'the expiry index does not match the records',
    );
    this.#require(this.#changeBytes === (openExport?.bytes ?? 0), 'the change index has the wrong size');
    this.#require(this.#coldBytes === this.#shard.coldBytes, 'the cold values have the wrong size');
    if (mark === undefined) return;
    this.#require(this.#imageBytes === mark.fields.imageBytes, 'the images have the wrong size');
    this.#require(
      this.#marked.equals(mark.fields.recordDigest),
      'the images do not match the digest of the mark',
    );
  }

  #visitRecord(name: Uint8Array, value: Uint8Array): void {
    this.#require(isValidRecord(value), 'a record is malformed');
    this.#require(this.#addItem(this.#records, name, value, true), 'a record does not match its hash');
    this.#recordCount++;
    if (isCold(value)) this.#coldBytes += recordValueBytes(value);
    if (recordVersion(value) <= (this.#shard.mark?.fields.revision ?? 0)) addStoredHash(this.#marked, value);
    const expiresAt = recordExpiresAt(value);
    if (expiresAt !== 0)
      this.#add(this.#expectedExpiries, expiryKey(this.#shard.expiryHead, expiresAt, name));
  }

  /** Returns whether the recomputed hash equals the one at the end of the stored item. */
  #addItem(sum: DigestSum, name: Uint8Array, stored: Uint8Array, isRecord = false): boolean {
    const item = itemScratch.take(name.length + stored.length);
    item.set(name);
    item.set(stored, name.length);
    addStoredHash(sum, stored);
    return isRecord ? isIntactRecord(this.#hasher, item, name.length) : matchesHash(this.#hasher, item);
  }

  #add(sum: DigestSum, bytes: Uint8Array): void {
    this.#hasher.hash(bytes);
    sum.add(this.#hasher.high, this.#hasher.low);
  }

  #require(condition: boolean, problem: string): void {
    if (!condition) throw new ShardMismatchError(`shard ${this.shard}: ${problem}`, { shard: this.shard });
  }
}
