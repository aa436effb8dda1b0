import { binaryText, EMPTY_BYTES, u32At } from '@flotilla/base';
import { hashTag, hashTagEnd } from '@flotilla/wire';
import { hasHashTag } from '@flotilla/wire/internal/extent';
import { iterate } from '../calls/iterate.ts';
import { type ClientCore, prefixRange, ScanCursor } from '../core/index.ts';
import { ProtocolError, UnsupportedError } from '../errors.ts';
import { levelOf, type ReadOptions, timeoutOf } from '../promise-operations.ts';
import { keyOf } from '../values.ts';

/** Adds up the keys under a prefix, for `flotilla du` and the console. The stores check the scan like any other. */

const NAMES_MAX = 100_000;
const PROGRESS_KEYS = 1_024;
const DELIMITERS = Uint8Array.of(0x2f, 0x3a);

export interface SizeQuery extends ReadOptions {
  readonly prefix: Uint8Array;
  /** Groups the keys by hash tag, or by this many levels below the prefix. */
  readonly by: 'tag' | number;
  /** Each of these bytes ends a level. Default: `/` and `:`. */
  readonly delimiters?: Uint8Array | undefined;
  readonly rowsMax: number;
  /** Bounds the memory. */
  readonly namesMax?: number;
  /** Called regularly with the number of keys so far. False ends the scan. */
  readonly proceeds?: (keys: number) => boolean;
}

/** `bytes` has keys and values, also cold ones, once and before compression. */
export interface Size {
  keys: number;
  bytes: number;
}

/** `name` is a prefix, or a tag without its braces. The keys without a tag have an empty name. */
type SizeRow = Size & { readonly name: Uint8Array };

export interface KeySizes {
  /** The largest come first. */
  readonly rows: readonly SizeRow[];
  /** What the rows lack of the total. */
  readonly rest: Size;
  readonly total: Size;
  /** Above `namesMax` names, small sums are forgotten. A name's bytes may then be too low by up to this. */
  readonly errorBytes: number;
  /** `proceeds` has ended the scan. */
  readonly isPartial: boolean;
}

export async function keySizes(core: ClientCore, query: SizeQuery): Promise<KeySizes> {
  const { rowsMax, namesMax = NAMES_MAX, proceeds } = query;
  const total = { keys: 0, bytes: 0 };
  let sums = new Map<string, SizeRow>();
  const largestFirst = (): SizeRow[] => [...sums.values()].sort((left, right) => right.bytes - left.bytes);
  let errorBytes = 0;
  let isPartial = false;
  try {
    for await (const { key, value } of scanSizes(core, query)) {
      isPartial = total.keys > 0 && total.keys % PROGRESS_KEYS === 0 && proceeds?.(total.keys) === false;
      if (isPartial) break;
      const name = nameOf(key, query);
      const id = binaryText(name);
      let sum = sums.get(id);
      if (sum === undefined) {
        if (sums.size >= namesMax) {
          const kept = largestFirst();
          errorBytes += kept.splice(namesMax >>> 1)[0]?.bytes ?? 0;
          sums = new Map(kept.map((row) => [binaryText(row.name), row]));
        }
        sum = { name: Uint8Array.from(name), keys: 0, bytes: 0 };
        sums.set(id, sum);
      }
      const bytes = key.length + u32At(value, 0);
      sum.keys++;
      sum.bytes += bytes;
      total.keys++;
      total.bytes += bytes;
    }
  } catch (error) {
    if (!(error instanceof ProtocolError && error.message.includes('unknown read kind'))) throw error;
    throw new UnsupportedError(
      'a store of version 0.8.0 cannot report the sizes of keys: upgrade the stores first',
    );
  }
  const rows = largestFirst().slice(0, rowsMax);
  const rest = rows.reduce(
    (left, row) => ({ keys: left.keys - row.keys, bytes: left.bytes - row.bytes }),
    total,
  );
  return { rows, rest, total, errorBytes, isPartial };
}

function scanSizes(
  core: ClientCore,
  query: SizeQuery,
): AsyncIterable<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
  const range = prefixRange(query.prefix.length === 0 ? query.prefix : keyOf(query.prefix));
  const choice = { ...levelOf(query), timeoutMs: timeoutOf(query), keysOnly: true, sizes: true };
  const open = (): ScanCursor =>
    new ScanCursor(core, range, { ...choice, reverse: false, limit: Number.POSITIVE_INFINITY });
  return iterate(open, query, (record) => record);
}

/** A key with fewer levels counts for its longest prefix that ends with a delimiter. A hash tag is never divided. */
function nameOf(key: Uint8Array, { prefix, by, delimiters = DELIMITERS }: SizeQuery): Uint8Array {
  const tagBytes = hasHashTag(key) ? hashTag(key).length : 0;
  if (by === 'tag') return tagBytes === 0 ? EMPTY_BYTES : hashTag(key);
  const tagEnd = hashTagEnd(key) - 1;
  let end = prefix.length;
  for (let at = end, levels = 0; at < key.length && levels < by; at++) {
    if (!delimiters.includes(key[at] as number) || (at >= tagEnd - tagBytes && at < tagEnd)) continue;
    end = at + 1;
    levels++;
  }
  return key.subarray(0, end);
}
