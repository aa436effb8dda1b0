// @module-tag release
import { must, utf8Encode } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { shardOf } from '@flotilla/wire';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Admission } from '../../packages/store/src/admission/admission.ts';
import { ApiCluster } from '../../packages/testkit/src/progress/api-cluster.ts';
import {
  GreedyCallers,
  lightMedianMs,
  lightMsMax,
  modelCosts,
  slowerCosts,
} from '../../packages/testkit/src/progress/greedy.ts';

/** This seed has fast disks and links, so that a light client has the most to lose. */
const SEED = 34;
/** The fraction of its time for which a saturated store works, at least. A measurement covers only a few batches. */
const SATURATED = 0.8;

type Store = ApiCluster['sim']['stores'][number];

/** What a store did while a scenario measured. */
interface Load {
  readonly utilization: number;
  readonly hasQueued: boolean;
}

/** A cluster with a light client that uses group 1, and a bulk writer. */
class Scenario {
  readonly cluster: ApiCluster;
  readonly bulk: Db;
  readonly light: Db;

  constructor(groups: number) {
    this.cluster = new ApiCluster(SEED, 2 * groups, groups);
    this.cluster.sim.bootstrap();
    this.bulk = this.cluster.client('bulk').db;
    this.light = this.cluster.client('light').db;
  }

  /** A hash tag that belongs to the group. */
  tagOf(gid: number): string {
    const { config, sim } = this.cluster;
    for (let at = 0; ; at++) {
      const shard = shardOf(utf8Encode(`{${at}}`), config.shards.length, sim.world.hasher);
      if (config.shards[shard]?.owner === gid) return `{${at}}`;
    }
  }

  leaderOf(gid: number): Store {
    const leader = this.cluster.sim.stores.find(({ node }) => node?.host.replica(gid)?.isLeader);
    return must(leader, 'a leader');
  }

  /** Starts callers that put values of a size into the groups. */
  write(callers: number, gids: readonly number[], bytes = 1): GreedyCallers {
    const tags = gids.map((gid) => this.tagOf(gid));
    const value = new Uint8Array(bytes);
    return new GreedyCallers(this.cluster, callers, (at) =>
      this.bulk.put(`${tags[at % tags.length]}${at}`, value),
    );
  }

  /** Starts connections of one caller each, which put 1 KB. */
  writeSingly(count: number): GreedyCallers {
    const clients = Array.from({ length: count }, (_, at) => this.cluster.client(`c${at}`).db);
    const value = new Uint8Array(1_024);
    return new GreedyCallers(this.cluster, count, (at) => (clients[at] as Db).put(`k${at}`, value));
  }

  /** Makes each sync take a random time. */
  varyDisks(msMax: number): void {
    const { cluster } = this;
    const random = cluster.random('disks');
    new GreedyCallers(cluster, 1, () => {
      const ms = 1 + random.below(msMax);
      for (const store of cluster.sim.stores) store.diskDelayMs = ms;
      return cluster.sleep(3);
    });
  }

  /** Checks the latency of the light client beside the callers. Returns the load of the store that serves it. */
  async checkLight(slowdown: number, start: () => GreedyCallers, samples = 11): Promise<Load> {
    const { cluster } = this;
    const medianMs = (): Promise<number> => lightMedianMs(cluster, this.light, this.tagOf(1), samples);
    modelCosts(cluster, slowerCosts(slowdown));
    const aloneMs = await medianMs();
    const greedy = start();
    await cluster.sleep(100 + 40 * slowdown);
    const store = this.leaderOf(1);
    const [startMs, startWorkedMs] = [cluster.nowMs, store.clock.workedMs];
    let hasQueued = false;
    const sampler = new GreedyCallers(cluster, 1, () => {
      hasQueued ||= store.node?.budgetsTaken().queuedBytes !== 0;
      return cluster.sleep(slowdown);
    });
    greedy.completed = 0;
    const besideMs = await medianMs();
    const utilization = (store.clock.workedMs - startWorkedMs) / (cluster.nowMs - startMs);
    await sampler.stop();
    expect(besideMs).toBeLessThan(lightMsMax(aloneMs, slowdown));
    expect(greedy.errors).toEqual([]);
    expect(greedy.completed).toBeGreaterThan(0);
    return { utilization, hasQueued };
  }
}

