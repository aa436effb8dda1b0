import { EMPTY_BYTES } from '@flotilla/base';
import type { Hasher, StateStore } from '@flotilla/ports';
import {
  ItemKind,
  type JournalEntry,
  type JournalPiece,
  type JournalRange,
  type JournalReport,
  type JournalState,
  JournalStep,
  journalLimits,
} from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import type { GroupRecord } from '../group/group-record.ts';
import { ShardMismatchError } from '../integrity/shard-check.ts';
import { ItemHandle } from '../items/item-handle.ts';
import type { ItemWriter } from '../items/item-writer.ts';
import { getOrdered, setOrdered } from '../records/fields.ts';
import { type Shard, ShardState } from '../shards/shard.ts';
import type { ShardTable } from '../shards/shard-table.ts';
import { encodeSystemItem, SystemItemType, systemItemName } from '../system/system-format.ts';
import type { SystemItems } from '../system/system-items.ts';
import { Journal } from './journal.ts';

const { chunkBytes } = journalLimits;

export interface JournalTableOptions {
  readonly store: StateStore;
  readonly hasher: Hasher;
  readonly writer: ItemWriter;
  readonly items: SystemItems;
  readonly group: GroupRecord;
  readonly shards: ShardTable;
}

export interface JournalUsage {
  readonly isOpen: boolean;
  readonly bytes: number;
  /** The part that the archiver still needs. The rest is being deleted. */
  readonly neededBytes: number;
  /** The highest values among the shards. */
  readonly archiver: number;
  readonly archivedAt: number;
}

/** Applies journal entries, answers the archiver's reads, and maintains `Shard.journal`. `ItemWriter` appends the changes. */
export class JournalTable {
  readonly #options: JournalTableOptions;
  /** The numbers of the shards that may be splitting. */
  readonly #splitting = new Set<number>();

  constructor(options: JournalTableOptions) {
    this.#options = options;
  }

  /** Loads the journal of a serving shard. */
  load(shard: Shard): void {
    const header = this.#options.items.get(shard, SystemItemType.journal, EMPTY_BYTES);
    shard.journal = header && this.#create(shard, header);
    if (shard.split !== undefined) this.#splitting.add(shard.number);
  }

