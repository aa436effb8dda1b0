import { compareBytes, EMPTY_BYTES, type Writer } from '@flotilla/base';
import { type StateStore, scanPage } from '@flotilla/ports';
import { type BackupPageRead, ItemKind, writeBackupRecord, writeBackupSystemItem } from '@flotilla/wire';
import { cursorAt } from '../items/cursor.ts';
import { itemRevision } from '../items/item-codec.ts';
import { keyUnder, kindPrefixEnd } from '../records/keys.ts';
import { recordCreateVersion, recordExpiresAt, recordVersion } from '../records/record-format.ts';
import type { Shard } from '../shards/shard.ts';
import { payloadOf, SystemItemType } from '../system/system-format.ts';
import { type ColdHole, noteHole, valueOrPlaceholder } from '../tiering/stub.ts';
import type { Mark } from './mark.ts';

/** A page that omits values or skips newer items reads at most this multiple of its size. */
const READ_FACTOR = 4;
/** Limits the time for which a page of small items blocks the event loop. */
const VISITS_MAX = 2_048;
const FIRST_IMAGES = 8;

/** The records, or the system items, of a marked shard. */
interface Section {
  readonly liveHead: Uint8Array;
  readonly liveEnd: Uint8Array;
  readonly imageHead: Uint8Array;
  isInCut(stored: Uint8Array): boolean;
  write(name: Uint8Array, stored: Uint8Array): void;
}

interface Image {
  readonly name: Uint8Array;
  readonly stored: Uint8Array;
}

/** Writes one page of the shard as it was at its mark, and the cursor of the next. Any cursor is a valid position. */
export function writeMarkedPage(
  store: StateStore,
  shard: Shard,
  mark: Mark,
  { cursor, valuesAbove }: BackupPageRead,
  pageBytes: number,
  out: Writer,
  holes: ColdHole[] | undefined,
): void {
  const { revision } = mark.fields;
  const records: Section = {
    liveHead: shard.recordHead,
    liveEnd: kindPrefixEnd(shard.recordHead),
    imageHead: mark.recordHead,
    isInCut: (stored) => recordVersion(stored) <= revision,
    write(key, stored) {
      const version = recordVersion(stored);
      writeBackupRecord(out, {
        key,
        version,
        createVersion: recordCreateVersion(stored),
        expiresAt: recordExpiresAt(stored),
        value: version > valuesAbove ? valueOrPlaceholder(stored) : undefined,
      });
      if (version > valuesAbove) noteHole(holes, out, key, stored);
    },
  };
  const systemItems: Section = {
    liveHead: shard.systemHead,
    liveEnd: keyUnder(shard.systemHead, Uint8Array.of(SystemItemType.decision + 1)),
    imageHead: mark.systemHead,
    isInCut: (stored) => itemRevision(ItemKind.system, stored) <= revision,
    write(name, stored) {
      writeBackupSystemItem(out, {
        type: name[0] === SystemItemType.intent ? 'intent' : 'decision',
        id: name.subarray(1),
        revision: itemRevision(ItemKind.system, stored),
        payload: payloadOf(stored),
      });
    },
  };
  const merger = new Merger(store, out, pageBytes);
  const isPastRecords = cursor[0] === ItemKind.system;
  const name = cursor.subarray(1);
  const nextRecord = merger.writeList(records, isPastRecords ? undefined : name);
  const firstItem = isPastRecords ? name : EMPTY_BYTES;
  const nextItem = merger.writeList(systemItems, nextRecord === undefined ? firstItem : undefined);
  if (nextRecord !== undefined) out.bytes16(cursorAt(ItemKind.record, nextRecord));
  else out.bytes16(nextItem === undefined ? EMPTY_BYTES : cursorAt(ItemKind.system, nextItem));
}

/** Merges images with the live items that have not changed since the mark, within the budget of one page. */
class Merger {
  readonly #store: StateStore;
  readonly #out: Writer;
  readonly #pageBytes: number;
  readonly #fullAt: number;
  #readBytes = 0;
  #visited = 0;
  /** Items in the current list. */
  #count = 0;

  constructor(store: StateStore, out: Writer, pageBytes: number) {
    this.#store = store;
    this.#out = out;
    this.#pageBytes = pageBytes;
    this.#fullAt = out.length + pageBytes;
  }

  /** Writes a count and the items from the name `from`, or none. Returns the name to continue at, if any are left. */
  writeList(section: Section, from: Uint8Array | undefined): Uint8Array | undefined {
    const countAt = this.#out.length;
    this.#out.u32(0);
    this.#count = 0;
    let next = from;
    // Where few items have changed, most of a large batch would belong to later pages.
    for (let imagesMax = FIRST_IMAGES; next !== undefined && !this.#isFull; imagesMax *= 2)
      next = this.#merge(section, next, imagesMax);
    this.#out.patchU32(countAt, this.#count);
    return next;
  }

  /** Scans cannot nest, so this copies a batch of images first, and then merges up to where the batch ends. */
  #merge(section: Section, from: Uint8Array, imagesMax: number): Uint8Array | undefined {
    const { images, unread } = this.#readImages(section.imageHead, from, imagesMax);
    const { liveHead, liveEnd } = section;
    let next: Uint8Array | undefined;
    let merged = 0;
    const visit = (name: Uint8Array, stored: Uint8Array, isInCut: boolean): boolean => {
      if (this.#isFull) {
        next = name.slice();
        return false;
      }
      this.#visited++;
      this.#readBytes += name.length + stored.length;
      if (!isInCut) return true;
      section.write(name, stored);
      this.#count++;
      return true;
    };
    const visitImagesBefore = (name: Uint8Array | undefined): boolean => {
      for (; merged < images.length; merged++) {
        const image = images[merged] as Image;
        if (name !== undefined && compareBytes(image.name, name) >= 0) break;
        if (!visit(image.name, image.stored, true)) return false;
      }
      return true;
    };
    const end = unread === undefined ? liveEnd : keyUnder(liveHead, unread);
    this.#store.scan(
      keyUnder(liveHead, from),
      end,
      (key, stored) => {
        const name = key.subarray(liveHead.length);
        if (!visitImagesBefore(name)) return false;
        // An item and its image count as one, so that a page never ends between them.
        const image = images[merged];
        if (image === undefined || compareBytes(image.name, name) !== 0)
          return visit(name, stored, section.isInCut(stored));
        merged++;
        this.#readBytes += stored.length;
        return visit(name, image.stored, true);
      },
      { isBulk: true },
    );
    if (next === undefined) visitImagesBefore(undefined);
    return next ?? unread;
  }

  get #isFull(): boolean {
    if (this.#visited === 0) return false;
    return (
      this.#out.length >= this.#fullAt ||
      this.#readBytes >= READ_FACTOR * this.#pageBytes ||
      this.#visited === VISITS_MAX
    );
  }

  /** Copies images, at most a page of them. `unread` is the name of the first one left. */
  #readImages(
    head: Uint8Array,
    from: Uint8Array,
    imagesMax: number,
  ): { images: Image[]; unread: Uint8Array | undefined } {
    const images: Image[] = [];
    let bytes = 0;
    const next = scanPage(this.#store, keyUnder(head, from), kindPrefixEnd(head), (key, stored) => {
      if (bytes >= this.#pageBytes || images.length === imagesMax) return false;
      const name = key.slice(head.length);
      images.push({ name, stored: stored.slice() });
      bytes += name.length + stored.length;
      return true;
    });
    return { images, unread: next?.subarray(head.length) };
  }
}
