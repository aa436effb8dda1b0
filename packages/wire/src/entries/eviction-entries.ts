import { fixedBytes, list, message, struct, u16, u53, type ValueOf } from '../layout.ts';
import { sessionLimits } from '../limits.ts';
import { SESSION_BYTES } from './entry.ts';

/** The session rows that a leader has chosen to remove from a shard. Every choice is safe. */
const eviction = message(
  struct({
    shard: u16,
    /** A row that has changed after this revision is in use, and stays. */
    revision: u53,
    sessions: list(fixedBytes(SESSION_BYTES), sessionLimits.evictedRows),
  }),
);
export type Eviction = ValueOf<typeof eviction>;
export const writeEviction = eviction.write;
export const readEviction = eviction.read;
