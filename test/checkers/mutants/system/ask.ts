import { fork } from 'node:child_process';
import { join } from 'node:path';
import { simulationEnvironment, simulationFlags } from '../../../../tools/simulation-flags.ts';
import { patchedTexts } from '../apply.ts';
import { Runner } from '../runner.ts';
import { root } from '../suites.ts';
import { type Sabotage, sabotages } from './index.ts';
import type { Task, Verdict } from './verdict.ts';

const HEAP_MIB_MAX = 1_024;
const ERROR_LENGTH_MAX = 2_000;

/**
 * Runs a sabotage in a child process. The verdict is `broken` if the child times out or exits without a
 * result.
 */
export function runSabotage(task: Task, millisecondsMax: number): Promise<Verdict> {
  const sabotage = sabotages.find(({ name }) => name === task.name);
  return sabotage !== undefined && 'test' in sabotage.world
    ? runScript(sabotage, sabotage.world.test, millisecondsMax)
    : runSeeds(task, millisecondsMax);
}

async function runScript(
  { patches, checkers }: Sabotage,
  file: string,
  millisecondsMax: number,
): Promise<Verdict> {
  const runner = new Runner(millisecondsMax, 'ignore');
  const verdict = await runner.run({ texts: patchedTexts(patches), files: [file], titles: checkers });
  runner.stop();
  if (verdict.kind === 'broken') return verdict;
  const says = verdict.kind === 'killed' ? verdict.by : undefined;
  const checker = checkers.find((title) => says?.includes(title));
  return says === undefined || checker === undefined
    ? { kind: 'survived', tried: 0, unexpected: says }
    : { kind: 'caught', seed: undefined, tried: 0, checker, says };
}

function runSeeds(task: Task, millisecondsMax: number): Promise<Verdict> {
  const child = fork(join(import.meta.dirname, 'child.ts'), {
    cwd: root,
    execArgv: ['--conditions=flotilla-source', ...simulationFlags, `--max-old-space-size=${HEAP_MIB_MAX}`],
    env: { ...process.env, ...simulationEnvironment },
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  let errors = '';
  child.stderr?.on('data', (data: Buffer) => {
    errors = (errors + data.toString()).slice(-ERROR_LENGTH_MAX);
  });
  return new Promise((resolve) => {
    let verdict: Verdict | undefined;
    const timer = setTimeout(() => {
      verdict = { kind: 'broken', why: `no answer within ${millisecondsMax / 1000} s` };
      child.kill('SIGKILL');
    }, millisecondsMax);
    child.on('message', (message: Verdict) => {
      verdict = message;
    });
    child.on('close', (code) => {
      clearTimeout(timer);
      resolve(verdict ?? { kind: 'broken', why: `its process ended with ${code}: ${errors}` });
    });
    child.send(task);
  });
}
