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
  type NewRecord,
  type NewRunRecord,
  newRun,
  RecordKind,
  type Run,
  type StateRecord,
  storedBytesOf,
} from './records.ts';
import { segmentName } from './segment.ts';

/** Maximum size of a run with several entries. Reading one entry reads its whole run. */
const RUN_BYTES_MAX = 256 * 1024;
/** Index overhead per run, in memory and on disk. */
const RUN_COST_BYTES = 160;

/** The size that a run counts for. The host limits the sum, and thereby the size of the index. */
function costOf(run: Run): number {
  return run.bytes + RUN_COST_BYTES;
}

export function corruptLog(group: GroupName, what: string): CorruptionError {
  const text = groupNameText(group);
  return new CorruptionError(
    `log of group ${text}: ${what}. The replica must not vote or serve requests, and must be replaced under a new raft id`,
    { group: text },
  );
}

/** The result stops a replica only until the next start. */
export function unreadableRun({ group, first, segment }: Run, cause: unknown): CorruptionError {
  const text = groupNameText(group);
  return new UnreadableStateError(
    `log of group ${text}: entries from ${first} on cannot be read from ${segmentName(segment)} (${String(cause)})`,
    { group: text },
    { cause },
  );
}

/** Splits consecutive entries into runs. */
export function appendRecords(group: GroupName, entries: readonly Entry[]): NewRunRecord[] {
  const records: NewRunRecord[] = [];
  for (let from = 0; from < entries.length; ) {
    const { index, term } = entries[from] as Entry;
    let bytes = 0;
    let to = from;
    for (; to < entries.length; to++) {
      const entry = entries[to] as Entry;
      if (to > from && (entry.term !== term || bytes + storedBytesOf(entry) > RUN_BYTES_MAX)) break;
      bytes += storedBytesOf(entry);
    }
    const count = to - from;
    const run = newRun(group, index, term, count, bytes);
    records.push({ kind: RecordKind.append, group, run, count, source: entries.slice(from, to) });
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
  /** Set unless the corruption follows from the runs, which each start reads again. */
  recordedCorruption: string | undefined;
  /** The latest state record is in this segment or a later one. */
  stateSegment = 0;
  /** The cost of all runs. */
  bytes = 0;
  /** In order, and without gaps unless the group is corrupt. The first may begin before `first`. */
  readonly runs: Run[];

  constructor(record: ReplicaRecord, runs: Run[] = []) {
    this.name = record.group;
    this.record = record;
    this.runs = runs;
    for (const run of runs) this.bytes += costOf(run);
    this.cache = new LogCache(this.last + 1);
  }

  get first(): number {
    return this.record.start.index + 1;
  }

  get last(): number {
    const run = this.runs.at(-1);
    return run === undefined ? this.record.start.index : run.first + run.count - 1;
  }

  get text(): string {
    return groupNameText(this.name);
  }

  term(index: number): number | undefined {
    const { start } = this.record;
    if (index === start.index) return start.term;
    return index < start.index || index > this.last ? undefined : this.runOf(index).term;
  }

  runOf(index: number): Run {
    return must(this.runs[this.#runAt(index)], () => `${this.text}: no run holds ${index}`);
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
    this.#drop(0, this.runs.length);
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
      this.runs.push(record.run);
      this.bytes += costOf(record.run);
      records.push(record);
    }
    this.cache.append(entries);
  }

  /** Removes the entries from `index` on. */
  #truncate(index: number): void {
    const kept = index === this.first ? 0 : this.#runAt(index - 1) + 1;
    this.#drop(kept, this.runs.length);
    const last = this.runs.at(-1);
    if (last !== undefined) last.count = index - last.first;
    this.cache.truncate(index);
  }

  #compact(index: number): void {
    assert(
      index <= this.last,
      () => `${this.text}: cannot compact to ${index}, the log ends at ${this.last}`,
    );
    const { term } = this.runOf(index);
    this.#drop(0, index === this.last ? this.runs.length : this.#runAt(index + 1));
    this.record = { ...this.record, start: { ...this.record.start, index, term } };
    this.cache.dropBelow(index + 1);
  }

  #drop(from: number, to: number): void {
    for (const run of this.runs.splice(from, to - from)) {
      run.isLive = false;
      this.bytes -= costOf(run);
    }
  }

  #runAt(index: number): number {
    let high = this.runs.length - 1;
    // Most lookups are near the end of the log.
    let low = high >= 0 && (this.runs[high] as Run).first <= index ? high : 0;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.runs[middle] as Run).first <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
