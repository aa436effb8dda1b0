import { randomUUID } from 'node:crypto';
import { BackupError } from '../backup-error.ts';
import type { ArchiveStore } from '../ports.ts';
import { callStore, writeJson } from '../store-io.ts';
import type { Entry, Period, RecordName, Statement, SuccessionRecord } from './record.ts';
import {
  clusterName,
  DIRECTORY,
  parseRecordName,
  type RecordKeys,
  readRecord,
  writeRecord,
} from './record-file.ts';
import { notePromotion, readNotes } from './released-notes.ts';
import { entriesOf, lastEntries } from './state.ts';

const RECORDS_MAX = 2_000;

/** Reads and adds the succession records about one cluster. */
export class SuccessionRecords {
  readonly clusterId: string;
  readonly #store: ArchiveStore;
  readonly #keys: RecordKeys;
  #known = new Map<string, SuccessionRecord>();

  constructor(store: ArchiveStore, clusterId: string, keys: RecordKeys = {}) {
    this.clusterId = clusterId;
    this.#store = store;
    this.#keys = keys;
  }

  /** Rejects only if the records cannot be listed. Each intact record is downloaded once. */
  async read(): Promise<Entry[]> {
    const prefix = `${DIRECTORY}/${clusterName(this.clusterId)}`;
    const files = await callStore('list the succession records', () =>
      this.#store.files(DIRECTORY, { from: `${prefix}-`, to: `${prefix}.` }),
    );
    const names = files.flatMap(({ name }) => (name.startsWith(prefix) && parseRecordName(name)) || []);
    if (names.length > RECORDS_MAX)
      throw new BackupError(
        'damaged',
        `the destination has more than ${RECORDS_MAX} succession records of one cluster: use a new destination`,
      );
    const entries: Entry[] = [];
    for (const name of names) entries.push(this.#known.get(name.name) ?? (await this.#readOne(name)));
    this.#known = new Map(entries.flatMap((entry) => ('problem' in entry ? [] : [[entry.name, entry]])));
    return [...(await readNotes(this.#store, this.clusterId)), ...entries];
  }

  /** Adds a record that follows those in `seen`, and conflicts with any other. `time` is within the period. */
  async add(statement: Statement, seen: readonly Entry[], period: Period, time = 0): Promise<void> {
    const { clusterId } = this;
    const last = lastEntries(seen, period);
    if (statement.kind === 'takeover')
      await notePromotion(this.#store, clusterId, last, statement.successorId);
    await writeRecord(
      this.#store,
      Math.max(time, period.since, ...last.map((entry) => entry.time ?? 0)),
      { clusterId, ...statement, predecessors: entriesOf(seen, period).map(({ tag }) => tag) },
      this.#keys,
    );
  }

  /** Whether a record was written to another copy of the destination. */
  isReplica({ name }: RecordName): Promise<boolean> {
    return callStore(
      `read the status of ${name}`,
      async () => (await this.#store.isReplica?.(name)) === true,
    );
  }

  /** Rejects unless the store accepts a file beside the records. */
  async checkWritable(): Promise<void> {
    const name = `${DIRECTORY}/write-check-${randomUUID()}`;
    await writeJson(this.#store, name, {});
    // A file that remains is ignored.
    await callStore(`delete ${name}`, () => this.#store.delete(name)).catch(() => {});
  }

  #readOne(name: RecordName): Promise<Entry> {
    return readRecord(this.#store, name, this.#keys).catch((error: unknown) => {
      if (!(error instanceof BackupError)) throw error;
      return { ...name, problem: error.message };
    });
  }
}
