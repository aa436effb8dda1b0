import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkData, planDev } from './plan.ts';

test("a store stopped before bootstrap is not mistaken for another cluster's", () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-plan-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [storeId, clusterId] of Object.entries({ s1: 'c1', s2: '' })) {
    mkdirSync(join(directory, storeId));
    writeFileSync(join(directory, storeId, 'identity.json'), JSON.stringify({ storeId, clusterId }));
  }
  expect(checkData(planDev({ directory, stores: 2, port: 7401, groups: 1, shards: 4 }))).toBe(true);
});

test('stores that listen on all addresses advertise loopback', () => {
  const { stores } = planDev({
    directory: 'd',
    stores: 2,
    host: '0.0.0.0',
    port: 7401,
    groups: 1,
    shards: 4,
  });
  expect(stores[1]?.args.join(' ')).toMatch(/--listen 0.0.0.0:7402 .*--advertise 127.0.0.1:7402 --insecure/);
});
