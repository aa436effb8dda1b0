import { BUSY_WORK } from './load-report.ts';

/**
 * Plans the groups of shards by size and load (docs/internals/placement.md). Both are measured as multiples of a group's mean, and each step
 * lowers the sum of their squares over the groups. A size and a load therefore never undo each other's moves.
 */

export interface WeighedShard {
  readonly shard: number;
  /** The group that will hold it once its open move has ended. It need not be among the planned groups. */
  readonly home: number;
  readonly bytes: number;
  readonly work: number;
  readonly mayMove: boolean;
  /** Another destination would cancel a copy, so an equal shard is preferred. */
  readonly isMoving?: boolean;
  /** Equal for the hashed shards of one range. */
  readonly spread?: string | undefined;
}

/** After a move, the receiver must still have this much less than the donor had. Measurements vary, and moves are expensive. */
const GAIN_MIN = 0.1;
/** The same for a group that is balanced closely, as a share of the shard that moves. */
const CLOSE_GAIN_MIN = 0.25;
/** A shard below this share of the mean size and load counts as empty. Its move would change nothing. */
const EMPTY_SHARE_MAX = 0.02;
/** Sums of equal shards can differ by their rounding. */
const ROUNDING = 1e-9;
/** A group that could give nothing may be able to once others have moved. */
const ROUNDS_MAX = 4;
/** The kind of the shards that are empty and not spread. */
const EMPTY = 'empty';

interface Weight {
  size: number;
  load: number;
}

interface Item extends Weight {
  readonly input: WeighedShard;
  readonly isEmpty: boolean;
  /** Shards of one kind are counted together: those of a spread range, or the other empty ones. */
  readonly kind: string | undefined;
}

interface Group extends Weight {
  readonly gid: number;
  readonly items: Set<Item>;
  /** The numbers of its shards by kind. */
  readonly counts: Map<string | undefined, number>;
}

interface Step {
  readonly item: Item;
  readonly to: Group;
  readonly gain: number;
}

/** The assignment of one pool's shards to its groups, which the methods improve. */
export class ShardPlan {
  /** The new group of each shard that moves. */
  readonly destinations: Map<number, number> = new Map();
  readonly #groups: readonly Group[];
  readonly #items = new Map<number, Item>();
  readonly #homes = new Map<Item, Group>();
  /** The mean load of a group. It is below 1 if the groups are not busy, so that a light load does not outweigh their sizes. */
  readonly #meanLoad: number;

