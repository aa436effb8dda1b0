import {
  assert,
  CorruptionError,
  type Entry,
  type GroupName,
  groupNameText,
  type HardState,
  must,
} from '@flotilla/base';
import { type LogWrite, type ReplicaRecord, UnreadableStateError } from '@flotilla/ports';
import { LogCache } from './log-cache.ts';
import {
  type EntryBatch,
  type NewBatchRecord,
  type NewRecord,
  newBatch,
  RecordKind,
  type StateRecord,
  storedBytesOf,
} from './records.ts';
import { segmentName } from './segment.ts';

/** Maximum size of a batch with several entries. Reading one entry reads its whole batch. */
const BATCH_BYTES_MAX = 256 * 1024;
/** Index overhead per batch, in memory and on disk. */
const BATCH_COST_BYTES = 160;

/** The size that a batch counts for. The host limits the sum, and thereby the size of the index. */
function costOf(batch: EntryBatch): number {
  return batch.bytes + BATCH_COST_BYTES;
}

export function corruptLog(group: GroupName, what: string): CorruptionError {
  const text = groupNameText(group);
  return new CorruptionError(
    `log of group ${text}: ${what}. The replica must not vote or serve requests, and must be replaced under a new raft id`,
    { group: text },
  );
}

/** The result stops a replica only until the next start. */
export function unreadableBatch({ group, first, segment }: EntryBatch, cause: unknown): CorruptionError {
  const text = groupNameText(group);
  return new UnreadableStateError(
    `log of group ${text}: entries from ${first} on cannot be read from ${segmentName(segment)} (${String(cause)})`,
    { group: text },
    { cause },
  );
}

/** Splits consecutive entries into batches. */
export function appendRecords(group: GroupName, entries: readonly Entry[]): NewBatchRecord[] {
  const records: NewBatchRecord[] = [];
  for (let from = 0; from < entries.length;) {
    const { index, term } = entries[from] as Entry;
    let bytes = 0;
    let to = from;
    for (; to < entries.length; to++) {
      const entry = entries[to] as Entry;
      if (to > from && (entry.term !== term || bytes + storedBytesOf(entry) > BATCH_BYTES_MAX)) break;
      bytes += storedBytesOf(entry);
    }
    const count = to - from;
    const batch = newBatch(group, index, term, count, bytes);
    records.push({ kind: RecordKind.append, group, batch, count, source: entries.slice(from, to) });
    from = to;
  }
  return records;
}

/** In-memory index of one log. It includes pending commits. */
export class LogGroup {
  readonly name: GroupName;
  readonly cache: LogCache;
  record: ReplicaRecord;
  hardState: HardState | undefined;
  corruption: CorruptionError | undefined;
  /** Set unless the corruption follows from the batches, which each start reads again. */
  recordedCorruption: string | undefined;
  /** The latest state record is in this segment or a later one. */
  stateSegment = 0;
  /** The cost of all batches. */
  bytes = 0;
  /** In order, and without gaps unless the group is corrupt. The first may begin before `first`. */
  readonly batches: EntryBatch[];

  constructor(record: ReplicaRecord, batches: EntryBatch[] = []) {
    this.name = record.group;
    this.record = record;
    this.batches = batches;
    for (const batch of batches) this.bytes += costOf(batch);
    this.cache = new LogCache(this.last + 1);
  }

  get first(): number {
    return this.record.start.index + 1;
  }

  get last(): number {
    const batch = this.batches.at(-1);
    return batch === undefined ? this.record.start.index : batch.first + batch.count - 1;
  }

  get text(): string {
    return groupNameText(this.name);
  }

  term(index: number): number | undefined {
    const { start } = this.record;
    if (index === start.index) return start.term;
    return index < start.index || index > this.last ? undefined : this.batchOf(index).term;
  }

