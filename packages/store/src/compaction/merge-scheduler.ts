import type { BackgroundScheduler } from '@flotilla/host';
import type { MergeScheduler } from '@flotilla/ports';

/** Runs merges as background work. A step runs on another thread, so it is charged when it has ended. */
export function mergeScheduler(background: BackgroundScheduler, now: () => number): MergeScheduler {
  let waiting: (() => void) | undefined;
  const step = (): number => {
    waiting?.();
    return 0;
  };
  return {
    request(granted) {
      waiting = granted;
      background.schedule('merge', step);
    },
    measure() {
      const startedAtMs = now();
      return () => background.charge('merge', 0, now() - startedAtMs);
    },
  };
}
