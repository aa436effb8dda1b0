import type { StateView } from '@flotilla/ports';
import { DigestSum } from '@flotilla/wire';
import { addStoredHash } from '../items/item-codec.ts';
import { getOrdered } from '../records/fields.ts';
import { GROUP_SHARD, GroupKind, KeySpace, Kind, kindPrefixEnd } from '../records/keys.ts';
import { loadSplitPoints } from '../split/split-points.ts';
import { Shard } from './shard.ts';
import { readShard } from './shard-record.ts';
import { isKnown, type ShardStatus, statusOf } from './shard-status.ts';

/** A shard in a group's stored state, as shown by inspection tools. */
export interface StoredShard extends ShardStatus {
  /** Whether the stored records and session rows match the counts and digests in the shard record. */
  readonly isWhole: boolean;
}

/** Counts and digests computed from one stored copy of a shard. */
class Copy {
  readonly records = new DigestSum();
  readonly rows = new DigestSum();
  recordCount = 0;
  rowCount = 0;

  /** Records, rows and system items end with their item hash, so no rehashing is needed. */
  add(kind: number, value: Uint8Array): void {
    if (kind !== Kind.record && kind !== Kind.row && kind !== Kind.system) return;
    addStoredHash(kind === Kind.record ? this.records : this.rows, value);
    if (kind === Kind.record) this.recordCount++;
    else if (kind === Kind.row) this.rowCount++;
  }

  matches(shard: Shard): boolean {
    return (
      this.recordCount === shard.recordCount &&
      this.rowCount === shard.rowCount &&
      this.records.equals(shard.records.value()) &&
      this.rows.equals(shard.rows.value())
    );
  }
}

/** Scans the entire stored state of a group once. */
export function storedShards(state: StateView, prefix: Uint8Array): StoredShard[] {
  const keys = new KeySpace(prefix);
  const shards: Shard[] = [];
  // Read the shard records first, so that corruption in the data does not hide them.
  const head = keys.head(GROUP_SHARD, 0, GroupKind.shard);
  state.scan(head, kindPrefixEnd(head), (key, value) => {
    const shard = new Shard((key[head.length] as number) * 256 + (key[head.length + 1] as number), keys);
    readShard(value, shard);
    if (isKnown(shard)) shards.push(shard);
    return true;
  });
  // The group record is not reported, but reading it verifies its checksum.
  state.scan(keys.copyHead(GROUP_SHARD, 0), head, () => true);
  const copies = copiesIn(state, keys);
  return shards.map((shard) => {
    const copy = copies.get(copyName(shard.number, shard.generation)) ?? new Copy();
    loadSplitPoints(state, shard);
    return { ...statusOf(shard), isWhole: copy.matches(shard) };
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
