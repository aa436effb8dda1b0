// @module-tag release
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { workingTree } from '../../support/process/checkout.ts';
import { HOST, hasRedis, outputOf, startRedis } from '../../support/process/redis.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running, root } from '../../support/process/running.ts';

const expected = {
  'cache-manager': { returned: 0, hasPage: true, longKey: 'found' },
  'y-leveldb': { first: [10_105, 1_200_000], second: [10_105, 1_200_000], names: ['notes'] },
  'search-index': { count: 299, found: ['207', '7'] },
};

let cwd: string;

// The packages take 58 MB, so they are not part of the workspace, which every checkout installs.
beforeAll(async () => {
  cwd = temporaryDirectory();
  cpSync(join(root, 'tools/adapter-packages'), cwd, { recursive: true });
  const flags = ['--include=dev', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  const install = new Running(['ci', ...flags], { file: 'npm', cwd });
  const { code } = await install.exit;
  if (code !== 0) throw new Error(`npm ci failed: ${install.err.join('\n')}`);
  mkdirSync(join(cwd, 'node_modules/@flotilla'));
  symlinkSync(join(root, 'packages/client'), join(cwd, 'node_modules/@flotilla/client'));
});

afterAll(async () => {
  await endAll();
  removeDirectories();
});

async function resultsOn(backend: string, address: string): Promise<unknown> {
  const args = ['--conditions=flotilla-source', 'scenes.mjs', backend, address];
  return JSON.parse(await outputOf(new Running(args, { file: process.execPath, cwd })));
}

test.skipIf(!hasRedis)('the packages give the expected results on Redis and classic-level', async () => {
  const { port } = await startRedis();
  expect(await resultsOn('control', `${HOST}:${port}`)).toEqual(expected);
});

test('they give the same results on the adapters, without a warning', async () => {
  const { address } = await workingTree.startSingleStore(temporaryDirectory(), 4);
  await workingTree.output(['join', '1', '--stores=s1', `--endpoints=${address}`, '--timeout=60s']);
  expect(await resultsOn('flotilla', address)).toEqual(expected);
});
