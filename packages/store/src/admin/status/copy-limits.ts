import type { Host } from '@flotilla/host';
import type { CopyLimit, SlowCopy } from '@flotilla/wire';
import { PeriodicTask } from '../../node/periodic-task.ts';

/** A copy is reported once it has run for most of a period. */
const PERIOD_MS = 2_000;

/** Returns what one kind of copy is waiting for at this moment; undefined if none is running. */
type Probe = () => CopyLimit | undefined;

/** Samples what the copies of this store wait for, and reports the most frequent answer of the last period. */
export class CopyLimits {
  #lastPeriod: readonly SlowCopy[] = [];
  readonly #probes: readonly { readonly kind: SlowCopy['kind']; readonly probe: Probe; seen: CopyLimit[] }[];
  readonly #task: PeriodicTask;
  #samples = 0;

  constructor(now: () => number, probes: Readonly<Record<SlowCopy['kind'], Probe>>) {
    const kinds = Object.keys(probes) as SlowCopy['kind'][];
    this.#probes = kinds.map((kind) => ({ kind, probe: probes[kind], seen: [] }));
    this.#task = new PeriodicTask(now, PERIOD_MS);
  }

  /** Omits the copies that have ended since the last period. */
  get slowCopies(): readonly SlowCopy[] {
    return this.#lastPeriod.filter((copy) =>
      this.#probes.some(({ kind, probe }) => kind === copy.kind && probe() !== undefined),
    );
  }

  tick(): void {
    this.#samples++;
    for (const { probe, seen } of this.#probes) {
      const limit = probe();
      if (limit !== undefined) seen.push(limit);
    }
    if (!this.#task.takeIfDue()) return;
    this.#lastPeriod = this.#probes.flatMap(({ kind, seen }) =>
      seen.length > this.#samples / 2 ? [{ kind, limit: mostFrequent(seen) }] : [],
    );
    this.#samples = 0;
    for (const each of this.#probes) each.seen = [];
  }
}

export function snapshotLimit(host: Host): CopyLimit | undefined {
  return host.isSendingSnapshot ? (host.background.waitOf('snapshot') ?? 'receiver') : undefined;
}

function mostFrequent(seen: readonly CopyLimit[]): CopyLimit {
  const countOf = (limit: CopyLimit): number => seen.filter((each) => each === limit).length;
  return [...new Set(seen)].reduce((most, limit) => (countOf(limit) > countOf(most) ? limit : most));
}