  /** Stores the last chunks. It must precede whatever reads the items or the digests of a shard. */
  flush(): void {
    for (const { journal } of this.#options.shards.known) journal?.flush();
  }

  /** Flushes the journals of splitting shards. That reads the store, so it cannot wait for the end of the storage transaction. */
  endEntry(): void {
    if (this.#splitting.size === 0) return;
    for (const number of this.#splitting) {
      const shard = this.#options.shards.get(number);
      if (shard?.split === undefined) this.#splitting.delete(number);
      else shard.journal?.flush();
    }
  }

  /** Must precede each step of a split. */
  beforeSplitStep(shard: Shard): void {
    if (!supports(this.#options.group.format, 'journalsThroughSplits')) this.close(shard);
    shard.journal?.flush();
    this.#splitting.add(shard.number);
  }

  /**
   * Starts an empty journal in the upper half of a split, at the revision of the switch. It is open if that of the lower
   * half is. Only in a doubling can the upper half have inherited a journal, which is then closed.
   */
  afterSwitch({ journal: parent }: Shard, upper: Shard): void {
    if (parent === undefined || upper.journal !== undefined) return;
    const journal = this.#create(upper, undefined);
    journal.isOpen = true;
    journal.archiver = parent.archiver;
    journal.archivedAt = parent.archivedAt;
    if (!parent.isOpen) journal.close();
    upper.journal = journal;
    this.#options.items.put(upper, SystemItemType.journal, EMPTY_BYTES, journal.encodeHeader());
  }

  /** `stamp` is the time of the entry. No later time is recorded, because it would silence the alert until then. */
  apply(entry: JournalEntry, stamp: number): void {
    if (entry.step === JournalStep.acknowledge) {
      for (const { shard: number, position } of entry.positions) {
        const shard = this.#options.shards.get(number);
        const journal = shard?.journal;
        if (shard === undefined || journal?.archiver !== entry.archiver || position > journal.position)
          continue;
        journal.floor = Math.max(journal.floor, position);
        journal.archivedAt = Math.max(journal.archivedAt, Math.min(entry.archivedAt, stamp));
        this.#save(shard, journal);
      }
      return;
    }
    for (const shard of this.#serving()) {
      if (entry.step === JournalStep.drop) this.close(shard);
      else this.#takeOver(shard, entry.archiver, entry.step === JournalStep.open);
    }
  }

  #takeOver(shard: Shard, archiver: number, isOpen: boolean): void {
    if (archiver < (shard.journal?.archiver ?? 0)) return;
    // A doubling may have copied items of the closed journal to its upper half.
    const isDoubling = shard.split !== undefined && shard.split.range === undefined;
    if (isOpen && (isDoubling || shard.restoring !== undefined)) return;
    const journal = shard.journal ?? this.#create(shard, undefined);
    shard.journal = journal;
    journal.archiver = archiver;
    if (isOpen) {
      journal.isOpen = true;
    } else {
      journal.close();
      journal.archivedAt = 0;
    }
    this.#save(shard, journal);
  }

  /** Closes the shard's journal, if it is open. A restore does so first, because the journal cannot record its changes. */
  close(shard: Shard): void {
    const { journal } = shard;
    if (journal?.isOpen !== true) return;
    journal.close();
    this.#save(shard, journal);
  }

  /** Closes the journal of a copy that is about to be dropped. Its header then refers to no chunk and to no restore point. */
  discard(shard: Shard): void {
    const { journal } = shard;
    if (journal === undefined) return;
    journal.close();
    journal.firstChunk = journal.lastChunk;
    journal.archivedAt = 0;
    this.#save(shard, journal);
  }

  /** Deletes up to `itemsMax` chunks before the floor, and returns their number. Part of a time entry. */
  trim(shard: Shard, itemsMax: number): number {
    const { journal } = shard;
    const count = Math.min(itemsMax, journal?.obsoleteChunks ?? 0);
    if (journal === undefined || count === 0) return 0;
    for (let left = count; left > 0; left--) {
      shard.advanceRevision();
      this.#options.items.delete(shard, SystemItemType.journalChunk, chunkId(journal.firstChunk++));
    }
    this.#save(shard, journal);
    return count;
  }

  usage(): JournalUsage {
    const usage = { isOpen: false, bytes: 0, neededBytes: 0, archiver: 0, archivedAt: 0 };
    for (const { journal } of this.#options.shards.known) {
      if (journal === undefined) continue;
      usage.isOpen ||= journal.isOpen;
      usage.bytes += journal.storedBytes;
      usage.neededBytes += journal.position - journal.floor;
      usage.archiver = Math.max(usage.archiver, journal.archiver);
      usage.archivedAt = Math.max(usage.archivedAt, journal.archivedAt);
    }
    return usage;
  }

  /** Describes the serving and frozen shards, from memory. `logTime` is the store's. */
  states(logTime: number): JournalState[] {
    return this.#options.shards.known.flatMap((shard) => {
      const journal = shard.journal ?? shard.frozenJournal;
      const isServing = shard.state === ShardState.serving;
      if (!isServing && journal === undefined) return [];
      return {
        shard: shard.number,
        revision: shard.revision,
        time: Math.max(logTime, this.#options.group.timeOf(shard)),
        recordDigest: shard.records.value(),
        records: shard.recordCount,
        bytes: shard.recordBytes,
        position: journal?.position ?? 0,
        checksum: this.#checksumOf(journal?.tail ?? EMPTY_BYTES),
        isOpen: journal?.isOpen === true,
        archiver: journal?.archiver ?? 0,
        floor: journal?.floor ?? 0,
        frozenBy: isServing ? 0 : shard.moveId,
        ...(this.#options.shards.layout === 'range' && {
          divisions: isServing ? shard.depth : shard.frozenDepth,
        }),
      };
    });
  }

  imports(): JournalReport['imports'] {
    return this.#options.shards.known
      .filter(({ state }) => state === ShardState.importing)
      .map(({ number, moveId }) => ({ shard: number, moveId }));
  }

  /** Reads a range. Applied bytes never change, so any replica that has them may answer. */
  read({ shard: number, from, bytes: length, checksum }: JournalRange): JournalPiece {
    const shard = this.#options.shards.get(number);
    const journal = shard?.journal ?? shard?.frozenJournal;
    if (shard === undefined || journal === undefined || from + length > journal.position)
      return { kind: 'absent' };
    if (from < journal.floor) return { kind: 'lost' };
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length;) {
      const offset = (from + at) % chunkBytes;
      const chunk = this.#chunk(shard, journal, (from + at - offset) / chunkBytes);
      if (at === 0 && checksum !== undefined && checksum !== this.#checksumOf(chunk.subarray(0, offset)))
        return { kind: 'lost' };
      const part = chunk.subarray(offset, offset + length - at);
      bytes.set(part, at);
      at += part.length;
    }
    return { kind: 'found', bytes };
  }

  #chunk(shard: Shard, journal: Journal, number: number): Uint8Array {
    if (number === journal.lastChunk) return journal.tail;
    const chunk = this.#options.items.get(shard, SystemItemType.journalChunk, chunkId(number));
    if (chunk?.length === chunkBytes) return chunk;
    throw new ShardMismatchError(`shard ${shard.number}: its journal lacks chunk ${number}`, {
      shard: shard.number,
    });
  }

  #checksumOf(bytes: Uint8Array): number {
    const { hasher } = this.#options;
    hasher.hash(bytes);
    return hasher.low >>> 0;
  }

  #create(shard: Shard, header: Uint8Array | undefined): Journal {
    const { store, hasher, writer, items } = this.#options;
    // Describes the last stored chunk. All later ones are absent, so no write needs a lookup.
    const item = new ItemHandle();
    let selected = -1;
    const select = (number: number): void => {
      item.select(shard, ItemKind.system, systemItemName(SystemItemType.journalChunk, chunkId(number)));
      selected = number;
    };
    const journal = new Journal((number, bytes, revision) => {
      if (number !== selected) select(number);
      writer.replace(shard, item, encodeSystemItem(hasher, item.name, revision, bytes));
    });
    if (header === undefined) return journal;
    journal.loadHeader(header);
    items.last(shard, SystemItemType.journalChunk, EMPTY_BYTES, (id, bytes) =>
      journal.loadLastChunk(getOrdered(id, 0), bytes),
    );
    select(journal.lastChunk);
    item.describe(store.get(item.key));
    return journal;
  }

  #save(shard: Shard, journal: Journal): void {
    shard.advanceRevision();
    this.#options.items.put(shard, SystemItemType.journal, EMPTY_BYTES, journal.encodeHeader());
  }

  #serving(): Shard[] {
    return this.#options.shards.known.filter(({ state }) => state === ShardState.serving);
  }
}

function chunkId(number: number): Uint8Array {
  const id = new Uint8Array(8);
  setOrdered(id, 0, number);
  return id;
}
