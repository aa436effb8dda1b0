import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { limits } from '@flotilla/wire';
import type { ShardLayout } from '@flotilla/wire/internal/shard-map';
import { CALLERS, CHECKPOINT_MS_MAX, CLIENTS, layouts, REPLICAS, STORES_MAX } from './cluster-shape.ts';
import { simCommand } from './report.ts';
import type { SimulationOptions } from './simulation-input.ts';
import { type Workload, workloads } from './workload/coordination/workloads.ts';
import { type FaultKind, faultKinds } from './world/faults.ts';

/** Cases that the test suite replays. */
export const REGRESSIONS = 'test/sim/regressions';

const usage = `usage: ${simCommand} [options]
  --seed N      first seed (default: from the clock)
  --seeds N     number of consecutive seeds (default 1)
  --seconds S   simulated seconds of load and faults per seed (default 30)
  --workload W  plain (default): calls outside transactions; coordination: a mix of ${workloads.slice(2, -1).join(', ')};
                one of those; or snapshot
  --layout L    hash or range (default: range in a third of the seeds, or hash with --doublings)
  --progress P  on (default): each seed also checks that, without faults, transactions and pairs of operator actions end
                promptly; only: just that run, which ignores the options for load and faults; off
  --moves MS    mean interval between shard moves (default 2000; 0 disables moves)
  --repair P    percentage of seeds that resize groups and run self-repair (default 50, or 0 without moves)
  --learners P  percentage of seeds with read replicas and incremental snapshots (default 50, or 0 without moves)
  --tiering P   percentage of seeds with tiered storage and faults of its object store (default 33, or 0 without moves)
  --regions P   percentage of seeds with three regions, placement policies and regional faults (default 25, or 0 without moves)
  --doublings P percentage of hashed seeds that double the shard count up to twice (default 33, or 0 without moves)
  --evidence P  percentage of seeds with signed evidence, half of which also turn it off and on (default 50)
  --leases P    percentage of seeds whose stores run as with --lease on (default 20)
  --stores N    number of stores (default: --replicas, plus 3 if moves are enabled)
  --replicas N  voters in the controller and initial groups, and the maximum for later groups (default ${REPLICAS})
  --groups N    initial data groups (default 3 or 4, or 2 without moves)
  --clients N   clients (default ${CLIENTS})
  --callers N   callers of each client, one operation in flight each (default ${CALLERS})
  --think MS    mean pause of a caller between a response and its next call (default: from the seed)
  --burst N     calls that a caller begins in one turn (default: from the seed, per client)
  --tables MS   flush interval of the state engine (production: 4000), or off for a plain map (default: from the seed)
  --faults a,b  only these kinds: ${faultKinds.join(', ')}
  --workers N   threads that share the seeds (default: one for each 50 seeds, at most the cores, at most 8)
  --all         continue after a seed fails
  --twice       run every seed twice and compare the event hashes (always done with every hundredth seed)
  --trace       print every event (with one seed)
  --json        one JSON value for each run on standard output; incompatible with --trace and --shrink
  --replay FILE replay a case file, or all cases in a directory
  --shrink      minimize the first failing run and save it as a case file (default with several
                seeds; --no-shrink only reports the failure)
  --budget S    time limit for shrinking, in real seconds (default 300)
  --out DIR     directory for saved cases (default ${REGRESSIONS} if it exists, else the current directory)`;

const progressModes = ['on', 'only', 'off'] as const;

const BUDGET_S = 300;

const DEFAULT_MOVES_MS = 2_000;
const DEFAULT_TIERING_PERCENT = 33;
const DEFAULT_REGIONS_PERCENT = 25;
const DEFAULT_DOUBLINGS_PERCENT = 33;
const DEFAULT_EVIDENCE_PERCENT = 50;
const DEFAULT_LEASES_PERCENT = 20;
const DEFAULT_REPAIR_PERCENT = 50;
const DEFAULT_LEARNERS_PERCENT = 50;

/** Parsed command-line options. Plain data, so that they can be passed to worker threads. */
export interface SimOptions {
  readonly first: number;
  readonly seeds: number;
  readonly workers: number;
  readonly progress: (typeof progressModes)[number];
  readonly goOn: boolean;
  readonly twice: boolean;
  readonly trace: boolean;
  /** Print one JSON line per run, and the totals as text on standard error. */
  readonly json: boolean;
  /** A case file or directory. If undefined, runs are generated from seeds. */
  readonly replay: string | undefined;
  readonly shrink: boolean;
  readonly budgetMs: number;
  readonly out: string | undefined;
  readonly run: Omit<SimulationOptions, 'seed' | 'trace'>;
}

function exitWithUsage(message: string): never {
  console.error(`${message}\n${usage}`);
  process.exit(1);
}

function parse(args: readonly string[]): ReturnType<typeof parseArgs>['values'] {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  try {
    return parseArgs({
      args: [...args],
      allowNegative: true,
      options: {
        seed: text,
        seeds: text,
        seconds: text,
        workload: text,
        layout: text,
        progress: text,
        moves: text,
        repair: text,
        learners: text,
        tiering: text,
        regions: text,
        doublings: text,
        evidence: text,
        leases: text,
        stores: text,
        replicas: text,
        groups: text,
        clients: text,
        callers: text,
        think: text,
        burst: text,
        tables: text,
        faults: text,
        workers: text,
        all: flag,
        twice: flag,
        trace: flag,
        json: flag,
        replay: text,
        shrink: flag,
        budget: text,
        out: text,
        help: flag,
      },
    }).values;
  } catch (error) {
    return exitWithUsage((error as Error).message);
  }
}

