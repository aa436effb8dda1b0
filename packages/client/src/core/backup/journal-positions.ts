import { type JournalRange, type JournalState, journalLimits } from '@flotilla/wire';

/** How far an archiver has read the journal of each shard. Indexed by shard number. */
export type JournalPositions = readonly Pick<JournalState, 'position' | 'checksum'>[];

/** Where the journal of a shard starts that a split has created since the positions. */
const NEW_JOURNAL = { position: 0, checksum: undefined } as const;

/**
 * Whether the journals still have every change after the positions. A read checks the checksums of those that have grown. If
 * the journal of a shard has stayed open through a split, that of the new shard was opened by the switch.
 */
export function journalsContinue(from: JournalPositions, shards: readonly JournalState[]): boolean {
  return (
    from.length <= shards.length &&
    shards.every((now, shard) => {
      const { position, checksum = now.checksum } = from[shard] ?? NEW_JOURNAL;
      if (!now.isOpen || position < now.floor) return false;
      return position === now.position ? checksum === now.checksum : position < now.position;
    })
  );
}

/** Divides the changes between two points into reads of a bounded size, in the order of the shards. */
export function* journalReads(
  from: JournalPositions,
  to: JournalPositions,
  bytesMax: number = journalLimits.readBytes,
): Generator<readonly JournalRange[]> {
  let ranges: JournalRange[] = [];
  let left = bytesMax;
  for (const [shard, { position: end }] of to.entries()) {
    const { position, checksum } = from[shard] ?? NEW_JOURNAL;
    for (let at = position; at < end;) {
      const bytes = Math.min(left, end - at);
      ranges.push({ shard, from: at, bytes, checksum: at === position ? checksum : undefined });
      at += bytes;
      left -= bytes;
      if (left > 0) continue;
      yield ranges;
      ranges = [];
      left = bytesMax;
    }
  }
  if (ranges.length > 0) yield ranges;
}
