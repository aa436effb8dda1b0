import { Prng } from '@flotilla/base';
import type { MoveTuning } from '@flotilla/store';
import { limits } from '@flotilla/wire';
import type { ShardLayout } from '@flotilla/wire/internal/shard-map';
import { regionLayout } from './regions/regional-schedule.ts';
import type { ScheduleOptions } from './schedule-options.ts';
import { drawTierShape, type TierShape } from './tiering/tier-shape.ts';
import { DOUBLINGS_MAX } from './workload/doubler.ts';
import { type KeySpace, keySpace } from './workload/keys.ts';
import type { RegionLayout } from './world/sim-regions.ts';

/** Cluster topology and workload parameters, derived from the seed unless options override them. */
export interface Shape {
  readonly stores: number;
  readonly groups: number;
  /** Voters in the controller and in each initial group. Defaults to {@link REPLICAS}. */
  readonly replicas?: number | undefined;
  readonly shards: number;
  /** If set, the cluster has key ranges. */
  readonly ranges?: RangeShape | undefined;
  readonly logKeepBytes: number;
  readonly pieceBytes: number;
  readonly moveTuning: Partial<MoveTuning>;
  /** If set, values are offloaded to an object store. */
  readonly tiering?: TierShape | undefined;
  /** The flush interval of the state engine. If unset, a plain map replaces the engine. */
  readonly checkpointMs?: number | undefined;
  /** If set, an operator resizes groups, and self-repair replaces stores that are down for this long. */
  readonly replaceAfterMs?: number | undefined;
  /** If set, the cluster spans three regions, and this is the round trip between the nearest two. */
  readonly regionRoundTripMs?: number | undefined;
  /** If set, snapshots are incremental, and an operator gives each group up to this many read replicas. */
  readonly learnersMax?: number | undefined;
  /** If set, an operator tries to double the shard count from this time under load on. */
  readonly doubleAtMs?: number | undefined;
  /** If set, an operator turns evidence on. It turns it off and on again with this probability per decision. */
  readonly evidenceOffChance?: number | undefined;
  /** Whether the stores run as with `--lease on`. */
  readonly hasLeases?: boolean | undefined;
  /** Mean time that a caller waits between a response and its next call. */
  readonly thinkMs: number;
  /** Calls that each caller starts per turn. The values are assigned to clients round-robin. */
  readonly bursts: readonly number[];
  /** Mean interval between the operator's leadership transfers. */
  readonly operatorPauseMs: number;
  /** Copy rate limit for the moves into one store; 0 means unlimited. */
  readonly moveBytesPerSecond: number;
  /** How many keys of each kind callers share. */
  readonly registers: number;
  readonly lists: number;
  readonly counters: number;
}

export interface RangeShape {
  /** Splits that the operator tries before the load starts. */
  readonly initialSplits: number;
  /** Mean interval between the later splits of each operator. */
  readonly pauseMs: number;
  /** The threshold of automatic splits. */
  readonly splitBytes: number;
}

export const layouts: readonly ShardLayout[] = ['hash', 'range'];

/** Default voters per group, and the minimum that survives the loss of a disk. */
export const REPLICAS = 3;

/** Default number of clients, and of callers per client. */
export const CLIENTS = 5;
export const CALLERS = 3;

export const STORES_MAX = 9;

/** The longest checkpoint interval that a store allows. */
export const CHECKPOINT_MS_MAX = 5_000;

