// Compares fixed shards with consistent hashing using virtual nodes: key balance across groups, and the
// fraction of keys moved when a group joins or leaves. The results are computed, not timed.
//
//   npm run bench -- placement [--rings 100]
//
// One ring is generated for each of `--rings` seeds. Ring cells show the mean and, in parentheses, the 95th
// percentile. Fixed shards are placed deterministically and hold equal fractions of the keys.
import { Xxh64 } from '../../packages/base/src/index.ts';
import { type PlanShard, plan } from '../../packages/controller/src/index.ts';
import { readOptions } from './lib/program.ts';

const SHARDS = [64, 256, 1024];
const VIRTUAL_NODES = [16, 64, 256, 1024];
const GROUPS = [3, 4, 5, 8, 16, 32];

const options = readOptions('Compares fixed shards with consistent hashing: imbalance, and what moves.', {
  rings: { fallback: '100', help: 'random rings per table cell' },
});
const rings = Number(options.rings);

interface Outcome {
  /** Share of the fullest group, as a multiple of the mean. */
  readonly imbalance: number;
  /** Fraction of keys moved when a group joins (`joined`) or leaves (`left`). */
  readonly joined: number;
  readonly left: number;
}

function place(shards: readonly PlanShard[], groupCount: number): { owners: PlanShard[]; moved: number } {
  const groups = Array.from({ length: groupCount }, (_, at) => at + 1);
  const moves = plan({ shards, groups });
  const owners = [...shards];
  for (const { shard, to } of moves) owners[shard] = settledShard(to);
  return { owners, moved: moves.length / shards.length };
}

function settledShard(owner: number): PlanShard {
  return { owner, home: owner, isMoving: false, isPinned: false };
}

function fixedShards(shardCount: number, groupCount: number): Outcome {
  const unassigned = Array.from({ length: shardCount }, () => settledShard(0));
  const { owners } = place(unassigned, groupCount);
  const sizes = new Map<number, number>();
  for (const { owner } of owners) sizes.set(owner, (sizes.get(owner) ?? 0) + 1);
  return {
    imbalance: (Math.max(...sizes.values()) * groupCount) / shardCount,
    joined: place(owners, groupCount + 1).moved,
    // The last group leaves: place() plans for groups 1 to n - 1.
    left: place(owners, groupCount - 1).moved,
  };
}

const hasher = new Xxh64();
const encoder = new TextEncoder();

/** Position on the ring, in [0, 1). */
function position(name: string): number {
  hasher.hash(encoder.encode(name));
  return (hasher.high + hasher.low / 2 ** 32) / 2 ** 32;
}

/** Returns each group's share. A point owns the arc back to the previous point. */
function ringShares(seed: number, groupCount: number, virtualNodes: number): readonly number[] {
  const points = Array.from({ length: groupCount * virtualNodes }, (_, at) => {
    const group = Math.floor(at / virtualNodes);
    return { group, at: position(`ring ${seed} group ${group} point ${at % virtualNodes}`) };
  }).sort((left, right) => left.at - right.at);
  const shares = new Array<number>(groupCount).fill(0);
  let before = (points.at(-1)?.at ?? 0) - 1;
  for (const { group, at } of points) {
    shares[group] = (shares[group] ?? 0) + at - before;
    before = at;
  }
  return shares;
}

function ring(seed: number, groupCount: number, virtualNodes: number): Outcome {
  const shares = ringShares(seed, groupCount, virtualNodes);
  const more = ringShares(seed, groupCount + 1, virtualNodes);
  return {
    imbalance: Math.max(...shares) * groupCount,
    // Only the share of the joining or leaving group moves.
    joined: more[groupCount] ?? 0,
    left: shares[groupCount - 1] ?? 0,
  };
}

function percent(part: number): string {
  return `${(100 * part).toFixed(1)} %`;
}

function spread(values: readonly number[], text: (value: number) => string): string {
  const sorted = [...values].sort((left, right) => left - right);
  const mean = sorted.reduce((sum, value) => sum + value, 0) / sorted.length;
  return `${text(mean)} (${text(sorted[Math.floor(0.95 * sorted.length)] ?? mean)})`;
}

/** The results of every placement scheme for one group count. */
interface Row {
  readonly groups: number;
  readonly fixed: readonly Outcome[];
  /** One list of rings for each number of virtual nodes. */
  readonly rings: readonly (readonly Outcome[])[];
}

const rows = GROUPS.map((groups): Row => {
  const drawn = (points: number): readonly Outcome[] =>
    Array.from({ length: rings }, (_, seed) => ring(seed, groups, points));
  return {
    groups,
    fixed: SHARDS.map((shards) => fixedShards(shards, groups)),
    rings: VIRTUAL_NODES.map(drawn),
  };
});

interface Table {
  readonly title: string;
  readonly pick: (outcome: Outcome) => number;
  readonly text: (value: number) => string;
  /** The ideal value if keys could be divided arbitrarily. */
  readonly even: (groups: number) => number;
}

function print({ title, pick, text, even }: Table): void {
  const shards = SHARDS.map((count) => `${count} shards`);
  const head = ['groups', 'even share', ...shards, ...VIRTUAL_NODES.map((count) => `${count} points`)];
  const cells = rows.map((row) => [
    `${row.groups}`,
    text(even(row.groups)),
    ...row.fixed.map((outcome) => text(pick(outcome))),
    ...row.rings.map((drawn) => spread(drawn.map(pick), text)),
  ]);
  const lines = [head, head.map(() => '---'), ...cells].map((line) => `| ${line.join(' | ')} |`);
  process.stdout.write(`${title}\n\n${lines.join('\n')}\n\n`);
}

print({
  title: 'Fullest group, as a multiple of the mean',
  pick: (outcome) => outcome.imbalance,
  text: (value) => value.toFixed(2),
  even: () => 1,
});
print({
  title: 'Moved when one more group joins',
  pick: (outcome) => outcome.joined,
  text: percent,
  even: (groups) => 1 / (groups + 1),
});
print({
  title: 'Moved when one of the groups leaves',
  pick: (outcome) => outcome.left,
  text: percent,
  even: (groups) => 1 / groups,
});
