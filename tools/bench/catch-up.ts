// Measures how long a restarted store takes to catch up by snapshot, and the effect on write latency.
//
//   node tools/bootstrap.mjs tools/bench/catch-up.ts [--bytes 200MB] [--values 128] [--rate 5000]

import { randomInt } from 'node:crypto';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { randomValue } from '../../packages/cli/src/bench/random.ts';
import { connect, type Db } from '../../packages/client/src/index.ts';
import { Fleet } from '../../test/support/process/fleet.ts';
import { removeDirectories } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { pause } from '../../test/support/process/waits.ts';
import { fill, keyOf, type Observed, OpenLoop, SHARDS, spreadOf } from './lib/moves.ts';
import { bytesOf, printLine, readOptions } from './lib/program.ts';

const QUIET_MS = 20_000;
const NAME = 'catch-up';

const options = readOptions('Measures snapshot catch-up of a store while clients write to random keys.', {
  bytes: { fallback: '200MB', help: 'total size of keys and values in the group' },
  values: { fallback: '128', help: 'size of a value' },
  rate: { fallback: '5000', help: 'writes per second during the catch-up' },
});

function latencyText({ latenciesMs, errors, skipped }: Observed): string {
  const { median, p99 } = spreadOf(latenciesMs);
  return `median ${median} ms, p99 ${p99} ms, ${errors + skipped} failed`;
}

function stateMegabytes(fleet: Fleet, id: string): number {
  return Math.round((statSync(join(fleet.data(id), 'state', 'data.mdb')).blocks * 512) / 1e6);
}

async function leaderOf(db: Db): Promise<string> {
  const { groups } = await db.admin.status();
  return groups.find(({ gid }) => gid === 1)?.leader ?? '';
}

try {
  const fleet = await Fleet.around({ more: 0, args: ['--groups', '1', '--shards', String(SHARDS)] });
  await using db = await connect({ endpoints: fleet.endpoints, timeoutMs: 60_000 });
  const away = (await leaderOf(db)) === 's3' ? 's2' : 's3';
  await fleet.kill(away);
  const bytes = bytesOf(options.bytes);
  const records = await fill(db, NAME, bytes, bytesOf(options.values));
  const valueBytes = bytesOf(options.values);
  const writers = new OpenLoop(Number(options.rate), () =>
    db.put(keyOf(NAME, randomInt(records)), randomValue(valueBytes)),
  );
  // Wait for the stores to flush the preloaded data.
  await pause(QUIET_MS / 2);
  writers.take();
  await pause(QUIET_MS);
  printLine(`writes before: ${latencyText(writers.take())}`);

  const leader = await leaderOf(db);
  const megabytesBefore = stateMegabytes(fleet, leader);
  // A store is ready only when it has caught up.
  const revived = fleet.revive(away);
  await fleet.line(away, /snapshot-receive/);
  writers.take();
  const begin = performance.now();
  await fleet.line(away, /snapshot-installed/);
  const seconds = (performance.now() - begin) / 1_000;
  printLine(`writes meanwhile: ${latencyText(writers.take())}`);
  await Promise.all([writers.stop(), revived]);
  printLine(`${records} records came in ${seconds.toFixed(1)} s: ${(bytes / seconds / 1e6).toFixed(1)} MB/s`);
  printLine(`the state of the leader grew from ${megabytesBefore} to ${stateMegabytes(fleet, leader)} MB`);
} finally {
  await endAll();
  removeDirectories();
}
