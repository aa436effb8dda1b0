import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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

test('the kill command in the getting-started guide matches one store of the default cluster only', () => {
  const guide = readFileSync(new URL('../../../../docs/guide/getting-started.md', import.meta.url), 'utf8');
  const pattern = new RegExp(/pgrep -f '(.*?)'/.exec(guide)?.[1] as string);
  const found = [7401, 7501]
    .flatMap((port) => planDev({ directory: `dev-${port}`, stores: 3, port, groups: 2, shards: 64 }).stores)
    .filter(({ args }) => pattern.test(args.join(' ')));
  expect(found).toMatchObject([{ id: 's2', address: '127.0.0.1:7402' }]);
});
