import { parseAdminResult, type TransitionsPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

// The Raft role transitions of a store's replicas, requested through any store.

function ask(cluster: ClusterFixture, asked: StoreFixture, store: string, after = ''): unknown {
  const slot = cluster.client(asked).admin('transitions', { store, after });
  cluster.until(() => slot.value !== undefined);
  return slot.value;
}

function page(reply: unknown): TransitionsPage {
  return parseAdminResult('transitions', (reply as { readonly result: never }).result);
}

test('every store returns the same transitions for a given store', () => {
  const cluster = new ClusterFixture().serving();
  const leader = cluster.leader(1);
  for (const store of cluster.stores) {
    const { replicas, next } = page(ask(cluster, store, leader.id));
    expect(next).toBe('');
    expect(replicas.map(({ gid }) => gid)).toEqual([0, 1]);
    const { raftId, transitions } = replicas[1] ?? { raftId: 0, transitions: [] };
    expect(transitions.at(-1)).toMatchObject({ role: 'leader', leaderId: raftId });
    expect(replicas).toEqual(page(ask(cluster, leader, leader.id)).replicas);
  }
});

test('a request for a stopped or unknown store fails with an error that names it', () => {
  const cluster = new ClusterFixture().serving();
  const asked = cluster.store('s1');
  cluster.store('s3').crash();
  cluster.run(1_000);
  for (const store of ['s3', 's9']) {
    const message = `store ${store} does not answer store s1`;
    expect(ask(cluster, asked, store)).toMatchObject({
      ok: false,
      code: 'no-answer',
      retry: 'never',
      message,
    });
  }
});

test('many groups are paginated within the response size limit', () => {
  const cluster = new ClusterFixture().bootstrap();
  const groups = Array.from({ length: 20 }, (_, at) => ({ gid: at + 1, stores: ['s1'] }));
  const joined = cluster.client(cluster.store('s1')).admin('join', { requestId: 'j', groups });
  cluster.until(() => joined.value !== undefined);
  cluster.until(() => [...cluster.store('s1').node.host.replicas()].length === 21);
  // Fill each ring buffer.
  for (const { seen } of cluster.store('s1').node.host.replicas()) {
    const one = { atMs: 1, role: 'follower', term: 2, leaderId: 3, lastIndex: 4, commitIndex: 5 } as const;
    seen.transitions.splice(0, 32, ...Array.from({ length: 32 }, () => one));
  }
  const seen: number[] = [];
  const sizes: number[] = [];
  for (let after = ''; ;) {
    const { replicas, next } = page(ask(cluster, cluster.store('s2'), 's1', after));
    seen.push(...replicas.map(({ gid }) => gid));
    sizes.push(replicas.length);
    if (next === '') break;
    after = next;
  }
  expect(seen).toEqual(Array.from({ length: 21 }, (_, gid) => gid));
  expect(sizes).toEqual([8, 8, 5]);
});
