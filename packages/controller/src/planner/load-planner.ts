import { assert, must } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { supports } from '@flotilla/wire/internal/versions';
import { LOAD_MAX } from './loads.ts';

/**
 * Balances load between groups whose shard counts are already balanced. It moves one shard where a group has
 * one more than another, and otherwise swaps two. Like the planner, it is a pure function.
 *
 * Moves are expensive and measurements vary, so balancing has hysteresis. It starts when the heaviest group
 * exceeds 1.25 times the mean, and stops at 1.10 times the mean or when no step helps. A step must remove at
 * least 1% of the group's excess load. A group that cannot be relieved, because one shard dominates its load,
 * is excluded and the rest are balanced in the same way. This separates hot shards as long as some group has
 * none.
 *
 * A group with one hot shard always stays heavy, and measurement noise always suggests a step: swapping two
 * similar shards, or moving the hot shard to a slightly lighter group. Such a step gains less than half the
 * load of the shard that it moves out. It is taken only if it gains a fifth of the group's excess or of its
 * hottest shard's load. The second bound lets small steps add up in a group whose shards are all busier. Next
 * to a hot shard they are indistinguishable from noise and are skipped.
 *
 * Rounding makes equally loaded groups differ by up to one per shard, so a group counts as heavy only if it
 * exceeds the mean of the others by more than that. Otherwise shards at half an operation per second would be
 * swapped indefinitely.
 */

export interface LoadInput {
  /** Indexed by shard: the group that will hold it. */
  readonly homes: readonly number[];
  /** Indexed by shard; integers. */
  readonly loads: readonly number[];
  /** Indexed by shard. Only their ratios matter. By default, all are equal. */
  readonly sizes?: readonly number[];
  /** Indexed by shard. */
  readonly mayMove: readonly boolean[];
  /** Groups that may hold shards. */
  readonly groups: readonly number[];
  readonly format: number;
}

/** Apply depends on these limits, as on the whole planner, so changing them requires a new entry format. */
export const loadLimits = {
  /** Maximum shards moved per call. */
  movesMax: 16,
  /** Maximum groups excluded per call. Each exclusion costs a pass over all other groups. */
  excludedMax: 64,
  /** Balancing starts above this load, in twentieths of the mean. */
  begin: 25,
  /** Balancing stops at or below this load, in twentieths of the mean. */
  end: 22,
} as const;

/** A step must gain at least the group's excess load divided by this. */
const MIN_GAIN_DIVISOR = 100;
/**
 * The divisor for a step that may be noise, applied to the lesser of the excess and the hottest shard's load.
 */
const NOISY_GAIN_DIVISOR = 5;
/** A swap for a much smaller shard must keep this share of the best score. */
const SMALLER_SWAP_SCORE_MIN = 0.9;

assert(
  loadLimits.begin > loadLimits.end && loadLimits.end > 20,
  'balancing ends closer to the mean than it begins',
);
assert(
  LOAD_MAX * limits.shardCountMax * limits.groupsMax * 20 <= Number.MAX_SAFE_INTEGER,
  'loads are compared exactly',
);

/** Returns the new home of each moved shard. */
export function balanceLoads(input: LoadInput): ReadonlyMap<number, number> {
  const moved = new Map<number, number>();
  let active: readonly GroupLoad[] = groupLoadsOf(input);
  let hasBegun = false;
  let excluded = 0;
  while (active.length > 1 && moved.size < loadLimits.movesMax) {
    const total = active.reduce((sum, group) => sum + group.load, 0);
    const heaviest = active.reduce((most, group) => (group.load > most.load ? group : most));
    const bound = hasBegun ? loadLimits.end : loadLimits.begin;
    if (heaviest.load * active.length * 20 <= total * bound) break;
    if ((heaviest.load - heaviest.count) * (active.length - 1) <= total - heaviest.load) break;
    const excess = heaviest.load - Math.floor(total / active.length);
    const step = bestStep(active, heaviest, excess, loadLimits.movesMax - moved.size, input.format);
    if (step === undefined) {
      if (++excluded > loadLimits.excludedMax) break;
      active = active.filter((group) => group !== heaviest);
      hasBegun = false;
      continue;
    }
    transfer(heaviest, step.receiver, step.give, moved);
    if (step.take !== undefined) transfer(step.receiver, heaviest, step.take, moved);
    hasBegun = true;
  }
  return moved;
}

interface WeightedShard {
  readonly shard: number;
  readonly load: number;
  readonly size: number;
}

interface GroupLoad {
  readonly gid: number;
  load: number;
  /** Number of shards, including those that may not move. */
  count: number;
  /** Movable shards in ascending load order. Each moves at most once. */
  movable: readonly WeightedShard[];
  /** The highest load among the shards that may not move. */
  fixedLoadMax: number;
}