  /** There must be at least one group. */
  constructor(shards: readonly WeighedShard[], gids: readonly number[]) {
    const meanOf = (field: 'bytes' | 'work'): number =>
      shards.reduce((sum, each) => sum + each[field], 0) / gids.length;
    const [meanBytes, meanWork] = [Math.max(1, meanOf('bytes')), meanOf('work')];
    const workUnit = Math.max(BUSY_WORK, meanWork);
    this.#meanLoad = meanWork / workUnit;
    const groups = new Map(
      gids.map((gid): [number, Group] => [
        gid,
        { gid, size: 0, load: 0, items: new Set(), counts: new Map() },
      ]),
    );
    this.#groups = [...groups.values()];
    const emptyMax =
      (EMPTY_SHARE_MAX * (meanOf('bytes') / meanBytes + this.#meanLoad) * gids.length) / shards.length;
    for (const input of shards.toSorted(
      (left, right) => Number(left.isMoving ?? 0) - Number(right.isMoving ?? 0),
    )) {
      // The average load of an idle shard approaches zero, but does not reach it.
      const weight = { size: input.bytes / meanBytes, load: input.work < 0.01 ? 0 : input.work / workUnit };
      const isEmpty = weight.size + weight.load <= emptyMax;
      const item = { ...weight, input, isEmpty, kind: input.spread ?? (isEmpty ? EMPTY : undefined) };
      this.#items.set(input.shard, item);
      const home = groups.get(input.home);
      if (home !== undefined) this.#put(item, home);
    }
  }

  /** Assigns the shards whose home is not among the groups, the heaviest first. */
  assignRemainder(): this {
    const remainder = [...this.#items.values()].filter((item) => !this.#homes.has(item));
    for (const item of remainder.sort((left, right) => right.size + right.load - left.size - left.load)) {
      const costAt = (group: Group): number =>
        item.isEmpty ? countOf(item, group) : item.size * group.size + item.load * group.load;
      this.#move(item, leastOf(this.#groups, costAt));
    }
    return this;
  }

  /**
   * Moves shards from the heaviest groups for as long as that is worth their copies. `closely` continues with smaller
   * gains for the groups of those moves. A new group would otherwise end a tenth below the others.
   */
  balance(how?: 'closely'): this {
    const close = new Set<Group>();
    for (let round = 0, hasMoved = true; hasMoved && round < ROUNDS_MAX; round++) {
      hasMoved = false;
      for (const donors = new Set(this.#groups.toReversed()); donors.size > 0;) {
        const donor = leastOf([...donors], ({ size, load }) => -(size ** 2 + load ** 2));
        const receivers = this.#lightestGroups();
        // A shard above the mean size of a group ends alone, so it is cheaper to move the others.
        const step =
          this.#bestStep(
            donor.items.values().filter(({ size }) => size <= 1),
            receivers,
            close,
          ) ?? this.#bestStep(donor.items, receivers, close);
        if (step === undefined) {
          donors.delete(donor);
          continue;
        }
        if (how === 'closely' && step.gain >= this.#gainMin(step.item)) close.add(donor).add(step.to);
        this.#move(step.item, step.to);
        hasMoved = true;
      }
    }
    return this;
  }

  /** Gives each group without a shard one from a group that has several. That is an improvement whatever their loads are. */
  fillEmptyGroups(): this {
    for (const to of this.#groups.filter(({ items }) => items.size === 0)) {
      const spare = this.#groups.flatMap(({ items }) => (items.size > 1 ? [...items] : []));
      const movable = spare.filter(({ input }) => input.mayMove);
      const item = this.#bestStep(movable, [to])?.item ?? movable.at(-1);
      if (item !== undefined) this.#move(item, to);
    }
    return this;
  }

  /** Evens out the numbers of each kind, by moving empty shards. Nothing is known of their future, and they cost little to move. */
  dealEmptyShards(only?: 'spread'): this {
    for (const item of [...this.#items.values()].reverse()) {
      const from = this.#homes.get(item);
      if (!item.isEmpty || !item.input.mayMove || from === undefined) continue;
      if (only === 'spread' && item.kind === EMPTY) continue;
      const to = leastOf(this.#groups, (group) => countOf(item, group));
      if (countOf(item, from) > countOf(item, to) + 1) this.#move(item, to);
    }
    return this;
  }

  /** Moves this shard to the group that gains most from it, if any gains enough. */
  offer(shard: number): void {
    const item = this.#items.get(shard);
    const step = item && this.#bestStep([item], this.#groups);
    if (step !== undefined) this.#move(step.item, step.to);
  }

  /** Moves this shard to the group with the fewest of its `peers`. Ties go to its present group, and then to the lightest. */
  separate(shard: number, peers: readonly number[]): void {
    const item = this.#items.get(shard);
    if (item?.input.mayMove !== true) return;
    const counts = new Map<Group | undefined, number>();
    for (const peer of peers) {
      const home = this.#homes.get(this.#items.get(peer) as Item);
      counts.set(home, (counts.get(home) ?? 0) + 1);
    }
    const fewest = Math.min(...this.#groups.map((group) => counts.get(group) ?? 0));
    const groups = this.#groups.filter((group) => (counts.get(group) ?? 0) === fewest);
    if (groups.some((group) => group === this.#homes.get(item))) return;
    this.#move(
      item,
      leastOf(groups, ({ size, load }) => size + load),
    );
  }

  #lightestGroups(): Group[] {
    const groups = this.#groups;
    return [
      leastOf(groups, ({ size }) => size),
      leastOf(groups, ({ load }) => load),
      leastOf(groups, ({ size, load }) => size + load),
    ];
  }

  #gainMin({ size, load }: Weight): number {
    return GAIN_MIN * (size + load * this.#meanLoad);
  }

  #bestStep(
    items: Iterable<Item>,
    receivers: readonly Group[],
    close?: ReadonlySet<Group>,
  ): Step | undefined {
    let best: Step | undefined;
    for (const item of items) {
      const { size, load, input } = item;
      const from = this.#homes.get(item);
      if (!input.mayMove || from === undefined || item.isEmpty) continue;
      const gainMin = this.#gainMin(item);
      for (const to of receivers) {
        const gain = size * (from.size - to.size - size) + load * (from.load - to.load - load);
        if (gain <= (best?.gain ?? 0)) continue;
        const isClose =
          gain >= CLOSE_GAIN_MIN * (size ** 2 + load ** 2) && (close?.has(from) || close?.has(to));
        if (gain >= gainMin || isClose) best = { item, to, gain };
      }
    }
    return best;
  }

  #move(item: Item, to: Group): void {
    const from = this.#homes.get(item);
    if (from !== undefined) {
      from.items.delete(item);
      from.size -= item.size;
      from.load -= item.load;
      from.counts.set(item.kind, countOf(item, from) - 1);
    }
    this.#put(item, to);
    const { shard, home } = item.input;
    if (to.gid === home) this.destinations.delete(shard);
    else this.destinations.set(shard, to.gid);
  }

  #put(item: Item, group: Group): void {
    group.items.add(item);
    group.size += item.size;
    group.load += item.load;
    group.counts.set(item.kind, countOf(item, group) + 1);
    this.#homes.set(item, group);
  }
}

function countOf({ kind }: Item, group: Group): number {
  return group.counts.get(kind) ?? 0;
}

/** Returns the first of the groups with the least measure. */
function leastOf(groups: readonly Group[], measure: (group: Group) => number): Group {
  return groups.reduce((least, group) => (measure(group) < measure(least) - ROUNDING ? group : least));
}
