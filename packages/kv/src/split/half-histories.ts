import { Scratch } from '@flotilla/base';
import type { Hasher, StateView } from '@flotilla/ports';
import { type DigestSum, ItemKind } from '@flotilla/wire';
import { HASH_BYTES, sealItem, storedHashHi, storedHashLo } from '../items/item-codec.ts';
import type { ItemHandle } from '../items/item-handle.ts';
import type { ShardCopy } from '../shards/shard-copy.ts';
import { payloadOf, SystemItemType } from '../system/system-format.ts';
import { eventEnd, eventOwner, REVISION_BYTES, setEventOffset } from '../watch/history.ts';

const itemScratch = new Scratch();

export function isEvent({ kind, name }: ItemHandle): boolean {
  return kind === ItemKind.system && name[0] === SystemItemType.event;
}

/**
 * Gives the events in the halves of a split new offsets, so that the size of a half's history does not include the events of
 * the other half (docs/internals/sharding.md). The events of one user reach a half in revision order, whether they are copied or mirrored.
 */
export class HalfHistories {
  /** What the digest of the parent's rows has beyond that of the lower half. A new offset changes the hash of an event. */
  readonly #remainder: DigestSum;
  /** The offset of the next event, by half and user. It only saves reads: the stored events give the same values. */
  readonly #ends = new Map<string, number>();

  constructor(remainder: DigestSum) {
    this.#remainder = remainder;
  }

  /** Returns what the half must store as `copy` for an event of the parent. It is valid until the next call. */
  rewrite(
    view: StateView,
    hasher: Hasher,
    half: ShardCopy,
    copy: ItemHandle,
    stored: Uint8Array,
  ): Uint8Array {
    const { name } = copy;
    const item = itemScratch.take(name.length + stored.length);
    item.set(name);
    item.set(stored, name.length);
    // The stored hash would let a corrupt event pass the check at the switch, and its copy has a valid hash.
    hasher.hash(item.subarray(0, -HASH_BYTES));
    this.#remainder.add(hasher.high, hasher.low);

    const history = `${half.number}/${eventOwner(name.subarray(1))}`;
    const payload = payloadOf(item.subarray(name.length));
    setEventOffset(payload, this.#ends.get(history) ?? storedEnd(view, copy));
    this.#ends.set(history, eventEnd(payload));
    const rewritten = sealItem(hasher, item, name.length);
    this.#remainder.subtract(storedHashHi(rewritten), storedHashLo(rewritten));
    return rewritten;
  }

  /** Called before the parent's event and its copy in a half are removed. The two are equal if the copy was not rewritten. */
  noteRemoval(original: ItemHandle, copy: ItemHandle): void {
    this.#remainder.subtract(original.hashHi, original.hashLo);
    this.#remainder.add(copy.hashHi, copy.hashLo);
    // A history that becomes empty starts at 0 again.
    this.#ends.clear();
  }
}

/** Returns the end of the preceding event of the same user, or 0 if there is none. */
function storedEnd(view: StateView, { key }: ItemHandle): number {
  let end = 0;
  const visit = (_key: Uint8Array, stored: Uint8Array): boolean => {
    end = eventEnd(payloadOf(stored));
    return false;
  };
  view.scan(key.subarray(0, -REVISION_BYTES), key, visit, { reverse: true });
  return end;
}
