// Measures puts while the log writes of one store are delayed, relative to the same cluster just before.
//
//   npm run bench -- slow-disk [--rounds 3] [--callers 8]
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import { connect } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { temporaryDirectory } from '../../test/support/process/resources.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { closedLoop, type Step } from './lib/closed-loop.ts';
import { printLine, readOptions } from './lib/program.ts';

const options = readOptions('Measures puts while the log of one store is slow. A failed put ends the run.', {
  rounds: { fallback: '3', help: 'clusters for each role and delay' },
  callers: { fallback: '8', help: 'concurrent callers' },
});

const PRELOAD = import.meta.resolve('../../test/support/process/slow-log.ts');
const SECONDS = 3;

async function measure(role: 'leader' | 'follower', delayMs: number): Promise<void> {
  const flags = temporaryDirectory();
  const cluster = await Cluster.bootstrap({
    envOf: (id) => ({ NODE_OPTIONS: `--import=${PRELOAD}`, SLOW_LOG: join(flags, id) }),
  });
  await cluster.json(['join', '1', '--stores', cluster.ids.join(), '--wait']);
  const db = await connect({ endpoints: cluster.endpoints });
  await db.admin.transferLeader(1, 's1');
  const put: Step = (random) => db.put(`key/${random(100_000)}`, randomValue(128));
  const run = (warmupSeconds: number): ReturnType<typeof closedLoop> =>
    closedLoop(Number(options.callers), { warmupSeconds, seconds: SECONDS }, put);
  const before = await run(2 * SECONDS);
  writeFileSync(join(flags, role === 'leader' ? 's1' : 's2'), `${delayMs}`);
  const [first, next] = [await run(0), await run(0)];
  const ratio = ({ opsPerSecond }: typeof before): number =>
    Number((opsPerSecond / before.opsPerSecond).toFixed(2));
  printLine(
    JSON.stringify({
      role,
      delayMs,
      putsPerSecond: Math.round(before.opsPerSecond),
      first: ratio(first),
      next: ratio(next),
      longestMs: Math.round(Math.max(first.maxMs ?? 0, next.maxMs ?? 0)),
      leader: (await db.admin.where('key/0')).leader,
    }),
  );
  await db.close();
  await cluster.kill(...cluster.ids);
}

await withCleanUp(async () => {
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const role of ['leader', 'follower'] as const)
      for (const delayMs of [50, 500]) await measure(role, delayMs);
  }
});
