import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './pack/manifests.ts';

const workflows = globSync('.github/workflows/*.yml', { cwd: root });

function run(file: string, args: readonly string[]) {
  return spawnSync(file, args, { cwd: root, encoding: 'utf8' });
}

function read(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

const withActionlint = test.skipIf(run('actionlint', ['-version']).error !== undefined);

withActionlint.each(workflows)('actionlint accepts %s', (path) => {
  expect(run('actionlint', [path])).toMatchObject({ status: 0, stdout: '', stderr: '' });
});

test('every external action is pinned to a commit', () => {
  const actions = globSync('.github/**/*.yml', { cwd: root }).flatMap(
    (path) => read(path).match(/(?<=uses: )[^.].*/g) ?? [],
  );
  expect(actions).not.toEqual([]);
  for (const action of actions) expect(action).toMatch(/@[0-9a-f]{40} # v\d/);
});

test('the list of long suites is a JSON array on one line, as the scheduled workflow expects', () => {
  const { status, stdout } = run(process.execPath, ['tools/test-long.mjs', '--list']);
  expect([status, stdout.trimEnd().split('\n').length]).toEqual([0, 1]);
  expect(JSON.parse(stdout)).toEqual(
    expect.arrayContaining(['soak', 'steady-soak', 'kubernetes', 'upgrade', 'package-managers']),
  );
});
