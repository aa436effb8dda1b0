// Moves a shard back and forth under heavy writes, and measures move duration, throttled writes and the write
// pause.
//
//   npm run bench -- move-hot [--rate 5000] [--moves 6]
//
// Two harder cases are unique keys during a long copy, and small appends to large records:
//
//   … --rate 2000 --keys 10000000 --bytes 400MB --moves 1
//   … --rate 200 --keys 1000 --append-to 100KB --write-bytes 10 --moves 1
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import type { Cluster } from '../../test/support/process/cluster.ts';
import { tagOf } from '../../test/support/process/shards.ts';
import { pause } from '../../test/support/process/waits.ts';
import { fill, measureMoves, moveShard, OpenLoop, percentile, SHARD, SHARDS, spreadOf } from './lib/moves.ts';
import { bytesOf, printLine, readOptions } from './lib/program.ts';
import { metricsOf } from './lib/vitals.ts';

const options = readOptions('Moves a shard back and forth under thousands of writes per second.', {
  rate: { fallback: '5000', help: 'writes per second to the moving shard' },
  moves: { fallback: '6', help: 'moves, each to the other group' },
  bytes: { fallback: '20MB', help: 'initial shard size' },
  'write-bytes': { fallback: '128', help: 'value size of concurrent writes' },
  keys: { fallback: '20000', help: 'number of keys that are written' },
  'append-to': { fallback: '', help: 'append to values of this size instead of using put' },
});

const WARM_MS = 3_000;

/** Returns counters summed over all stores. */
async function moveCounters({
  stores,
}: Cluster): Promise<{ readonly throttled: number; readonly restarts: number }> {
  const metrics = await Promise.all(stores.map(metricsOf));
  const total = (name: string): number => metrics.reduce((sum, of) => sum + of(name), 0);
  return {
    throttled: total('flotilla_writes_throttled_total'),
    restarts: total('flotilla_move_restarts_total'),
  };
}

await measureMoves(async (db, cluster) => {
  const tag = tagOf(SHARD, SHARDS);
  const valueBytes = bytesOf(options['write-bytes']);
  const keys = Number(options.keys);
  await fill(db, 'cold', bytesOf(options.bytes), 4_096);
  const keyOf = (at: number): string => `hot${tag}${at % keys}`;
  const operation = options['append-to'] === '' ? 'put' : 'append';
  if (operation === 'append') {
    const firstBytes = bytesOf(options['append-to']);
    for (let at = 0; at < keys; at++) await db.put(keyOf(at), randomValue(firstBytes));
  }
  const load = new OpenLoop(Number(options.rate), (at) => db[operation](keyOf(at), randomValue(valueBytes)));
  await pause(WARM_MS);
  load.take();
  const rows: { tookMs: number; pauseMs: number; gapMs: number; p99Ms: number; throttledShare: number }[] =
    [];
  let lost = 0;
  for (let at = 0; at < Number(options.moves); at++) {
    const before = await moveCounters(cluster);
    const { tookMs, pauseMs } = await moveShard(db);
    const { latenciesMs, gapMs, errors, skipped } = load.take();
    lost += errors + skipped;
    const after = await moveCounters(cluster);
    const throttledWrites = after.throttled - before.throttled;
    const row = {
      tookMs: Math.round(tookMs),
      pauseMs,
      gapMs: Math.round(gapMs),
      p99Ms: Math.round(percentile(latenciesMs, 0.99)),
      throttledShare: Math.round((throttledWrites / (throttledWrites + latenciesMs.length)) * 1_000) / 1_000,
    };
    rows.push(row);
    printLine(
      `move ${at + 1}: ${row.tookMs} ms, pause ${pauseMs} ms, gap ${row.gapMs} ms, p99 of its writes ${row.p99Ms} ms, ` +
        `told to wait ${(row.throttledShare * 100).toFixed(1)} %, ${after.restarts - before.restarts} restarts, ${errors + skipped} writes failed`,
    );
    await pause(WARM_MS);
    load.take();
  }
  await load.stop();
  const tookMs = spreadOf(rows.map((row) => row.tookMs));
  const pauseMs = spreadOf(rows.map((row) => row.pauseMs));
  printLine(
    JSON.stringify({ bench: 'move-hot', rate: Number(options.rate), moves: rows, tookMs, pauseMs, lost }),
  );
});