function run(groups: number, program: (scenario: Scenario) => Promise<void>): Promise<void> {
  const scenario = new Scenario(groups);
  return scenario.cluster.programs.run(async () => {
    await scenario.bulk.count({ prefix: 'a' });
    await program(scenario);
  }, 120_000);
}

describe('a light client stays fast', () => {
  test('beside a writer to five groups', { tags: 'release' }, () =>
    run(5, async (scenario) => {
      const load = await scenario.checkLight(4, () => scenario.write(8_000, [1, 2, 3, 4, 5]));
      expect(scenario.cluster.leaders()).toHaveLength(5);
      expect(load.hasQueued).toBe(true);
      expect(load.utilization).toBeGreaterThan(SATURATED);
    }),
  );

  test.each([1_000, 4_000])('on a store that %i callers saturate as a follower', (callers) =>
    run(4, async (scenario) => {
      const store = scenario.leaderOf(1);
      const followed = [2, 3, 4].filter((gid) => store.node?.host.replica(gid)?.isLeader === false);
      expect(followed.length).toBeGreaterThan(1);
      const load = await scenario.checkLight(4, () => scenario.write(callers, followed));
      expect(load.hasQueued).toBe(false);
      expect(load.utilization).toBeGreaterThan(SATURATED);
    }),
  );

  test('on a leader that receives only large batches', () =>
    run(1, async (scenario) => {
      const { cluster, bulk } = scenario;
      const records = Array.from({ length: 1_000 }, (_, at): [string, string] => [`k${at}`, 'x']);
      const load = await scenario.checkLight(
        4,
        () => new GreedyCallers(cluster, 4, () => bulk.putMany(records)),
        // With such large batches, the utilization of a short measurement varies by a tenth.
        88,
      );
      expect(load.hasQueued).toBe(true);
      expect(load.utilization).toBeGreaterThan(SATURATED);
    }));

  test('on a store so slow that the smallest window saturates it', () =>
    run(1, async (scenario) => {
      const load = await scenario.checkLight(16, () => scenario.write(200, [1], 20_000));
      expect(load.hasQueued).toBe(true);
      expect(load.utilization).toBeGreaterThan(SATURATED);
    }));

  test('on a store that is saturated without a queue', () =>
    run(1, async (scenario) => {
      const load = await scenario.checkLight(16, () => scenario.writeSingly(64));
      expect(load.hasQueued).toBe(false);
      expect(load.utilization).toBeGreaterThan(SATURATED);
    }));
});

test('a writer that saturates a store keeps its rate beside a light client', () =>
  run(1, async (scenario) => {
    const { cluster, light } = scenario;
    modelCosts(cluster, slowerCosts(16));
    scenario.write(2_000, [1]);
    const { service } = must(scenario.leaderOf(1).node, 'a running leader').stats();
    const writes = async (): Promise<number> => {
      await cluster.sleep(300);
      const before = service.writes;
      await cluster.sleep(1_500);
      return service.writes - before;
    };
    const alone = await writes();
    const probe = new GreedyCallers(cluster, 1, () => light.get('x').then(() => cluster.sleep(100)));
    const beside = await writes();
    expect(beside).toBeGreaterThan(0.9 * alone);
    expect(probe.completed).toBeGreaterThan(5);
  }));

test.each<[string, (scenario: Scenario) => void]>([
  ['saturated stores', ({ cluster }) => modelCosts(cluster, slowerCosts(16))],
  ['syncs of 1 to 200 ms', (scenario) => scenario.varyDisks(200)],
])('no put of 200 connections with one caller each is queued, with %s', (_, prepare) =>
  run(1, async (scenario) => {
    const queueWrites = vi.spyOn(Admission.prototype, 'queueWrites');
    onTestFinished(() => queueWrites.mockRestore());
    prepare(scenario);
    const callers = scenario.writeSingly(200);
    while (callers.completed < 2_000) await scenario.cluster.sleep(10);
    expect(queueWrites.mock.calls.length).toBe(0);
    expect(callers.errors).toEqual([]);
  }),
);
