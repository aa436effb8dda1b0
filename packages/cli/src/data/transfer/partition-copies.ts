import { binaryText, plural, quote, shellWord } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { type PartitionName, partOfKey } from '@flotilla/client/internal/collection-keys';
import { PartitionCopy, type PartitionState } from '@flotilla/client/internal/collections';
import PQueue from 'p-queue';
import { CommandFailure, ExitCode, failureOf } from '../../framework/failure.ts';
import type { Output } from '../../framework/output.ts';
import { printable } from '../../framework/text/bytes.ts';

/**
 * The rule of `load` and `restore --prefix` for collections: a partition is copied like one key. It is kept whole or written whole,
 * and its definition is written last.
 */

const PARTITIONS_AT_ONCE = 16;

/** All keys are written, so repeating the command would not help. */
export class IncompletePartitions extends CommandFailure {
  constructor(message: string) {
    super(message, ExitCode.refused, 'FLOTILLA_COLLECTION_FAULTS', { retry: 'never', outcome: 'unknown' });
  }
}

export function partitionText({ name }: PartitionCopy): string {
  return `the partition "${printable(name.prefix)}"`;
}

function repairCommand({ name }: PartitionCopy): string {
  const namespace = name.namespace.length > 0 ? ` --namespace ${shellWord(printable(name.namespace))}` : '';
  return `flotilla collection repair ${name.collection}${namespace}`;
}

export function deleteCommand({ name }: PartitionCopy): string {
  return `flotilla del --prefix ${shellWord(printable(name.prefix))}`;
}

/** Waits for all, and then throws the first error. */
export async function forEachCopy(
  copies: Iterable<PartitionCopy>,
  work: (copy: PartitionCopy) => Promise<unknown>,
): Promise<void> {
  const queue = new PQueue({ concurrency: PARTITIONS_AT_ONCE });
  const results = await Promise.allSettled([...copies].map((copy) => queue.add(() => work(copy))));
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

export class PartitionCopies {
  readonly #database: Db;
  readonly #copies = new Map<string, PartitionCopy>();

  constructor(database: Db) {
    this.#database = database;
  }

  get all(): PartitionCopy[] {
    return [...this.#copies.values()];
  }

  of(name: PartitionName): PartitionCopy {
    return this.#copies.getOrInsertComputed(
      binaryText(name.prefix),
      () => new PartitionCopy(this.#database.callScope, name),
    );
  }

  /** Notes a record of the source. Returns whether it is written like any other key. The position of a build is not copied. */
  note(name: PartitionName, key: Uint8Array, value: Uint8Array): boolean {
    const copy = this.of(name);
    const part = partOfKey(name, key);
    if (part === 'definition') copy.definition = Buffer.from(value);
    return part === 'data';
  }

  /** Refuses to add to the keys of an incomplete partition, which may be the only ones of their kind. */
  async look(copy: PartitionCopy, replaces = false): Promise<PartitionState> {
    const state = await copy.look();
    if (state !== 'incomplete' || replaces) return state;
    throw new CommandFailure(
      `${partitionText(copy)} has keys but no definition: keep them with ${repairCommand(copy)}, or remove them with ${deleteCommand(copy)}`,
    );
  }

  async begin(copy: PartitionCopy, state: PartitionState): Promise<void> {
    await copy.hold();
    if (state === 'interrupted') await copy.clear();
  }

  /** Lets clients use the partitions, with the indexes that the cluster has now. With `verifies`, their keys must agree. */
  async finish(copies: readonly PartitionCopy[], verifies: boolean, output: Output): Promise<void> {
    const problems: string[] = [];
    const warnings = new Set<string>();
    const finishOne = async (copy: PartitionCopy): Promise<string | undefined> => {
      if (copy.definition === undefined) {
        await copy.release();
        return 'the source has no definition for it';
      }
      await copy.catalog();
      const fault = verifies ? await copy.fault() : undefined;
      if (fault !== undefined) return `its keys do not agree, as at ${fault}`;
      await copy.release();
      const { failure, migrations } = await copy.catchUp();
      for (const name of migrations)
        warnings.add(
          `records of ${quote(copy.name.collection)} are older than the migration ${quote(name)}: call migrate() again`,
        );
      return failure;
    };
    await forEachCopy(copies, async (copy) => {
      const problem = await finishOne(copy).catch((error: unknown) => {
        const { exitCode, report } = failureOf(error);
        if (exitCode === ExitCode.refused) return report.message;
        throw error;
      });
      if (problem !== undefined)
        problems.push(
          `${partitionText(copy)} is incomplete: ${problem}. To keep its records, run ${repairCommand(copy)}`,
        );
    });
    for (const warning of warnings) output.warn(warning);
    if (problems.length === 0) return;
    const others =
      problems.length > 1 ? `. In all, ${plural(problems.length, 'partition')} are incomplete` : '';
    throw new IncompletePartitions(`${problems[0]}${others}`);
  }
}
