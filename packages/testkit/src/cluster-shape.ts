import { Prng } from '@flotilla/base';
import type { MoveTuning } from '@flotilla/store';
import { limits } from '@flotilla/wire';
import type { SimulationOptions } from './simulation.ts';
import { type KeySpace, keySpace } from './workload/keys.ts';

/** What kind of cluster a seed makes, and how it is used, as far as nobody asks for something else. */
export interface Shape {
  readonly stores: number;
  readonly groups: number;
  /** Voters of the controller and of each first group, if not {@link REPLICAS}. */
  readonly replicas?: number | undefined;
  readonly shards: number;
  readonly logKeepBytes: number;
  readonly pieceBytes: number;
  readonly moveTuning: Partial<MoveTuning>;
  /** Between two checkpoints of the memory tables; without it each state commit goes to the disk. */
  readonly checkpointMs?: number | undefined;
  /** If set, the cluster starts at format 1, and an operator tries to finalize from this time under load on. */
  readonly finalizeAtMs?: number | undefined;
  /** Mean pause of a caller between an answer and the next call. */
  readonly thinkMs: number;
  /** Calls that each caller begins in one turn, client by client, and again from the first. */
  readonly bursts: readonly number[];
  /** Mean pause of the operator who moves leaders about. */
  readonly operatorPauseMs: number;
  /** What the moves into one store may copy per second; 0 is no limit. */
  readonly moveBytesPerSecond: number;
  /** How many keys of each kind callers share. */
  readonly registers: number;
  readonly lists: number;
  readonly counters: number;
}

/** Voters of a group unless asked for otherwise, and the fewest with which it outlives the loss of a disk. */
export const REPLICAS = 3;

/** How many clients there are unless asked for otherwise, and callers in each. */
export const CLIENTS = 5;
export const CALLERS = 3;

export const STORES_MAX = 9;

/** The slowest pace that a store may have. */
export const CHECKPOINT_MS_MAX = 5_000;

/** Where shards move, replicas do as well, and need stores to go to. */
const SPARE_STORES = 3;
/** Small logs, so that stores that were down need snapshots. */
const LOGS_BYTES = [1_024, 4_096, 32_768, 16_777_216] as const;
const SHARD_COUNTS = [16, 24, 32] as const;
/** From one item or little more to the most that there is. */
const PIECES_BYTES = [64, 512, 4_096, 32_768, limits.importPieceBytes] as const;
/** In some clusters little is much: sources forget what targets have not taken, and copies begin anew. */
const MOVE_TUNINGS: readonly Partial<MoveTuning>[] = [
  {},
  { trimBytes: 300, catchUpBytes: 500, caughtUpBytes: 100, closeBytes: 100 },
  { trimBytes: 2_000, catchUpBytes: 2_000, caughtUpBytes: 500, indexBytesMax: 3_000 },
  { indexBytesMax: 600 },
];
/** Some clusters are busy, most have time; a busy one costs as much as five others. */
const LOADS_THINK_MS = [25, 60, 150, 150, 300, 300] as const;
/** Half of all clients call one thing after the other; others are servers that do much in one turn. */
const BURSTS = [1, 1, 4, 16] as const;
/** Some operators move leaders about all the time. */
const OPERATOR_PAUSES_MS = [400, 2_000, 6_000] as const;
/** Half of all clusters copy so slowly that much happens meanwhile. */
const COPIES_BYTES = [0, 20_000, 4_000, 1_000] as const;
/**
 * Most clusters use memtables, at the production checkpoint interval or at shorter ones that expose more checkpoints
 * to faults. The rest write directly to the simulated disk, which also detects callers that retain a borrowed value.
 */
const CHECKPOINTS_MS = [4_000, 4_000, 700, 50, 'off', 'off'] as const;

/** By default a store for each voter, or, where shards move, three more and pages of all sizes. */
export function shapeOf(options: SimulationOptions): Shape {
  const { seed, seconds, movesMs, stores, groups, replicas, thinkMs, burst } = options;
  const { clients = CLIENTS, workersPerClient = CALLERS } = options;
  const { checkpointMs = drawCheckpointMs(seed) } = options;
  const random = new Prng(seed).fork('shape');
  const pick = <T>(values: readonly T[]): T => values[random.below(values.length)] as T;
  const isMoving = movesMs !== undefined;
  // Few operations per key, and few callers who meet on it, keep the search for an order short.
  const bursts = burst === undefined ? drawBursts(new Prng(seed).fork('bursts'), clients) : [burst];
  const calls = workersPerClient * clients * meanOf(bursts);
  const crowd = Math.max(1, calls / (CLIENTS * CALLERS));
  const keys = (count: number): number => Math.ceil(crowd * count);
  return {
    stores: stores ?? Math.min(STORES_MAX, (replicas ?? REPLICAS) + (isMoving ? SPARE_STORES : 0)),
    groups: groups ?? (isMoving ? 3 + random.below(2) : 2),
    replicas,
    shards: isMoving ? pick(SHARD_COUNTS) : 16,
    logKeepBytes: LOGS_BYTES[seed % LOGS_BYTES.length] as number,
    pieceBytes: pick(PIECES_BYTES),
    moveTuning: pick(MOVE_TUNINGS),
    checkpointMs: checkpointMs === 'off' ? undefined : checkpointMs,
    finalizeAtMs: drawFinalizeAtMs(options),
    thinkMs: thinkMs ?? pick(LOADS_THINK_MS),
    bursts,
    operatorPauseMs: pick(OPERATOR_PAUSES_MS),
    moveBytesPerSecond: isMoving ? pick(COPIES_BYTES) : 0,
    registers: keys(seconds + 4),
    lists: keys(Math.ceil(seconds / 5) + 2),
    counters: keys(Math.ceil(seconds / 5) + 2),
  };
}

/** Keys of callers that do one thing after the other: few, since races need callers who meet. */
export function keysOfSingles({ registers, lists, counters, bursts }: Shape): KeySpace {
  const few = (count: number): number => Math.ceil(count / meanOf(bursts));
  return keySpace(few(registers), few(lists), few(counters));
}

/** Every third seed upgrades. An upgrade restarts stores, so runs with a chosen set of faults have none. */
function drawFinalizeAtMs({ seed, seconds, faults, sabotage }: SimulationOptions): number | undefined {
  if (seed % 3 !== 2 || faults !== undefined || sabotage !== undefined) return undefined;
  return Math.floor(new Prng(seed).fork('upgrade').unit() ** 2 * seconds * 500);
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
