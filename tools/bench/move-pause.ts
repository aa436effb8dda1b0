// How long writes to a shard stand still while it moves, whatever its size, and what writes to other shards notice.
//
//   node tools/bootstrap.mjs tools/bench/move-pause.ts [--sizes 1MB:20,100MB:10,1GB:3] [--rate 1000] [--pace 32MiB]
//
// A gap is the longest time between two acknowledged writes of the moving shard in the course of one move, as the
// writers see it; a pause is what the store reports, from freezing the source to activation in the target. The first moves
// of a cluster compile the code of moves; they are told, and not counted. After a move the stores write its last pages and
// remove the old copy: that time is told by itself, and is no part of the quiet one.
import { must } from '../../packages/base/src/index.ts';
import type { Db } from '../../packages/client/src/index.ts';
import { checkpointLimits, storageTuning } from '../../packages/storage/src/limits.ts';
import { shardOfKey, tagOf } from '../../test/process/harness/shards.ts';
import { pause } from '../../test/process/harness/waits.ts';
import {
  empty,
  fill,
  type Moved,
  moveShard,
  noise,
  type Observed,
  OpenLoop,
  percentile,
  SHARD,
  SHARDS,
  spreadOf,
  withCluster,
} from './move-bench.ts';
import { bytesOf, readOptions, say } from './program.ts';

const options = readOptions(
  'Moves a shard back and forth under open-loop writes, for several sizes, and prints gaps, pauses and the latency of other shards.',
  {
    sizes: {
      fallback: '1MB:20,100MB:10,1GB:3',
      help: 'size of the shard and number of moves, several by commas',
    },
    rate: { fallback: '1000', help: 'writes a second to the moving shard' },
    'other-rate': { fallback: '1000', help: 'writes a second to all other shards together' },
    'value-bytes': { fallback: '4096', help: 'size of a value that fills the shard' },
    'write-bytes': { fallback: '128', help: 'size of a value that is written meanwhile' },
    pace: {
      fallback: '',
      help: 'bytes a second that moves may copy, 0 for all they can; otherwise as clusters do',
    },
    'quiet-seconds': {
      fallback: '40',
      help: 'time of the same load without a move, for each size, spread over the gaps between its moves',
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
  const value = noise(bytesOf(options['write-bytes']));
  const tag = tagOf(SHARD, SHARDS);
  const otherKeys = Array.from({ length: 2 * HOT_KEYS }, (_, at) => `other/${at}`).filter(
    (key) => shardOfKey(key, SHARDS) !== SHARD,
  );
  return {
    moving: new OpenLoop(Number(options.rate), (at) => db.put(`hot${tag}${at % HOT_KEYS}`, value(at))),
    others: new OpenLoop(Number(options['other-rate']), (at) =>
      db.put(otherKeys[at % otherKeys.length] as string, value(at)),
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

/** Until the slowest store has made a checkpoint. */
const CHECKPOINT_MS = 1.25 * checkpointLimits.paceMs;

/** How long stores take to remove so many records, if each of their transactions takes `keys`. */
function removalMs(records: number, keys: number): number {
  return 1.5 * Math.ceil(records / keys) * storageTuning.releaseDelayMs;
}

/** What the writers saw in all stretches of time of one kind. */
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

  /** With its time, for a look into logs, and what other shards saw: a gap that all have is no pause of a move. */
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
  // A virtual disk stalls now and then for a while after gigabytes: beside a quiet time with such stalls any move would look good.
  await pause(CHECKPOINT_MS + performance.now() - filledFrom);
  const quietMs = Math.max(QUIET_MS_MIN, (Number(options['quiet-seconds']) * 1_000) / count);
  const [quiet, during, after, later] = [new Phase(), new Phase(), new Phase(), new Phase()];
  const shortestRemovalMs = removalMs(records + HOT_KEYS, storageTuning.releaseKeysMax);
  const longestRemovalMs = removalMs(records + HOT_KEYS, storageTuning.releaseKeysMin);
  const moves: Moved[] = [];
  for (let at = 0; at < count; at++) {
    // Between the moves, not once before them: what a disk or a machine does varies from minute to minute.
    await quiet.watch(load, () => pause(quietMs));
    moves.push(await during.watch(load, () => moveShard(db)));
    await after.watch(load, () => pause(CHECKPOINT_MS + shortestRemovalMs));
    // Apart, because the removal may be over by now, and that would flatter it.
    await later.watch(load, () => pause(longestRemovalMs - shortestRemovalMs));
  }
  await empty(db, size);
  const othersP99 = {
    quietMs: p99(quiet.others),
    movingMs: p99(during.others),
    afterMs: p99(after.others),
    laterMs: p99(later.others),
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
    lost: lost([quiet, during, after, later].flatMap(({ moving, others }) => [...moving, ...others])),
  };
}

await withCluster(async (db) => {
  if (options.pace !== '') await db.admin.policy({ moveBytesPerSecond: bytesOf(options.pace) });
  const load = startLoad(db);
  await pause(WARM_MS);
  for (let at = 0; at < FIRST_MOVES; at++) {
    load.others.take();
    const { tookMs, pauseMs } = await moveShard(db);
    const others = percentile(load.others.take().latenciesMs, 0.99);
    say(
      `first moves, ${at + 1}: ${Math.round(tookMs)} ms, pause ${pauseMs} ms, p99 of other shards ${Math.round(others)} ms`,
    );
  }
  const results: Awaited<ReturnType<typeof measure>>[] = [];
  for (const item of options.sizes.split(',')) {
    const [size = '', count = '1'] = item.split(':');
    const found = await measure(db, load, size, Number(count));
    results.push(found);
    const { gapMs, quietGapMs, pauseMs, tookMs, othersP99 } = found;
    say(
      `${size}, ${count} moves of ${tookMs.median} ms: gap median ${gapMs.median} p99 ${gapMs.p99} max ${gapMs.max} ms ` +
        `(without a move ${quietGapMs}); pause median ${pauseMs.median} p99 ${pauseMs.p99} max ${pauseMs.max} ms; ` +
        `p99 of other shards ${othersP99.quietMs} -> ${othersP99.movingMs} ms (x ${othersP99.ratio}), ` +
        `then ${othersP99.afterMs} ms (x ${times(othersP99.afterMs, othersP99.quietMs)}), ` +
        `later ${othersP99.laterMs} ms (x ${times(othersP99.laterMs, othersP99.quietMs)}); ${found.lost} writes failed`,
    );
    say(`  pauses: ${found.pausesMs.join(' ')} ms; longest gap ${found.longestGap}`);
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
    say(`${part} of the sizes, the largest as a multiple of the smallest: gap ${gap}; pause ${pause}`);
  }
  say(JSON.stringify({ bench: 'move-pause', rate: Number(options.rate), results, ratios }));
});
