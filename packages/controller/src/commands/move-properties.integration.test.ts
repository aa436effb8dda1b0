import { assert, must } from '@flotilla/base';
import type { ClusterConfig, ShardRecord } from '@flotilla/wire';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { homeOf } from '../planner/intents.ts';
import { encodeLoads } from '../planner/loads.ts';
import { liveGroups, plan, planInput } from '../planner/planner.ts';
import { ControllerHarness } from '../testing/harness.ts';
import { MoveModel } from '../testing/move-model.ts';
import type { ControllerCommand } from './command.ts';
import type { ReportedMove } from './settle.ts';

/**
 * Checks the move invariants under random commands and reports. Each report is true of some past or open
 * move, but may arrive at any time.
 */

const GIDS = 5;
const SHARDS = 9;

function homes(config: ClusterConfig): readonly number[] {
  return config.shards.map(homeOf);
}

/**
 * Returns the fewest changes that balance the groups to within one shard. The largest groups keep the extra
 * shards.
 */
function fewestChanges(now: readonly number[], groups: readonly number[]): number {
  const held = groups
    .map((gid) => now.filter((home) => home === gid).length)
    .sort((left, right) => right - left);
  const least = Math.floor(now.length / groups.length);
  const larger = now.length % groups.length;
  const kept = held.map((count, at) => Math.min(count, at < larger ? least + 1 : least));
  return now.length - kept.reduce((sum, count) => sum + count, 0);
}

function fewestByBruteForce(now: readonly number[], groups: readonly number[]): number {
  let fewest = Number.POSITIVE_INFINITY;
  for (let code = 0; code < groups.length ** now.length; code++) {
    let rest = code;
    const sizes = groups.map(() => 0);
    let changes = 0;
    for (const home of now) {
      const at = rest % groups.length;
      rest = Math.floor(rest / groups.length);
      sizes[at] = (sizes[at] ?? 0) + 1;
      if (groups[at] !== home) changes++;
    }
    if (Math.max(...sizes) - Math.min(...sizes) <= 1) fewest = Math.min(fewest, changes);
  }
  return fewest;
}

type Step =
  | { readonly kind: 'command'; readonly command: ControllerCommand }
  | {
      readonly kind: 'order';
      readonly order: 'cancel' | 'pause' | 'resume';
      readonly of: number;
      readonly one: boolean;
    }
  | { readonly kind: 'advance'; readonly shard: number; readonly isEager: boolean }
  | {
      readonly kind: 'report';
      readonly end: 'done' | 'cancelled' | 'tooLate';
      readonly isFresh: boolean;
      readonly some: readonly number[];
    }
  | { readonly kind: 'reload' };

const gid = fc.integer({ min: 1, max: GIDS });
const shard = fc.nat(SHARDS - 1);
const gids = fc.uniqueArray(gid, { minLength: 1, maxLength: 3 });

const command: fc.Arbitrary<ControllerCommand> = fc.oneof(
  {
    weight: 3,
    arbitrary: gids.map(
      (gids) => ({ kind: 'join', groups: gids.map((gid) => ({ gid, stores: ['s1'] })) }) as const,
    ),
  },
  { weight: 3, arbitrary: gids.map((gids) => ({ kind: 'leave', gids }) as const) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('move' as const), shard, gid }) },
  {
    weight: 1,
    arbitrary: fc
      .array(fc.record({ work: fc.nat(1000), bytes: fc.nat(2 ** 31) }), {
        minLength: SHARDS,
        maxLength: SHARDS,
      })
      .map((loads) => ({ kind: 'rebalance', loads: encodeLoads(loads) }) as const),
  },
);

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: command.map((command) => ({ kind: 'command', command }) as const) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('order' as const),
      order: fc.constantFrom('cancel' as const, 'pause' as const, 'resume' as const),
      of: fc.nat(SHARDS - 1),
      one: fc.boolean(),
    }),
  },
  {
    weight: 10,
    arbitrary: fc.record({ kind: fc.constant('advance' as const), shard, isEager: fc.boolean() }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('report' as const),
      end: fc.constantFrom('done' as const, 'cancelled' as const, 'tooLate' as const),
      isFresh: fc.boolean(),
      some: fc.array(fc.nat(99), { minLength: 1, maxLength: 8 }),
    }),
  },
  { weight: 1, arbitrary: fc.constant({ kind: 'reload' } as const) },
);