function groupLoadsOf({ homes, loads, sizes, mayMove, groups }: LoadInput): readonly GroupLoad[] {
  const groupLoads = new Map<number, GroupLoad & { movable: WeightedShard[] }>();
  for (const gid of [...groups].sort((left, right) => left - right)) {
    groupLoads.set(gid, { gid, load: 0, count: 0, movable: [], fixedLoadMax: 0 });
  }
  for (const [shard, home] of homes.entries()) {
    const group = must(groupLoads.get(home), 'every shard has a live home when load is balanced');
    const load = must(loads[shard], 'every shard has a load');
    group.load += load;
    group.count++;
    if (mayMove[shard] === true) group.movable.push({ shard, load, size: sizes?.[shard] ?? 0 });
    else group.fixedLoadMax = Math.max(group.fixedLoadMax, load);
  }
  for (const { movable } of groupLoads.values()) {
    movable.sort((left, right) => left.load - right.load || left.shard - right.shard);
  }
  return [...groupLoads.values()];
}

interface Step {
  readonly receiver: GroupLoad;
  readonly give: WeightedShard;
  /** Undefined for a move without a swap. */
  readonly take: WeightedShard | undefined;
  /** Half the reduction in the sum of the squared loads. Before format 5, the reduction in the higher of the two loads. */
  readonly score: number;
}

function cost(step: Step): number {
  return step.take === undefined ? 1 : 2;
}

/**
 * Returns the step with the highest score. Ties go to fewer moves, then to the first by receiver and load.
 * From format 5, a swap takes the receiver's smallest shard that is almost as good, if that has less than half the size.
 */
function bestStep(
  active: readonly GroupLoad[],
  donor: GroupLoad,
  excess: number,
  movesLeft: number,
  format: number,
): Step | undefined {
  let best: Step | undefined;
  const prefersLightest = supports(format, 'lightestReceivers');
  const hottest = Math.max(donor.fixedLoadMax, donor.movable.at(-1)?.load ?? 0);
  const stepOf = (
    receiver: GroupLoad,
    give: WeightedShard,
    take: WeightedShard | undefined,
  ): Step | undefined => {
    const shift = give.load - (take?.load ?? 0);
    const relief = Math.min(shift, donor.load - receiver.load - shift);
    if (relief <= 0 || relief * MIN_GAIN_DIVISOR < excess) return undefined;
    if (relief * 2 < give.load && relief * NOISY_GAIN_DIVISOR < Math.min(excess, hottest)) return undefined;
    const score = prefersLightest ? shift * (donor.load - receiver.load - shift) : relief;
    return { receiver, give, take, score };
  };
  const offer = (step: Step | undefined): void => {
    if (step === undefined) return;
    const { score } = step;
    const isBetter =
      best === undefined || score > best.score || (score === best.score && cost(step) < cost(best));
    if (isBetter) best = step;
  };
  for (const receiver of active) {
    if (receiver.load >= donor.load) continue;
    const half = (donor.load - receiver.load) / 2;
    for (const give of donor.movable) {
      // A single move keeps the shard counts balanced only if the donor has exactly one more.
      if (donor.count === receiver.count + 1) offer(stepOf(receiver, give, undefined));
      if (movesLeft < 2) continue;
      const at = firstAtLeast(receiver.movable, give.load - half);
      for (const take of receiver.movable.slice(Math.max(0, at - 1), at + 1))
        offer(stepOf(receiver, give, take));
    }
  }
  if (best?.take === undefined || !supports(format, 'smallSwaps')) return best;
  const { receiver, give, take, score } = best;
  const smaller = receiver.movable
    .filter(({ size }) => 2 * size < take.size)
    .sort((left, right) => left.size - right.size)
    .flatMap((shard) => stepOf(receiver, give, shard) ?? []);
  return smaller.find((step) => step.score >= SMALLER_SWAP_SCORE_MIN * score) ?? best;
}

function firstAtLeast(sorted: readonly WeightedShard[], load: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sorted[middle] as WeightedShard).load < load) low = middle + 1;
    else high = middle;
  }
  return low;
}

function transfer(
  from: GroupLoad,
  to: GroupLoad,
  { shard, load }: WeightedShard,
  moved: Map<number, number>,
): void {
  from.movable = from.movable.filter((each) => each.shard !== shard);
  from.load -= load;
  from.count--;
  to.load += load;
  to.count++;
  to.fixedLoadMax = Math.max(to.fixedLoadMax, load);
  moved.set(shard, to.gid);
}
