// Measures tiered storage against its targets, with SeaweedFS on loopback. The data is loaded once, and each round starts from a
// copy of it.
//
//   npm run bench -- tiering [--size 1GB] [--rounds 3] [--seconds 2]
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { connect } from '../../../packages/client/src/index.ts';
import { Cluster } from '../../../test/support/process/cluster.ts';
import { hasS3Server } from '../../../test/support/process/s3-server.ts';
import { TierData } from '../../../test/support/process/tier-data.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { bytesOf, positiveOption, printLine, progress, readOptions, refuse } from '../lib/program.ts';
import { printRatios, type RatioRow, type Target } from '../lib/ratios.ts';
import { compactedDisk, type DiskBytes, measureRound, type Round } from './round.ts';

const options = readOptions('Measures tiered storage, relative to the same data on local disks.', {
  size: { fallback: '1GB', help: 'size of the values, of which 90% become cold' },
  rounds: { fallback: '3', help: 'runs from the loaded state' },
  seconds: { fallback: '2', help: 'duration of each measurement of hot calls' },
});
const bytes = bytesOf(options.size);
const roundCount = positiveOption(options, 'rounds');
const seconds = positiveOption(options, 'seconds');
if (!hasS3Server) refuse('this benchmark needs the weed command of SeaweedFS: see .ci/install-programs');

function ratiosOf(before: DiskBytes, rounds: readonly Round[]): RatioRow[] {
  const row = (name: string, of: (round: Round) => number, target?: Target): RatioRow => ({
    name,
    values: rounds.map(of),
    ...(target === undefined ? {} : { target }),
  });
  const hot = (['gets', 'puts'] as const).flatMap((calls) => [
    row(`hot ${calls}, tiered / local`, ({ rates }) => rates.tiered[calls] / rates.local[calls], {
      least: 0.95,
    }),
    row(`hot ${calls}, destination down / up`, ({ rates }) => rates.down[calls] / rates.tiered[calls], {
      least: 0.95,
    }),
  ]);
  return [
    row('state on disk, tiered / local', ({ disk }) => disk.state / before.state, { most: 0.15 }),
    row('the same with the log and the reserve file', ({ disk }) => disk.total / before.total),
    row('destination / cold bytes, after collection', ({ overhead }) => overhead, { most: 1.2 }),
    row('requests per cold get', ({ coldGet }) => coldGet.requests, { most: 1 }),
    row('median cold get / ranged read', ({ coldGet }) => coldGet.ms / coldGet.directMs, { most: 1.3 }),
    row('median hot get / ranged read', ({ coldGet }) => coldGet.hotMs / coldGet.directMs),
    ...hot,
    row('time of join, local / tiered', ({ joinMs }) => joinMs.local / joinMs.tiered, { least: 4 }),
  ];
}

async function load(cluster: Cluster): Promise<DiskBytes> {
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 300_000 });
  await new TierData(bytes).load(db);
  return await compactedDisk(cluster, db);
}

await withCleanUp(async () => {
  progress(`loading ${options.size}`);
  const loaded = await Cluster.start();
  const before = await load(loaded);
  await loaded.stop();
  const rounds: Round[] = [];
  for (let number = 1; number <= roundCount; number++) {
    progress(`round ${number}`);
    const directory = number === roundCount ? loaded.directory : `${loaded.directory}-copy`;
    if (directory !== loaded.directory) {
      cpSync(loaded.directory, directory, { recursive: true });
      // Writing back the copy would slow the baseline.
      execFileSync('sync', ['--file-system', directory]);
    }
    const round = await measureRound({ directory, port: loaded.port }, new TierData(bytes), seconds);
    rmSync(directory, { recursive: true });
    printLine(JSON.stringify({ bench: 'tiering', size: options.size, round: number, before, ...round }));
    rounds.push(round);
  }
  printRatios(ratiosOf(before, rounds));
});
