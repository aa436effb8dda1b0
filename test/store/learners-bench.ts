import { must } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import type { AdminReply, GroupRecord } from '@flotilla/wire';
import { expect } from 'vitest';
import type { BenchOptions } from './bench.ts';
import { sendAdmin } from './membership.ts';
import { MoveBench } from './moves-bench.ts';

/** Group 1 has voters on s1 to s3 and a read replica on s4. s5 is a spare store. */
export function withLearner(options: BenchOptions = {}): MoveBench {
  const bench = MoveBench.with({ count: 5, shardCount: 4, ...options });
  bench.join([1, 's1', 's2', 's3']);
  bench.settled();
  bench.put('key', 'value');
  setLearners(bench, ['s4']);
  expectLearners(bench, ['s4']);
  return bench;
}

export function setLearners(bench: MoveBench, stores: readonly string[], more: object = {}): AdminReply {
  return sendAdmin(bench, 'setLearners', { plan: false, gid: 1, stores, ...more });
}

export function record(bench: MoveBench): GroupRecord {
  return must(bench.config.groups[0], 'group 1');
}

export function replicaOn(bench: MoveBench, id: string): Replica | undefined {
  return bench.store(id).node.host.replica(1);
}

/** Waits until the config and the leader have exactly these read replicas, and all are up to date. */
export function expectLearners(bench: MoveBench, stores: readonly string[]): void {
  bench.until(() => {
    const leader = replicaOn(bench, bench.leader(1).id);
    const { learners = [], change } = record(bench);
    return (
      change === undefined &&
      learners.map(({ storeId }) => storeId).join() === stores.join() &&
      learners.map(({ raftId }) => raftId).join() === leader?.confState.learners.join() &&
      stores.every((id) => replicaOn(bench, id)?.applied.index === leader.applied.index)
    );
  }, 60_000);
  for (const store of bench.stores) expect(store.fatal).toEqual([]);
}

/** Scrubs the store's replica, and compares it with the voters. */
export function expectVerified(bench: MoveBench, store: string): void {
  bench.until(() => bench.stores.every(({ id }) => id === store || bench.store(store).links.isUp(id)));
  const params = { store, run: bench.core.requestId(), gid: 1 };
  let status = bench.admin('verify', params);
  while (status.done < status.total) status = bench.admin('verify', params);
  expect(status).toMatchObject({ verified: 1, problems: [] });
}
