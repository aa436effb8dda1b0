import { must, Prng } from '@flotilla/base';
import { followStandby, promoteStandby } from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { pick } from '../../../packages/testkit/src/progress/api-cluster.ts';
import { seedsOf } from '../../support/seeds.ts';
import { type Running, type Site, Sites } from '../../support/store/standby-rig.ts';
import { Bank, unlessOfFlotilla } from '../../support/store/standby-workload.ts';

const seeds = seedsOf('standby-seeds');
const ACTIONS = 10;

afterEach(() => vi.restoreAllMocks());

/** A primary and its standby, under the faults and the operations of one seed. */
class Pair {
  readonly sites: Sites;
  readonly random: Prng;
  readonly primary: Site;
  readonly standby: Site;
  archiver: Running<void>;
  follower: Running<string>;

  constructor(seed: number) {
    this.sites = new Sites(seed);
    this.random = new Prng(seed);
    // Odd and even seeds switch differently, so each layout gets both.
    const layout = seed % 4 < 2 ? 'hash' : 'range';
    this.primary = this.sites.add({ stores: 3, layout });
    this.standby = this.sites.add({ stores: 3, layout, groups: 1 + this.random.below(3) });
    const { store } = this.primary;
    this.primary.store = {
      ...store,
      write: async (name, data) => {
        await store.write(name, data);
        const isLost =
          name.includes('/point-') && this.primary.backups.length > 0 && this.random.below(12) === 0;
        if (isLost) throw new Error('the response was lost');
      },
    };
    this.archiver = this.#archive();
    this.follower = this.standby.follow(this.primary);
  }

  #archive(): Running<void> {
    return this.primary.archive({ fullEvery: 2_000, heartbeat: 1_000 });
  }

  /** Replaces the follower by one that is killed after a few steps. */
  async killFollower(): Promise<void> {
    expect(await this.follower.stop()).toBe('aborted');
    await this.standby.killedAt(1 + this.random.below(40), ({ admin }) =>
      followStandby(admin, this.primary.source),
    );
  }

  /** Makes `site` load the point `id` of `source` or a later one, with a killed command and a power cut. */
  async resync(site: Site, source: Site, id: string): Promise<Running<string>> {
    const { sites, random } = this;
    const before = site.marker?.resync?.id;
    const options = { resync: { former: site.store } };
    await site.killedAt(1 + random.below(50), ({ admin }) =>
      followStandby(admin, { ...source.source, ...options }),
    );
    const follower = site.follow(source, {
      ...(site.marker?.resync?.id === before && options),
      onEvent() {},
    });
    await sites.sleep(random.below(400));
    const victims = random.below(2) === 0 ? site.cluster.stores : [pick(random, site.cluster.stores)];
    for (const store of victims) store.powerCut();
    for (const store of victims) store.start();
    await Promise.race([site.reach(id), follower.ended]);
    expect(site.marker?.resync?.id).not.toBe(before);
    return follower;
  }

  /** Removes points that the standby lacks, and loads it again during a move. */
  async recoverFromGap(): Promise<void> {
    const { sites, random, primary, standby } = this;
    await this.follower.stop();
    await primary.pointAfter({ gap: '1' });
    const count = primary.backups.length + 1;
    await sites.until(() => primary.backups.length > count);
    for (const id of await primary.store.directories())
      if (id < must(primary.backups[count], 'a backup')) await primary.store.deleteDirectory(id);
    const { groups } = must(standby.cluster.newestConfig(), 'a config');
    await standby.db.admin.move(random.below(2), pick(random, groups).gid).catch(unlessOfFlotilla);
    await (await this.resync(standby, primary, must(primary.points.at(-1), 'a point'))).stop();
    this.follower = standby.follow(primary);
  }

  async act(): Promise<void> {
    const { sites, random, primary, standby } = this;
    const site = pick(random, [primary, standby]);
    const { admin } = site.db;
    const { shards, groups, origins } = must(site.cluster.newestConfig(), 'a config');
    const gids = groups.map(({ gid }) => gid);
    const actions: (() => Promise<unknown>)[] = [
      () => admin.move(random.below(shards.length), pick(random, gids)).catch(unlessOfFlotilla),
      () => admin.join({ [Math.max(...gids) + 1]: ['s1', 's2', 's3'] }).catch(unlessOfFlotilla),
      () => admin.leave(pick(random, gids)).catch(unlessOfFlotilla),
      () => primary.db.admin.doubleShards({ from: Math.min(8, shards.length) }).catch(unlessOfFlotilla),
      async () => {
        const victims = random.below(3) === 0 ? site.cluster.stores : [pick(random, site.cluster.stores)];
        for (const store of victims) store.powerCut();
        await sites.sleep(random.below(300));
        for (const store of victims) store.start();
      },
      async () => {
        await this.killFollower();
        this.follower = standby.follow(primary);
      },
      async () => {
        await this.archiver.stop();
        this.archiver = this.#archive();
      },
      async () => {
        const needed = standby.marker?.point?.id.split('/')[0] ?? '';
        for (const id of primary.backups.filter((each) => each < needed))
          await primary.store.deleteDirectory(id);
      },
    ];
    const boundary = (): string => `${pick(random, ['account', 'receipt', 'session'])}/${random.below(10)}`;
    const split = origins && primary.db.admin.splitAt(boundary()).catch(unlessOfFlotilla);
    await Promise.all([split, pick(random, actions)()]);
    await sites.sleep(random.below(600));
  }

  /** Waits for the moves and doublings, which a demotion or the doubling of a standby would refuse. */
  settle({ cluster }: Site): Promise<void> {
    return this.sites.until(() => {
      const { shards, extensions } = must(cluster.newestConfig(), 'a config');
      return extensions?.doubling === undefined && shards.every(({ intent }) => intent === undefined);
    });
  }
}

