import { concatBytes, keyAfter, utf8Decode, utf8Encode } from '@flotilla/base';
import type { QueueFigures } from '@flotilla/wire/internal/work-queues';
import type { KeyReader, Steps } from './key-reader.ts';

/** Counts jobs as `queue.stats()` does, from the keys that docs/internals/formats.md describes, but only up to a limit. */

const PAGE_KEYS = 1_000;
const TIME_DIGITS = 15;
const TIMER_KEY = /^t\/(\d{15})\//;

export function* countJobs(
  keys: KeyReader,
  prefix: Uint8Array,
  nowMs: number,
  countMax: number,
): Steps<QueueFigures> {
  const key = (name: string): Uint8Array => concatBytes(prefix, utf8Encode(name));
  const firstLater = key(`t/${String(nowMs + 1).padStart(TIME_DIGITS, '0')}/`);
  const oldest = yield* keys.page(key('t/'), firstLater, 1);
  const oldestAt = oldest && TIMER_KEY.exec(utf8Decode(oldest.subarray(prefix.length)))?.[1];
  const due = oldest === undefined ? 0 : yield* countKeys(keys, oldest, firstLater, countMax);
  const running = yield* countKeys(keys, key('r/'), key('r0'), countMax);
  // The timer of a running job is the end of its claim.
  const later = yield* countKeys(keys, firstLater, key('t0'), countMax + running);
  const failed = yield* countKeys(keys, key('failed/'), key('failed0'), countMax);
  const oldestDueMs = due === 0 || oldestAt === undefined ? 0 : nowMs - Number(oldestAt);
  return { due, delayed: Math.max(0, later - running), running, failed, countMax, oldestDueMs };
}

function* countKeys(keys: KeyReader, first: Uint8Array, to: Uint8Array, countMax: number): Steps<number> {
  let count = 0;
  const visit = (_: Uint8Array, isLive: boolean): boolean => !isLive || ++count < countMax;
  for (let from = first; ;) {
    const last = yield* keys.page(from, to, PAGE_KEYS, visit);
    if (last === undefined || count === countMax) return count;
    from = keyAfter(last);
  }
}
