import { must, Prng } from '@flotilla/base';
import {
  closeCluster,
  demoteCluster,
  type FollowStandbyOptions,
  promoteStandby,
  takeOverFrom,
  undoDemotion,
} from '@flotilla/client/internal/standby';
import { readModel } from '@flotilla/client/internal/timelines';
import { afterEach, expect, test, vi } from 'vitest';
import { chooseFirstPoint } from '../../../packages/cli/src/recovery/standby/first-point.ts';
import { seedsOf } from '../../support/seeds.ts';
import { memoryDestination, prune } from '../../support/store/choose-source.ts';
import { type Site, Sites } from '../../support/store/standby-rig.ts';
import { Bank } from '../../support/store/standby-workload.ts';

const seeds = seedsOf('succession-seeds');
/** In this seed, a group receives a command for a shard that it has never held, and then a merge. */
const MISROUTED_SEED = 2027010301;
const SWITCHES = 4;
const DAY_MS = 86_400_000;
/** Longer than the interval at which archivers and followers read the records. */
const POLL_MS = 5_500;

afterEach(() => vi.restoreAllMocks());

test.for([...seeds, MISROUTED_SEED])(
  'only the last successor of two sites serves and is loaded, seed %i',
  (seed) => {
    const [sites, random] = [new Sites(seed), new Prng(seed)];
    const shape = { layout: random.below(2) === 0 ? 'hash' : 'range', shards: 2 } as const;
    let [primary, standby] = [sites.add(shape), sites.add(shape)];
    const shared = seed % 2 === 0 ? primary.files : undefined;
    const destinationOf = (site: Site) => memoryDestination(shared ?? site.files);
    standby.store = destinationOf(standby);
    const archive = (site: Site) => site.archive({ heartbeat: 1_000 });
    const bank = new Bank(sites, random.fork('bank'));

    const follow = async (
      round: number,
      resync: FollowStandbyOptions['resync'] = { former: standby.store },
    ): Promise<void> => {
      const from = destinationOf(primary);
      const firstPoint = async () => chooseFirstPoint(await readModel(from), undefined).id;
      const { ended } = standby.follow(primary, { firstPoint, resync });
      const stop = bank.start(primary);
      const id = await primary.pointAfter({ round: `${round}` });
      await stop();
      await Promise.race([ended, standby.reach(id)]);
      await sites.sleep(POLL_MS);
      expect((await standby.db.admin.status()).standby).toMatchObject({ state: 'following' });
    };

    const drills = new Prng(seed).fork('drills');
    const drill = async (round: number): Promise<void> => {
      const options = { ...primary.source, acceptLoss: true };
      const stop = bank.start(primary);
      await standby.killedAt(1 + drills.below(30), ({ admin }) => promoteStandby(admin, options));
      expect(await standby.promote(primary, options)).toMatchObject({ isDrill: true });
      await stop();
      await standby.connect().put('drill', `${round}`);
      await closeCluster(standby.db.admin, {});
      const former = memoryDestination(new Map());
      await standby.db.admin.backup({ to: former });
      await follow(round, { former, primaryId: primary.db.clusterId });
    };

    return sites.run(async () => {
      const archivers = new Map([[primary, archive(primary)]]);
      for (const ms of seed % 4 < 2 ? [] : [DAY_MS, -DAY_MS]) {
        for (const store of primary.cluster.stores) store.stepClock(ms);
        await sites.sleep(1_000);
        await primary.connect().put('clock', `${ms}`);
      }
      await sites.until(() => primary.backups.length > 0);
      await follow(0);
      archivers.set(standby, archive(standby));
      for (let round = 1; round <= SWITCHES; round++) {
        const to = primary.store;
        if (random.below(2) === 0) {
          await primary.killedAt(1 + random.below(20), ({ admin }) => demoteCluster(admin, { to }));
          await primary.killedAt(1 + random.below(12), ({ admin }) => undoDemotion(admin, { to }));
          await undoDemotion(primary.db.admin, { to });
        }
        // Its own stream keeps the schedules of recorded seeds.
        if (drills.below(4) === 0) await drill(round);
        const isDisaster = random.below(2) === 0;
        if (isDisaster) await archivers.get(primary)?.stop();
        // The standby never learns of this split, so the next resync must undo it.
        const diverges = isDisaster && shape.layout === 'range';
        if (diverges) await primary.connect().admin.splitAt(`lost/${round}`);
        await primary.connect().put('last', `${round}`);
        if (!isDisaster) await primary.demote();
        const options = { acceptLoss: isDisaster, takeOver: isDisaster || random.below(2) === 0 };
        await standby.killedAt(1 + random.below(30), ({ admin }) =>
          promoteStandby(admin, { ...primary.source, ...options }),
        );
        expect(await standby.promote(primary, options)).toMatchObject({ isLossless: !isDisaster });
        if (isDisaster) archivers.set(primary, archive(primary));
        await sites.sleep(POLL_MS);
        expect([primary.marker?.role, standby.marker?.role]).toEqual(['demoted', 'primary']);
        expect((await standby.values()).last === `${round}`).toBe(!isDisaster);
        [primary, standby] = [standby, primary];
        await bank.check(primary, true);
        if (random.below(2) === 0) await prune(destinationOf(standby));
        if (diverges) await primary.connect().admin.splitAt(`kept/${round}`);
        await follow(round);
        if (diverges) expect((await standby.db.admin.config()).extensions?.mergeEpoch).toBeDefined();
      }
    });
  },
);

test.for(seeds)(
  'overlapping takeovers close the former primary, and at most one succeeds, seed %i',
  (seed) => {
    const [sites, random] = [new Sites(seed), new Prng(seed)];
    const [primary, standby] = [sites.add(), sites.add()];
    const { store } = primary;
    /** Each call of the store takes a random time, so that the commands interleave in any order. */
    const slowStore = (): typeof store => ({
      ...store,
      files: (directory, range) => sites.sleep(random.below(100)).then(() => store.files(directory, range)),
      write: (name, data) => sites.sleep(random.below(3_000)).then(() => store.write(name, data)),
    });
    return sites.run(async () => {
      const archiver = primary.archive({ heartbeat: 1_000 });
      standby.follow(primary);
      const id = await primary.pointAfter({ a: '1' });
      await standby.reach(id);
      await archiver.stop();
      const copy = await primary.restored(id);
      const commands = [
        (force: boolean) =>
          standby.promote(primary, { from: slowStore(), acceptLoss: true, takeOver: true, force }),
        (force: boolean) => takeOverFrom(copy.db.admin, { from: slowStore(), force }),
      ];
      const results = await Promise.allSettled(
        commands.map((command) => sites.sleep(random.below(2_000)).then((): unknown => command(false))),
      );
      const refusals = results.flatMap((result) => (result.status === 'rejected' ? result.reason : []));
      expect(refusals).not.toEqual([]);
      for (const { reason } of refusals) expect(reason).toMatch(/^succession-(conflict|unknown)$/);
      expect(standby.marker?.role === 'primary').toBe(results[0]?.status === 'fulfilled');
      primary.archive();
      await sites.until(() => primary.marker?.role === 'demoted');

      const chosen = Math.max(
        0,
        results.findIndex(({ status }) => status === 'fulfilled'),
      );
      await must(commands[chosen], 'a command')(true);
      const { takeovers, findings } = await readModel(memoryDestination(primary.files));
      expect(findings).toEqual([]);
      expect(takeovers).toMatchObject([{ clusterId: [standby, copy][chosen]?.db.clusterId }]);
    });
  },
);
