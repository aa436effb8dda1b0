import { depthOfField, shardField, shardOfField } from '../data/placement.ts';
import { converted, type Layout } from '../layout.ts';

type Divided = {
  /** The depth of a shard of the range layout, which is the number of shards that have split from it. Absent if it is 0. */
  readonly divisions?: number;
};

/** Adds `divisions` to a report of a shard, in the top four bits of its number. The reports of a hash cluster have none. */
export function withDivisions<T extends { readonly shard: number }>(report: Layout<T>): Layout<T & Divided> {
  return converted<T, T & Divided>(
    report,
    (read) => {
      const divisions = depthOfField(read.shard);
      return divisions === 0 ? read : { ...read, shard: shardOfField(read.shard), divisions };
    },
    (value) =>
      value.divisions
        ? { ...value, shard: shardField({ shard: value.shard, depth: value.divisions }) }
        : value,
  );
}
