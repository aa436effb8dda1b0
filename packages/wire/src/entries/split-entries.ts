import { checked, message, struct, u8, u16, u32, u53, type ValueOf } from '../layout.ts';
import { limits } from '../limits.ts';

/**
 * Advances the split of a shard: opens it if necessary, copies the next items, and switches to the halves once that is
 * possible. The leader repeats the entry until the shard is deeper than `depth`. After that it has no effect.
 */
const splitEntry = message(
  struct({
    /** The number of the config that opened the doubling. It becomes the fence of both halves. */
    id: u53,
    shard: u16,
    /** The depth before the split. */
    depth: u8,
    /** The entry copies at least one item, and no further one after this many bytes. */
    bytesMax: checked(
      u32,
      (bytes) =>
        bytes > limits.splitStepBytes && `a split entry of ${bytes} bytes (limit ${limits.splitStepBytes})`,
    ),
  }),
);
export type SplitEntry = ValueOf<typeof splitEntry>;
export const writeSplitEntry = splitEntry.write;
export const readSplitEntry = splitEntry.read;
