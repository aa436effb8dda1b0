import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { patchedTexts } from './apply.ts';
import { mutants } from './named/index.ts';
import { allSites } from './places.ts';
import { Runner } from './runner.ts';
import { filesOf, root } from './suites.ts';
import { survivors } from './survivors.ts';
import { sabotages } from './system/index.ts';

test('mutant names are unique', () => {
  const names = new Set(mutants.map(({ name }) => name));
  expect(names.size).toBe(mutants.length);
});

test('without arguments, the command lists all mutants and sabotages', () => {
  const main = join(root, 'test', 'checkers', 'mutants', 'main.ts');
  const { status, stdout } = spawnSync(process.execPath, ['--conditions=flotilla-source', main]);
  expect(status).toBe(0);
  const names = stdout.toString().match(/^(raft|system) [\w-]+:/gm);
  expect(names).toHaveLength(mutants.length + sabotages.length);
});

test('no survivor is listed twice', () => {
  expect(new Set(survivors.map(({ place }) => place)).size).toBe(survivors.length);
});

test('mutation sites exist and have unique names', () => {
  const places = allSites();
  expect(places).not.toEqual([]);
  expect(new Set(places.map(({ name }) => name)).size).toBe(places.length);
});

describe('the runner', { tags: 'release' }, () => {
  const runner = new Runner(60_000, 'inherit');
  const files = filesOf('raft').filter((file) => /\/(election|roles)\.test\.ts$/.test(file));
  const file = 'packages/raft/src/election/roles.ts';
  const textsWith = (find: string, replace: string): Readonly<Record<string, string>> =>
    patchedTexts([{ file, find, replace }]);

  afterAll(() => runner.stop());

  test('distinguishes a double-vote mutant from a harmless change, in either order', async () => {
    const harmless = textsWith('    core.vote = 0;\n', '    core.vote = 0 + 0;\n');
    const wrong = textsWith('  if (core.term !== term) {', '  {');
    expect(await runner.run({ texts: harmless, files })).toMatchObject({ kind: 'survived' });
    expect(await runner.run({ texts: wrong, files })).toMatchObject({ kind: 'killed' });
    expect(await runner.run({ texts: harmless, files })).toMatchObject({ kind: 'survived' });
  });

  test('reports a module that does not load as broken', async () => {
    const broken = textsWith('export function becomeFollower', 'nowhere();\nexport function becomeFollower');
    expect(await runner.run({ texts: broken, files })).toMatchObject({ kind: 'broken' });
    const other = { [join(root, 'packages/raft/src/no-such-file.ts')]: '' };
    expect(await runner.run({ texts: other, files })).toMatchObject({ kind: 'broken' });
  });

  test('kills a mutant that hangs, and later tasks still run', async () => {
    const endless = textsWith('  core.electionElapsed = 0;\n', '  for (;;);\n');
    const shortTimeoutRunner = new Runner(3_000, 'ignore');
    expect(await shortTimeoutRunner.run({ texts: endless, files })).toEqual({ kind: 'killed', by: 'time' });
    shortTimeoutRunner.stop();
    expect(await runner.run({ texts: {}, files })).toMatchObject({ kind: 'survived' });
  });
});
