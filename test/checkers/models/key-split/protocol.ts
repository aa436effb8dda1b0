// A model of the rules for splitting a shard at a key (docs/internals/sharding.md).

/** The keys from `from` up to, but excluding, `to`. */
export interface Extent {
  readonly shard: number;
  readonly depth: number;
  readonly from: number;
  readonly to: number;
}

/** The keys from `at` on go to the new shard `upper`. */
interface Rule {
  readonly at: number;
  readonly upper: number;
}

export interface Split extends Rule {
  readonly id: number;
  readonly group: number;
  readonly shard: number;
  readonly depth: number;
  readonly isCancelling: boolean;
}

export interface Copy extends Extent {
  readonly fence: number;
  /** The finished splits of this number, indexed by the depth before each. */
  readonly rules: readonly Rule[];
  /** Set while the halves are being copied. */
  readonly halves: Rule | null;
}

export type Group = readonly Copy[];

export interface Config {
  /** Indexed by shard number. */
  readonly shards: readonly (Extent & { readonly group: number })[];
  readonly open: Split | null;
}

export interface Report {
  readonly id: number;
  readonly hasSwitched: boolean;
}

function halvesOf<T extends Extent>(parent: T, { at, upper }: Rule): [T, T] {
  return [
    { ...parent, depth: parent.depth + 1, to: at },
    { ...parent, shard: upper, depth: 0, from: at },
  ];
}

/** The last split of a number gives all its keys to a new one. */
export function splitKeys({ from, to, depth }: Extent, depthMax: number): number[] {
  const inner = Array.from({ length: Math.max(0, to - from - 1) }, (_, at) => from + 1 + at);
  return inner.length > 0 && depth === depthMax - 1 ? [from] : inner;
}

/** The first entry opens the halves, and the second switches to them. */
export function applySplit(group: Group, { id, shard, depth, at, upper }: Split): Group {
  return group.flatMap((copy) => {
    if (copy.shard !== shard || copy.depth !== depth || id <= copy.fence) return copy;
    if (copy.halves === null) return { ...copy, halves: { at, upper } };
    const [lower, added] = halvesOf<Copy>({ ...copy, fence: id, halves: null }, copy.halves);
    return [
      { ...lower, rules: [...copy.rules, copy.halves] },
      { ...added, rules: [] },
    ];
  });
}

export function applyCancel(group: Group, { id, shard }: Split): Group {
  return group.map((each) =>
    each.shard === shard && id > each.fence ? { ...each, halves: null, fence: id } : each,
  );
}

/** A switch and a cancellation raise the fence alike, so only the depth distinguishes them. */
export function reportOf(group: Group, split: Split): Report | undefined {
  const copy = group.find(({ shard }) => shard === split.shard);
  if (copy === undefined || copy.fence < split.id) return undefined;
  return { id: split.id, hasSwitched: copy.depth > split.depth };
}

export function applyReport(config: Config, report: Report): Config {
  const { open, shards } = config;
  if (open === null || open.id !== report.id) return config;
  if (!report.hasSwitched) return { shards, open: null };
  const [lower, added] = halvesOf(shards[open.shard] as Config['shards'][number], open);
  return { shards: [...shards.with(open.shard, lower), added], open: null };
}

/** The shards that a client uses after it has sent a request for `known` to this copy. */
export function routesAfter(known: Extent, copy: Copy): Extent[] {
  const rule = copy.rules[known.depth];
  return rule === undefined ? [known] : halvesOf(known, rule);
}
