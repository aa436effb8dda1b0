import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Prng } from '@flotilla/base';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { firstSeed } from '../../../../test/support/seeds.ts';
import { contentsOf, filesOf, fill, withDirectory } from '../datadir/test-harness.ts';
import { type TemporaryDirectory, temporaryDirectory } from '../lmdb/test-harness.ts';
import { rollBackDirectory } from './roll-back.ts';

const KILLS = Number(process.env.FLOTILLA_KILLS ?? 5);

type Direction = 'start' | 'rollback';

/**
 * Converts a directory, and prints the number of its steps: the asynchronous file operations and turns of the event loop.
 * At the given step it kills itself, or asks its parent to, which then strikes inside a later step.
 */
const CHILD = `
  import { createHook } from 'node:async_hooks';
  import { writeSync } from 'node:fs';
  import { rollBackDirectory } from './roll-back.ts';
  import { withDirectory } from '../datadir/test-harness.ts';

  const { path, direction, lastStep, killer } = JSON.parse(process.argv[1]);
  let steps = 0;
  const init = (_id, type) => {
    if ((type !== 'FSREQPROMISE' && type !== 'FSREQCALLBACK' && type !== 'Immediate') || ++steps !== lastStep) return;
    if (killer === 'self') process.kill(process.pid, 'SIGKILL');
    writeSync(2, 'kill');
  };
  createHook({ init }).enable();
  await (direction === 'start' ? withDirectory(path, () => {}) : rollBackDirectory(path));
  writeSync(1, String(steps));
`;

let temporary: TemporaryDirectory;
let path: string;
beforeEach(() => {
  temporary = temporaryDirectory();
  path = join(temporary.path, 'data');
});
afterEach(() => temporary.remove());

function childArguments(options: { direction: Direction; lastStep?: number; killer?: string }): string[] {
  return [
    '--conditions=flotilla-source',
    '--input-type=module',
    '-e',
    CHILD,
    JSON.stringify({ path, ...options }),
  ];
}

/** Leaves the directory in the form that the direction converts. */
async function prepare(direction: Direction): Promise<void> {
  await (direction === 'start' ? rollBackDirectory(path) : withDirectory(path, () => {}));
}

const spawnOptions = { cwd: import.meta.dirname, encoding: 'utf8' } as const;
const directions = ['start', 'rollback'] as const;

test.each(directions)('a %s that runs out of space changes no file', async (direction) => {
  await fill(path, 2, 200);
  await prepare(direction);
  const before = filesOf(path);
  // Writes beyond 1 MiB of a file fail.
  const limited = ['-c', 'ulimit -f 1024; exec "$@"', 'limited', process.execPath];
  const { status, stderr } = spawnSync('bash', [...limited, ...childArguments({ direction })], spawnOptions);
  expect(status, stderr).toBe(1);
  expect(stderr).toMatch(
    /could not be converted: .*The data is unchanged.*space for a second copy of the state/,
  );
  expect(filesOf(path)).toEqual(before);
});

test.each(directions)(
  'kill -9 during a %s leaves the whole directory, and the next attempt succeeds',
  async (direction) => {
    // Format 1 converts the log too. The state takes several commits in each direction.
    await fill(path, 1, 1_400);
    const before = await contentsOf(path);
    await prepare(direction);
    const steps = Number(spawnSync(process.execPath, childArguments({ direction }), spawnOptions).stdout);
    expect(steps).toBeGreaterThan(20);
    const random = new Prng(firstSeed);
    let killsWithBothForms = 0;
    for (let round = 0; round < KILLS; round++) {
      await prepare(direction);
      const lastStep = 1 + Math.floor((round * steps + random.below(steps)) / KILLS);
      const killer = random.chance(0.5) ? 'self' : 'parent';
      const child = spawn(process.execPath, childArguments({ direction, lastStep, killer }), spawnOptions);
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
      // The operator either tries again or goes back.
      await prepare(random.chance(0.5) ? 'start' : 'rollback');
      expect(await contentsOf(path), where).toEqual(before);
    }
    expect(killsWithBothForms).toBeGreaterThan(0);
  },
  60_000 + KILLS * 30_000,
);
