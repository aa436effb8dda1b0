import type { Task } from '@flotilla/base';
import type { WantedValue } from '@flotilla/kv';
import { type RecallEntry, TierStep } from '@flotilla/wire';
import type { DataReplica } from '../node/data-replicas.ts';
import type { TierContext } from './context.ts';
import type { FailedResult } from './failed-results.ts';
import { commit, inEntries } from './group-steps.ts';
import { runTierTask } from './task.ts';
import { type ColdFailure, type Load, loadId, type ValueCache } from './value-cache.ts';

/** After this time, the values that have arrived are recalled without the others. */
const WAIT_MS = 1_000;
const ENTRY_BYTES = 1_048_576;
/** The size of a `notReady` result. */
const WAIT_RESULT_BYTES = 3;

/** Stores verified values locally again. */
export function* recallValues(
  context: TierContext,
  replica: DataReplica,
  shard: number,
  all: RecallEntry['values'],
): Task {
  for (const values of inEntries(
    all,
    ({ key, value }) => key.length + value.length,
    () => ENTRY_BYTES,
  )) {
    const changed = yield* commit(context, replica, { step: TierStep.recall, shard, values });
    context.counters.recalledBytes += changedBytes(
      values.map(({ value }) => value.length),
      changed,
    );
  }
}

/**
 * Estimates the size of the values that an entry has changed. The result of an entry does not say which values it
 * has changed, so they count as being of average size.
 */
export function changedBytes(lengths: readonly number[], changed: number): number {
  return Math.round((lengths.reduce((sum, length) => sum + length, 0) * changed) / lengths.length);
}

interface Recall extends WantedValue {
  readonly load: Load;
}

/** Recalls the values that commands need. Nothing is repeated here, because a client's retry asks for them again. */
export class Recalls {
  readonly #context: TierContext;
  readonly #cache: ValueCache;
  /** The loads that are being fetched or proposed. */
  readonly #open = new Set<string>();

  constructor(context: TierContext, cache: ValueCache) {
    this.#context = context;
    this.#cache = cache;
  }

  /** Called when an entry has found values cold. Returns the results of the commands whose value is lost. */
  start(replica: DataReplica, proposedAtMs: number): readonly FailedResult[] {
    const cache = this.#cache;
    const recalls: Recall[] = [];
    const lost = new Map<number, ColdFailure>();
    for (const wanted of replica.machine.wanted.take()) {
      const loads = this.#open.has(loadId(wanted.value)) ? undefined : cache.ask([wanted.value]);
      const failure = cache.failureOf(loads, proposedAtMs);
      if (failure?.kind === 'lost') for (const at of wanted.resultsAt) lost.set(at, failure);
      else if (failure === undefined || failure.kind === 'fetching')
        recalls.push({ ...wanted, load: loads?.[0] as Load });
    }
    cache.send();
    for (const [shard, inShard] of Map.groupBy(recalls, ({ shard }) => shard))
      this.#recall(replica, shard, inShard);
    return [...lost]
      .sort(([left], [right]) => left - right)
      .map(([from, failure]) => ({ from, to: from + WAIT_RESULT_BYTES, failure }));
  }

  #recall(replica: DataReplica, shard: number, recalls: readonly Recall[]): void {
    const loads = recalls.map(({ load }) => load);
    for (const { id } of loads) this.#open.add(id);
    this.#cache.whenFetched(loads, WAIT_MS, () => {
      const arrived = loads.filter(({ fetched }) => fetched?.kind === 'value');
      const values = recalls.flatMap(({ value: { key }, load: { fetched } }) =>
        fetched?.kind === 'value' ? [{ key, value: fetched.bytes }] : [],
      );
      runTierTask(this.#context, recallValues(this.#context, replica, shard, values), () => {
        for (const { id } of loads) this.#open.delete(id);
        for (const load of arrived) this.#cache.close(load);
      });
    });
  }
}
