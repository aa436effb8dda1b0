import { expect, test } from 'vitest';

const { storeRows } = await import(new URL('../static/store-rows.js', import.meta.url).href);

test.each(['store s1 suspects store s2 (withheld)', 'store s1 has a proof that store s2 misbehaved'])(
  '"%s" marks the accused store, not the reporter',
  (what) => {
    const stores = ['s1', 's2'].map((storeId) => ({ storeId, up: true }));
    const status = { stores, groups: [], problems: [{ severity: 'warning', what }] };
    expect(
      storeRows({ status, owners: [], bytes: [], counters: [], changes: { draining: [] } }),
    ).toMatchObject([
      { id: 's1', state: 'idle', finding: '' },
      { id: 's2', state: 'warning', finding: what },
    ]);
  },
);
