import { must } from '@flotilla/base';
import { followStandby } from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { type Site, type SiteOptions, Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

const VALUES = { a: '1', g: '2', n: '3', u: '4', z: '5' };

interface Scene {
  readonly sites: Sites;
  readonly old: Site;
  readonly next: Site;
  readonly options: NonNullable<Parameters<Site['follow']>[1]>;
  /** A point of `next` with `VALUES`. */
  readonly last: string;
}

/** Splits two clusters at each letter of a text. The new shards of `old` alternate between its groups. */
function withSplits(
  [own, wanted]: readonly [string, string],
  program: (scene: Scene) => Promise<void>,
  site: SiteOptions & { readonly seed?: number } = {},
): Promise<void> {
  const sites = new Sites(site.seed);
  const [old, next] = [sites.add({ layout: 'range', ...site }), sites.add({ layout: 'range' })];
  return sites.run(async () => {
    for (const [at, key] of [...own].entries()) {
      await old.db.admin.splitAt(key);
      await old.db.admin.move(at + 1, 2 - (at % 2));
    }
    for (const key of wanted) await next.db.admin.splitAt(key);
    for (const each of [old, next]) each.archive({ heartbeat: 1_000 });
    await old.pointAfter({ a: 'lost', y: 'lost' });
    const last = await next.pointAfter(VALUES);
    const options = { resync: { former: old.store, primaryId: next.db.clusterId } };
    await program({ sites, old, next, options, last });
  });
}

async function expectPromotes({ old, next, last }: Scene): Promise<void> {
  await old.reach(last);
  await old.promote(next, { acceptLoss: true, takeOver: true, force: true });
  expect((await old.db.admin.config()).origins).toEqual((await next.db.admin.config()).origins);
  expect(await old.values()).toEqual(VALUES);
}

test.for([
  ['m', ''],
  ['mtx', 'm'],
  ['mt', 'tm'],
  ['mtc', 'mfpwb'],
] as const)('a cluster with the splits "%s" follows one with "%s"', (splits) =>
  withSplits(splits, async (scene) => {
    const { sites, old, next, options } = scene;
    const watching = new AbortController();
    const cursor = await old.db.watch({ prefix: '', signal: watching.signal }).ready;
    watching.abort();
    await old.demote();
    old.follow(next, options);
    await expectPromotes(scene);
    expect((await old.db.admin.config()).extensions?.mergeEpoch).toBeDefined();
    await expect(old.connect().watch({ prefix: '', cursor }).ready).rejects.toMatchObject({
      name: 'CursorExpiredError',
    });
    // The client and the archiver have been running since before the merge.
    await sites.until(() => old.backups.length > 1);
    await old.db.admin.splitAt('y');
    const restored = await old.restored(await old.pointAfter({ y: '6' }));
    expect(await restored.values()).toEqual({ ...VALUES, y: '6' });
  }),
);

test('a merge fails the calls and scans that have chosen their shards', () =>
  withSplits(['m', 'tx'], async (scene) => {
    const { old, next, options } = scene;
    const { db } = old;
    for (let at = 0; at < 6; at++) await db.put(`n${at}`, new Uint8Array(400_000));
    const paused = db.scan({ prefix: 'n' })[Symbol.asyncIterator]();
    await paused.next();
    await old.demote();
    // Most of the counts of both shards wait in the client.
    const waiting = ['n', ...Array<string>(40).fill('')].map((prefix) =>
      db.count({ prefix, timeout: 60_000 }).catch((error: unknown) => error),
    );
    old.follow(next, options);
    await expectPromotes(scene);
    const failure = { name: 'UnavailableError', message: expect.stringContaining('a resync') };
    for (const result of waiting) expect(await result).toMatchObject(failure);
    await expect(Array.fromAsync({ [Symbol.asyncIterator]: () => paused })).rejects.toMatchObject(failure);
    expect(await db.count({ prefix: 'n' })).toBe(1);
  }));

test('a store that was down during the merge catches up', () =>
  withSplits(
    ['mtx', 'fp'],
    async (scene) => {
      const { sites, old, next, options } = scene;
      const store = (at: number) => must(old.cluster.stores[at], 'a store');
      await old.demote();
      store(0).crash();
      old.follow(next, options);
      await expectPromotes(scene);
      store(0).start();
      await sites.sleep(5_000);
      store(1).crash();
      await old.connect().putMany(VALUES);
      expect(await old.values()).toEqual(VALUES);
    },
    { stores: 3 },
  ));

test.for([1, 2, 3])('a merge continues after moves and a restart of all stores (seed %i)', (seed) =>
  withSplits(
    ['mtx', 'mfp'],
    async (scene) => {
      const { sites, old, next, options } = scene;
      await old.demote();
      await old.db.admin.move(3, 1);
      old.follow(next, options);
      await sites.until(() => old.cluster.newestConfig()?.extensions?.merge);
      await sites.sleep(40 * (seed - 1));
      for (const store of old.cluster.stores) store.crash();
      for (const store of old.cluster.stores) store.start();
      await expectPromotes(scene);
    },
    { stores: 3, seed },
  ),
);

test('a resync that merges can be killed at every step', { tags: 'release' }, async () => {
  for (let [step, hasSplit] = [1, false]; !hasSplit; step++) {
    await withSplits(['m', 't'], async (scene) => {
      const { old, next, options } = scene;
      await old.demote();
      await old.killedAt(step, ({ admin }) => followStandby(admin, { ...next.source, ...options }));
      const { extensions, shards } = await old.db.admin.config();
      hasSplit = extensions?.mergeEpoch !== undefined && shards.length === 2;
      old.follow(next, old.marker?.resync === undefined ? options : {});
      await expectPromotes(scene);
    });
  }
});
