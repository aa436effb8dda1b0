import { type AdminReply, BatchStatus } from '@flotilla/wire';
import { expect } from 'vitest';
import { Bench, type BenchOptions, type BenchStore } from './bench.ts';

export const SHARDS = 16;

/** Sends an admin request and retries while the controller has no leader. */
export function sendAdmin(bench: Bench, method: string, params: object): AdminReply {
  const requestId = `${method} ${bench.time.monoMs()}`;
  for (;;) {
    const client = bench.client(bench.stores.find((each) => each.isRunning));
    const reply = client.admin(method, { requestId, ...params });
    bench.until(() => reply.value !== undefined);
    client.close();
    if (reply.value?.ok === true) return reply.value;
    if (reply.value?.retry !== 'backoff') throw new Error(JSON.stringify(reply.value));
    bench.run(100);
  }
}

export function write(bench: Bench, key: string, gid = 1): void {
  const client = bench.client(bench.leader(gid));
  const request = client.put([key], SHARDS, { gid });
  bench.until(() => client.batches.has(request));
  expect(client.batches.get(request)?.status).toBe(BatchStatus.results);
  client.close();
}

export function storesOf(store: BenchStore, gid = 1): string {
  const { controller, groups } = store.node.config;
  const group = [controller, ...groups].find((each) => each.gid === gid);
  return (group?.replicas ?? []).map((place) => place.storeId).join(' ');
}

export function isChanging(store: BenchStore): boolean {
  const { controller, groups } = store.node.config;
  return [controller, ...groups].some((group) => group.change !== undefined);
}

/**
 * Asserts that all stores agree on the group's members, and that exactly those hold an up-to-date replica.
 */
export function expectMembers(bench: Bench, stores: string, gid = 1): void {
  const ids = stores.split(' ');
  const replicaOn = (id: string) => bench.store(id).node.host.replica(gid);
  bench.until(() => {
    const leader = bench.leader(gid).node.host.replica(gid);
    return bench.stores.every((store) => {
      if (!store.isRunning) return true;
      const replica = replicaOn(store.id);
      if (storesOf(store, gid) !== stores || isChanging(store)) return false;
      if (!ids.includes(store.id)) return replica === undefined;
      return replica !== undefined && replica.applied.index === leader?.applied.index;
    });
  });
  const states = ids.filter((id) => bench.store(id).isRunning).map((id) => replicaOn(id)?.membership.state);
  for (const state of states) {
    expect(state).toEqual(states[0]);
    expect(state?.members.map((place) => place.storeId)).toEqual(ids);
    expect(state?.confState).toMatchObject({ votersOutgoing: [], learners: [] });
  }
  for (const store of bench.stores) expect(store.fatal).toEqual([]);
}

/** Creates group 1 on s1 to s3; the other stores are spares. */
export function serving(count = 4, options: BenchOptions = {}): Bench {
  const bench = new Bench({ count, ...options }).serving();
  bench.until(() => bench.stores.every((store) => store.node.config.stores.length === count));
  return bench;
}
