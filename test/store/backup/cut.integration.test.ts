import { setImmediate } from 'node:timers/promises';
import { must, utf8Decode, Writer, Xxh64 } from '@flotilla/base';
import { Db } from '@flotilla/client';
import type { ClientCore } from '@flotilla/client/core';
import { hostTuning } from '@flotilla/host';
import { SimCluster } from '@flotilla/testkit/internal';
import {
  type BackupRecord,
  BackupStep,
  backupLimits,
  beginFrame,
  FrameKind,
  RecordDigest,
  writeBackupRequest,
} from '@flotilla/wire';
import { describe, expect, it } from 'vitest';
import { openCut } from '../../../packages/client/src/admin/backup/cut.ts';
import type { BackupCut, RestoreSource } from '../../../packages/client/src/admin/backup/ports.ts';

const SHARDS = 4;
const STEP_MS = 5;

type Values = Record<string, string>;

function valuesOf(count: number, value: string): Values {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, `${value}${at}`]));
}

async function recordsOf(cut: BackupCut, shard: number, valuesAbove = 0): Promise<BackupRecord[]> {
  const records: BackupRecord[] = [];
  for await (const page of cut.pages(shard, valuesAbove)) records.push(...page.records);
  return records;
}

/** Also compares each shard with its digest. */
async function contentsOf(cut: BackupCut): Promise<Values> {
  const values: Values = {};
  for (const { shard, recordDigest } of cut.shards) {
    const digest = new RecordDigest(new Xxh64());
    for (const record of await recordsOf(cut, shard)) {
      digest.add(record);
      values[utf8Decode(record.key)] = utf8Decode(must(record.value, 'a value'));
    }
    expect(digest.value()).toEqual(recordDigest);
  }
  return values;
}

class CutRig {
  readonly cluster: SimCluster;
  readonly core: ClientCore;
  readonly db: Db;

  constructor({ stores = 3, pieceBytes = 4_096 } = {}) {
    const tuning = { logKeepBytes: 4_096 };
    this.cluster = new SimCluster(1, { stores, groups: 2, shards: SHARDS, tuning, pieceBytes });
    this.cluster.bootstrap();
    this.core = this.cluster.addClient('app', 20_000).core;
    this.db = new Db(this.core);
  }

  get nowMs(): number {
    return this.cluster.world.time.monoMs();
  }

  /** Advances virtual time until the program ends. */
  async run(program: () => Promise<void>): Promise<void> {
    let isOver = false;
    const running = program().finally(() => {
      isOver = true;
    });
    running.catch(() => {});
    for (await setImmediate(); !isOver; await setImmediate()) this.cluster.world.time.advance(STEP_MS);
    await running;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.world.time.set(ms, resolve));
  }

  ownerOf(shard: number): number {
    return must(this.cluster.newestConfig()?.shards[shard], 'a shard').owner;
  }

  leaderOf(gid: number): string {
    return must(
      this.cluster.stores.find(({ node }) => node?.host.replica(gid)?.isLeader),
      'a leader',
    ).id;
  }

  stats(store = 's1') {
    return must(this.cluster.store(store).node?.stats().backups, 'the stats');
  }
}

