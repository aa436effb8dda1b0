import { assert, must } from '@flotilla/base';
import { type ClusterConfig, MovePhase } from '@flotilla/wire';
import { homeOf, type PlannedMove } from './intents.ts';

/**
 * Plans shard placement. The plan is a pure function of the shard map and the eligible groups, so all
 * controller replicas and `--plan` compute the same result.
 *
 * A shard counts towards its home: the group that will own it once all open moves finish. The goal is to
 * balance the live groups to within one shard with the fewest changes of home. With S shards and n groups, S
 * mod n groups hold one extra shard, and choosing the currently largest groups for that minimizes the
 * changes. Exactly the shards without a live home and those above a group's target size then change. Among
 * such plans a heuristic reduces copying: a shard returns to its owner if possible, and a copy in progress is
 * redirected only as a last resort.
 *
 * While moves are open, the fewest changes of home are not the fewest copies: a group may keep exporting its
 * own shards while it receives others. For example, with 64 shards on groups 1 and 2, `join 3` followed
 * immediately by `leave 1` makes 43 copies where 32 would suffice.
 */

export interface PlanShard {
  /** The group that serves the shard, or will regardless of the plan; 0 for none. */
  readonly owner: number;
  /** The group that will own the shard once all open moves finish; 0 for none. */
  readonly home: number;
  /** Whether the shard is being copied to its home or into its halves, so that reassigning it cancels a copy. */
  readonly isMoving: boolean;
  /** A pinned shard stays at its home if that group is live. */
  readonly isPinned: boolean;
}

export interface PlanInput {
  /** Indexed by shard. */
  readonly shards: readonly PlanShard[];
  /** Groups that may hold shards, in any order. Excludes leaving groups. */
  readonly groups: readonly number[];
}

export function planInput(config: ClusterConfig): PlanInput {
  const shards = config.shards.map((record, shard): PlanShard => {
    const { owner, intent, pinned } = record;
    const home = homeOf(record);
    const isSplitting = shard === config.extensions?.split?.shard;
    if (intent?.phase !== MovePhase.moving) return { owner, home, isMoving: isSplitting, isPinned: pinned };
    // A moving intent with `next` set is past its commit point.
    const isMoving = intent.next === 0;
    return { owner: isMoving ? owner : intent.target, home, isMoving, isPinned: pinned };
  });
  return { shards, groups: liveGroups(config) };
}

export function liveGroups(config: ClusterConfig): readonly number[] {
  return config.groups.filter((group) => !group.leaving).map((group) => group.gid);
}

/** The fewest moves after which every shard has a live home and groups are within one shard of each other. */
export function plan(input: PlanInput): readonly PlannedMove[] {
  const groups = allocationsOf(input);
  if (groups.size === 0) return [];
  const unassigned: number[] = [];
  for (const [number, shard] of input.shards.entries()) {
    const group = groups.get(shard.home);
    if (group === undefined) unassigned.push(number);
    else if (shard.isPinned) group.floor++;
  }
  setTargetSizes(groups, input.shards.length);
  return assign(input, groups, unassigned);
}

/** Places the given shards as evenly as possible without moving any others. */
export function planUnassigned(input: PlanInput, unassigned: readonly number[]): readonly PlannedMove[] {
  const isUnassigned = new Set(unassigned);
  const groups = allocationsOf(input, isUnassigned);
  if (groups.size === 0) return [];
  let held = 0;
  for (const group of groups.values()) {
    group.floor = group.held.length;
    held += group.floor;
  }
  setTargetSizes(groups, held + isUnassigned.size);
  return assign(input, groups, [...isUnassigned]);
}

interface Allocation {
  readonly gid: number;
  /** Shards whose home is this group, in ascending order. */
  readonly held: number[];
  /** Number of those shards that are neither pinned nor being copied. */
  idle: number;
  /** Minimum shard count. */
  floor: number;
  /** Target shard count. */
  size: number;
}

type Allocations = ReadonlyMap<number, Allocation>;

function allocationsOf(input: PlanInput, except?: ReadonlySet<number>): Allocations {
  const groups = new Map<number, Allocation>();
  for (const gid of [...input.groups].sort((left, right) => left - right)) {
    assert(gid > 0 && !groups.has(gid), () => `invalid or duplicate group ${gid} in the plan input`);
    groups.set(gid, { gid, held: [], idle: 0, floor: 0, size: 0 });
  }
  for (const [number, shard] of input.shards.entries()) {
    const group = groups.get(shard.home);
    if (group === undefined || except?.has(number) === true) continue;
    group.held.push(number);
    if (!shard.isMoving && !shard.isPinned) group.idle++;
  }
  return groups;
}

