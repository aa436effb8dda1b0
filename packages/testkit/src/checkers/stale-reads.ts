import { CheckFailure } from './failure.ts';
import { byKey, type Operation, type ScanObservation } from './history.ts';
import { checkKey } from './linearizability.ts';

/**
 * A stale read is a linearizable one that began as much earlier as its value may be old (I23). So each is open for long,
 * and together they would be more than a search can have open. A read can be left out of a good history, so they
 * are searched in layers: each of them once, with all other operations of its key, and with few of its kind at a time.
 */

const OPEN_MAX = 4;

/** The `reads` are those that were answered, with their beginnings moved back; all else is known to be linearizable. */
export function checkStaleReads(
  operations: readonly Operation[],
  scans: readonly ScanObservation[],
  reads: readonly Operation[],
): void {
  const others = byKey(operations, scans);
  for (const [key, ofKey] of byKey(reads)) {
    for (const layer of layersOf(ofKey)) {
      const history = [...(others.get(key) ?? []), ...layer];
      history.sort((left, right) => left.invokedAt - right.invokedAt);
      try {
        checkKey(key, history, { uniqueValues: true });
      } catch (error) {
        if (!(error instanceof CheckFailure)) throw error;
        throw new CheckFailure('stale reads', error.message, error.story, error.atMs);
      }
    }
  }
}

/** In a lane one read ends before the next begins, and a layer has few lanes. */
function layersOf(reads: readonly Operation[]): Operation[][] {
  const layers: Operation[][] = [];
  const laneEnds: number[] = [];
  for (const read of reads) {
    const free = laneEnds.findIndex((end) => end < read.invokedAt);
    const lane = free < 0 ? laneEnds.length : free;
    laneEnds[lane] = read.respondedAt as number;
    const layer = layers[Math.floor(lane / OPEN_MAX)];
    if (layer === undefined) layers.push([read]);
    else layer.push(read);
  }
  return layers;
}
