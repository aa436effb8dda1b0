import type { Hasher, StateStore } from '@flotilla/ports';
import {
  ItemKind,
  limits,
  objectDeadline,
  type RecallEntry,
  type TierEntry,
  TierStep,
  tierLimits,
  type UploadEntry,
} from '@flotilla/wire';
import type { GroupRecord } from '../group/group-record.ts';
import { ItemHandle } from '../items/item-handle.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import { isCold, recordValueBytes } from '../records/record-format.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import type { SystemItems } from '../system/system-items.ts';
import { addSample } from './age-samples.ts';
import { encodeStub, hasItemHash, recalledRecord } from './stub.ts';

export interface TierApplierOptions {
  readonly store: StateStore;
  readonly hasher: Hasher;
  readonly writer: ItemWriter;
  readonly group: GroupRecord;
  readonly shards: ShardTable;
  readonly items: SystemItems;
}

/** Applies the entries of tiered storage. A value that does not qualify is skipped, and a later pass finds it again. */
export class TierApplier {
  readonly #options: TierApplierOptions;

  constructor(options: TierApplierOptions) {
    this.#options = options;
  }

  /** Returns the number of shards sampled or of records changed. */
  apply(entry: TierEntry): number {
    const { group, shards, items } = this.#options;
    if (entry.step === TierStep.sample) {
      const sampled = shards.known.filter((shard) => isOpen(shard) && shard.recordCount > 0);
      return sampled.filter((shard) => addSample(items, shard, group.timeOf(shard))).length;
    }
    const shard = shards.get(entry.shard);
    if (shard === undefined || !isOpen(shard)) return 0;
    return entry.step === TierStep.recall ? this.#recall(shard, entry) : this.#refer(shard, entry);
  }

  #refer(shard: Shard, { step, object, values }: UploadEntry): number {
    const { group, hasher } = this.#options;
    // A move finds changes by their revision, so its target would keep the former bytes. Its index also counts their size.
    if (shard.openExport !== undefined) return 0;
    if (group.timeOf(shard) >= objectDeadline(object)) return 0;
    return this.#convert(shard, values, ({ key, hash, offset, compressedLength }, stored) => {
      if (!hasItemHash(stored, hash)) return undefined;
      // A delayed relocation must not undo a recall.
      if (isCold(stored) !== (step === TierStep.relocate)) return undefined;
      if (recordValueBytes(stored) < tierLimits.valueBytesMin) return undefined;
      return encodeStub(hasher, key, stored, object, offset, compressedLength);
    });
  }

  /** Commands wait for it, so it is allowed during a move. The target may keep the stub, whose object collection retains. */
  #recall(shard: Shard, { values }: RecallEntry): number {
    return this.#convert(shard, values, ({ key, value }, stored) =>
      isCold(stored) ? recalledRecord(this.#options.hasher, key, stored, value) : undefined,
    );
  }

  #convert<V extends { readonly key: Uint8Array }>(
    shard: Shard,
    values: readonly V[],
    convert: (value: V, stored: Uint8Array) => Uint8Array | undefined,
  ): number {
    const { store, writer } = this.#options;
    const item = new ItemHandle();
    let changed = 0;
    let work = 0;
    for (const value of values) {
      if (work >= limits.entryWorkBytes) break;
      const stored = store.get(item.select(shard, ItemKind.record, value.key).key);
      if (stored === undefined) continue;
      work += stored.length;
      item.describe(stored);
      const converted = convert(value, stored);
      if (converted === undefined) continue;
      writer.convert(shard, item, converted);
      changed++;
    }
    return changed;
  }
}

function isOpen({ state, restoring }: Shard): boolean {
  return state === ShardState.serving && restoring === undefined;
}
