import { CorruptionError, type GroupName, groupNameText, type HardState } from '@flotilla/base';
import { GroupMap } from '../group-map.ts';
import { unknownReplica } from '../replica-codec.ts';
import { corruptLog, LogGroup } from './log-group.ts';
import { type EntryBatch, RecordKind, type StateRecord, type StoredRecord } from './records.ts';

/**
 * One group during a replay. The replay begins in the middle of its history, and moved batches follow newer
 * ones, so the state and the batches are complete only at the end.
 */
interface PartialGroup {
  readonly name: GroupName;
  state: StateRecord | undefined;
  stateSegment: number;
  hardState: HardState | undefined;
  /** By first index. */
  readonly batches: Map<number, EntryBatch>;
  /** No batch reaches this index. */
  end: number;
}

export interface ReplayedGroup {
  readonly log: LogGroup;
  /** Problems other than those that `batchProblem` reports. */
  readonly damage: readonly string[];
}

/** Rebuilds the index of each group from the records of the log. */
export class Replay {
  readonly #groups = new GroupMap<PartialGroup>();

  take(record: StoredRecord, segment: number): void {
    const group = this.#groupOf(record.group);
    if ('batch' in record) {
      const { batch } = record;
      if (record.kind === RecordKind.append && batch.first < group.end) truncate(group, batch.first);
      group.batches.set(batch.first, batch);
      group.end = Math.max(group.end, batch.first + batch.count);
      return;
    }
    group.hardState = record.hardState;
    if (record.kind === RecordKind.hardState) return;
    group.state = record;
    group.stateSegment = segment;
    if (record.kind === RecordKind.reset) truncate(group, 0);
  }

  finish(): ReplayedGroup[] {
    return Array.from(this.#groups.values(), finishGroup);
  }

  #groupOf(name: GroupName): PartialGroup {
    const known = this.#groups.get(name);
    if (known !== undefined) return known;
    const group = {
      name,
      state: undefined,
      stateSegment: 0,
      hardState: undefined,
      batches: new Map(),
      end: 0,
    };
    this.#groups.add(name, group);
    return group;
  }
}

function truncate(group: PartialGroup, index: number): void {
  for (const batch of group.batches.values()) {
    if (batch.first >= index) group.batches.delete(batch.first);
    else batch.count = Math.min(batch.count, index - batch.first);
  }
  group.end = index;
}

function finishGroup({ name, state, stateSegment, hardState, batches }: PartialGroup): ReplayedGroup {
  const record = state?.replica ?? unknownReplica(name);
  const live = [...batches.values()].filter(({ first, count }) => first + count > record.start.index + 1);
  live.sort((left, right) => left.first - right.first);
  const log = new LogGroup(record, live);
  log.hardState = hardState;
  log.stateSegment = stateSegment;
  if (state === undefined) log.corruption = corruptLog(name, 'there is no replica record: a write was lost');
  else if (state.corruption !== undefined) {
    log.corruption = new CorruptionError(state.corruption, { group: groupNameText(name) });
  }
  log.recordedCorruption = log.corruption?.message;
  const damage = log.corruption === undefined ? [] : [log.corruption.message];
  for (let at = 0; at < live.length && log.corruption === undefined; at++) {
    const problem = batchProblem(log, at);
    if (problem !== undefined) log.corruption = corruptLog(name, problem);
  }
  return { log, damage };
}

/** Why the batch at this position is corrupt or cannot follow its predecessor. */
export function batchProblem({ batches, record: { start } }: LogGroup, at: number): string | undefined {
  const batch = batches[at] as EntryBatch;
  const before = batches[at - 1];
  const end = before === undefined ? start.index : before.first + before.count - 1;
  const term = before?.term ?? start.term;
  let problem: string | undefined;
  if (batch.isCorrupt) problem = 'the checksum does not match';
  else if (before === undefined ? batch.first > end + 1 : batch.first !== end + 1) {
    problem = `the preceding entries end at ${end}`;
  } else if (batch.term < term || (batch.first <= start.index && batch.term !== term)) {
    problem = `they have term ${batch.term}, and entry ${end} has term ${term}`;
  }
  return problem && `entries from ${batch.first} on: ${problem}`;
}
