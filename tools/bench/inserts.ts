// Compares the rate of inserts of new keys with another checkout. Each insert looks up a key that is not stored.
//
//   node tools/bootstrap.mjs tools/bench/inserts.ts --against DIR [--records 300000] [--seconds 8] [--rounds 3]

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { randomValue } from '../../packages/cli/src/bench/random.ts';
import { connect, type Db } from '../../packages/client/src/index.ts';
import { devArgs } from '../../test/support/process/cluster.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../test/support/process/resources.ts';
import { spreadOf } from './lib/moves.ts';
import { bytesOf, printLine, readOptions } from './lib/program.ts';

const STORES = 3;
const WARM_UP_MS = 2_000;

const options = readOptions(
  'Inserts random keys into three stores with checkpointed data, alternating between two checkouts.',
  {
    against: { fallback: '', help: 'path of the other installed checkout (required)' },
    records: { fallback: '300000', help: 'records stored before each measurement' },
    values: { fallback: '128', help: 'value size' },
    callers: { fallback: '512', help: 'concurrent inserts' },
    seconds: { fallback: '8', help: 'duration of each measurement' },
    rounds: { fallback: '3', help: 'measurements of each checkout' },
  },
);

function reject(problem: string): never {
  process.stderr.write(`${problem}\n`);
  process.exit(1);
}

if (options.against === '' || !existsSync(join(options.against, 'node_modules')))
  reject('--against must name an installed checkout');
for (const name of ['records', 'callers', 'seconds', 'rounds'] as const) {
  if (!/^[1-9]\d*$/.test(options[name])) reject(`--${name} must be a positive integer`);
}
const valueBytes = bytesOf(options.values);
const port = await freePorts(STORES);

/** Runs the stores of `checkout`. They write a checkpoint when they stop. The client is always that of this checkout. */
async function withStores<T>(checkout: string, directory: string, use: (db: Db) => Promise<T>): Promise<T> {
  const dev = spawn('npm', ['run', '-s', 'flotilla', '--', ...devArgs(directory, port, STORES)], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(dev, 'close');
  try {
    for await (const line of createInterface({ input: dev.stdout })) {
      const { event, endpoints } = JSON.parse(line) as { event: string; endpoints: string[] };
      if (event !== 'ready') continue;
      const db = await connect({ endpoints, timeoutMs: 60_000 });
      return await use(db).finally(() => db.close());
    }
    throw new Error(`the cluster of ${checkout} did not start`);
  } finally {
    dev.stdout.resume();
    dev.kill();
    await closed;
  }
}

/** Returns inserts per second. */
async function insertWhile(db: Db, goesOn: (count: number, elapsedMs: number) => boolean): Promise<number> {
  const startedAt = performance.now();
  let count = 0;
  const caller = async (): Promise<void> => {
    while (goesOn(count, performance.now() - startedAt)) {
      count++;
      await db.put(randomUUID(), randomValue(valueBytes));
    }
  };
  await Promise.all(Array.from({ length: Number(options.callers) }, caller));
  return Math.round((1_000 * count) / (performance.now() - startedAt));
}

async function measure(checkout: string, loaded: string): Promise<number> {
  const directory = join(temporaryDirectory(), 'dev');
  cpSync(loaded, directory, { recursive: true, filter: (source) => !source.endsWith('.sock') });
  const rate = await withStores(checkout, directory, async (db) => {
    await insertWhile(db, (_, elapsedMs) => elapsedMs < WARM_UP_MS);
    return insertWhile(db, (_, elapsedMs) => elapsedMs < 1_000 * Number(options.seconds));
  });
  rmSync(directory, { recursive: true });
  return rate;
}

function sideOf(checkout: string): { checkout: string; loaded: string; rates: number[] } {
  return { checkout, loaded: join(temporaryDirectory(), 'dev'), rates: [] };
}

try {
  const own = sideOf(resolve(import.meta.dirname, '../..'));
  const other = sideOf(resolve(options.against));
  for (const { checkout, loaded } of [other, own]) {
    printLine(`${checkout}: loading ${options.records} records`);
    await withStores(checkout, loaded, (db) => insertWhile(db, (count) => count < Number(options.records)));
  }
  for (let round = 1; round <= Number(options.rounds); round++) {
    for (const { checkout, loaded, rates } of [other, own]) {
      rates.push(await measure(checkout, loaded));
      printLine(`${checkout}: round ${round}: ${rates.at(-1)} inserts/s`);
    }
  }
  const rate = spreadOf(own.rates).median;
  const against = spreadOf(other.rates).median;
  const ratio = Number((rate / against).toFixed(3));
  printLine(`median: ${rate} inserts/s here, ${against} in ${other.checkout}; ratio ${ratio}`);
  printLine(JSON.stringify({ bench: 'inserts', rate, against, ratio }));
} finally {
  removeDirectories();
}
