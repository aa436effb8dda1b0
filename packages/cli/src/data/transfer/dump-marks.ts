import { type Fields, isObject } from './fields.ts';
import type { RequestDigests } from './receipt-summary.ts';

/**
 * What a dump says about itself. These are fields of its first and last records, so that every line remains a record for
 * other programs.
 */

export const SOURCE_FIELD = 'sourceCluster';

export interface SourceCluster {
  readonly id: string;
  /** The highest version or fencing token that it is known to have issued. */
  readonly revision: number;
}

interface DumpedPrefix {
  readonly prefixHex: string;
  readonly cluster: string;
  readonly requests: RequestDigests;
}

export interface DumpMarks {
  /** The last mark has the number of records. Absent in a dump of one record. */
  readonly dump?: 'first' | `last of ${number}` | undefined;
  /** In the first record of a dump of all keys. */
  readonly sourceCluster?: SourceCluster | undefined;
  /** In the first record. */
  readonly dumpOf?: DumpedPrefix | undefined;
}

/** Separates the marks of a record from its other fields. Returns undefined if it has none. */
export function splitMarks(fields: Fields, ignored: readonly string[]): [DumpMarks, Fields] | undefined {
  if (!('dump' in fields || 'dumpOf' in fields || SOURCE_FIELD in fields)) return undefined;
  const marks = Object.entries(fields).filter(
    ([name, value]) => isMark(name, value) && !ignored.includes(name),
  );
  const others = Object.entries(fields).filter(([name]) => !marks.some(([mark]) => mark === name));
  return [Object.fromEntries(marks), Object.fromEntries(others)];
}

function isMark(name: string, value: unknown): boolean {
  if (name === 'dump') return typeof value === 'string' && /^(first|last of \d+)$/.test(value);
  if (name === 'dumpOf')
    return (
      isObject(value) &&
      typeof value.prefixHex === 'string' &&
      /^(?:[\da-f]{2})*$/.test(value.prefixHex) &&
      typeof value.cluster === 'string' &&
      isObject(value.requests) &&
      typeof value.requests.own === 'string' &&
      typeof value.requests.all === 'string'
    );
  return (
    name === SOURCE_FIELD &&
    isObject(value) &&
    typeof value.id === 'string' &&
    Number.isSafeInteger(value.revision)
  );
}
