// Measures throughput by concurrency, value size and group count, and latency by offered load.
//
//   npm run bench -- curves [--only callers,values,groups,load] [--seconds 4]
//
// Each curve uses a fresh three-store `flotilla dev` cluster on the same machine as the callers, and is
// written to `--out` as a data file and a plot.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type LoadPlan, type LoadResult, runLoad } from '../../packages/cli/src/measure/bench/load.ts';
import { Operations } from '../../packages/cli/src/measure/bench/operations.ts';
import { workloads } from '../../packages/cli/src/measure/bench/workloads.ts';
import { connect, type Db } from '../../packages/client/src/index.ts';
import { Cluster } from '../../test/support/process/cluster.ts';
import { removeDirectories } from '../../test/support/process/resources.ts';
import { endAll } from '../../test/support/process/running.ts';
import { targetOf } from './lib/db-target.ts';
import { type Plot, plotSvg, type Series } from './lib/plot.ts';
import { printLine, readOptions } from './lib/program.ts';

const KEYS = 100_000;
const VALUE_BYTES = 128;
const CALLERS = 128;
const WARMUP_SECONDS = 1;
/** Warm-up time. JIT compilation in a new store would otherwise distort the first points of each curve. */
const COMPILING_SECONDS = { put: 20, get: 3 } as const;

const options = readOptions('Measures how cost grows, and writes data files and plots.', {
  only: { fallback: 'callers,values,groups,load', help: 'the curves to measure' },
  out: { fallback: 'dist/curves', help: 'directory for the results' },
  seconds: { fallback: '4', help: 'duration of each point' },
});

interface Shape {
  readonly kind?: 'put' | 'get';
  readonly keys?: number;
  readonly valueBytes?: number;
  readonly callers?: number;
  readonly rate?: number;
}

async function withDb<T>(groups: number, run: (db: Db) => Promise<T>): Promise<T> {
  const cluster = await Cluster.start({ args: ['--groups', String(groups)] });
  const db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  try {
    for (const kind of ['put', 'get'] as const) {
      const plan = { callers: CALLERS, rate: undefined, seconds: COMPILING_SECONDS[kind], warmupSeconds: 0 };
      await runLoad(plan, operationsOf({ kind, keys: 1_000 }), [targetOf(db)]);
    }
    return await run(db);
  } finally {
    await db.close();
    await cluster.stop();
    removeDirectories();
  }
}

function operationsOf({ kind = 'put', keys = KEYS, valueBytes = VALUE_BYTES }: Shape): Operations {
  const workload = workloads[kind];
  return new Operations({ workload, distribution: workload.distribution, keys, valueBytes });
}

async function measure(db: Db, shape: Shape, operations = operationsOf(shape)): Promise<LoadResult> {
  const { callers = CALLERS, rate } = shape;
  const plan: LoadPlan = { callers, rate, seconds: Number(options.seconds), warmupSeconds: WARMUP_SECONDS };
  return await runLoad(plan, operations, [targetOf(db)]);
}

const perSecond = ({ operations, seconds }: LoadResult): number => Math.round(operations / seconds);

/**
 * Measures puts and gets on the same keys. `prepare` preloads them, so each get returns a value of the
 * intended size.
 */
async function putsAndGets(
  xs: readonly number[],
  prepare: (x: number, run: (db: Db, shape: Shape) => Promise<void>) => Promise<void>,
): Promise<readonly Series[]> {
  const puts: [number, number][] = [];
  const gets: [number, number][] = [];
  for (const x of xs) {
    await prepare(x, async (db, shape) => {
      puts.push([x, perSecond(await measure(db, shape))]);
      gets.push([x, perSecond(await measure(db, { ...shape, kind: 'get' }))]);
    });
    printLine(`at ${x.toLocaleString('en')}: ${puts.at(-1)?.[1]} puts/s, ${gets.at(-1)?.[1]} gets/s`);
  }
  return [
    { name: 'puts', points: puts },
    { name: 'gets', points: gets },
  ];
}

async function filled(db: Db, shape: Shape): Promise<Shape> {
  await operationsOf(shape).preload(targetOf(db));
  return shape;
}

const curves: Record<string, () => Promise<Plot>> = {
  callers: async () => ({
    title: 'Throughput over callers',
    x: 'callers, each with one operation in flight',
    y: 'operations a second',
    series: await withDb(2, async (db) => {
      await filled(db, {});
      return await putsAndGets([1, 4, 16, 64, 128, 256, 512, 1_024, 2_048, 4_096], (callers, run) =>
        run(db, { callers }),
      );
    }),
  }),

  values: async () => ({
    title: `Throughput over the size of values, ${CALLERS} callers`,
    x: 'bytes of a value',
    y: 'operations a second',
    series: await withDb(2, (db) =>
      putsAndGets([16, 128, 1_024, 4_096, 16_384, 65_536], async (valueBytes, run) =>
        run(db, await filled(db, { valueBytes, keys: 5_000 })),
      ),
    ),
  }),

  groups: async () => ({
    title: `Throughput over groups on the same three stores, ${CALLERS} callers`,
    x: 'data groups',
    y: 'operations a second',
    series: await putsAndGets([1, 3, 16, 64], (groups, run) =>
      withDb(groups, async (db) => run(db, await filled(db, {}))),
    ),
  }),

  load: async () => {
    const percentiles = { p50: 50, p99: 99 } as const;
    const points: Record<keyof typeof percentiles, [number, number][]> = { p50: [], p99: [] };
    await withDb(2, async (db) => {
      await filled(db, {});
      for (const rate of [500, 1_000, 2_000, 4_000, 8_000, 16_000, 24_000, 32_000, 48_000, 64_000, 96_000]) {
        // Use enough callers that queueing appears as latency, not as a lower rate.
        const result = await measure(db, { rate, callers: 20_000 });
        for (const [name, part] of Object.entries(percentiles))
          points[name as keyof typeof percentiles].push([rate, result.latencies.percentileMs(part)]);
        printLine(`${rate} puts/s: p50 ${points.p50.at(-1)?.[1]} ms, p99 ${points.p99.at(-1)?.[1]} ms`);
        if (perSecond(result) < 0.9 * rate) break;
      }
    });
    return {
      title: 'Latency over the offered load, to saturation',
      x: 'puts a second, sent at a fixed rate whatever the answers do',
      y: 'milliseconds',
      series: Object.entries(points).map(([name, each]) => ({ name, points: each })),
    };
  },
};

const wanted = options.only.split(',');
const unknown = wanted.find((name) => !Object.hasOwn(curves, name));
if (unknown !== undefined) throw new Error(`--only: there is no curve called "${unknown}"`);
mkdirSync(options.out, { recursive: true });
try {
  for (const name of wanted) {
    const plot = await (curves[name] as () => Promise<Plot>)();
    writeFileSync(join(options.out, `${name}.json`), `${JSON.stringify(plot, undefined, 2)}\n`);
    writeFileSync(join(options.out, `${name}.svg`), plotSvg(plot));
  }
} finally {
  await endAll();
  removeDirectories();
}
