import type { DataDirectoryError } from './errors.ts';

/**
 * The result of checking open data files. Only proof of a change is a fault, which is permanent and stops the store.
 * An exception proves nothing about the data, so it is kept for reporting and the next check tries again.
 */
export class FileStatus {
  #fault: DataDirectoryError | undefined;
  #checkError: Error | undefined;

  get fault(): DataDirectoryError | undefined {
    return this.#fault;
  }

  /** Why the latest check was incomplete. */
  get checkError(): Error | undefined {
    return this.#checkError;
  }

  /**
   * Runs the tests until one finds a change twice in a row, because a single read may be wrong. A test that throws does
   * not hide what a later one can prove.
   */
  check(tests: readonly (() => DataDirectoryError | undefined)[]): DataDirectoryError | undefined {
    this.#checkError = undefined;
    for (const test of tests) {
      try {
        this.#fault ??= test() && test();
      } catch (error) {
        this.#checkError ??= error as Error;
      }
    }
    return this.#fault;
  }
}
