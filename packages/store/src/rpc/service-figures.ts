import { Histogram } from '@flotilla/base';
import { type Refusal, type Shortage, shortages } from '@flotilla/host';

const turnedAway = ['in-flight', 'expired', 'no-group'] as const;
/** Why a batch did not get as far as a replica. */
export type TurnedAway = (typeof turnedAway)[number];

export type WriteRefusal = 'not-leader' | TurnedAway | Shortage;

/** One batch of reads in so many is timed: the clock is not read for each. */
const TIMED_ONE_IN = 16;

/** What the service for clients has done since the start. */
export class ServiceFigures {
  /** Commands that came in batches … */
  writes = 0;
  /** … and single reads. */
  reads = 0;
  /** Answered from whatever state is here. */
  staleBatches = 0;
  /** Batches of writes that were not proposed, by reason. */
  readonly refused: Record<WriteRefusal, number> = zeros(['not-leader', ...turnedAway, ...shortages]);
  /** From the arrival of a batch of reads to its answer. */
  readonly readMs: Histogram = new Histogram();
  #readBatches = 0;

  writeRefused(refusal: Refusal): void {
    this.refused[refusal.kind === 'overloaded' ? refusal.shortage : 'not-leader']++;
  }

  readAnswered(arrivedAtMs: number, now: () => number): void {
    if (this.#readBatches++ % TIMED_ONE_IN === 0) this.readMs.observe(now() - arrivedAtMs);
  }
}

function zeros<Name extends string>(names: readonly Name[]): Record<Name, number> {
  return Object.fromEntries(names.map((name) => [name, 0])) as Record<Name, number>;
}
