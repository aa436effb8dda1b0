import { CorruptionError } from '@flotilla/base';
import type { Hasher, Timers } from '@flotilla/ports';
import { TreeCursor } from '../btree/cursor.ts';
import type { PageFile } from '../btree/page-file.ts';
import type { Tree } from '../btree/tree.ts';
import { checkpointLimits, compactionLimits, stateSliceMs } from '../limits.ts';
import type { LmdbEnvironment } from '../lmdb/environment.ts';
import { TimeSlice } from '../lmdb/time-slice.ts';
import { LmdbWriter, type WriterWork } from '../lmdb/writer.ts';
import { decodeState, encodeAhead } from '../state/state-format.ts';
import { readStateVersion, type StateTable, type StateVersion, stateTables } from '../state/state-version.ts';
import { TailJoiner } from '../state/value-tails.ts';
import { TableCopy } from './table-copy.ts';

export interface StateCopyOptions {
  readonly source: PageFile;
  readonly hasher: Hasher;
  readonly timers: Timers;
  /** The pause after a time slice. */
  readonly pauseMs: () => number;
}

interface Step extends WriterWork {
  readonly version: StateVersion;
}

/**
 * Fills an empty environment with the contents of the state file. It reads with the checking cursor and keeps the stored
 * checksums, so a corrupt source ends the copy instead of yielding a valid file that lacks records (decision 62).
 */
export class StateCopy {
  readonly #target: LmdbEnvironment;
  readonly #options: StateCopyOptions;
  readonly #tables: Readonly<Record<StateTable, TableCopy>>;
  readonly #writer: LmdbWriter<Step>;
  #note: Uint8Array = new Uint8Array(0);
  #copiedBytes = 0;

  constructor(target: LmdbEnvironment, options: StateCopyOptions) {
    this.#target = target;
    this.#options = options;
    this.#tables = {
      meta: new TableCopy(target.table('meta')),
      records: new TableCopy(target.table('records')),
      tails: new TableCopy(target.table('tails')),
    };
    this.#writer = new LmdbWriter(
      target,
      target.table('meta'),
      { write: (steps) => this.#write(steps), note: () => this.#note, writeBackground: () => undefined },
      {
        timers: options.timers,
        limits: checkpointLimits,
        ready: undefined,
      },
    );
  }

  get isComplete(): boolean {
    return stateTables.every((name) => this.#tables[name].isComplete);
  }

  get copiedItems(): number {
    return this.#tables.records.copied + this.#tables.tails.copied;
  }

  get copiedBytes(): number {
    return this.#copiedBytes;
  }

  /** Roughly the most that the recorded changes can add to the file: each may dirty a different page. */
  get backlogCostBytes(): number {
    const { count, bytes } = this.#backlog;
    return bytes + Math.min(count * this.#options.source.pageBytes, this.#target.file.usedBytes);
  }

  changed(table: StateTable, key: Uint8Array, value: Uint8Array | undefined): void {
    this.#tables[table].changed(key, value);
  }

  /** Writes the recorded changes and the next items in one durable transaction. The source must stay at `version`. */
  step(version: StateVersion): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (failure: Error | undefined): void => {
        if (failure === undefined) resolve();
        else reject(failure.cause instanceof CorruptionError ? failure.cause : failure);
      };
      this.#writer.submit({ version, bytes: 0, puts: 0, done });
    });
  }

  /** Throws `CorruptionError` unless the copy has as many items as the table descriptors of the source say. */
  checkCounts(version: StateVersion): void {
    const copy = readStateVersion(this.#target.pages(), this.#options.hasher);
    for (const name of ['records', 'tails'] as const) {
      const [found, expected] = [copy[name].entries, version[name].entries];
      if (found === expected) continue;
      throw new CorruptionError(`table "${name}" should have ${expected} items, but ${found} were found`);
    }
  }

  /** Ends the writing. The environment stays open. */
  async close(): Promise<void> {
    if (!this.#writer.closing) await this.#writer.close();
  }

  get #backlog(): TableCopy['backlog'] {
    const { records, tails } = this.#tables;
    return {
      count: records.backlog.count + tails.backlog.count,
      bytes: records.backlog.bytes + tails.backlog.bytes,
    };
  }

  *#write(steps: readonly Step[]): Generator<number> {
    const slice = new TimeSlice(stateSliceMs);
    for (const { version } of steps) {
      this.#note = encodeAhead(this.#options.hasher, version.ahead);
      for (const bytes of this.#items(version)) {
        if (!slice.isOver(bytes)) continue;
        yield this.#options.pauseMs();
        slice.begin();
      }
    }
  }

  /** Yields the size of each item written. A step copies more than its backlog, so the copy ends at any write rate. */
  *#items(version: StateVersion): Generator<number> {
    let leftBytes = compactionLimits.stepBytes + this.#backlog.bytes;
    for (const name of stateTables) yield* this.#tables[name].applyChanges();
    for (const name of stateTables) {
      const verify = name === 'records' ? this.#recordVerifier(version) : undefined;
      for (const bytes of this.#tables[name].advance(this.#cursor(version[name]), verify)) {
        this.#copiedBytes += bytes;
        leftBytes -= bytes;
        yield bytes;
        if (leftBytes <= 0) return;
      }
    }
  }

  /** The checksum of a record also covers its tail. */
  #recordVerifier(version: StateVersion): (key: Uint8Array, value: Uint8Array) => void {
    const { source, hasher } = this.#options;
    const tails = this.#cursor(version.tails);
    const joiner = new TailJoiner(source.pageBytes, (key) => tails.get(key));
    return (key, value) => void decodeState(hasher, key, joiner.join(key, value));
  }

  #cursor(tree: Tree): TreeCursor {
    return new TreeCursor(this.#options.source, tree, { isStrict: true });
  }
}
