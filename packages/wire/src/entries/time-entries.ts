import { checked, list, message, struct, u16, type ValueOf } from '../layout.ts';
import { limits } from '../limits.ts';

/**
 * One shard's part of a time entry.
 *
 * The leader lists shards and how many expired items to remove from each. The state and the timestamp
 * determine which items, so the entry stays small and every replica removes the same ones.
 */
const share = struct({
  shard: u16,
  /** Maximum number of records and session rows to remove. */
  items: u16,
});
export type TimeShare = ValueOf<typeof share>;

const shardCount = checked(
  u16,
  (count) =>
    count > limits.timeEntryItems && `a time entry of ${count} shards (limit ${limits.timeEntryItems})`,
);
const timeBody = message(
  checked(list(share, limits.timeEntryItems, shardCount), (shares) => {
    const total = shares.reduce((sum, { items }) => sum + items, 0);
    return total > limits.timeEntryItems && `a time entry of ${total} items (limit ${limits.timeEntryItems})`;
  }),
);
export const writeTimeBody = timeBody.write;
export const readTimeBody = timeBody.read;
