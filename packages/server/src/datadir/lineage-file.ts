import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { accessProblemOf, DecodeError, REBUILD_ADVICE } from '@flotilla/base';
import type { LogSink } from '@flotilla/ports';
import { type DataDirectory, DataDirectoryError, decodeFile, syncDirectory } from '@flotilla/storage';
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

/** Throws if the file is missing or corrupt, because peers would then refuse the store after a restart. */
export function checkLineageFile(directory: string): void {
  const path = join(directory, FILE_NAME);
  if (readStored(path, { log: () => {} }) !== undefined) return;
  const message = `${path} is missing or corrupt, so peers would refuse the store. The store saves it again when other stores write; otherwise drain the store`;
  throw new DataDirectoryError('unreadable', message, { path });
}

/**
 * Reads the lineage file. A corrupt file counts as absent. That is safe for this store: peers that hold a record of
 * it refuse it. An unreadable one ends the start, which would replace it.
 */
function readStored(path: string, log: LogSink): Lineage | undefined {
  try {
    return decodeFile(path, (bytes) => decodeChecksummed(bytes, FORMAT, readLineage));
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (cause instanceof DecodeError) log.log('error', 'lineage-corrupt', { path, why: message });
    else if (code !== 'ENOENT') {
      const advice = `Check the disk and start the store again. ${REBUILD_ADVICE}`;
      throw new DataDirectoryError(
        'unreadable',
        accessProblemOf(cause)?.text ?? `${path} cannot be read: ${message}. ${advice}`,
        { path },
        { cause },
      );
    }
    return undefined;
  }
}
