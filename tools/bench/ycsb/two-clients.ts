import { pause } from '../../../test/support/process/waits.ts';
import { type LocalCluster, stepOf } from '../compare/flotilla.ts';
import { withSecondClient } from '../compare/second-client.ts';
import { closedLoop, warmUp } from '../lib/closed-loop.ts';
import { loadOf, type Measurement } from '../lib/load.ts';
import { printTable } from '../lib/program.ts';
import { medianRound, rounded } from '../lib/ratios.ts';
import { smallKeysOf } from './trace.ts';

/** Measures a client alone, and then beside a second one. */

const WRITER_CALLERS = 512;
const WRITER_INTERVALS = 7;
const GREEDY_CALLERS = 2_000;
const GET_INTERVAL_MS = 500;
/** The writer's calls share batches, so the code that runs once per batch needs more of them. */
const WRITER_WARMUP_SCALE = 5;
const DEFAULT_WARMUP_OPERATIONS = 20_000;
/** Time for admission control to adapt to the second client. */
const SETTLE_SECONDS = 2;

interface Plan {
  readonly keys: number;
  readonly seconds: number;
  readonly warmupOperations: number;
}

type Sides = readonly [beside: Measurement, alone: Measurement];

/** The mean rate of the intervals, and the latencies of the median one. */
function combine(intervals: readonly Measurement[]): Measurement {
  const total = intervals.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0);
  return { ...medianRound(intervals, ({ p99Ms }) => p99Ms), opsPerSecond: total / intervals.length };
}

/** A flush slows the writer for seconds, so the two cases alternate. The light client stays connected while it is silent. */
async function measureWriter(cluster: LocalCluster, plan: Plan): Promise<Sides> {
  const timing = { warmupSeconds: SETTLE_SECONDS / 2, seconds: plan.seconds / 2 };
  const put = stepOf(cluster.db, loadOf('put', WRITER_CALLERS, smallKeysOf(plan.keys)));
  await using light = await cluster.connect();
  const get = stepOf(light, loadOf('get', 1, 1));
  await warmUp(
    WRITER_CALLERS,
    WRITER_WARMUP_SCALE * (plan.warmupOperations || DEFAULT_WARMUP_OPERATIONS),
    put,
  );
  const alone: Measurement[] = [];
  const beside: Measurement[] = [];
  for (let interval = 0; interval < 2 * WRITER_INTERVALS; interval++) {
    // Each case goes first in every second pair.
    const isBeside = (interval + 1) % 4 >= 2;
    const [writer] = await Promise.all([
      closedLoop(WRITER_CALLERS, timing, put),
      isBeside && closedLoop(1, timing, (...args) => Promise.all([get(...args), pause(GET_INTERVAL_MS)])),
    ]);
    (isBeside ? beside : alone).push(writer);
  }
  return [combine(beside), combine(alone)];
}

async function measureLight(cluster: LocalCluster, plan: Plan): Promise<Sides> {
  const timing = { seconds: plan.seconds, warmupSeconds: SETTLE_SECONDS };
  await using light = await cluster.connect();
  const put = stepOf(light, loadOf('put', 1, smallKeysOf(plan.keys)));
  const alone = await closedLoop(1, timing, put);
  const greedy = loadOf('put', GREEDY_CALLERS, smallKeysOf(plan.keys));
  const [beside] = await withSecondClient(cluster, greedy, timing, () => closedLoop(1, timing, put));
  return [beside, alone];
}

const ROWS = [
  {
    id: 'writer',
    title: 'Puts of a bulk writer beside a light client',
    measure: measureWriter,
    field: 'opsPerSecond',
    unit: '/s',
  },
  {
    id: 'light',
    title: 'Median put of a light client beside a greedy one',
    measure: measureLight,
    field: 'p50Ms',
    unit: ' ms',
  },
] as const;

type Row = (typeof ROWS)[number];

function cellsOf([{ title, field, unit }, rounds]: [Row, Sides[]]): string[] {
  const ratioIn = ([beside, alone]: Sides): number => beside[field] / alone[field];
  const sides = medianRound(rounds, ratioIn);
  return [
    title,
    ...sides.map((side) => `${rounded(side[field])}${unit}`),
    ratioIn(sides).toFixed(2),
    rounds.map((round) => ratioIn(round).toFixed(2)).join(', '),
    ...sides.map(({ p99Ms }) => `${rounded(p99Ms)} ms`),
  ];
}

/** The selected rows of one subject. */
export class TwoClients {
  readonly #name: string;
  readonly #plan: Plan;
  readonly #rounds: ReadonlyMap<Row, Sides[]>;

  constructor(name: string, ids: readonly string[], plan: Plan) {
    this.#name = name;
    this.#plan = plan;
    this.#rounds = new Map(ROWS.filter(({ id }) => ids.includes(id)).map((row) => [row, []]));
  }

  /** Measures another round, and prints the table of all rounds so far. */
  async measure(cluster: LocalCluster): Promise<void> {
    if (this.#rounds.size === 0) return;
    for (const [{ measure }, rounds] of this.#rounds) rounds.push(await measure(cluster, this.#plan));
    printTable(
      [this.#name, 'Beside', 'Alone', 'Ratio', 'Rounds', 'p99, beside', 'p99, alone'],
      [...this.#rounds].map(cellsOf),
    );
  }
}
