import { CheckFailure } from './failure.ts';

interface Content {
  readonly high: number;
  readonly low: number;
  readonly by: string;
}

/**
 * Checks that two copies of a shard at the same revision hold identical records and session rows, on any
 * replica of any group. A shard's content is a function of its history, and its revision continues across
 * moves.
 */
export class ContentLedger {
  readonly #shards = new Map<number, Map<number, Content>>();

  /** Records the digest of a serving or frozen copy. */
  isAt(replica: string, shard: number, revision: number, high: number, low: number): void {
    const revisions = this.#shards.getOrInsertComputed(shard, () => new Map());
    const known = revisions.get(revision);
    if (known === undefined) {
      revisions.set(revision, { high, low, by: replica });
      return;
    }
    if (known.high === high && known.low === low) return;
    throw new CheckFailure(
      'shard content',
      `shard ${shard} at revision ${revision} differs between ${known.by} and ${replica}`,
    );
  }
}