/**
 * Sets target sizes for `count` shards by water-filling: raises the smallest groups together, never going
 * below a floor.
 */
function setTargetSizes(groups: Allocations, count: number): void {
  const byFloor = [...groups.values()].sort((left, right) => left.floor - right.floor);
  let left = byFloor.reduce((sum, group) => sum - group.floor, count);
  let level = 0;
  let raised = 0;
  for (const [at, group] of byFloor.entries()) {
    const cost = (group.floor - level) * at;
    if (cost > left) break;
    left -= cost;
    level = group.floor;
    raised = at + 1;
  }
  level += Math.floor(left / raised);
  left %= raised;
  for (const group of byFloor) group.size = Math.max(group.floor, level);
  const larger = byFloor.slice(0, raised).sort((one, other) => byExtraSlotPriority(level, one, other));
  for (const group of larger.slice(0, left)) group.size++;
}

/**
 * Orders the candidates for an extra shard. It saves a move if the group already holds more than `level`, and
 * also a redirection if the group would otherwise give up a shard that is being copied.
 */
function byExtraSlotPriority(level: number, left: Allocation, right: Allocation): number {
  const saved = ({ held, idle }: Allocation): number =>
    (held.length > level ? 1 : 0) + (held.length - level > idle ? 1 : 0);
  return saved(right) - saved(left) || right.held.length - left.held.length || left.gid - right.gid;
}

/** Assigns excess shards, and those without a live home, to the groups below their target size. */
function assign(
  input: PlanInput,
  groups: Allocations,
  unassigned: readonly number[],
): readonly PlannedMove[] {
  const slots = new FreeSlots(groups);
  const moves: PlannedMove[] = [];
  const elsewhere: number[] = [];
  const takeHome = (number: number): boolean => {
    const owner = must(input.shards[number], 'a planned shard exists').owner;
    if (!slots.take(owner)) return false;
    moves.push({ shard: number, from: owner, to: owner });
    return true;
  };
  for (const group of groups.values()) elsewhere.push(...excessShards(input, group, takeHome));
  for (const number of unassigned) if (!takeHome(number)) elsewhere.push(number);
  elsewhere.sort((left, right) => left - right);
  const free = slots.left();
  assert(free.length === elsewhere.length, 'free slots match the shards to be placed');
  for (const [at, number] of elsewhere.entries()) {
    const { owner } = must(input.shards[number], 'a planned shard exists');
    moves.push({ shard: number, from: owner, to: free[at] as number });
  }
  return moves.sort((left, right) => left.shard - right.shard);
}

/**
 * Selects a group's excess shards. Those whose owner has a free slot go first, through `takeHome`, because
 * they need no copy. Returns the remainder, preferring idle shards to those being copied.
 */
function excessShards(
  { shards }: PlanInput,
  { held, size }: Allocation,
  takeHome: (number: number) => boolean,
): readonly number[] {
  let excess = held.length - size;
  if (excess <= 0) return [];
  const rest: number[] = [];
  for (const number of held) {
    const shard = must(shards[number], 'a held shard exists');
    if (shard.isPinned) continue;
    if (excess > 0 && shard.owner !== shard.home && takeHome(number)) excess--;
    else rest.push(number);
  }
  const movingRank = (number: number): number => (shards[number]?.isMoving === true ? 1 : 0);
  return rest.sort((left, right) => movingRank(left) - movingRank(right)).slice(0, excess);
}

/** Free slots of the groups below their target size. */
class FreeSlots {
  readonly #free = new Map<number, number>();

  constructor(groups: Allocations) {
    for (const { gid, held, size } of groups.values()) {
      if (held.length < size) this.#free.set(gid, size - held.length);
    }
  }

  /** Takes a slot. Returns false if the group has none. */
  take(gid: number): boolean {
    const count = this.#free.get(gid) ?? 0;
    if (count > 0) this.#free.set(gid, count - 1);
    return count > 0;
  }

  /** Returns one group ID per remaining slot, in ascending order. */
  left(): readonly number[] {
    return [...this.#free].flatMap(([gid, count]) => new Array<number>(count).fill(gid));
  }
}
