import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogSink } from '@flotilla/ports';
import { decodeFile } from '@flotilla/storage';
import type { LoadHistoryStorage } from '@flotilla/store';
import { type LoadSample, readLoadSamples, writeLoadSamples } from '@flotilla/wire';
import { decodeChecksummed, encodeChecksummed } from './checksummed.ts';

const FILE_NAME = 'load-history';
const FORMAT = 1;

/** A store's hourly samples. Only forecasts depend on them, so no failure here stops the store. */
export class LoadHistoryFile implements LoadHistoryStorage {
  readonly stored: readonly LoadSample[] = [];
  readonly #path: string;
  readonly #log: LogSink;
  #saving: Promise<void> | undefined;

  constructor(directory: string, log: LogSink) {
    this.#path = join(directory, FILE_NAME);
    this.#log = log;
    try {
      this.stored = decodeFile(this.#path, (bytes) => decodeChecksummed(bytes, FORMAT, readLoadSamples));
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT') log.log('warn', 'load-history-unreadable', { path: this.#path, why: message });
    }
  }

  save(samples: readonly LoadSample[]): void {
    this.#saving ??= this.#replace(samples)
      .catch((error: unknown) => this.#log.log('warn', 'load-history-not-saved', { error }))
      .finally(() => {
        this.#saving = undefined;
      });
  }

  /** Resolves when no save is in progress. */
  async flushed(): Promise<void> {
    await this.#saving;
  }

  async #replace(samples: readonly LoadSample[]): Promise<void> {
    const temporary = `${this.#path}.tmp`;
    const bytes = encodeChecksummed(FORMAT, (out) => writeLoadSamples(out, samples));
    await writeFile(temporary, bytes, { mode: 0o600, flush: true });
    await rename(temporary, this.#path);
  }
}
