// Measures the write pause of a moving shard at several sizes, and the effect on writes to other shards.
//
//   npm run bench -- move-pause [--sizes 1MB:20,100MB:10,1GB:3] [--rate 1000]
//     [--pace 32MiB]
//
// A gap is the longest time between acknowledged writes to the shard during one move, as seen by the writers.
// A pause is the time from freezing the source to activating the target, as reported by the store. The first
// moves warm up the JIT compiler; they are printed but not counted. After a move, the stores flush its last
// pages and delete the old copy. That period is reported separately and excluded from the baseline.

import { must } from '../../packages/base/src/index.ts';
import { randomValue } from '../../packages/cli/src/measure/bench/random.ts';
import type { Db } from '../../packages/client/src/index.ts';
import { flushLimits } from '../../packages/storage/src/limits.ts';
import { shardOfKey, tagOf } from '../../test/support/process/shards.ts';
import { pause } from '../../test/support/process/waits.ts';
import {
  empty,
  fill,
  type MoveResult,
  measureMoves,
  moveShard,
  type Observed,
  OpenLoop,
  percentile,
  SHARD,
  SHARDS,
  spreadOf,
} from './lib/moves.ts';
import { bytesOf, printLine, readOptions } from './lib/program.ts';

const options = readOptions(
  'Moves a shard back and forth under open-loop writes, for several sizes, and prints gaps, pauses and the latency of other shards.',
  {
    sizes: {
      fallback: '1MB:20,100MB:10,1GB:3',
      help: 'comma-separated list of SHARD_SIZE:MOVES',
    },
    rate: { fallback: '1000', help: 'writes per second to the moving shard' },
    'other-rate': { fallback: '1000', help: 'total writes per second to the other shards' },
    'value-bytes': { fallback: '4096', help: 'value size of preloaded records' },
    'write-bytes': { fallback: '128', help: 'value size of concurrent writes' },
    pace: {
      fallback: '',
      help: 'copy rate in bytes per second, 0 for unlimited (default: the cluster policy)',
    },
    'quiet-seconds': {
      fallback: '40',
      help: 'baseline time without a move for each size, divided between its moves',
    },
  },
);

const WARM_MS = 3_000;
const QUIET_MS_MIN = 1_000;
const HOT_KEYS = 1_000;
const FIRST_MOVES = 3;

interface Load {
  readonly moving: OpenLoop;
  readonly others: OpenLoop;
}

function startLoad(db: Db): Load {
  const valueBytes = bytesOf(options['write-bytes']);
  const tag = tagOf(SHARD, SHARDS);
  const otherKeys = Array.from({ length: 2 * HOT_KEYS }, (_, at) => `other/${at}`).filter(
    (key) => shardOfKey(key, SHARDS) !== SHARD,
  );
  return {
    moving: new OpenLoop(Number(options.rate), (at) =>
      db.put(`hot${tag}${at % HOT_KEYS}`, randomValue(valueBytes)),
    ),
    others: new OpenLoop(Number(options['other-rate']), (at) =>
      db.put(otherKeys[at % otherKeys.length] as string, randomValue(valueBytes)),
    ),
  };
}

function lost(observed: readonly Observed[]): number {
  return observed.reduce((sum, { errors, skipped }) => sum + errors + skipped, 0);
}

function times(value: number, base: number): number {
  return Math.round((value / base) * 100) / 100;
}

function p99(observed: readonly Observed[]): number {
  return spreadOf(observed.flatMap(({ latenciesMs }) => latenciesMs)).p99;
}

/** Time for the slowest store to complete a flush. */
const FLUSH_MS = 1.25 * flushLimits.paceMs;

/** The observations from all periods of one kind. */
class Phase {
  readonly moving: Observed[] = [];
  readonly others: Observed[] = [];

  async watch<T>({ moving, others }: Load, work: () => Promise<T>): Promise<T> {
    moving.take();
    others.take();
    const result = await work();
    this.moving.push(moving.take());
    this.others.push(others.take());
    return result;
  }

  /**
   * Includes the timestamp, for searching logs, and the gap of other shards: a gap on all shards is not a
   * move pause.
   */
  longestGap(): string {
    const gaps = this.moving.map(({ gapMs }) => gapMs);
    const at = gaps.indexOf(Math.max(...gaps));
    return `${gapText(this.moving[at])}, other shards ${gapText(this.others[at])}`;
  }
}

function gapText(observed: Observed | undefined): string {
  const { gapMs, gapAtMs } = must(observed, 'a stretch of time that was watched');
  return `${Math.round(gapMs)} ms from ${new Date(gapAtMs).toISOString()}`;
}

