import type { ClientCore } from '../core/index.ts';
import { checkNoSurplus } from '../options/check.ts';
import { admitted } from './pending.ts';

/** The results of a scan, in key order. They can be read once: with `for await`, or with `toArray`. */
export interface Scan<T> extends AsyncGenerator<T, void, undefined> {
  /** Returns all remaining results. They are held in memory, so give the scan of a large range a `limit`. */
  toArray(): Promise<T[]>;
}

/** With `Array.fromAsync`, the stack of an error would not name the caller. */
async function collect<T>(results: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const result of results) all.push(result);
  return all;
}

/** With `core`, `toArray` is a call of its own. A scan in a transaction is part of that call instead. */
export function asScan<T>(results: AsyncGenerator<T, void, undefined>, core?: ClientCore): Scan<T> {
  const scan = results as Scan<T>;
  // V8 allocates a function literal in the old generation if it is assigned directly to a property. It would then keep
  // the records of each scan until a full collection.
  const toArray = async (...rest: unknown[]): Promise<T[]> => {
    checkNoSurplus('toArray', 0, rest);
    return await (core === undefined ? collect(results) : admitted(core, () => collect(results)));
  };
  scan.toArray = toArray;
  return scan;
}
