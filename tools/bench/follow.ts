// Measures the cost of `backup follow`, as ratios of on to off in one cluster of three stores. The archiver runs on the same machine.
//
//   npm run bench -- follow [--rounds 3] [--every 10] [--shards 64]
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import { connect, type Db } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { temporaryDirectory } from '../../test/support/process/resources.ts';
import { Running } from '../../test/support/process/running.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { closedLoop } from './lib/closed-loop.ts';
import { loadOf, type Measurement } from './lib/load.ts';
import { positiveOption, progress, readOptions } from './lib/program.ts';
import { printRatios } from './lib/ratios.ts';

const options = readOptions('Compares puts with and without an archiver.', {
  rounds: { fallback: '3', help: 'repetitions of the comparison' },
  every: { fallback: '10', help: 'seconds between restore points, and the length of each measurement' },
  shards: { fallback: '64', help: 'the shard count' },
});
const seconds = positiveOption(options, 'every');
const CALLERS = 512;

interface Side {
  readonly one: Measurement;
  readonly many: Measurement;
}

function puts(db: Db, callers: number, warmupSeconds: number): Promise<Measurement> {
  const { keys, valueBytes } = loadOf('put', callers);
  return closedLoop(callers, { warmupSeconds, seconds }, (random) =>
    db.put(`key/${random(keys)}`, randomValue(valueBytes)),
  );
}

/** With an archiver, each measurement includes one point. That of many callers archives and deletes the changes of a whole interval. */
async function measure(db: Db): Promise<Side> {
  return { one: await puts(db, 1, 0.2), many: await puts(db, CALLERS, seconds - 0.4) };
}

async function followed(cluster: Cluster, db: Db): Promise<Side> {
  const flags = ['--json', '--every', `${seconds}s`, '--endpoints', cluster.endpoints.join()];
  const archiver = new Running(['backup', 'follow', temporaryDirectory(), ...flags]);
  await archiver.event('created');
  const side = await measure(db);
  await archiver.stop();
  const points = archiver.out.filter((line) => JSON.parse(line).event === 'point');
  if (points.length < 2) throw new Error(`the archiver fell behind: ${archiver.err.join('\n')}`);
  await db.admin.unfollow();
  return side;
}

await withCleanUp(async () => {
  const cluster = await Cluster.start({ args: ['--shards', options.shards] });
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await puts(db, CALLERS, 0);
  const rounds: { readonly on: Side; readonly off: Side }[] = [];
  while (rounds.length < positiveOption(options, 'rounds')) {
    rounds.push({ off: await measure(db), on: await followed(cluster, db) });
    progress(JSON.stringify(rounds.at(-1)));
  }
  printRatios([
    {
      name: `Puts per second, ${CALLERS} callers`,
      values: rounds.map(({ on, off }) => on.many.opsPerSecond / off.many.opsPerSecond),
      target: { least: 0.8 },
    },
    {
      name: 'p99 latency, 1 caller',
      values: rounds.map(({ on, off }) => on.one.p99Ms / off.one.p99Ms),
      target: { most: 2 },
    },
  ]);
});
