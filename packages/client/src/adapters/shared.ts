import type { Db } from '../db.ts';

/** The adapters import only types from the client, so that its bundle stays the same (decision 152). */

/** So many values of the largest size fit into the client's limit for pending calls. */
const CALLS_PER_STEP = 200;

export function checkClient(adapter: string, db: Db): void {
  if (typeof db?.deleteRange !== 'function')
    throw new TypeError(
      `the first argument of ${adapter} must be a client: pass the result of await connect()`,
    );
}

/** The name is escaped, so that no prefix begins with another or contains a hash tag. */
export function prefixOf(adapter: 'keyv' | 'level', name: string): string {
  return `${adapter}/${encodeURIComponent(name)}/`;
}

/** Makes one call for each item, with a bounded number in progress. */
export async function mapInSteps<T, R>(items: readonly T[], call: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let at = 0; at < items.length; at += CALLS_PER_STEP)
    results.push(...(await Promise.all(items.slice(at, at + CALLS_PER_STEP).map(call))));
  return results;
}