class Scenario {
  readonly harness: ControllerHarness = new ControllerHarness();
  readonly movers: MoveModel;
  /** Whether no manual move or cancellation has occurred since the groups were last balanced. */
  isBalanced = true;
  /** By shard, the manually cancelled move that has no next destination. */
  readonly #kept = new Map<number, number>();

  constructor() {
    this.harness.bootstrap(SHARDS, 3);
    this.movers = new MoveModel(this.harness);
  }

  run(step: Step): void {
    switch (step.kind) {
      case 'command':
        this.#command(step.command);
        return;
      case 'order': {
        const open = this.harness.open();
        const move = open[step.of % Math.max(1, open.length)];
        if (move === undefined) return;
        this.#command({ kind: step.order, moveId: move.moveId, shard: step.one ? move.shard : undefined });
        return;
      }
      case 'advance':
        this.movers.advance(step.shard, step.isEager);
        return;
      case 'report': {
        const isOpen = ({ shard, moveId }: ReportedMove): boolean =>
          recordOf(this.harness.config, shard).intent?.moveId === moveId;
        const facts = this.movers.validReports(step.end).filter((fact) => !step.isFresh || isOpen(fact));
        const moves = step.some.flatMap((at) => facts[at % Math.max(1, facts.length)] ?? []);
        this.#command({ kind: step.end, moves: moves.map(({ shard, moveId }) => ({ shard, moveId })) });
        return;
      }
      case 'reload':
        this.harness.reload();
    }
  }

