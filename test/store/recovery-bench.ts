import { utf8Decode, Xxh64 } from '@flotilla/base';
import {
  exportRecords,
  planRecovery,
  type RecoveryPlan,
  rebuildStore,
  surveyStore,
  type WritableOfflineStore,
} from '@flotilla/store';
import { PlainControlCodec } from '@flotilla/transport';
import { expect } from 'vitest';
import type { BenchStore } from './bench.ts';
import type { MoveBench } from './moves-bench.ts';

/** Recovery from a lost quorum on the in-memory disks of a bench. */

export function offline({ log, state }: BenchStore): WritableOfflineStore {
  return { logStore: log, stateStore: state, hasher: new Xxh64(), codec: new PlainControlCodec() };
}

/** Discards what is not durable. */
export function reopen(store: BenchStore): void {
  store.log = store.log.crash();
  store.state = store.state.crash();
}

export function stopAll(bench: MoveBench): void {
  bench.dismissClient();
  for (const store of bench.stores) store.crash();
}

/** Stops all stores. The reports pass through JSON, as they do between machines. */
export function plan(bench: MoveBench, ...survivors: readonly string[]): RecoveryPlan {
  stopAll(bench);
  const reports = survivors.map((storeId) => {
    const store = bench.store(storeId);
    const { clusterId = '', incarnation } = store;
    const report = surveyStore(offline(store), {
      clusterId,
      storeId,
      incarnation,
      atMs: bench.time.wallMs(),
    });
    reopen(store);
    return JSON.parse(JSON.stringify(report));
  });
  return planRecovery(reports);
}

/** Carries out the plan, and starts the survivors. */
export function rebuild(bench: MoveBench, recovery: RecoveryPlan): void {
  for (const storeId of recovery.survivors) {
    const store = bench.store(storeId);
    const results: (Error | undefined)[] = [];
    rebuildStore(offline(store), storeId, recovery, (failure) => results.push(failure));
    bench.until(() => results.length > 0);
    expect(results).toEqual([undefined]);
    reopen(store);
    store.clusterId = recovery.clusterId;
  }
  for (const storeId of recovery.survivors) bench.store(storeId).start();
}

export function recover(bench: MoveBench, ...survivors: readonly string[]): RecoveryPlan {
  const recovery = plan(bench, ...survivors);
  rebuild(bench, recovery);
  return recovery;
}

/** What `dump --from-disk` finds on a stopped store. */
export function dump(store: BenchStore): {
  records: Record<string, string>;
  notes: string[];
  damage: string[];
} {
  const notes: string[] = [];
  const damage: string[] = [];
  const found = [
    ...exportRecords(offline(store), {
      note: (text) => notes.push(text),
      damage: (text) => damage.push(text),
    }),
  ];
  reopen(store);
  const records = Object.fromEntries(found.map(({ key, value }) => [utf8Decode(key), utf8Decode(value)]));
  expect(Object.keys(records)).toHaveLength(found.length);
  return { records, notes, damage };
}
