import assert from 'node:assert/strict';
import { closeSync, openSync, readFileSync, truncateSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { CorruptionError, equalBytes, keyAfter, must, Prng } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { type DataDirectory, DataDirectoryError, openDataDirectory } from '@flotilla/storage';
import { createWasmHasher, NodeTimers } from '@flotilla/transport';
import { Checker, type Logs, type Rows, readLogs, readRows } from './checker.ts';
import { Layout } from './layout.ts';
import { LogLayout } from './log-layout.ts';

export type Environment = 'state' | 'log';

export interface Flip {
  readonly environment: Environment;
  readonly bit: number;
  /** Whether the bit changes after the store has opened the file. */
  readonly isOpen: boolean;
}

/** The most severe consequence of a flip. */
export type Outcome = 'harmless' | 'read failed' | 'checkpoint refused' | 'start refused';

const hasher = await createWasmHasher();
const RUN_ROWS = 40;

export function openStore(path: string): Promise<DataDirectory> {
  return openDataDirectory(path, { storeId: 's1' }, { timers: new NodeTimers(), hasher });
}

export function checkpoint(store: StateStore): Promise<Error | undefined> {
  return new Promise((resolve) => store.commit(resolve, 'soon'));
}

/** The intact state file or first log segment, kept in memory. */
export class FileImage {
  readonly bytes: Buffer;
  readonly layout: Layout | LogLayout;
  readonly #path: string;

  constructor(directory: string, environment: Environment) {
    this.#path = join(directory, environment === 'log' ? 'wal/0000000001.wal' : 'state/data.mdb');
    this.bytes = readFileSync(this.#path);
    this.layout = environment === 'log' ? new LogLayout(this.bytes) : new Layout(this.bytes);
  }

  restore(): void {
    writeFileSync(this.#path, this.bytes.subarray(0, this.layout.usedBytes), { flag: 'r+' });
    truncateSync(this.#path, this.bytes.length);
  }

  flip(bit: number): void {
    this.overwrite(bit >> 3, Uint8Array.of(this.bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7))));
  }

  overwrite(at: number, bytes: Uint8Array): void {
    const file = openSync(this.#path, 'r+');
    writeSync(file, bytes, 0, bytes.length, at);
    closeSync(file);
  }
}

/** The data directory of a stopped store s1, in which one bit at a time is flipped. */
export class Specimen {
  readonly files: Readonly<Record<Environment, FileImage>>;
  readonly rows: Rows;
  readonly #path: string;
  readonly #logs: Logs;

  private constructor(path: string, rows: Rows, logs: Logs) {
    this.files = { state: new FileImage(path, 'state'), log: new FileImage(path, 'log') };
    this.rows = rows;
    this.#path = path;
    this.#logs = logs;
  }

  static async read(path: string): Promise<Specimen> {
    const directory = await openStore(path);
    const rows = readRows(directory.stateStore);
    const logs = readLogs(directory.logStore);
    await directory.close();
    const specimen = new Specimen(path, rows, logs);
    assert.equal(rows.length, specimen.files.state.layout.find('records', 'key').length);
    return specimen;
  }

  restore(): void {
    for (const file of Object.values(this.files)) file.restore();
  }

  /** Reads everything, writes a checkpoint, restarts, and reads everything again. Throws on a wrong answer. */
  async trial({ environment, bit, isOpen }: Flip): Promise<Outcome> {
    this.restore();
    const checker = new Checker();
    let { rows } = this;
    let failure: Error | undefined;
    const check = ({ logStore, stateStore }: DataDirectory): void => {
      if (environment === 'log') checker.logs(logStore, this.#logs);
      else checker.state(stateStore, rows);
    };
    try {
      if (!isOpen) this.files[environment].flip(bit);
      await this.withStore(async (directory) => {
        if (isOpen) this.files[environment].flip(bit);
        check(directory);
        if (environment === 'log') return;
        const changed = change(directory.stateStore, rows, new Prng(bit), checker);
        failure = await checkpoint(directory.stateStore);
        if (failure === undefined) rows = changed;
        else assert(failure.cause instanceof CorruptionError || failure.message.includes('MDB_'), failure);
      });
      await this.withStore(check);
    } catch (error) {
      if (error instanceof DataDirectoryError) return 'start refused';
      throw error;
    }
    if (failure !== undefined) return 'checkpoint refused';
    return checker.detections > 0 ? 'read failed' : 'harmless';
  }

  async withStore(use: (directory: DataDirectory) => Promise<void> | void): Promise<void> {
    const directory = await openStore(this.#path);
    try {
      await use(directory);
    } finally {
      await directory.close();
    }
  }
}

/** Range deletes, and writes without a prior read, dense enough to split and merge pages. Returns the new rows. */
function change(store: StateStore, rows: Rows, random: Prng, checker: Checker): Rows {
  const changed: Rows[number][] = [];
  const write = (key: Uint8Array, value: Uint8Array | undefined): void => {
    if (value === undefined) store.delete(key);
    else store.put(key, value);
    changed.push({ key, value });
  };
  for (let at = 0; at < rows.length; at += RUN_ROWS) {
    const run = rows.slice(at, at + RUN_ROWS);
    const kind = ['keep', 'insert', 'overwrite', 'delete', 'delete range'][random.below(5)];
    const deleteRun = (): void =>
      store.deleteRange(must(run[0], 'a row').key, keyAfter(must(run.at(-1), 'a row').key));
    if (kind === 'delete range' && checker.attempt(deleteRun)) {
      changed.push(...run.map(({ key }) => ({ key, value: undefined })));
      continue;
    }
    for (const [offset, row] of run.entries()) {
      const value = new Uint8Array(random.below(60)).fill(offset);
      if (kind === 'delete' && random.chance(0.9)) write(row.key, undefined);
      else if (kind === 'overwrite' && random.chance(0.5)) write(row.key, value);
      else changed.push(row);
      const successor = keyAfter(row.key);
      if (kind === 'insert' && !equalBytes(successor, rows[at + offset + 1]?.key ?? row.key))
        write(successor, value);
    }
  }
  return changed;
}