test.for(seeds)('a promoted standby equals a restore of its point, seed %i', async (seed) => {
  const pair = new Pair(seed);
  const { sites, random, primary, standby } = pair;
  const bank = new Bank(sites, random.fork('bank'));
  const isPlanned = seed % 2 === 0;
  await sites.run(async () => {
    const stop = bank.start(primary);
    await standby.reach(await primary.pointAfter({ first: '1' }));
    const gapAt = random.below(2 * ACTIONS);
    for (let left = ACTIONS; left > 0; left--) {
      await pair.act();
      if (left === gapAt) await pair.recoverFromGap();
    }
    if (random.below(2) === 0) await pair.killFollower();
    if (isPlanned) {
      await pair.settle(primary);
      await primary.demote();
    }
    await pair.archiver.stop();
    await stop();
    if (!isPlanned) sites.destroy(primary);
    await pair.settle(standby);
    const options = { ...primary.source, acceptLoss: !isPlanned, takeOver: !isPlanned };
    await standby.killedAt(1 + random.below(40), ({ admin }) => promoteStandby(admin, options));
    const { point, isLossless, problem } = await standby.promote(primary, options);
    expect({ isLossless, problem }).toEqual({ isLossless: isPlanned, problem: undefined });
    await standby.reach(must(primary.points.at(-1), 'a point'));
    await pair.follower.ended;
    expect(standby.events.filter((each) => each.event === 'stopped' && each.reason !== 'refused')).toEqual(
      [],
    );

    const restored = await primary.restored(point.id);
    await sites.sleep(1_000);
    expect(await standby.values()).toEqual(await restored.values());
    const sessionsOf = ({ db }: Site) =>
      Array.fromAsync(db.scan({ prefix: 'session/' }), async (record) => [
        record,
        (await db.expiry(record.key))?.at,
      ]);
    expect(await sessionsOf(standby)).toEqual(await sessionsOf(restored));
    await bank.check(standby, isPlanned);
    if (!isPlanned) return;

    sites.destroy(restored);
    standby.archive();
    const stopAgain = bank.start(standby);
    await pair.resync(primary, standby, await standby.pointAfter({ back: '1' }));
    await standby.demote();
    await stopAgain();
    await primary.promote(standby);
    await bank.check(primary, true);
  });
});
