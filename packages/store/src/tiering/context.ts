import type { TieringConfig } from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';
import type { Destination } from './destination.ts';
import type { TierCounters } from './stats.ts';
import type { TierTuning } from './tuning.ts';

/** What the parts of tiered storage share. */
export interface TierContext extends StoreContext {
  readonly tuning: Required<TierTuning>;
  /** Undefined until tiering is initialized. */
  readonly tiering: () => TieringConfig | undefined;
  readonly logTime: () => number;
  readonly destination: Destination;
  readonly counters: TierCounters;
  /** Records that a current stub refers to a missing or corrupt value. */
  readonly reportLoss: (why: string) => void;
}
