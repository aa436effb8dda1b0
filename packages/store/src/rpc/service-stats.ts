import { Histogram } from '@flotilla/base';
import { type Refusal, type Shortage, shortages } from '@flotilla/host';
import type { Rejection } from '../admission/request.ts';

const earlyRejections = ['in-flight', 'expired', 'no-group'] as const;
/** Why a batch was rejected before it reached a replica. */
export type EarlyRejection = (typeof earlyRejections)[number];

export type WriteRefusal = 'not-leader' | EarlyRejection | Shortage | Rejection['reason'];

/** Read latency is sampled, to avoid reading the clock for every batch. */
const TIMED_ONE_IN = 16;

/** Counters of the client RPC service since the process started. */
export class ServiceStats {
  /** Individual write commands. */
  writes = 0;
  /** Individual reads. */
  reads = 0;
  /** Read batches served at the stale level. */
  staleBatches = 0;
  /** Batches of writes that were not proposed, by reason. */
  readonly refused: Record<WriteRefusal, number> = zeros([
    'not-leader',
    ...earlyRejections,
    ...shortages,
    'rate-limit',
    'queue-full',
    'queue-delay',
  ]);
  /** Time from the arrival of a read batch to its reply. */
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
