import type { Reader, Writer } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { type Digest, ItemKind } from '@flotilla/wire';
import type { ItemHandle } from '../items/item-handle.ts';
import { type KeySpace, Kind, keyUnder } from '../records/keys.ts';
import { SystemItemType } from '../system/system-format.ts';

/** What a mark records about its shard. */
export interface MarkFields {
  /** Log index of the entry that set the mark, and the generation of its images. */
  readonly index: number;
  readonly revision: number;
  readonly recordDigest: Digest;
  readonly records: number;
  readonly bytes: number;
  /** Log time at which the mark is dropped unless it is renewed. */
  expiresAt: number;
  /** Names and stored bytes of the images. */
  imageBytes: number;
}

/**
 * Keeps a serving shard readable as of one revision. Before an item of at most that revision is changed or removed,
 * its stored bytes are saved as an image. The change raises the item's revision, so each item is saved at most once.
 */
export class Mark {
  readonly fields: MarkFields;
  readonly recordHead: Uint8Array;
  readonly systemHead: Uint8Array;

  constructor(keys: KeySpace, shard: number, fields: MarkFields) {
    this.fields = fields;
    this.recordHead = keys.head(shard, fields.index, Kind.recordImage);
    this.systemHead = keys.head(shard, fields.index, Kind.systemImage);
  }

  /** Saves an item that is about to change, unless it is newer than the mark. */
  saveImage(store: StateStore, item: ItemHandle): void {
    if (!item.exists || item.revision > this.fields.revision || !isInBackups(item)) return;
    const stored = store.get(item.key)?.slice();
    if (stored === undefined) return;
    store.put(keyUnder(item.kind === ItemKind.record ? this.recordHead : this.systemHead, item.name), stored);
    this.fields.imageBytes += item.name.length + stored.length;
  }
}

export function isInBackups({ kind, name }: ItemHandle): boolean {
  if (kind !== ItemKind.system) return kind === ItemKind.record;
  return name[0] === SystemItemType.intent || name[0] === SystemItemType.decision;
}

export function writeMarkFields(out: Writer, fields: MarkFields): void {
  out.u53(fields.index);
  out.u53(fields.revision);
  out.u32(fields.recordDigest.hi);
  out.u32(fields.recordDigest.lo);
  out.u53(fields.records);
  out.u53(fields.bytes);
  out.u53(fields.expiresAt);
  out.u53(fields.imageBytes);
}

export function readMarkFields(from: Reader): MarkFields {
  return {
    index: from.u53(),
    revision: from.u53(),
    recordDigest: { hi: from.u32(), lo: from.u32() },
    records: from.u53(),
    bytes: from.u53(),
    expiresAt: from.u53(),
    imageBytes: from.u53(),
  };
}
