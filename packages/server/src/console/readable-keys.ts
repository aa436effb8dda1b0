import { compareBytes, prefixEnd, startsWithBytes } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import type { StoreNode } from '@flotilla/store';
import { limits } from '@flotilla/wire';
import type { KeySource } from './key-listing.ts';

type KeySet = ReturnType<StoreNode['accessOf']>['rights']['read'];

/**
 * A grant such as `f` excludes other users' locks under `flotilla/`, so stores deny a scan of that whole prefix. This
 * source scans the readable parts instead. It passes on all other scans, for the stores to serve or deny.
 */
export function readableKeys(db: Pick<Db, 'keys'>, readable: KeySet): KeySource {
  return {
    async *keys(scan) {
      const { prefix, ...options } = scan;
      const isGranted = readable.prefixes.some((granted) => startsWithBytes(prefix, granted));
      const hasGaps = isGranted && !readable.hasRange(prefix, prefixEnd(prefix));
      const parts = hasGaps ? readable.rangesWithin(prefix) : [];
      if (parts.length === 0) return yield* db.keys(scan);
      let { limit } = options;
      for (const { from, to } of parts) {
        const isPast = to !== undefined && scan.after !== undefined && compareBytes(to, scan.after) <= 0;
        if (isPast || from.length > limits.keyBytes) continue;
        for await (const info of db.keys({ ...options, from, ...(to && { to }), limit })) {
          yield info;
          if (--limit === 0) return;
        }
      }
    },
  };
}
