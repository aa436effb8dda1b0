import type { LogSink } from '@flotilla/ports';
import type { DataDirectory } from '@flotilla/storage';
import type { PeerMeshOptions } from '@flotilla/transport';
import type { AddressEntry } from '@flotilla/wire';
import { AddressBookFile } from '../address-book-file.ts';
import { LineageFile } from './lineage-file.ts';

/** The files in which a peer mesh keeps its address book and its lineage. */
export class PeerFiles {
  readonly meshOptions: Required<Pick<PeerMeshOptions, 'addressBook' | 'onAddressBook' | 'lineage'>>;
  readonly #lineage: LineageFile;
  readonly #book: AddressBookFile;

  constructor(directory: DataDirectory, own: Omit<AddressEntry, 'version'>, wallMs: number, log: LogSink) {
    this.#lineage = new LineageFile(directory, log);
    const book = new AddressBookFile(directory.path, own, wallMs);
    this.#book = book;
    const notSaved = (error: Error): void => log.log('warn', 'address-book-not-saved', { error });
    if (book.corruption !== undefined) log.log('warn', 'address-book-damaged', { why: book.corruption });
    if (book.saveError !== undefined) notSaved(book.saveError);
    this.meshOptions = {
      addressBook: book.entries,
      onAddressBook: (entries) => book.save(entries, notSaved),
      lineage: this.#lineage,
    };
  }

  get addressVersion(): number {
    return this.#book.ownVersion;
  }

  /** Resolves when no save is in progress. */
  async flushed(): Promise<void> {
    await this.#book.flushed();
    await this.#lineage.flushed();
  }
}
