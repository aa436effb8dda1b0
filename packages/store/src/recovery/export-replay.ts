import {
  binaryText,
  CorruptionError,
  type Entry,
  EntryKind,
  type GroupName,
  InvariantError,
  plural,
} from '@flotilla/base';
import { machinePrefix, metaKey, quarantineReason, storedMeta } from '@flotilla/host';
import { type DataGroup, groupMetadataRange, WrittenKeys } from '@flotilla/kv';
import type { LogReader, ReplicaRecord, SalvagedState } from '@flotilla/ports';
import { type ClusterConfig, readEntryHead } from '@flotilla/wire';
import { corruptionOf, type OfflineStore, offlineMachine, withoutRelease } from './offline-store.ts';

const PAGE_BYTES = 4 * 1024 * 1024;

export interface ExportObserver {
  /** Reports a limit of what this store knows. */
  note(message: string): void;
  /** Called when records are missing or doubtful because of corruption. */
  damage(message: string): void;
}

/**
 * Replays the log of a data group over what is readable of its state. Once the replay has needed an unreadable block,
 * an entry may have another effect than it had in the store. The keys of that entry and all later ones are uncertain.
 */
export class ExportReplay {
  readonly gid: number;
  readonly machine: DataGroup;
  readonly prefix: Uint8Array;
  readonly uncertainKeys: WrittenKeys = new WrittenKeys();
  readonly #logStore: LogReader;
  readonly #state: SalvagedState;
  readonly #record: ReplicaRecord;
  /** Keys of the state. A split, a move or a resolved intent writes records that its entry does not name. */
  readonly #uncertainPuts = new Set<string>();
  #isExact: boolean;
  #uncertainEntries = 0;

  constructor(store: OfflineStore, state: SalvagedState, record: ReplicaRecord, config: ClusterConfig) {
    const put = (key: Uint8Array, value: Uint8Array): void => {
      this.#uncertainPuts.add(binaryText(key));
      state.stateStore.put(key, value);
    };
    const stateStore = { ...withoutRelease(state.stateStore), put };
    this.gid = record.group.gid;
    this.machine = offlineMachine({ ...store, stateStore }, record, config) as DataGroup;
    this.prefix = machinePrefix(record.group, record.generation);
    this.#logStore = store.logStore;
    this.#state = state;
    this.#record = record;
    // Apply depends on the shard count.
    this.#isExact = config.number > 0;
  }

  get isExact(): boolean {
    return this.#isExact;
  }

  /**
   * Whether the metadata of all shards is readable. If false, the machine may lack shards, or have their former
   * generations and counts.
   */
  get hasShardMetadata(): boolean {
    return this.#state.unreadableIn(...groupMetadataRange(this.prefix)).length === 0;
  }

  run(observer: ExportObserver): void {
    const { group } = this.#record;
    const name = `group ${this.gid}`;
    try {
      this.#track(() => this.machine.load());
      if (this.#record.removed) {
        observer.damage(`the former replica of ${name} is included, and may lack its latest writes`);
        return;
      }
      const appliedIndex = this.#appliedIndex();
      for (const { index, data } of commandsAfter(this.#logStore, group, appliedIndex))
        this.apply(index, data);
      const commit = Math.max(appliedIndex, this.#logStore.hardState(group)?.commit ?? 0);
      const unconfirmed = this.#logStore.span(group).last - commit;
      if (unconfirmed > 0) observer.note(`${name}: included ${entriesText(unconfirmed)} of unknown outcome`);
      const reason = quarantineReason(this.#state.stateStore, this.#record);
      if (reason !== undefined) observer.damage(`${name} is quarantined: ${reason}`);
    } catch (error) {
      observer.damage(`${name} lacks its latest writes: ${corruptionOf(error)}`);
    }
    if (this.#isExact) return;
    const writes =
      this.#uncertainEntries === 0 ? '' : `its last ${entriesText(this.#uncertainEntries)} and of `;
    observer.damage(
      `${name} is partly unreadable, and may lack the writes of ${writes}transactions in progress`,
    );
  }

  apply(index: number, entry: Uint8Array): void {
    try {
      this.#track(() => this.machine.apply(index, entry, undefined));
    } catch (error) {
      // A state with missing items breaks the machine's invariants.
      if (this.#isExact || !(error instanceof InvariantError)) throw error;
    }
    if (this.#isExact) return;
    this.uncertainKeys.addEntry(entry);
    this.#uncertainEntries++;
  }

  /**
   * Whether a record may have been replaced or deleted by unreadable data. `stateKey` is where the record with this
   * key is stored.
   */
  mayBeStale(key: Uint8Array, stateKey: Uint8Array): boolean {
    if (this.#state.mayBeStale(stateKey) || this.uncertainKeys.has(key)) return true;
    return !this.#isExact && this.#uncertainPuts.has(binaryText(stateKey));
  }

  /** Returns undefined if `read` meets corrupt data, or data that an unreadable block may have replaced. */
  readIfCertain<T>(read: () => T): T | undefined {
    const before = this.#state.uncertainReads();
    try {
      const value = read();
      return this.#state.uncertainReads() === before ? value : undefined;
    } catch (error) {
      corruptionOf(error);
      return undefined;
    }
  }

  #track<T>(step: () => T): T {
    const before = this.#state.uncertainReads();
    try {
      return step();
    } finally {
      this.#isExact &&= this.#state.uncertainReads() === before;
      if (this.#isExact) this.#uncertainPuts.clear();
    }
  }

  /** Returns the applied index, or a lower bound if the replica's metadata is unreadable. */
  #appliedIndex(): number {
    const { group, generation } = this.#record;
    const stored =
      this.#track(() => storedMeta(this.#state.stateStore, group, generation))?.appliedIndex ?? -1;
    const compacted = this.#logStore.span(group).first - 1;
    if (!this.#state.mayBeStale(metaKey(group, generation))) {
      if (stored < compacted) throw new CorruptionError('the state is missing or older than the log');
      return stored;
    }
    // The entry that raised the log time to its stored value has been applied.
    let previous = Number.POSITIVE_INFINITY;
    for (const { index, data } of commandsAfter(this.#logStore, group, compacted)) {
      const { stamp } = readEntryHead(data);
      if (stamp === this.machine.lastStamp && previous < stamp) return Math.max(stored, index);
      if (stamp >= this.machine.lastStamp) break;
      if (stamp > 0) previous = stamp;
    }
    return Math.max(stored, compacted);
  }
}

function entriesText(count: number): string {
  return plural(count, 'log entry', 'log entries');
}

function* commandsAfter(logStore: LogReader, group: GroupName, index: number): Generator<Entry> {
  const { last } = logStore.span(group);
  for (let next = index + 1; next <= last;) {
    for (const entry of logStore.entries(group, next, last + 1, PAGE_BYTES)) {
      if (entry.kind === EntryKind.normal && entry.data.length > 0) yield entry;
      next = entry.index + 1;
    }
  }
}
