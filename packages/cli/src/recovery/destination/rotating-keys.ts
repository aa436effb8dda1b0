import { stat } from 'node:fs/promises';
import { equalBytes, must } from '@flotilla/base';
import { BackupError, type BackupStore, encryptedBackupStore } from '@flotilla/client';
import { STANDARD_INPUT_PATH } from '@flotilla/server/internal/secret-input';
import { encryptionKeyPath, readEncryptionKeys } from './encryption-keys.ts';

/** Bounds the keys that are kept after their removal from the file. */
const FORMER_KEYS_MAX = 1_024;

function isRegularFile(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isFile(),
    () => false,
  );
}

/**
 * Encrypts each file with the key that is first in the key file at that moment (docs/internals/backups.md#encryption). Removed keys still decrypt,
 * because a half-written key file cannot be told from one that has fewer keys.
 */
export class RotatingKeys implements BackupStore {
  readonly #plain: BackupStore;
  /** Undefined for standard input and for a pipe, which can be read only once. */
  readonly #path: string | undefined;
  readonly #onUnusable: (message: string) => void;
  #keys: readonly Uint8Array[];
  #store: BackupStore;
  #changes = 0;
  #isUsable = true;
  /** Shared by concurrent calls, so that older contents never replace newer ones. */
  #reloading: Promise<void> | undefined;

  /** Fails unless the key file is usable now. A later failure is reported, and the last keys stay in use. */
  static async open(
    plain: BackupStore,
    keyFile: string,
    onUnusable: (message: string) => void,
  ): Promise<RotatingKeys> {
    const keys = await readEncryptionKeys(keyFile);
    const path = encryptionKeyPath(keyFile);
    const isRereadable = path !== STANDARD_INPUT_PATH && (await isRegularFile(path));
    return new RotatingKeys(plain, keys, isRereadable ? path : undefined, onUnusable);
  }

  private constructor(
    plain: BackupStore,
    keys: readonly Uint8Array[],
    path: string | undefined,
    onUnusable: (message: string) => void,
  ) {
    this.#plain = plain;
    this.#keys = keys;
    this.#store = encryptedBackupStore(plain, keys);
    this.#path = path;
    this.#onUnusable = onUnusable;
  }

  async write(name: string, data: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#reload();
    await this.#store.write(name, data);
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    const store = this.#store;
    try {
      yield* store.read(name);
    } catch (error) {
      // This error precedes the first byte.
      if (!(error instanceof BackupError) || error.reason !== 'wrong-key') throw error;
      await this.#reload();
      if (this.#store === store) throw error;
      yield* this.#store.read(name);
    }
  }

  async hasOldKey(name: string): Promise<boolean> {
    await this.#reload();
    return (await this.#store.hasOldKey?.(name)) === true;
  }

  async keyChanges(): Promise<number> {
    await this.#reload();
    return this.#changes;
  }

  async #reload(): Promise<void> {
    if (this.#path === undefined) return;
    this.#reloading ??= this.#read(this.#path).finally(() => {
      this.#reloading = undefined;
    });
    await this.#reloading;
  }

  async #read(path: string): Promise<void> {
    try {
      // Opening a named pipe would block.
      if (!(await isRegularFile(path)))
        throw new Error(`--encryption-key: ${path} is absent or not a regular file`);
      this.#adopt(await readEncryptionKeys(path));
      this.#isUsable = true;
    } catch (error) {
      if (this.#isUsable)
        this.#onUnusable(
          `${(error as Error).message}. The keys that were read before stay in use until the file is corrected`,
        );
      this.#isUsable = false;
    }
  }

  #adopt(keys: readonly Uint8Array[]): void {
    const isIn = (list: readonly Uint8Array[], key: Uint8Array): boolean =>
      list.some((each) => equalBytes(each, key));
    const hasChanged = !equalBytes(must(keys[0], 'a key'), must(this.#keys[0], 'a key'));
    if (!hasChanged && keys.every((key) => isIn(this.#keys, key))) return;
    if (hasChanged) this.#changes++;
    this.#keys = [...keys, ...this.#keys.filter((key) => !isIn(keys, key)).slice(0, FORMER_KEYS_MAX)];
    this.#store = encryptedBackupStore(this.#plain, this.#keys);
  }
}