describe('a cut', () => {
  it('keeps its contents while records are changed, deleted, created and expire', async () => {
    const rig = new CutRig();
    const { db, core } = rig;
    await rig.run(async () => {
      const before = valuesOf(600, 'old'.repeat(100));
      await db.putMany(before);
      await db.put('lease', 'held', { ttl: 2_000 });
      const cut = await openCut(core);
      await db.putMany(valuesOf(300, 'new'));
      await db.deleteRange({ from: 'k2', to: 'k5' });
      await db.putMany({ k20: 'again', fresh: 'new' });
      await rig.sleep(4_000);
      expect(await db.get('lease')).toBeUndefined();
      expect(rig.stats()).toMatchObject({ marks: SHARDS, lastSuccessMs: undefined });
      expect(rig.stats().imageBytes).toBeGreaterThan(300 * 300);
      expect(await contentsOf(cut)).toEqual({ ...before, lease: 'held' });
      await cut.close({ id: 'b1' });
      await rig.sleep(500);
      const lastSuccessMs = Math.max(...cut.shards.map(({ time }) => time));
      for (const { id } of rig.cluster.stores)
        expect(rig.stats(id)).toEqual({ marks: 0, imageBytes: 0, lastSuccessMs });
    });
  });

  it('splits small records and their images into pages of bounded length', async () => {
    const rig = new CutRig({ stores: 1, pieceBytes: backupLimits.pageBytes });
    await rig.run(async () => {
      const keys = Array.from({ length: 2_500 }, (_, at) => `{a}${at}`);
      await rig.db.putMany(keys.map((key) => [key, key] as const));
      const cut = await openCut(rig.core);
      await rig.db.putMany(keys.filter((_, at) => at % 7 === 0).map((key) => [key, 'new'] as const));
      await rig.db.deleteRange({ from: '{a}8' });
      const lengths: number[] = [];
      const { shard } = await rig.db.admin.where('{a}');
      for await (const { records } of cut.pages(shard, 0)) lengths.push(records.length);
      expect(lengths).toEqual([2_048, 452]);
      expect(await contentsOf(cut)).toEqual(Object.fromEntries(keys.map((key) => [key, key])));
    });
  });

  it('lists every key, with values only above a revision', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      const { version } = await rig.db.put('{a}old', '1');
      await rig.db.put('{a}new', '2');
      const cut = await openCut(rig.core);
      const { shard } = await rig.db.admin.where('{a}');
      const records = await recordsOf(cut, shard, version);
      expect(records.map(({ key, value }) => [utf8Decode(key), value && utf8Decode(value)])).toEqual([
        ['{a}new', '2'],
        ['{a}old', undefined],
      ]);
    });
  });

  it('survives restarts, a snapshot and verify, and is read from the last running replica', async () => {
    const rig = new CutRig();
    const { db, cluster } = rig;
    await rig.run(async () => {
      const before = valuesOf(200, 'old'.repeat(50));
      await db.putMany(before);
      cluster.store('s3').crash();
      const cut = await openCut(rig.core);
      for (let round = 0; round < 20; round++) {
        await db.putMany(valuesOf(100, `${round}`.repeat(100)));
        await rig.sleep(500);
      }
      cluster.store('s3').start();
      await rig.sleep(5_000);
      expect(cluster.world.logged.get('snapshot-installed')).toBeGreaterThan(0);
      for (const store of cluster.stores) store.crash();
      for (const store of cluster.stores) store.start();
      await rig.sleep(3_000);
      expect(await db.admin.verify()).toMatchObject({ result: 'verified' });
      cluster.store('s1').crash();
      cluster.store('s2').crash();
      expect(await contentsOf(cut)).toEqual(before);
    });
  });

  it('works through a store without replicas', async () => {
    const rig = new CutRig({ stores: 5 });
    const others = ['s1', 's2', 's3', 's4'];
    rig.cluster.world.links.cut(
      'confined',
      others.flatMap((id) => [`app>${id}`, `${id}>app`]),
    );
    await rig.run(async () => {
      const values = valuesOf(200, 'v'.repeat(1_000));
      await new Db(rig.cluster.addClient('writer').core).putMany(values);
      const cut = await openCut(rig.core);
      expect(await contentsOf(cut)).toEqual(values);
      await cut.close({ id: 'b1' });
    });
  });

  it('delays the move of a shard until the shard is released', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      const values = valuesOf(40, 'v');
      await rig.db.putMany(values);
      const source = rig.ownerOf(0);
      const cut = await openCut(rig.core);
      await rig.db.admin.move(0, 3 - source);
      await rig.sleep(backupLimits.markLife + 5_000);
      expect(rig.ownerOf(0)).toBe(source);
      expect(await rig.db.admin.moves()).toMatchObject([
        { problem: 'a backup has not copied the shard yet' },
      ]);
      expect(await contentsOf(cut)).toEqual(values);
      await cut.release(0);
      await rig.sleep(3_000);
      expect(rig.ownerOf(0)).toBe(3 - source);
    });
  });

  it('always opens during writes and moves', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      let isOver = false;
      const repeat = async (work: (round: number) => Promise<unknown>): Promise<number> => {
        let round = 0;
        while (!isOver) await work(round++);
        return round;
      };
      const loops = [
        repeat((round) => rig.db.putMany(valuesOf(8, `${round}`))),
        repeat((round) => rig.db.put(`t${round}`, '', { ttl: 1 })),
        repeat(async (round) => {
          await rig.db.admin.move(round % SHARDS, 3 - rig.ownerOf(round % SHARDS));
          await rig.sleep(20);
        }),
      ];
      for (let round = 0; round < 10; round++) {
        const cut = await openCut(rig.core);
        await contentsOf(cut);
        await cut.close();
        await rig.sleep(100 * (round % 5));
      }
      isOver = true;
      await Promise.all(loops);
      expect(rig.cluster.world.tally.counts.done).toBeGreaterThan(SHARDS + 4);
    });
  });

  it('is taken again if one group resumes its writes before another has set its marks', async () => {
    const rig = new CutRig();
    const { db, cluster } = rig;
    const distant = cluster.addClient('backup', 20_000).core;
    await rig.run(async () => {
      const places = await Promise.all(Object.keys(valuesOf(16, '')).map((key) => db.admin.where(key)));
      const keys = [1, 2].map(
        (group) =>
          must(
            places.find(({ gid }) => gid === group),
            'a key',
          ).key,
      );
      for (const gid of [1, 2]) await db.admin.transferLeader(gid, `s${gid}`);
      await new Db(distant).putMany(keys.map((key) => [key, '0'] as const));
      cluster.world.links.slow('distance', 'backup', 's2', backupLimits.hold + 200);
      const opening = openCut(distant);
      for (const endMs = rig.nowMs + 3_000; rig.nowMs < endMs; await rig.sleep(20))
        for (const key of keys) await db.increment(key);
      cluster.world.links.heal('distance');
      const values = await contentsOf(await opening);
      const [first, second] = keys.map((key) => Number(values[key])) as [number, number];
      expect([0, 1]).toContain(first - second);
    });
  });

  it('delays writes for a bounded time if its client does not confirm', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      await rig.db.put('a', '1');
      const { gid } = await rig.db.admin.where('a');
      const link = must(rig.core.leaderLink(gid), 'a connection to the leader');
      const request = link.nextRequest();
      const out = new Writer();
      beginFrame(out);
      out.u32(request);
      out.u32(gid);
      writeBackupRequest(out, { step: BackupStep.mark, attempt: 1 });
      const ignore = (): void => {};
      link.request(out, FrameKind.backup, request, {
        operations: 0,
        onReply: ignore,
        onAdminReply: ignore,
        onLost: ignore,
      });
      const fromMs = rig.nowMs;
      await rig.db.put('a', '2');
      expect(rig.nowMs - fromMs).toBeGreaterThan(backupLimits.hold - 10);
      expect(rig.nowMs - fromMs).toBeLessThan(backupLimits.hold + 150);
    });
  });

  it('is refused while another is open, and replaces one whose client has died', async () => {
    const rig = new CutRig();
    const other = rig.cluster.addClient('other');
    await rig.run(async () => {
      await rig.db.put('a', '1');
      const first = await openCut(other.core);
      await expect(openCut(rig.core)).rejects.toMatchObject({ reason: 'backup-running' });
      expect(await contentsOf(first)).toEqual({ a: '1' });
      await rig.db.put('a', '2');
      other.crash();
      const fromMs = rig.nowMs;
      expect(await contentsOf(await openCut(rig.core))).toEqual({ a: '2' });
      expect(rig.nowMs - fromMs).toBeLessThan(backupLimits.abandonedAfter + 3_000);
    });
  });

  it('is dropped if it is not renewed', async () => {
    const rig = new CutRig();
    const { gate, core } = rig.cluster.addClient('slow');
    await rig.run(async () => {
      const cut = await openCut(core);
      gate.pause();
      await rig.sleep(backupLimits.markLife - 2_000);
      expect(rig.stats().marks).toBe(SHARDS);
      await rig.sleep(4_000);
      expect(rig.stats().marks).toBe(0);
      gate.resume();
      await expect(recordsOf(cut, 0)).rejects.toMatchObject({ reason: 'backup-dropped' });
    });
  });

  it('is dropped once its images are large while the disk of a follower is full', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      const { gid, shard } = await rig.db.admin.where('{a}');
      const large = 'x'.repeat(backupLimits.imageBytesOnFullDisk / 2 + 1);
      await rig.db.putMany({ '{a}1': large, '{a}2': large });
      const follower = must(
        rig.cluster.stores.find(({ id }) => id !== rig.leaderOf(gid)),
        'a follower',
      );
      follower.freeBytes = hostTuning.diskFullBytes - 1;
      await rig.sleep(3_000);
      const cut = await openCut(rig.core);
      await rig.db.delete('{a}1');
      await rig.sleep(3_000);
      expect(await recordsOf(cut, shard)).toHaveLength(2);
      await rig.db.delete('{a}2');
      await rig.sleep(3_000);
      await expect(recordsOf(cut, shard)).rejects.toMatchObject({ reason: 'backup-dropped' });
    });
  });

  it('names an unavailable group, and stops at its signal', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      const stop = new AbortController();
      const cut = await openCut(rig.core, { signal: stop.signal });
      stop.abort();
      await expect(recordsOf(cut, 0)).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
      await cut.close();
      await rig.sleep(500);
      expect(rig.stats().marks).toBe(0);
      rig.cluster.store('s2').crash();
      rig.cluster.store('s3').crash();
      await expect(openCut(rig.core)).rejects.toMatchObject({
        code: 'FLOTILLA_UNAVAILABLE',
        message: expect.stringMatching(/^the backup could not start: group \d is unavailable/),
      });
    });
  });

  it('fails when its client closes', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      const cut = await openCut(rig.core);
      const reading = recordsOf(cut, 0);
      rig.core.close();
      await expect(reading).rejects.toMatchObject({ code: 'FLOTILLA_CLOSED' });
      await cut.close();
      await expect(openCut(rig.core)).rejects.toMatchObject({ code: 'FLOTILLA_CLOSED' });
    });
  });

  it.each([0, 30, 60, 90, 120, 180])(
    'does not block a doubling that starts %i ms later',
    async (offsetMs) => {
      const rig = new CutRig({ stores: 1 });
      const { world } = rig.cluster;
      const near = new Db(rig.cluster.addClient('near').core);
      await rig.run(async () => {
        // The empty shards split at once, and this one within seconds.
        const values = Object.fromEntries(
          Array.from({ length: 40 }, (_, at) => [`{t}${at}`, 'x'.repeat(1_000)]),
        );
        await rig.db.putMany(Object.entries(values));
        await near.admin.policy({ moveBytesPerSecond: 16_384 });
        world.links.slow('far', 'app', 's1', 50);
        const startMs = rig.nowMs;
        const copied = openCut(rig.core).then((cut) => contentsOf(cut).finally(() => cut.close()));
        await rig.sleep(offsetMs);
        const doubled = await near.admin.doubleShards({ from: SHARDS }).catch(({ reason }) => reason);
        expect(await copied).toEqual(values);
        while (doubled !== 'backup-running' && rig.cluster.newestConfig()?.depth !== 1) await rig.sleep(100);
        expect(rig.nowMs - startMs).toBeLessThan(10_000);
      });
    },
  );

  it('excludes a restore, and is excluded by one', async () => {
    const rig = new CutRig();
    await rig.run(async () => {
      const cut = await openCut(rig.core);
      const loading = Promise.withResolvers<void>();
      const mayFinish = Promise.withResolvers<void>();
      let isLoading = false;
      const from: RestoreSource = {
        ...cut,
        backupId: 'b1',
        clusterId: 'lost',
        async *systemItems() {},
        async *records() {
          isLoading = true;
          loading.resolve();
          await mayFinish.promise;
          yield [];
        },
      };
      const restored = rig.db.admin.restore({ from });
      await rig.sleep(3_000);
      expect(isLoading).toBe(false);
      await cut.close();
      await loading.promise;
      await expect(openCut(rig.core)).rejects.toMatchObject({ reason: 'restoring' });
      mayFinish.resolve();
      await restored;
      expect(await contentsOf(await openCut(rig.core))).toEqual({});
    });
  });
});
