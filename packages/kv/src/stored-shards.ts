import type { StateView } from '@flotilla/ports';
import { DigestSum } from './digest.ts';
import { getOrdered, getU32 } from './fields.ts';
import { GROUP_SHARD, GroupKind, headEnd, KeySpace, Kind } from './keys.ts';
import { Shard } from './shard.ts';
import { readShard } from './shard-record.ts';
import { isKnown, type ShardStatus, statusOf } from './shard-status.ts';

/** A shard in the stored state of a group, for people who look at it. */
export interface StoredShard extends ShardStatus {
  /** The records and session rows that are stored are those that the shard counts, and their hashes have its sums. */
  readonly isWhole: boolean;
}

const HASH_BYTES = 8;

/** What is stored of one copy of a shard. */
class Copy {
  readonly records = new DigestSum();
  readonly rows = new DigestSum();
  recordCount = 0;
  rowCount = 0;

  /** Records and rows end with the hash that stands in the sums: there is nothing to hash. */
  add(kind: number, value: Uint8Array): void {
    if (kind !== Kind.record && kind !== Kind.row) return;
    const at = value.length - HASH_BYTES;
    (kind === Kind.record ? this.records : this.rows).add(getU32(value, at + 4), getU32(value, at));
    if (kind === Kind.record) this.recordCount++;
    else this.rowCount++;
  }

  fits(shard: Shard): boolean {
    return (
      this.recordCount === shard.recordCount &&
      this.rowCount === shard.rowCount &&
      this.records.equals(shard.records.value()) &&
      this.rows.equals(shard.rows.value())
    );
  }
}

/** Reads all that is stored under the prefix of a group's state machine, once. */
export function storedShards(state: StateView, prefix: Uint8Array): StoredShard[] {
  const keys = new KeySpace(prefix);
  const shards: Shard[] = [];
  // What the shards say of themselves comes first, so that damage in their data does not hide it.
  const head = keys.head(GROUP_SHARD, 0, GroupKind.shard);
  state.scan(head, headEnd(head), (key, value) => {
    const shard = new Shard((key[head.length] as number) * 256 + (key[head.length + 1] as number), keys);
    readShard(value, shard);
    if (isKnown(shard)) shards.push(shard);
    return true;
  });
  // What is known of the group as a whole is not told, but only what is read is held against its checksum.
  state.scan(keys.copyHead(GROUP_SHARD, 0), head, () => true);
  const copies = copiesIn(state, keys);
  return shards.map((shard) => {
    const copy = copies.get(copyName(shard.number, shard.generation)) ?? new Copy();
    return { ...statusOf(shard), isWhole: copy.fits(shard) };
  });
}

function copyName(shard: number, generation: number): string {
  return `${shard}/${generation}`;
}

function copiesIn(state: StateView, keys: KeySpace): ReadonlyMap<string, Copy> {
  const copies = new Map<string, Copy>();
  const at = keys.prefix.length;
  let here = { shard: -1, generation: -1, copy: new Copy() };
  state.scan(keys.prefix, keys.copyHead(GROUP_SHARD, 0), (key, value) => {
    const shard = (key[at] as number) * 256 + (key[at + 1] as number);
    const generation = getOrdered(key, at + 2);
    if (shard !== here.shard || generation !== here.generation) {
      here = { shard, generation, copy: new Copy() };
      copies.set(copyName(shard, generation), here.copy);
    }
    here.copy.add(key[keys.nameAt - 1] as number, value);
    return true;
  });
  return copies;
}
