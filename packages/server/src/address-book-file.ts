import { closeSync, fsyncSync, openSync, renameSync, writeSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { DecodeError } from '@flotilla/base';
import { decodeFile } from '@flotilla/storage';
import { openFile, syncFile } from '@flotilla/storage/internal/open-file';
import { type AddressEntry, readAddressBook, writeAddressBook } from '@flotilla/wire';
import { decodeChecksummed, encodeChecksummed } from './datadir/checksummed.ts';

/**
 * Persists peer addresses, so that a cluster can reconnect after a restart even if all seed addresses are
 * gone. The store can fall back to the seeds, so a corrupt file is reported and replaced rather than fatal.
 *
 *   checksum u64 · format u8 · entries
 */

const FILE = 'address-book';
const FORMAT = 1;

function encodeAddressBook(entries: readonly AddressEntry[]): Uint8Array {
  return encodeChecksummed(FORMAT, (out) => writeAddressBook(out, entries));
}

/** Throws `DecodeError` for corrupt or truncated input. */
export function decodeAddressBook(bytes: Uint8Array): AddressEntry[] {
  return decodeChecksummed(bytes, FORMAT, readAddressBook);
}

/** The deletion is durable after the next sync of the directory. */
export function deleteAddressBook(directory: string): Promise<void> {
  return rm(join(directory, FILE), { force: true });
}

/** Returns the addresses of the last run, or none if the file is absent or corrupt. */
export function storedAddresses(directory: string): readonly AddressEntry[] {
  return readBook(join(directory, FILE)).entries;
}

export class AddressBookFile {
  /** The entries from the previous run. This store's entry has version `ownVersion - 1`. */
  readonly entries: readonly AddressEntry[];
  /** The version of this store's address, higher than in any earlier run. */
  readonly ownVersion: number;
  /** Why the file could not be read or decoded; undefined if it was valid or absent. */
  readonly corruption: string | undefined;
  /**
   * The error from the initial write. A store must start even on a full disk, so that data can be deleted.
   */
  readonly saveError: Error | undefined;
  readonly #path: string;
  #waiting: Uint8Array | undefined;
  #writing: Promise<void> | undefined;

  /** If the address is empty, the entry keeps that of the previous run. */
  constructor(directory: string, given: Omit<AddressEntry, 'version'>, wallMs: number) {
    this.#path = join(directory, FILE);
    const { entries, corruption } = readBook(this.#path);
    this.corruption = corruption;
    const before = entries.find(({ storeId }) => storeId === given.storeId);
    const own = { ...given, address: given.address || (before?.address ?? '') };
    // Unix time covers a lost counter. Peers keep the highest version, so restarting at 1 would hide a new
    // address from them.
    this.ownVersion = Math.max((before?.version ?? 0) + 1, Math.floor(wallMs / 1_000));
    const others = entries.filter(({ storeId }) => storeId !== own.storeId);
    this.entries = [...others, { ...own, version: this.ownVersion - 1 }];
    try {
      // Persist the version before advertising it. If this fails, the next run relies on the clock alone.
      this.#writeNow(encodeAddressBook([...others, { ...own, version: this.ownVersion }]));
    } catch (error) {
      this.saveError = error as Error;
    }
  }

  /** Writes in the background. Pending saves are coalesced into the latest. */
  save(entries: readonly AddressEntry[], failed: (error: Error) => void): void {
    this.#waiting = encodeAddressBook(entries);
    this.#writing ??= this.#writeWaiting(failed);
  }

  /** Resolves once everything that was saved is on disk. */
  async flushed(): Promise<void> {
    await this.#writing;
  }

  async #writeWaiting(failed: (error: Error) => void): Promise<void> {
    while (this.#waiting !== undefined) {
      const bytes = this.#waiting;
      this.#waiting = undefined;
      await this.#write(bytes).catch(failed);
    }
    this.#writing = undefined;
  }

  #writeNow(bytes: Uint8Array): void {
    const temporary = `${this.#path}.new`;
    const file = openSync(temporary, 'w', 0o600);
    try {
      writeSync(file, bytes);
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
    renameSync(temporary, this.#path);
    const directory = openSync(dirname(this.#path), 'r');
    try {
      fsyncSync(directory);
    } finally {
      closeSync(directory);
    }
  }

  async #write(bytes: Uint8Array): Promise<void> {
    const temporary = `${this.#path}.new`;
    const file = await openFile(temporary, 'w', 0o600);
    try {
      await file.write(bytes);
      await syncFile(file);
    } finally {
      await file.close();
    }
    await rename(temporary, this.#path);
  }
}

function readBook(path: string): { entries: readonly AddressEntry[]; corruption: string | undefined } {
  try {
    // Copy to a plain array, because a Buffer's `slice` shares memory.
    const entries = decodeFile(path, (bytes) => decodeAddressBook(new Uint8Array(bytes)));
    return { entries, corruption: undefined };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return { entries: [], corruption: undefined };
    if (code === 'EIO' || error instanceof DecodeError) return { entries: [], corruption: message };
    throw error;
  }
}
