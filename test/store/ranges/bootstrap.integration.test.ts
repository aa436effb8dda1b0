import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { RawClient } from '../../support/store/raw-client.ts';
import type { StoreFixture } from '../../support/store/store.ts';

const ALL = ['s1', 's2', 's3'];
type Settings = Partial<Pick<StoreFixture, 'layout'>>;

function restart(store: StoreFixture, settings: Settings): void {
  store.crash();
  Object.assign(store, settings).start();
}

const conflicts: readonly (readonly [odd: Settings, layout: 'hash' | 'range'])[] = [
  [{ layout: undefined }, 'range'],
  [{ layout: 'range' }, 'hash'],
];

test.each(ALL.flatMap((id) => conflicts.map((conflict) => [id, ...conflict] as const)))(
  'the bootstrap waits while %s has %o and the others want %s',
  (id, odd, layout) => {
    const cluster = new ClusterFixture({ layout });
    Object.assign(cluster.store(id), odd);
    for (const store of cluster.stores) Object.assign(store, { bootstrap: ALL }).start();
    cluster.run(10_000);
    expect(cluster.config.number).toBe(0);
    const why = expect.stringMatching(`by ${id}(:|, but) .*the same --layout`);
    for (const store of cluster.stores) {
      expect(store.node.readiness().reasons).toContainEqual(why);
      expect(cluster.lines('bootstrap-blocked', [store])).toEqual([{ why }]);
    }
    const client = new RawClient(cluster, id);
    client.hello();
    cluster.run(20);
    expect([client.isWelcome, client.refusal]).toEqual([false, 'no-cluster']);
    restart(cluster.store(id), { layout });
    cluster.until(() => cluster.stores.every(({ node }) => node.readiness().ready));
    expect(cluster.config.origins).toEqual(layout === 'range' ? [] : undefined);
  },
);

test.each(['hash', 'range'] as const)('the option does not affect an existing %s cluster', (layout) => {
  const cluster = ClusterFixture.start({ layout, groups: [ALL] });
  const { shards, origins } = cluster.config;
  cluster.put('key', 'value');
  for (const store of cluster.stores) restart(store, { layout: layout === 'hash' ? 'range' : undefined });
  expect(cluster.get('key')).toBe('value');
  expect([cluster.config.shards, cluster.config.origins]).toEqual([shards, origins]);
});
