import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { installPackages } from '../install-packages.ts';
import { root } from './build.ts';

test("the generator's settings compile", () => {
  installPackages(import.meta.dirname, "the site's generator");
  const args = [
    'node_modules/typescript/bin/tsc',
    '-p',
    'tools/docs-site/tsconfig.generator.json',
    '--checkers',
    '1',
  ];
  expect(spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })).toMatchObject({
    status: 0,
    stdout: '',
  });
});
