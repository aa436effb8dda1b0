import { compareBytes, must, prefixEnd } from '@flotilla/base';
import { groupPrefix } from '@flotilla/host';
import type { StateView } from '@flotilla/ports';
import { expect, test } from 'vitest';
import { type ReplicaReport, replicaReports } from '../../../packages/server/src/inspect/index.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';

// Inspects the state of a store that has served writes, with selected rows hidden.

function served(gid: number): { readonly state: StateView; readonly keys: readonly Uint8Array[] } {
  const cluster = new ClusterFixture().serving();
  const store = cluster.leader(1);
  const client = cluster.client(store);
  const put = client.put(['a', 'b', 'c'], cluster.shardCount);
  cluster.until(() => client.batches.has(put));
  cluster.run(10_000);
  const prefix = groupPrefix(must(store.node.host.replica(gid), 'a replica').group);
  const keys: Uint8Array[] = [];
  store.state.scan(prefix, prefixEnd(prefix), (key) => keys.push(key.slice()) > 0);
  return { state: store.state, keys };
}

/** Calls `isThere` for each row that is read; false hides the row. */
function reportsOf(state: StateView, gid: number, isThere: (key: Uint8Array) => boolean): ReplicaReport[] {
  const view: StateView = {
    get: (key) => (isThere(key) ? state.get(key) : undefined),
    scan: (from, to, visit) => state.scan(from, to, (key, value) => !isThere(key) || visit(key, value)),
  };
  return [
    ...replicaReports({ identity: undefined, damage: [], close: async () => {}, view: () => view }, gid),
  ];
}

test('a partially removed replica is not reported as corrupt', () => {
  const { state, keys } = served(1);
  for (const first of keys) {
    expect(reportsOf(state, 1, (key) => compareBytes(key, first) >= 0)).toMatchObject([{ damage: [] }]);
  }
});

test.each([0, 1])('every row of group %i is read, so that every checksum is verified', (gid) => {
  const { state, keys } = served(gid);
  const unread = new Set(keys.map((key) => key.toHex()));
  reportsOf(state, gid, (key) => {
    unread.delete(key.toHex());
    return true;
  });
  expect([...unread]).toEqual([]);
});