  batchOf(index: number): EntryBatch {
    return must(this.batches[this.#batchAt(index)], () => `${this.text}: no batch holds ${index}`);
  }

  /** Adds the records that store the write to `records`. They will go to `segment` or a later one. */
  apply(write: LogWrite, segment: number, records: NewRecord[]): void {
    const { replica, entries, compactTo, hardState } = write;
    if (replica !== undefined) {
      this.#replace(replica);
      records.push(this.stateRecord(segment, RecordKind.reset));
    }
    if (entries !== undefined && entries.length > 0) this.#append(entries, records);
    if (hardState !== undefined) this.hardState = hardState;
    if (compactTo !== undefined && compactTo >= this.first) {
      this.#compact(compactTo);
      records.push(this.stateRecord(segment));
    } else if (hardState !== undefined)
      records.push({ kind: RecordKind.hardState, group: this.name, hardState });
    this.cache.pin(entries?.[0]?.index ?? Number.POSITIVE_INFINITY);
  }

  /** Returns a record of the group's current state. The caller must queue the record for `segment` or a later one. */
  stateRecord(segment: number, kind: StateRecord['kind'] = RecordKind.state): StateRecord {
    this.stateSegment = segment;
    const { name: group, record: replica, hardState } = this;
    return { kind, group, replica, hardState, corruption: this.recordedCorruption };
  }

  #replace(record: ReplicaRecord): void {
    const old = this.record;
    const isCorrupt = this.corruption !== undefined;
    assert(
      record.raftId > old.raftId || (record.raftId === old.raftId && !old.removed) || isCorrupt,
      () => `${this.text}: raft id ${record.raftId} cannot follow ${old.raftId}; ids are never used again`,
    );
    if (isCorrupt || record.raftId !== old.raftId || record.removed) this.hardState = undefined;
    this.#drop(0, this.batches.length);
    this.corruption = undefined;
    this.recordedCorruption = undefined;
    this.record = record;
    this.cache.reset(this.first);
  }

  #append(entries: readonly Entry[], records: NewRecord[]): void {
    const from = (entries[0] as Entry).index;
    assert(
      from >= this.first && from <= this.last + 1,
      () => `${this.text}: entry ${from} neither follows nor replaces one of ${this.first}..${this.last}`,
    );
    let before = must(this.term(from - 1), 'a term');
    let expected = from;
    for (const { index, term } of entries) {
      assert(index === expected, () => `${this.text}: found entry ${index} at index ${expected}`);
      assert(
        term >= before,
        () => `${this.text}: the term decreases from ${before} to ${term} at entry ${index}`,
      );
      before = term;
      expected++;
    }
    if (from <= this.last) this.#truncate(from);
    for (const record of appendRecords(this.name, entries)) {
      this.batches.push(record.batch);
      this.bytes += costOf(record.batch);
      records.push(record);
    }
    this.cache.append(entries);
  }

  /** Removes the entries from `index` on. */
  #truncate(index: number): void {
    const kept = index === this.first ? 0 : this.#batchAt(index - 1) + 1;
    this.#drop(kept, this.batches.length);
    const last = this.batches.at(-1);
    if (last !== undefined) last.count = index - last.first;
    this.cache.truncate(index);
  }

  #compact(index: number): void {
    assert(
      index <= this.last,
      () => `${this.text}: cannot compact to ${index}, the log ends at ${this.last}`,
    );
    const { term } = this.batchOf(index);
    this.#drop(0, index === this.last ? this.batches.length : this.#batchAt(index + 1));
    this.record = { ...this.record, start: { ...this.record.start, index, term } };
    this.cache.dropBelow(index + 1);
  }

  #drop(from: number, to: number): void {
    for (const batch of this.batches.splice(from, to - from)) {
      batch.isLive = false;
      this.bytes -= costOf(batch);
    }
  }

  #batchAt(index: number): number {
    let high = this.batches.length - 1;
    // Most lookups are near the end of the log.
    let low = high >= 0 && (this.batches[high] as EntryBatch).first <= index ? high : 0;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.batches[middle] as EntryBatch).first <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
