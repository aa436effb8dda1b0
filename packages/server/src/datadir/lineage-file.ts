import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DecodeError } from '@flotilla/base';
import type { LogSink } from '@flotilla/ports';
import { type DataDirectory, syncDirectory } from '@flotilla/storage';
import type { LineageStorage } from '@flotilla/transport';
import { type Lineage, readLineage, writeLineage } from '@flotilla/wire';
import { decodeChecksummed, encodeChecksummed } from './checksummed.ts';

const FILE_NAME = 'lineage';
const FORMAT = 1;

/** The lineage of a data directory, in a file of its own that earlier releases ignore. */
export class LineageFile implements LineageStorage {
  readonly stored: Lineage | undefined;
  readonly #directory: DataDirectory;
  readonly #path: string;
  #saving: Promise<void> | undefined;

  constructor(directory: DataDirectory, log: LogSink) {
    this.#directory = directory;
    this.#path = join(directory.path, FILE_NAME);
    this.stored = readStored(this.#path, log);
  }

  sequence(): number {
    return this.#directory.logStore.transactions;
  }

  save(lineage: Lineage, done: (failure: Error | undefined) => void): void {
    const finish = (failure?: Error): void => {
      this.#saving = undefined;
      done(failure);
    };
    this.#saving = this.#replace(lineage).then(() => finish(), finish);
  }

  /** Resolves when no save is in progress. */
  async flushed(): Promise<void> {
    while (this.#saving !== undefined) await this.#saving;
  }

  async #replace(lineage: Lineage): Promise<void> {
    const temporary = `${this.#path}.tmp`;
    const bytes = encodeChecksummed(FORMAT, (out) => writeLineage(out, lineage));
    await writeFile(temporary, bytes, { mode: 0o600, flush: true });
    await rename(temporary, this.#path);
    await syncDirectory(this.#directory.path);
  }
}

/** A corrupt or unreadable file counts as absent. That is safe for this store: peers that hold a record of it refuse it. */
function readStored(path: string, log: LogSink): Lineage | undefined {
  try {
    return decodeChecksummed(readTwice(path), FORMAT, readLineage);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (error instanceof DecodeError || code === 'EIO')
      log.log('error', 'lineage-corrupt', { path, why: message });
    else if (code !== 'ENOENT') throw error;
    return undefined;
  }
}

/** The loss of this file means a rebuild, so one failed read is not enough. */
function readTwice(path: string): Uint8Array {
  try {
    return readFileSync(path);
  } catch {
    return readFileSync(path);
  }
}
