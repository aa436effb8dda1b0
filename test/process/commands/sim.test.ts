import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { flotilla } from '../../support/process/running.ts';

// File handling, output and exit codes of `flotilla sim`.

afterAll(removeDirectories);

const savedRun = join('test', 'sim', 'regressions', 'exactly-once.json');

test('--replay with --twice replays a saved run', async () => {
  const { code, out, err } = await flotilla(['sim', '--replay', savedRun, '--twice']);
  expect({ code, err }).toEqual({ code: 0, err: '' });
  const [file, line] = out.split('\n');
  expect(file).toBe(savedRun);
  expect(line).toMatch(/^seed \d+ .* 0 faults .* [0-9a-f]{16}$/);
});

test('--json prints one value per run and writes the summary to standard error', {
  tags: 'release',
}, async () => {
  const { code, out, err } = await flotilla([
    'sim',
    '--json',
    '--seed',
    '7',
    '--seeds',
    '2',
    '--seconds',
    '1',
  ]);
  const runs = out.split('\n').map((line) => JSON.parse(line));
  expect([code, runs]).toMatchObject([
    0,
    [
      { seed: 7, passed: true, progress: { pairs: 4 } },
      { seed: 8, passed: true },
    ],
  ]);
  expect(err).toMatch(/^2 seeds passed/);
});

test('an invalid replay file is rejected with the location of the error', async () => {
  const file = join(temporaryDirectory(), 'case.json');
  writeFileSync(file, '{"found":{},"options":{},"schedule":{}}');
  const { code, out, err } = await flotilla(['sim', '--replay', file]);
  expect({ code, out }).toEqual({ code: 1, out: '' });
  expect(err).toBe(`${file}: found.story: a string is required, got nothing`);
});

test('an unknown option prints the usage', async () => {
  const { code, err } = await flotilla(['sim', '--sed', '7']);
  expect(code).toBe(1);
  expect(err).toMatch(/^Unknown option '--sed'.*\nusage: flotilla sim \[options\]/s);
});
