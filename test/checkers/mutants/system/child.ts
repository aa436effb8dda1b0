import process from 'node:process';
import { loadWith } from '../../../support/patches.ts';
import { sabotages } from './index.ts';
import type { Task, Verdict } from './verdict.ts';

/** Each sabotage needs its own process, because its patches apply to all modules loaded afterwards. */

const LINE_LENGTH_MAX = 400;

async function run({ name, seeds }: Task): Promise<Verdict> {
  const sabotage = sabotages.find((each) => each.name === name);
  if (sabotage === undefined || 'test' in sabotage.world)
    return { kind: 'broken', why: `there is no simulated sabotage ${name}` };
  const unloaded = loadWith(sabotage.patches);
  const { runOnce } = await import('../../../../packages/testkit/src/simulation.ts');
  const { runProgress } = await import('../../../../packages/testkit/src/progress/progress-run.ts');
  const [stray] = unloaded();
  if (stray !== undefined) return { kind: 'broken', why: `the simulator does not load ${stray.file}` };
  let unexpected: string | undefined;
  for (const [at, seed] of seeds.entries()) {
    const { world } = sabotage;
    const { failure } =
      'pairs' in world
        ? await runProgress({ ...world, seed })
        : runOnce({ checkpointMs: 'off', ...world, seed });
    if (failure === undefined) continue;
    const says = failure.message.slice(0, LINE_LENGTH_MAX);
    const { checker } = failure;
    if (sabotage.checkers.includes(checker)) return { kind: 'caught', seed, tried: at + 1, checker, says };
    // Which check fails first depends on the seed, so the search continues until a listed one does.
    unexpected ??= `"${checker}", seed ${seed}: ${says}`;
  }
  return { kind: 'survived', tried: seeds.length, unexpected };
}

process.on('message', async (task: Task) => {
  process.send?.(await run(task), () => process.disconnect?.());
});