/** Runs that move shards also move replicas, which need spare stores. */
const SPARE_STORES = 3;
/** Small logs, so that stores that were down need snapshots. */
const LOGS_BYTES = [1_024, 4_096, 32_768, 16_777_216] as const;
const SHARD_COUNTS = [16, 24, 32] as const;
/** Chunk sizes, from about one item up to the limit. */
const CHUNK_SIZES_BYTES = [64, 512, 4_096, 32_768, limits.importPieceBytes] as const;
/** Low thresholds make sources discard changes that targets have not fetched, so copies restart. */
const MOVE_TUNINGS: readonly Partial<MoveTuning>[] = [
  {},
  { trimBytes: 300, catchUpBytes: 500, caughtUpBytes: 100, closeBytes: 100 },
  { trimBytes: 2_000, catchUpBytes: 2_000, caughtUpBytes: 500, indexBytesMax: 3_000 },
  { indexBytesMax: 600 },
];
/** Most clusters are lightly loaded, because a busy one costs five times as much to simulate. */
const LOADS_THINK_MS = [25, 60, 150, 150, 300, 300] as const;
/** Transactions conflict only if they overlap, and their callers spend most of the time waiting for locks. */
const COORDINATION_THINK_MS = [10, 20, 40, 80] as const;
/** Half of the clients call sequentially; the others model servers that start many calls per turn. */
const BURSTS = [1, 1, 4, 16] as const;
/** Some operators transfer leadership very frequently. */
const OPERATOR_PAUSES_MS = [400, 2_000, 6_000] as const;
/** Half of the clusters copy slowly, so that many events occur during a move. */
const COPIES_BYTES = [0, 20_000, 4_000, 1_000] as const;
/**
 * Most clusters run the state engine, at the production flush interval or at shorter ones that expose more flushes
 * to faults. The rest write directly to a plain map, which also detects callers that retain a borrowed value.
 */
const CHECKPOINTS_MS = [4_000, 4_000, 700, 50, 'off', 'off'] as const;

/** At 80 ms, a leader in the furthest region has no lease. */
const REGION_ROUND_TRIPS_MS = [10, 40, 80, 80] as const;

const INITIAL_SPLITS = [0, 6, 12, 20] as const;
const SPLIT_PAUSES_MS = [40, 150, 400] as const;
const SPLIT_BYTES = [1_024, 4_096, 65_536] as const;
/** Automatic splits give way to those of operators, so some runs have few of these. */
const MOSTLY_AUTOMATIC: RangeShape = { initialSplits: 0, pauseMs: 20_000, splitBytes: 1_024 };

/** The layout for a suite that covers both. A third of the seeds have key ranges. */
export function layoutOfSeed(seed: number): ShardLayout {
  return seed % 3 !== 2 && new Prng(seed).fork('layout').chance(0.5) ? 'range' : 'hash';
}

/** Defaults to one store per voter, plus three spare stores if shards move. */
export function shapeOf(options: ScheduleOptions): Shape {
  const { seed, seconds, movesMs, stores, groups, replicas, thinkMs, burst } = options;
  const { workload = 'plain', clients = CLIENTS, workersPerClient = CALLERS } = options;
  const { checkpointMs = drawCheckpointMs(seed) } = options;
  const random = new Prng(seed).fork('shape');
  const pick = <T>(values: readonly T[]): T => values[random.below(values.length)] as T;
  const regionRoundTripMs = drawRegionRoundTripMs(options);
  const ranges = drawRanges(options);
  const doubleAtMs = ranges === undefined ? drawDoubleAtMs(options) : undefined;
  const isMoving = movesMs !== undefined;
  // Few operations and few concurrent callers per key keep the linearizability search short.
  const bursts = burst === undefined ? drawBursts(new Prng(seed).fork('bursts'), clients) : [burst];
  const calls = workersPerClient * clients * meanOf(bursts);
  const crowd = Math.max(1, calls / (CLIENTS * CALLERS));
  const keys = (count: number): number => Math.ceil(crowd * count);
  return {
    stores: stores ?? Math.min(STORES_MAX, (replicas ?? REPLICAS) + (isMoving ? SPARE_STORES : 0)),
    groups: groups ?? (isMoving ? 3 + random.below(2) : 2),
    replicas,
    // Two doublings lead to the usual count.
    shards: ranges
      ? 1
      : (isMoving ? pick(SHARD_COUNTS) : 16) >> (doubleAtMs === undefined ? 0 : DOUBLINGS_MAX),
    doubleAtMs,
    ranges,
    tiering: drawTierShape(options),
    logKeepBytes: LOGS_BYTES[seed % LOGS_BYTES.length] as number,
    // Each chunk costs a round trip.
    pieceBytes: pick(regionRoundTripMs === undefined ? CHUNK_SIZES_BYTES : CHUNK_SIZES_BYTES.slice(-2)),
    regionRoundTripMs,
    learnersMax: drawLearnersMax(options),
    evidenceOffChance: drawEvidenceOffChance(options),
    hasLeases: new Prng(seed).fork('leases').below(100) < (options.leasesPercent ?? 0) || undefined,
    moveTuning: pick(MOVE_TUNINGS),
    checkpointMs: checkpointMs === 'off' ? undefined : checkpointMs,
    replaceAfterMs: drawReplaceAfterMs(options),
    thinkMs: thinkMs ?? pick(workload === 'plain' ? LOADS_THINK_MS : COORDINATION_THINK_MS),
    bursts,
    operatorPauseMs: pick(OPERATOR_PAUSES_MS),
    moveBytesPerSecond: isMoving ? pick(COPIES_BYTES) : 0,
    registers: keys(seconds + 4),
    lists: keys(Math.ceil(seconds / 5) + 2),
    counters: keys(Math.ceil(seconds / 5) + 2),
  };
}

