import { createHash } from 'node:crypto';
import { binaryText, concatBytes, EMPTY_BYTES, must, startsWithBytes } from '@flotilla/base';
import { type JournalChange, JournalItemType, readJournalChanges } from '@flotilla/wire';
import { writesOfIntent } from '../intents.ts';
import type { ArchiveStore } from '../ports.ts';
import { parsePointId } from './catalog.ts';
import { chainOf, FILES_AT_ONCE } from './open-point.ts';
import { corruptPoint, type PointFile, readPointFile } from './point-file.ts';
import { readAhead } from './read-ahead.ts';

interface Counts {
  writes: number;
  /** A journal does not tell an expiry from a delete. */
  deletes: number;
}

interface PointChanges extends Counts {
  readonly id: string;
  /** The previous point, or the backup. The first point of a backup can also have changes from before the backup. */
  readonly previousId: string;
  /** Equal for the two files of a point that was taken during a full backup. */
  readonly state: string;
}

interface CountOptions {
  readonly prefix: Uint8Array;
  /** Whether a key with the prefix is left out. */
  readonly skips?: (key: Uint8Array) => boolean;
  /** The points before the first wanted one are skipped. */
  readonly isWanted: (id: string) => boolean;
  readonly onBlock: () => void;
}

/** An intent with the counts of its writes, or a decision. */
interface TransactionItem {
  readonly transaction: string;
  readonly counts: Counts | undefined;
}

interface CountedFile extends PointFile {
  readonly counts: Counts;
  /** The items that the file leaves behind, and as undefined those of earlier files that it removes. */
  readonly items: ReadonlyMap<string, TransactionItem | undefined>;
}

function count(
  counts: Counts,
  { prefix, skips }: CountOptions,
  { key, value }: Pick<JournalChange, 'key' | 'value'>,
): Counts {
  if (startsWithBytes(key, prefix) && skips?.(key) !== true)
    counts[value === undefined ? 'deletes' : 'writes']++;
  return counts;
}

function countIntent(payload: Uint8Array, options: CountOptions): Counts {
  return writesOfIntent(payload).reduce((sum, write) => count(sum, options, write), {
    writes: 0,
    deletes: 0,
  });
}

async function countFile(store: ArchiveStore, id: string, options: CountOptions): Promise<CountedFile> {
  const counts = { writes: 0, deletes: 0 };
  const items = new Map<string, TransactionItem | undefined>();
  const addItem = (shard: number, { type, key, value }: JournalChange): void => {
    const transaction = binaryText(key);
    const name = `${shard} ${type} ${transaction}`;
    if (value !== undefined)
      items.set(name, {
        transaction,
        counts: type === JournalItemType.intent ? countIntent(value, options) : undefined,
      });
    else if (!items.delete(name)) items.set(name, undefined);
  };
  // The journal of each shard ends with a whole change.
  let rest: Uint8Array = EMPTY_BYTES;
  const file = await readPointFile(store, id, (shard, _position, bytes) => {
    options.onBlock();
    const read = readJournalChanges(rest.length === 0 ? bytes : concatBytes(rest, bytes));
    rest = read.rest;
    for (const change of read.changes) {
      if (change.type === JournalItemType.record) count(counts, options, change);
      else addItem(shard, change);
    }
  });
  return { ...file, counts, items };
}

/** Counts the writes that are committed but still stored as intents. */
function committedIn(items: readonly TransactionItem[]): Counts {
  const decided = new Set(
    items.flatMap(({ transaction, counts }) => (counts === undefined ? transaction : [])),
  );
  const sum = { writes: 0, deletes: 0 };
  for (const { transaction, counts } of items) {
    if (counts === undefined || !decided.has(transaction)) continue;
    sum.writes += counts.writes;
    sum.deletes += counts.deletes;
  }
  return sum;
}

function stateOf({ header }: PointFile): string {
  const shards = header.shards.map(({ position, recordDigest }) => [position, recordDigest]);
  return createHash('sha256').update(JSON.stringify(shards)).digest('base64');
}

/**
 * Counts the changes of a prefix in each point up to `lastId`, oldest first. A transaction counts at the point at which it has
 * committed, because a restore of that point applies it. Its records may change only in a later one.
 * @internal
 */
export async function* countChanges(
  store: ArchiveStore,
  lastId: string,
  options: CountOptions,
): AsyncGenerator<PointChanges> {
  const { backupId } = must(parsePointId(lastId), 'the ID of a point');
  const chain = await chainOf(store, backupId, lastId);
  const first = chain.findIndex(options.isWanted);
  if (first < 0) return;
  const items = new Map<string, TransactionItem>();
  let previous: PointFile | undefined;
  let early = committedIn([]);
  // The point before the first has the intents that are open at the start.
  const ids = chain.slice(Math.max(0, first - 1));
  for await (const file of readAhead(ids, FILES_AT_ONCE, (id) => countFile(store, id, options))) {
    const { id, previousSha256 } = file.header;
    if (previous !== undefined && previousSha256 !== previous.sha256)
      throw corruptPoint(id, 'it follows a different point');
    for (const [name, item] of file.items) {
      if (item === undefined) items.delete(name);
      else items.set(name, item);
    }
    const committed = committedIn([...items.values()]);
    // An intent may delete a key that does not exist, which the journal then lacks.
    const total = (kind: keyof Counts): number =>
      Math.max(0, file.counts[kind] + committed[kind] - early[kind]);
    if (id !== chain[first - 1])
      yield {
        id,
        previousId: previous?.header.id ?? backupId,
        state: stateOf(file),
        writes: total('writes'),
        deletes: total('deletes'),
      };
    [previous, early] = [file, committed];
  }
}
