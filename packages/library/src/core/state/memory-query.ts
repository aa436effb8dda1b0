import { compareBytes, UsageError } from '@flotilla/base';
import { copyData, isObject } from './copy.ts';
import { Views } from './read-only-view.ts';

/** An object in memory, as a query needs it. */
interface QueriedState {
  readonly state: unknown;
  /** Returns its snapshot. */
  encode(): Uint8Array;
  /** Has it rebuilt from the stored state. */
  discard(): void;
}

/**
 * Runs a query on views to refuse its writes, and then on the object itself, because a proxy can give another answer. The answer
 * is a copy. So is an error that contains a part of the state.
 */
export function queryMemory(queried: QueriedState, query: (state: unknown) => unknown): unknown {
  const views = new Views();
  let isInterrupted = false;
  try {
    query(views.of(queried.state));
  } catch (cause) {
    // The query is asynchronous, and could write later.
    if (cause instanceof UsageError && !views.hasWritten) throw cause;
    isInterrupted = mayStemFromProxy(cause);
  }
  if (views.hasWritten) refuse();
  const run = (): unknown => {
    try {
      return copyData(query(queried.state));
    } catch (cause) {
      throw containsState(cause, views) ? copyData(cause) : cause;
    }
  };
  return isInterrupted || views.hasCalledBound ? betweenSnapshots(queried, run) : run();
}

/** A `#private` member, a native function and `structuredClone` refuse a proxy with these errors. */
function mayStemFromProxy(cause: unknown): boolean {
  return cause instanceof Error && (cause.name === 'TypeError' || cause.name === 'DataCloneError');
}

/** Undoes and refuses the writes of a query that the views could not follow to its end. */
function betweenSnapshots(queried: QueriedState, run: () => unknown): unknown {
  const before = snapshotOf(queried);
  try {
    return run();
  } finally {
    if (compareBytes(before, snapshotOf(queried)) !== 0) {
      queried.discard();
      refuse();
    }
  }
}

/** A node whose snapshots fail reports that elsewhere, and still answers. */
function snapshotOf(queried: QueriedState): Uint8Array {
  try {
    return queried.encode();
  } catch {
    return new Uint8Array();
  }
}

function containsState(root: unknown, views: Views): boolean {
  const parts = new Set([root]);
  for (const part of parts) {
    if (!isObject(part)) continue;
    if (views.hasVisited(part)) return true;
    if (ArrayBuffer.isView(part)) continue;
    for (const key of Reflect.ownKeys(part)) parts.add(Object.getOwnPropertyDescriptor(part, key)?.value);
    if (part instanceof Map || part instanceof Set) for (const item of part) parts.add(item);
  }
  return false;
}

function refuse(): never {
  throw new UsageError(
    'a query cannot change the state: work on a copy, as with toSorted instead of sort, or change it in apply',
  );
}
