import { assert } from '@flotilla/base';
import { causeOf } from './commit-error.ts';
import { commitCounter, putCommit } from './commit-record.ts';
import type { LmdbEnvironment, LmdbTable } from './environment.ts';

/**
 * Runs numbered transactions, one at a time. If LMDB queued them itself, one could succeed after an earlier one had
 * failed, which would leave a gap in the data.
 */
export class LmdbWriter {
  readonly #environment: LmdbEnvironment;
  readonly #commitTable: LmdbTable;
  #counter: number;
  #isReady = true;

  constructor(environment: LmdbEnvironment, commitTable: LmdbTable) {
    this.#environment = environment;
    this.#commitTable = commitTable;
    this.#counter = commitCounter(commitTable) ?? 0;
  }

  /** Runs `write` like `LmdbEnvironment.batch`. Resolves to the failure, after which no commit may follow. */
  async commit(write: () => void): Promise<Error | undefined> {
    assert(this.#isReady, 'the previous commit is still running or has failed');
    this.#isReady = false;
    const { file } = this.#environment;
    const counter = this.#counter + 1;
    const problem = await this.#run(counter, write);
    const failure = file.checkBetweenCommits() ?? problem ?? this.#verifyCommit(counter);
    if (failure !== undefined) return failure;
    this.#counter = counter;
    this.#isReady = true;
    return undefined;
  }

  async #run(counter: number, write: () => void): Promise<Error | undefined> {
    const environment = this.#environment;
    const commitTable = this.#commitTable;
    // LMDB would crash on a truncated file or a map that cannot grow, and would continue from an overwritten file.
    const fault = environment.file.check() ?? environment.growthFault();
    if (fault !== undefined) return fault;
    try {
      await environment.batch(() => {
        write();
        putCommit(commitTable, counter);
      });
      return undefined;
    } catch (error) {
      const cause = await causeOf(error);
      return new Error(`commit ${counter} to ${environment.path} failed: ${String(cause)}`, { cause });
    }
  }

  /** Rule L3: a commit counts only after a read on a fresh transaction has seen it. */
  #verifyCommit(counter: number): Error | undefined {
    try {
      this.#environment.refresh();
      const found = commitCounter(this.#commitTable);
      if (found === counter) return undefined;
      return new Error(
        `commit ${counter} to ${this.#environment.path} is missing: the file is at commit ${found}`,
      );
    } catch (cause) {
      return new Error(`${this.#environment.path} cannot be read after commit ${counter}`, { cause });
    }
  }
}
