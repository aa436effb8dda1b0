import { type Division, division } from '../data/extent.ts';
import {
  appended,
  bool,
  checked,
  converted,
  type Layout,
  message,
  optional,
  struct,
  u8,
  u16,
  u32,
  u53,
} from '../layout.ts';
import { limits } from '../limits.ts';

/**
 * Advances the split of a shard: opens it if necessary, copies the next items, and switches to the halves once that is
 * possible. The leader repeats the entry until the shard is deeper than `depth`. After that it has no effect.
 */
export type SplitEntry = {
  /** The number of the config that opened the split or the doubling. It becomes the fence of both halves. */
  readonly id: number;
  readonly shard: number;
  /** The depth before the split. */
  readonly depth: number;
  /** The entry copies at least one item, and no further one after this many bytes. */
  readonly bytesMax: number;
  /** Required in the range layout, except by a cancellation. Since format 5. */
  readonly division?: Division;
  /** Drops the halves and raises the fence to `id`, unless the shard has split. Only in the range layout. Since format 5. */
  readonly cancel?: true;
};

const splitEntry: Layout<SplitEntry> = message(
  converted(
    struct({
      id: u53,
      shard: u16,
      depth: u8,
      bytesMax: checked(
        u32,
        (bytes) =>
          bytes > limits.splitStepBytes && `a split entry of ${bytes} bytes (limit ${limits.splitStepBytes})`,
      ),
      range: appended(
        checked(
          struct({ cancel: bool, division: optional(division) }),
          ({ cancel, division }) => !cancel && division === undefined && 'a split entry without a rule',
        ),
      ),
    }),
    ({ range, ...entry }): SplitEntry => ({
      ...entry,
      ...(range?.division && { division: range.division }),
      ...(range?.cancel && { cancel: true }),
    }),
    ({ cancel = false, division, ...entry }) => ({
      ...entry,
      range: cancel || division ? { cancel, division } : undefined,
    }),
  ),
);
export const writeSplitEntry = splitEntry.write;
export const readSplitEntry = splitEntry.read;