function faultsOf(text: string): readonly FaultKind[] {
  const kinds = text.split(',').filter((kind) => kind !== '');
  const unknown = kinds.find((kind) => !(faultKinds as readonly string[]).includes(kind));
  return unknown === undefined
    ? (kinds as FaultKind[])
    : exitWithUsage(`--faults: there is no fault ${unknown}`);
}

function workloadOf(text: string): Workload {
  return workloads.find((name) => name === text) ?? exitWithUsage(`--workload: there is no workload ${text}`);
}

function layoutOf(text: string): ShardLayout {
  return (
    layouts.find((name) => name === text) ??
    exitWithUsage(`--layout ${text} is not one of ${layouts.join(', ')}`)
  );
}

/** Returns undefined after printing help. */
export function simOptions(args: readonly string[]): SimOptions | undefined {
  const values = parse(args);
  if (values.help === true) {
    console.log(usage);
    return undefined;
  }
  const count = (name: string, least: number, most: number): number | undefined => {
    const text = values[name] as string | undefined;
    if (text === undefined) return undefined;
    const value = Number(text);
    if (/^\d{1,10}$/.test(text) && value >= least && value <= most) return value;
    return exitWithUsage(`--${name} ${text} is not a whole number from ${least} to ${most}`);
  };
  const movesMs = count('moves', 0, 3_600_000) ?? DEFAULT_MOVES_MS;
  const stores = count('stores', 1, STORES_MAX);
  const replicas = count('replicas', 1, limits.replicasPerGroup);
  const groups = count('groups', 1, 64);
  const clients = count('clients', 1, 64);
  const workersPerClient = count('callers', 1, 64);
  const thinkMs = count('think', 0, 3_600_000);
  const burst = count('burst', 1, 1_000);
  const checkpointMs = values.tables === 'off' ? 'off' : count('tables', 0, CHECKPOINT_MS_MAX);
  const faults = values.faults === undefined ? undefined : faultsOf(values.faults as string);
  const layout = values.layout ?? (values.doublings === undefined ? undefined : 'hash');
  const seeds = count('seeds', 1, 1_000_000) ?? 1;
  if (values.json === true && (values.trace === true || values.shrink === true)) {
    exitWithUsage('--json cannot be combined with --trace or --shrink');
  }
  return {
    first: count('seed', 0, 0xffff_ffff) ?? Date.now() % 0x1_0000_0000,
    seeds,
    workers: Math.min(count('workers', 1, 64) ?? defaultWorkers(seeds), seeds),
    progress:
      progressModes.find((mode) => mode === (values.progress ?? 'on')) ??
      exitWithUsage(`--progress ${values.progress} is not one of ${progressModes.join(', ')}`),
    goOn: values.all === true,
    twice: values.twice === true,
    trace: values.trace === true && seeds === 1,
    json: values.json === true,
    replay: values.replay as string | undefined,
    shrink: values.shrink === undefined ? seeds > 1 && values.json !== true : values.shrink === true,
    budgetMs: (count('budget', 1, 86_400) ?? BUDGET_S) * 1_000,
    out: values.out as string | undefined,
    run: {
      seconds: count('seconds', 1, 3_600) ?? 30,
      ...(values.workload === undefined ? {} : { workload: workloadOf(values.workload as string) }),
      ...(layout === undefined ? {} : { layout: layoutOf(layout as string) }),
      ...(movesMs === 0 ? {} : { movesMs }),
      repairPercent: count('repair', 0, 100) ?? (movesMs === 0 ? 0 : DEFAULT_REPAIR_PERCENT),
      learnersPercent: count('learners', 0, 100) ?? (movesMs === 0 ? 0 : DEFAULT_LEARNERS_PERCENT),
      tieringPercent: count('tiering', 0, 100) ?? (movesMs === 0 ? 0 : DEFAULT_TIERING_PERCENT),
      doublingsPercent: count('doublings', 0, 100) ?? (movesMs === 0 ? 0 : DEFAULT_DOUBLINGS_PERCENT),
      evidencePercent: count('evidence', 0, 100) ?? DEFAULT_EVIDENCE_PERCENT,
      leasesPercent: count('leases', 0, 100) ?? DEFAULT_LEASES_PERCENT,
      regionsPercent: count('regions', 0, 100) ?? (movesMs === 0 ? 0 : DEFAULT_REGIONS_PERCENT),
      ...(stores === undefined ? {} : { stores }),
      ...(replicas === undefined ? {} : { replicas }),
      ...(groups === undefined ? {} : { groups }),
      ...(clients === undefined ? {} : { clients }),
      ...(workersPerClient === undefined ? {} : { workersPerClient }),
      ...(thinkMs === undefined ? {} : { thinkMs }),
      ...(burst === undefined ? {} : { burst }),
      ...(checkpointMs === undefined ? {} : { checkpointMs }),
      ...(faults === undefined ? {} : { faults }),
    },
  };
}

/**
 * Each thread compiles the code separately and uses up to a gigabyte, so it needs this many seeds to pay off.
 */
const SEEDS_PER_WORKER = 50;
const DEFAULT_WORKERS_MAX = 8;

function defaultWorkers(seeds: number): number {
  return Math.min(Math.ceil(seeds / SEEDS_PER_WORKER), availableParallelism(), DEFAULT_WORKERS_MAX);
}
