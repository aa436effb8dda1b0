import { expect, test } from 'vitest';
import { checkTestPath } from './test-layout.ts';

test.each([
  'packages/kv/src/a.test.ts',
  'tools/a.integration.io.test.ts',
  'test/store/client/a.integration.test.ts',
  'test/process/backup/a.long.test.ts',
  'test/compat/baseline/rewrite.ts',
  'test/package.json',
])('%s is accepted', (path) => {
  expect(checkTestPath(path)).toEqual([]);
});

test.each([
  ['test/client/fixture.ts', 'test/client is not a folder of tests'],
  ['test/a.test.ts', 'test/a.test.ts is not a folder of tests'],
  ['examples/a.sim.test.ts', 'the suffix .sim.test.ts selects nothing here'],
  ['test/host/a.io.integration.test.ts', 'the suffix .io.integration.test.ts selects nothing here'],
  ['test/process/a.io.test.ts', 'the suffix .io.test.ts selects nothing here'],
  ['packages/kv/src/a.long.test.ts', 'the suffix .long.test.ts selects nothing here'],
  ['tools/a.spec.ts', 'the suffix .spec.ts selects nothing here'],
  ['tools/a.test.mjs', 'the suffix .test.mjs selects nothing here'],
])('%s is rejected', (path, rule) => {
  expect(checkTestPath(path)).toMatchObject([{ file: path, rule }]);
});
