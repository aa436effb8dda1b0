import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Prng } from '@flotilla/base';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { firstSeed } from '../../../../test/support/seeds.ts';
import { contentsOf, filesOf, fill, withDirectory } from '../datadir/test-harness.ts';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { rewriteAsLmdb } from '../testing/lmdb/directory.ts';

const KILLS = Number(process.env.FLOTILLA_KILLS ?? 5);

/**
 * Converts a directory, and prints the number of its steps: the asynchronous file operations and turns of the event loop.
 * At the given step it kills itself, or asks its parent to, which then strikes inside a later step.
 */
const CHILD = `
  import { createHook } from 'node:async_hooks';
  import { writeSync } from 'node:fs';
  import { withDirectory } from '../datadir/test-harness.ts';

  const { path, lastStep, killer } = JSON.parse(process.argv[1]);
  let steps = 0;
  const init = (_id, type) => {
    if ((type !== 'FSREQPROMISE' && type !== 'FSREQCALLBACK' && type !== 'Immediate') || ++steps !== lastStep) return;
    if (killer === 'self') process.kill(process.pid, 'SIGKILL');
    writeSync(2, 'kill');
  };
  createHook({ init }).enable();
  await withDirectory(path, () => {});
  writeSync(1, String(steps));
`;

let temporary: TemporaryDirectory;
let path: string;
beforeEach(() => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 'data');
});
afterEach(() => temporary.remove());

function childArguments(options: { lastStep?: number; killer?: string } = {}): string[] {
  return [
    '--conditions=flotilla-source',
    '--input-type=module',
    '-e',
    CHILD,
    JSON.stringify({ path, ...options }),
  ];
}

const spawnOptions = { cwd: import.meta.dirname, encoding: 'utf8' } as const;

test('a conversion that runs out of space changes no file', async () => {
  await fill(path, 2, 200);
  await rewriteAsLmdb(path);
  const before = filesOf(path);
  // Writes beyond 1 MiB of a file fail.
  const limited = ['-c', 'ulimit -f 1024; exec "$@"', 'limited', process.execPath];
  const { status, stderr } = spawnSync('bash', [...limited, ...childArguments()], spawnOptions);
  expect(status, stderr).toBe(1);
  expect(stderr).toMatch(
    /could not be converted: .*The data is unchanged.*space for a second copy of the state/,
  );
  expect(filesOf(path)).toEqual(before);
});

test('kill -9 during a conversion leaves the whole directory, and the next attempt succeeds', {
  tags: 'release',
  timeout: 60_000 + KILLS * 30_000,
}, async () => {
  // Format 1 converts the log too. The state takes several commits.
  await fill(path, 1, 1_400);
  const before = await contentsOf(path);
  await rewriteAsLmdb(path);
  const steps = Number(spawnSync(process.execPath, childArguments(), spawnOptions).stdout);
  expect(steps).toBeGreaterThan(20);
  const random = new Prng(firstSeed);
  let killsWithBothForms = 0;
  for (let round = 0; round < KILLS; round++) {
    await rewriteAsLmdb(path);
    const lastStep = 1 + Math.floor((round * steps + random.below(steps)) / KILLS);
    const killer = random.chance(0.5) ? 'self' : 'parent';
    const child = spawn(process.execPath, childArguments({ lastStep, killer }), spawnOptions);
    const delayMs = random.below(30);
    let errors = '';
    child.stderr.on('data', (data) => {
      errors += data;
      setTimeout(() => child.kill('SIGKILL'), delayMs);
    });
    await once(child, 'close');
    const where = `step ${lastStep} of ${steps}, FLOTILLA_SEED=${firstSeed}`;
    expect(['', 'kill'], where).toContain(errors);
    if (['data.mdb', 'tables'].every((name) => existsSync(join(path, 'state', name)))) killsWithBothForms++;
    expect(await contentsOf(path), where).toEqual(before);
    await withDirectory(path, () => {});
    expect(await contentsOf(path), where).toEqual(before);
  }
  expect(killsWithBothForms).toBeGreaterThan(0);
});
