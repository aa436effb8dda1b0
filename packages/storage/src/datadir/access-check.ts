import { accessSync, readdirSync } from 'node:fs';
import { access, constants, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { accessProblemOf } from '@flotilla/base';
import { segmentedLogPath } from './log-directory.ts';
import { TABLES } from './sentinel.ts';

const { R_OK, W_OK, X_OK } = constants;
/** A store can have tens of thousands of tables. */
const TABLES_PER_CHECK = 256;

/** Checks that this user could still open a data directory. The open files of a running store hide a loss of access. */
export class AccessCheck {
  readonly #path: string;
  #nextTable = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Rejects with the error of the first path that a start could not use. Tables are checked in turn. */
  async run(): Promise<void> {
    const log = segmentedLogPath(this.#path);
    const tables = join(this.#path, TABLES);
    for (const directory of [this.#path, log, tables]) await access(directory, R_OK | W_OK | X_OK);
    await check(this.#path, ['identity.json'], R_OK);
    await check(this.#path, ['lock.json'], W_OK);
    await check(log, await namesIn(log, '.wal'), R_OK | W_OK);
    await check(tables, ['data.mdb', 'lock.mdb'], R_OK | W_OK);
    const names = await namesIn(tables, '.table');
    const first = this.#nextTable < names.length ? this.#nextTable : 0;
    await check(tables, names.slice(first, first + TABLES_PER_CHECK), R_OK);
    this.#nextTable = first + TABLES_PER_CHECK;
  }
}

/** Throws if this user may not read a table, which a later read would take for corruption or a failing disk. */
export function checkTablesReadable(path: string): void {
  const tables = join(path, TABLES);
  for (const name of readdirSync(tables).filter((each) => each.endsWith('.table'))) {
    try {
      accessSync(join(tables, name), R_OK);
    } catch (error) {
      if (accessProblemOf(error) !== undefined) throw error;
    }
  }
}

async function namesIn(directory: string, suffix: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => name.endsWith(suffix));
}

/** Skips an absent file. The store deletes files as it runs, and other checks notice a loss. */
async function check(directory: string, names: readonly string[], mode: number): Promise<void> {
  for (const name of names) {
    await access(join(directory, name), mode).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
  }
}
