import {
  CorruptionError,
  type Entry,
  type GroupName,
  groupNameText,
  type HardState,
  must,
} from '@flotilla/base';
import type { LogReader, ReplicaRecord } from '@flotilla/ports';
import { GroupMap } from './group-map.ts';
import type { StoredEntryBatch, StoredLog } from './stored-log.ts';

interface CheckedLog {
  readonly log: StoredLog;
  readonly last: number;
  readonly corruption: string | undefined;
  readonly cause: Error | undefined;
}

interface Cursor {
  readonly log: StoredLog;
  readonly batches: Generator<StoredEntryBatch>;
  batch: StoredEntryBatch | undefined;
}

/** Reads the logs of a stopped store in either format. It holds one batch in memory, and suits reads in ascending order. */
export class StoredLogReader implements LogReader {
  readonly #groups = new GroupMap<CheckedLog>();
  #cursor: Cursor | undefined;

  constructor(logs: readonly StoredLog[]) {
    for (const log of logs) {
      let last = log.record?.start.index ?? 0;
      let [corruption] = log.damage;
      let cause: Error | undefined;
      for (const batch of log.runs()) {
        cause ??= batch.readError;
        corruption ??= batch.damage && `log of group ${groupNameText(log.group)}: ${batch.damage}`;
        last = batch.first + batch.entries.length - 1;
      }
      this.#groups.add(log.group, { log, last, corruption, cause });
    }
  }

  replicas(): readonly ReplicaRecord[] {
    return [...this.#groups.values()].flatMap(({ log }) => log.record ?? []);
  }

  damaged(): readonly GroupName[] {
    return [...this.#groups.values()].flatMap(({ log, corruption }) =>
      corruption === undefined ? [] : [log.group],
    );
  }

  hardState(group: GroupName): HardState | undefined {
    return this.#readable(group)?.log.hardState;
  }

  span(group: GroupName): { readonly first: number; readonly last: number } {
    const found = this.#readable(group);
    return { first: (found?.log.record?.start.index ?? 0) + 1, last: found?.last ?? 0 };
  }

  term(group: GroupName, index: number): number | undefined {
    const start = this.#readable(group)?.log.record?.start;
    if (index === start?.index) return start.term;
    const { first, last } = this.span(group);
    return index < first || index > last ? undefined : this.#entry(group, index).term;
  }

  entries(group: GroupName, lo: number, hi: number): readonly Entry[] {
    return lo === hi ? [] : [this.#entry(group, lo)];
  }

  close(): void {
    this.#cursor?.batches.return(undefined);
    this.#cursor = undefined;
  }

  #readable(group: GroupName): CheckedLog | undefined {
    const found = this.#groups.get(group);
    if (found?.corruption !== undefined)
      throw new CorruptionError(found.corruption, { group: groupNameText(group) }, { cause: found.cause });
    return found;
  }

  #entry(group: GroupName, index: number): Entry {
    const { log } = must(this.#readable(group), () => `no log of group ${groupNameText(group)}`);
    if (this.#cursor?.log !== log || index < (this.#cursor.batch?.first ?? 0)) this.close();
    this.#cursor ??= { log, batches: log.runs(), batch: undefined };
    for (const cursor = this.#cursor; ;) {
      const entry = cursor.batch?.entries[index - cursor.batch.first];
      if (entry !== undefined) return entry;
      const next = cursor.batches.next();
      if (next.done === true || next.value.damage !== undefined) {
        this.close();
        const text = groupNameText(group);
        throw new CorruptionError(
          `log of group ${text}: entry ${index} cannot be read`,
          { group: text },
          { cause: next.value?.readError },
        );
      }
      cursor.batch = next.value;
    }
  }
}