  #command(command: ControllerCommand): void {
    const before = this.harness.config;
    const preview = this.harness.group.preview(command);
    const answer = this.harness.run(command);
    const after = this.harness.config;
    expect(preview.answer).toEqual(answer.ok ? { ...answer, configNumber: before.number } : answer);
    this.#checkStep(before, after, command);
    this.#checkConfig(after);
    if (!answer.ok) return;
    if (answer.changed && (command.kind === 'join' || command.kind === 'leave'))
      this.#checkPlan(before, after);
    if (command.kind === 'join' || command.kind === 'leave') {
      this.isBalanced ||= answer.changed;
      if (answer.changed) this.#kept.clear();
    }
    if (command.kind === 'rebalance') {
      this.isBalanced = this.#kept.size === 0;
      for (const [shard, record] of before.shards.entries()) {
        if (record.pinned) expect(homeOf(recordOf(after, shard))).toBe(homeOf(record));
      }
    }
    if (answer.changed && (command.kind === 'cancel' || command.kind === 'move')) this.isBalanced = false;
  }

  #checkStep(before: ClusterConfig, after: ClusterConfig, command: ControllerCommand): void {
    const isReport = command.kind === 'done' || command.kind === 'cancelled' || command.kind === 'tooLate';
    for (const [shard, record] of after.shards.entries()) {
      const former = recordOf(before, shard);
      if (record === former) continue;
      const context = (): string => `shard ${shard}: ${JSON.stringify({ former, record, command })}`;
      const isDone = record.owner !== former.owner;
      assert(record.epoch - former.epoch === (isDone ? 1 : 0), context);
      assert(!isDone || (command.kind === 'done' && former.intent?.target === record.owner), context);
      const { intent } = former;
      if (intent !== undefined && record.intent?.moveId !== intent.moveId) {
        assert(command.kind === 'done' || command.kind === 'cancelled', context);
      }
      // Only a manual cancellation that came too late may change the home.
      const isKept = intent !== undefined && this.#kept.get(shard) === intent.moveId;
      if (isReport && !isKept && liveGroups(before).includes(homeOf(former))) {
        assert(homeOf(record) === homeOf(former), context);
      }
      if (command.kind === 'cancel' && record.intent !== undefined)
        this.#kept.set(shard, record.intent.moveId);
      else if (homeOf(record) !== homeOf(former) || (record.intent?.next ?? 0) !== 0)
        this.#kept.delete(shard);
    }
  }

  #checkConfig(config: ClusterConfig): void {
    const context = (): string => JSON.stringify(config);
    const all = config.groups.map((group) => group.gid);
    const named = new Set<number>();
    for (const { owner, intent } of config.shards) {
      for (const gid of [owner, intent?.target ?? 0, intent?.next ?? 0]) {
        assert(gid === 0 || all.includes(gid), context);
        named.add(gid);
      }
      assert(intent?.target !== owner, context);
    }
    for (const group of config.groups) assert(!group.leaving || named.has(group.gid), context);
  }

  #checkPlan(before: ClusterConfig, after: ClusterConfig): void {
    expect(after.shards.some((record) => record.pinned)).toBe(false);
    const live = liveGroups(after);
    if (live.length === 0) return;
    const now = homes(before);
    const changed = homes(after).filter((home, shard) => home !== now[shard]).length;
    expect(changed).toBe(fewestChanges(now, live));
    const sizes = live.map((gid) => homes(after).filter((home) => home === gid).length);
    expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
  }

  /** Finishes all moves in the given order. */
  settle(order: readonly number[]): void {
    for (let round = 0; this.harness.open().length > 0; round++) {
      expect(round).toBeLessThan(12);
      const open = this.harness.open().map((move) => move.shard);
      const shards = [...open].sort((left, right) => (order[left] ?? 0) - (order[right] ?? 0));
      for (const shard of shards) {
        this.movers.advance(shard, false);
        this.movers.advance(shard, false);
      }
      for (const end of ['tooLate', 'cancelled', 'done'] as const) {
        this.run({
          kind: 'report',
          end,
          isFresh: false,
          some: this.movers.validReports(end).map((_, at) => at),
        });
      }
    }
  }

  /** Clears the manual cancellations once no move is open. */
  release(): void {
    this.#kept.clear();
  }

  checkEnd(): void {
    const { config } = this.harness;
    expect(config.shards.map((record) => record.owner)).toEqual(this.movers.serving);
    const live = liveGroups(config);
    if (live.length === 0) return;
    expect(config.groups).toHaveLength(live.length);
    for (const { owner } of config.shards) expect(live).toContain(owner);
    if (this.isBalanced) expect(plan(planInput(config))).toEqual([]);
  }
}

function recordOf(config: ClusterConfig, shard: number): ShardRecord {
  return must(config.shards[shard], 'the cluster has the shard');
}

test('the computed minimum number of moves matches exhaustive search', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.nat(4), { minLength: 1, maxLength: 6 }),
      fc.uniqueArray(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 3 }),
      (now, groups) => fewestChanges(now, groups) === fewestByBruteForce(now, groups),
    ),
  );
});

test('random commands and reports keep moves minimal, preserve destinations and converge', {
  timeout: 60_000,
}, async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 80, size: 'max' }),
      fc.array(fc.nat(), { minLength: SHARDS, maxLength: SHARDS }),
      (steps, order) => {
        const scenario = new Scenario();
        for (const each of steps) scenario.run(each);
        scenario.settle(order);
        scenario.checkEnd();
        scenario.release();
        scenario.run({ kind: 'command', command: { kind: 'rebalance', loads: new Uint8Array(0) } });
        scenario.settle(order);
        scenario.checkEnd();
      },
    ),
    { numRuns: 150 },
  );
});
