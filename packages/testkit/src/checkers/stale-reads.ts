import { CheckFailure } from './failure.ts';
import { byKey, type Operation, type ScanObservation } from './history.ts';
import { checkKey } from './linearizability.ts';

/**
 * A stale read is checked as a linearizable read invoked earlier by its maximum age (I23). Such reads overlap
 * too much for a single search. Removing reads keeps a valid history valid, so they are checked in layers:
 * each layer has all other operations on the key and at most this many concurrent stale reads.
 */

const OPEN_MAX = 4;

/**
 * Checks stale reads against the rest of a history. `reads` are completed stale reads with backdated invocations.
 * The rest must already be known to be linearizable.
 */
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

/** Assigns reads to lanes of non-overlapping reads, with `OPEN_MAX` lanes per layer. */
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