async function measure(db: Db, load: Load, size: string, count: number) {
  const filledFrom = performance.now();
  const records = await fill(db, size, bytesOf(size), bytesOf(options['value-bytes']));
  // Virtual disks stall intermittently after large writes. Such stalls in the baseline would hide the cost of
  // a move.
  await pause(FLUSH_MS + performance.now() - filledFrom);
  const quietMs = Math.max(QUIET_MS_MIN, (Number(options['quiet-seconds']) * 1_000) / count);
  const [quiet, during, after] = [new Phase(), new Phase(), new Phase()];
  const moves: MoveResult[] = [];
  for (let at = 0; at < count; at++) {
    // Sample the baseline between moves, because disk and machine speed vary over time.
    await quiet.watch(load, () => pause(quietMs));
    moves.push(await during.watch(load, () => moveShard(db)));
    // The source releases its copy after a flush.
    await after.watch(load, () => pause(2 * FLUSH_MS));
  }
  await empty(db, size);
  const othersP99 = {
    quietMs: p99(quiet.others),
    movingMs: p99(during.others),
    afterMs: p99(after.others),
  };
  return {
    size,
    records,
    moves: count,
    gapMs: spreadOf(during.moving.map(({ gapMs }) => gapMs)),
    longestGap: during.longestGap(),
    pausesMs: moves.map(({ pauseMs }) => pauseMs),
    quietGapMs: spreadOf(quiet.moving.map(({ gapMs }) => gapMs)).p99,
    pauseMs: spreadOf(moves.map(({ pauseMs }) => pauseMs)),
    tookMs: spreadOf(moves.map(({ tookMs }) => tookMs)),
    othersP99: { ...othersP99, ratio: times(othersP99.movingMs, othersP99.quietMs) },
    lost: lost([quiet, during, after].flatMap(({ moving, others }) => [...moving, ...others])),
  };
}

await measureMoves(async (db) => {
  if (options.pace !== '') await db.admin.policy({ moveBytesPerSecond: bytesOf(options.pace) });
  const load = startLoad(db);
  await pause(WARM_MS);
  for (let at = 0; at < FIRST_MOVES; at++) {
    load.others.take();
    const { tookMs, pauseMs } = await moveShard(db);
    const others = percentile(load.others.take().latenciesMs, 0.99);
    printLine(
      `first moves, ${at + 1}: ${Math.round(tookMs)} ms, pause ${pauseMs} ms, p99 of other shards ${Math.round(others)} ms`,
    );
  }
  const results: Awaited<ReturnType<typeof measure>>[] = [];
  for (const item of options.sizes.split(',')) {
    const [size = '', count = '1'] = item.split(':');
    const found = await measure(db, load, size, Number(count));
    results.push(found);
    const { gapMs, quietGapMs, pauseMs, tookMs, othersP99 } = found;
    printLine(
      `${size}, ${count} moves of ${tookMs.median} ms: gap median ${gapMs.median} p99 ${gapMs.p99} max ${gapMs.max} ms ` +
        `(without a move ${quietGapMs}); pause median ${pauseMs.median} p99 ${pauseMs.p99} max ${pauseMs.max} ms; ` +
        `p99 of other shards ${othersP99.quietMs} -> ${othersP99.movingMs} ms (x ${othersP99.ratio}), ` +
        `then ${othersP99.afterMs} ms (x ${times(othersP99.afterMs, othersP99.quietMs)}); ${found.lost} writes failed`,
    );
    printLine(`  pauses: ${found.pausesMs.join(' ')} ms; longest gap ${found.longestGap}`);
  }
  await Promise.all([load.moving.stop(), load.others.stop()]);
  const ratioOf = (of: 'gapMs' | 'pauseMs', part: 'median' | 'p99'): number => {
    const values = results.map((each) => each[of][part]);
    return times(Math.max(...values), Math.min(...values));
  };
  const ratiosOf = (part: 'median' | 'p99') => ({
    gap: ratioOf('gapMs', part),
    pause: ratioOf('pauseMs', part),
  });
  const ratios = { median: ratiosOf('median'), p99: ratiosOf('p99') };
  for (const [part, { gap, pause }] of Object.entries(ratios)) {
    printLine(`${part} of the sizes, the largest as a multiple of the smallest: gap ${gap}; pause ${pause}`);
  }
  printLine(JSON.stringify({ bench: 'move-pause', rate: Number(options.rate), results, ratios }));
});
