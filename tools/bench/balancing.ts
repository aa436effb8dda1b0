// Measures automatic balancing on three real stores with default settings. Exits with 1 if a call fails.
//
//   npm run bench -- balancing [--rounds 2] [--callers 16]
import { connect, type Db } from '../../packages/client/src/index.ts';
import { workingTree } from '../../test/support/process/checkout.ts';
import { HotSpot, hotSpotStores } from '../../test/support/process/hot-spot.ts';
import { temporaryDirectory } from '../../test/support/process/resources.ts';
import { until } from '../../test/support/process/waits.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { positiveOption, printTable, progress, readOptions } from './lib/program.ts';

const options = readOptions(
  'Times the removal of a hot spot, and the return of leaders after a rolling restart.',
  {
    rounds: { fallback: '2', help: 'rounds, each with a new cluster' },
    callers: { fallback: '16', help: 'callers, each with 180 gets and 9 increments in flight' },
    port: { fallback: '21500', help: 'port of the stores, which listen on 127.0.0.1 to 127.0.0.3' },
  },
);
const rounds = positiveOption(options, 'rounds');
const callers = positiveOption(options, 'callers');
// Leaders are spread only over different hosts.
const endpoints = [1, 2, 3].map((host) => `127.0.0.${host}:${positiveOption(options, 'port')}`);
const TIMEOUT_MS = 120_000;

async function secondsUntil(what: string, isReached: () => Promise<boolean>): Promise<number> {
  progress(`waiting for ${what}`);
  const startMs = performance.now();
  await until(what, isReached, TIMEOUT_MS);
  return (performance.now() - startMs) / 1_000;
}

async function hasEvenLeaders(db: Db): Promise<boolean> {
  const leaders = (await db.admin.status()).groups.flatMap(({ gid, leader }) =>
    gid === 0 || leader === '' ? [] : leader,
  );
  return new Set(leaders).size === endpoints.length;
}

async function measureRound(): Promise<string[]> {
  const stores = hotSpotStores(workingTree, endpoints, temporaryDirectory());
  await Promise.all(stores.map((store) => store.start()));
  const db = await connect({ endpoints });
  await db.admin.scale();
  const spot = await HotSpot.start(db, callers, 0);
  const hotSeconds = await secondsUntil('the end of the hot spot', () => spot.isSpread());
  const rate = spot.operations / hotSeconds;
  for (const store of stores) {
    progress(`restarting ${store.id}; ${spot.failures.length} calls have failed so far`);
    await store.stop();
    await store.start();
  }
  const leaderSeconds = await secondsUntil('even leaders', () => hasEvenLeaders(db));
  await spot.stop();
  await db.close();
  await Promise.all(stores.map((store) => store.stop()));
  return [
    `${rate.toFixed(0)}/s`,
    `${hotSeconds.toFixed(1)} s`,
    `${leaderSeconds.toFixed(1)} s`,
    `${spot.operations}`,
    `${spot.failures.length}`,
  ];
}

await withCleanUp(async () => {
  const rows: string[][] = [];
  while (rows.length < rounds) rows.push(await measureRound());
  printTable(
    ['Load of the hot spot', 'Hot spot removed', 'Leaders even', 'Operations', 'Failed calls'],
    rows,
  );
});