/** Returns the keys for sequential callers. The set is small because races need contention. */
export function sequentialKeySpace({ registers, lists, counters, bursts }: Shape): KeySpace {
  const few = (count: number): number => Math.ceil(count / meanOf(bursts));
  return keySpace(few(registers), few(lists), few(counters));
}

/**
 * Draws the self-repair delay of a seed. The delays are shorter than many faults, so that stores return before,
 * during and after their replacement.
 */
function drawReplaceAfterMs({ seed, repairPercent = 0 }: ScheduleOptions): number | undefined {
  const random = new Prng(seed).fork('repair');
  return random.below(100) < repairPercent ? limits.replaceAfterMsMin + random.below(500) : undefined;
}

function drawLearnersMax({ seed, learnersPercent = 0 }: ScheduleOptions): number | undefined {
  const random = new Prng(seed).fork('learners');
  return random.below(100) < learnersPercent ? 1 + random.below(SPARE_STORES) : undefined;
}

function drawEvidenceOffChance({ seed, evidencePercent = 0 }: ScheduleOptions): number | undefined {
  const random = new Prng(seed).fork('evidence');
  if (random.below(100) >= evidencePercent) return undefined;
  return random.chance(0.5) ? 0 : 0.08;
}

function drawDoubleAtMs({ seed, seconds, doublingsPercent = 0 }: ScheduleOptions): number | undefined {
  const random = new Prng(seed).fork('doublings');
  return random.below(100) < doublingsPercent ? Math.floor(random.unit() ** 3 * seconds * 400) : undefined;
}

function drawRanges({ seed, layout }: ScheduleOptions): RangeShape | undefined {
  if (layout !== 'range') return undefined;
  if (new Prng(seed).fork('automatic splits').chance(0.2)) return MOSTLY_AUTOMATIC;
  const random = new Prng(seed).fork('ranges');
  const pick = (values: readonly number[]): number => values[random.below(values.length)] as number;
  return {
    initialSplits: pick(INITIAL_SPLITS),
    pauseMs: pick(SPLIT_PAUSES_MS),
    splitBytes: pick(SPLIT_BYTES),
  };
}

function drawRegionRoundTripMs({ seed, regionsPercent = 0 }: ScheduleOptions): number | undefined {
  const random = new Prng(seed).fork('regions');
  if (random.below(100) >= regionsPercent) return undefined;
  return REGION_ROUND_TRIPS_MS[random.below(REGION_ROUND_TRIPS_MS.length)];
}

export function regionsOf(
  { regionRoundTripMs, stores }: Shape,
  clients: number = CLIENTS,
): RegionLayout | undefined {
  return regionRoundTripMs === undefined ? undefined : regionLayout(regionRoundTripMs, stores, clients);
}

function meanOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0) / numbers.length;
}

function drawCheckpointMs(seed: number): number | 'off' {
  return CHECKPOINTS_MS[new Prng(seed).fork('checkpoints').below(CHECKPOINTS_MS.length)] as number | 'off';
}

function drawBursts(random: Prng, clients: number): readonly number[] {
  return Array.from({ length: Math.max(1, clients) }, () => BURSTS[random.below(BURSTS.length)] as number);
}
