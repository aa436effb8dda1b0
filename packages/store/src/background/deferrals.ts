import { formatRoundedDuration } from '@flotilla/base';
import type { StatusProblem } from '@flotilla/wire';
import type { Obstacle } from './obstacles.ts';

/** Shorter waits are normal. */
const LASTING_MS = 60_000;
/** Work that is still wanted is attempted again within this time. */
const RETRY_MS_MAX = 45_000;

type Remedy = Pick<StatusProblem, 'next' | 'command'>;

const WAIT_FOR_MOVES: Remedy = { next: 'check that these make progress', command: 'flotilla moves' };
const WAIT: Remedy = { next: 'wait until it has finished, or stop it', command: 'flotilla status' };
const REMEDIES: Readonly<Record<Obstacle['kind'], Remedy>> = {
  restore: WAIT,
  backup: WAIT,
  replacement: WAIT,
  split: { next: 'check that it makes progress', command: 'flotilla shards' },
  moves: WAIT_FOR_MOVES,
  doubling: WAIT_FOR_MOVES,
  maintenance: { next: 'end it when the maintenance is done', command: 'flotilla maintenance off' },
  'balancing-off': { next: 'turn it on', command: 'flotilla policy --auto on' },
  'no-space': { next: 'add disk space, or delete unneeded data', command: 'flotilla top' },
  'store-down': { next: 'start that store', command: 'flotilla status' },
  unmeasured: { next: 'check that all groups have a leader', command: 'flotilla status' },
  'no-receiver': {
    next: 'add stores, or groups with --groups per-store, and spread the leaders',
    command: 'flotilla scale --plan',
  },
  cancelled: { next: 'wait for ten minutes, or rebalance now', command: 'flotilla rebalance --plan' },
};

const SUBJECTS = {
  balancing: 'automatic rebalancing is waiting',
  placement: 'the halves of split shards are waiting to move',
  'size-split': 'a large shard is waiting to split',
  'heat-split': 'a hot shard is waiting to split',
} as const;
type Subject = keyof typeof SUBJECTS;

interface Deferral {
  readonly obstacle: Obstacle;
  readonly sinceMs: number;
  readonly atMs: number;
}

/** Remembers why the controller's leader has not started automatic work, and reports an obstacle that lasts. */
export class Deferrals {
  readonly #now: () => number;
  readonly #bySubject = new Map<Subject, Deferral>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records an attempt. Without an obstacle, the work has started or is no longer needed. */
  record(subject: Subject, obstacle: Obstacle | undefined): void {
    const atMs = this.#now();
    if (obstacle === undefined) this.#bySubject.delete(subject);
    else this.#bySubject.set(subject, { obstacle, atMs, sinceMs: this.#current(subject)?.sinceMs ?? atMs });
  }

  conditions(): StatusProblem[] {
    return [...this.#bySubject.keys()].flatMap((subject) => {
      const deferral = this.#current(subject);
      if (deferral === undefined || deferral.atMs - deferral.sinceMs < LASTING_MS) return [];
      const { obstacle, sinceMs } = deferral;
      const waited = formatRoundedDuration(this.#now() - sinceMs);
      return {
        severity: 'advice',
        what: SUBJECTS[subject],
        evidence: `it has waited for ${waited}, now because ${obstacle.text}`,
        ...REMEDIES[obstacle.kind],
      };
    });
  }

  #current(subject: Subject): Deferral | undefined {
    const deferral = this.#bySubject.get(subject);
    return deferral && this.#now() - deferral.atMs <= RETRY_MS_MAX ? deferral : undefined;
  }
}
