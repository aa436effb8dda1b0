import { createHash, generateKeyPairSync, randomBytes } from 'node:crypto';
import { must } from '@flotilla/base';
import { encryptedBackupStore, type SuccessionEvent } from '@flotilla/client';
import { demoteCluster, takeOverFrom, undoDemotion } from '@flotilla/client/internal/standby';
import { afterEach, expect, test, vi } from 'vitest';
import { choose, memoryDestination } from '../../support/store/choose-source.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';
import { type Site, Sites, withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

/** Longer than the interval at which archivers and followers read the records. */
const POLL_MS = 6_000;
const disaster = { acceptLoss: true, takeOver: true };
const signKey = generateKeyPairSync('ml-dsa-44').privateKey.export({ type: 'pkcs8', format: 'pem' });
const deny = (): Promise<never> => Promise.reject(new Error('access denied'));

function recordsOf({ files }: Site): string[] {
  return [...files.keys()].filter((name) => name.startsWith('succession/'));
}

function archive(site: Site): SuccessionEvent[] {
  const events: SuccessionEvent[] = [];
  site.archive({ onSuccession: (event) => events.push(event) });
  return events;
}

test('a primary that returns after a takeover is demoted, keeps its last writes, and can be reopened', () =>
  withPair(async ({ sites, primary, standby, archiver, first }) => {
    await archiver.stop();
    await primary.db.put('a', 'lost');
    expect(await standby.promote(primary, disaster)).toMatchObject({ formerClusterId: primary.db.clusterId });
    await standby.promote(primary, disaster);
    expect(recordsOf(primary)).toHaveLength(1);
    const events = archive(primary);
    await sites.until(() => events.length === 2, events);
    const id = must(primary.points.at(-1), 'a point');
    expect(events).toEqual([
      { event: 'replaced', successorClusterId: standby.db.clusterId },
      { event: 'last-point', id, takeoverPointId: first },
    ]);
    await expect(primary.db.put('a', '3', { timeout: 500 })).rejects.toThrow('demoted');
    expect(await (await primary.restored(id)).values()).toEqual({ a: 'lost' });
    const undo = (force: boolean) => undoDemotion(primary.db.admin, { to: primary.store, force });
    await expect(undo(false)).rejects.toMatchObject({ reason: 'already-promoted' });
    await undo(true);
    await sites.sleep(POLL_MS);
    expect(await primary.values()).toEqual({ a: 'lost' });
  }));

test('an archiver finishes a demotion that was interrupted', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    await standby.promote(primary, disaster);
    const to = primary.store;
    for (let step = 1; primary.marker?.role !== 'demoted'; step++)
      await primary.killedAt(step, ({ admin }) => demoteCluster(admin, { to }));
    const events = archive(primary);
    await sites.until(() => events.length === 2, events);
    for (const key of 'abcdefgh')
      await expect(primary.db.put(key, '', { timeout: 200 })).rejects.toThrow('demoted');
  }));

test('a drill changes neither the primary nor the destination', () =>
  withPair(async ({ sites, primary, standby }) => {
    expect(await standby.promote(primary, { acceptLoss: true })).toMatchObject({ isDrill: true });
    await sites.sleep(POLL_MS);
    expect(recordsOf(primary)).toEqual([]);
    expect(await primary.values()).toEqual({ a: '1' });
  }));

test('a drill after an undo without a record does not close the primary', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await primary.demote();
    await archiver.stop();
    await undoDemotion(primary.db.admin, { to: memoryStore(), force: true });
    await standby.promote(primary, { acceptLoss: true });
    const events = archive(primary);
    await sites.sleep(POLL_MS);
    expect(events).toEqual([{ event: 'warning', message: expect.stringContaining('still accepts writes') }]);
    expect(await primary.values()).toEqual({ a: '1' });
  }));

test.for([{ heartbeat: 1_000 }, { every: 60_000 }])(
  'a takeover from a primary that serves needs force: %j',
  (flags) =>
    withPair(async ({ sites, primary, standby, archiver }) => {
      await archiver.stop();
      primary.archive(flags);
      for (const command of ['plan', 'promote'] as const)
        await expect(standby[command](primary, disaster)).rejects.toMatchObject({
          reason: 'primary-running',
        });
      expect(standby.marker?.role).toBe('following');
      await standby.promote(primary, { ...disaster, force: true });
      await sites.until(() => primary.marker?.role === 'demoted');
    }),
);

test('a takeover that cannot be recorded opens the cluster only by force, and a later command records it', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    const promote = (force: boolean) =>
      standby.promote(primary, { ...disaster, force, from: { ...primary.store, write: deny } });
    await expect(promote(false)).rejects.toMatchObject({ reason: 'destination-unusable' });
    expect(standby.marker?.promotion).toBeUndefined();
    await expect(promote(true)).rejects.toMatchObject({ reason: 'takeover-not-recorded' });
    expect(await standby.values()).toEqual({ a: '1' });
    for (const changed of [true, false])
      expect(await takeOverFrom(standby.db.admin, primary.source)).toMatchObject({ changed });
    primary.archive();
    await sites.until(() => primary.marker?.role === 'demoted');
  }));

test('a restored cluster takes over from the last successor of its source', () =>
  withPair(async ({ sites, primary, standby, first }) => {
    await primary.demote();
    await standby.promote(primary);
    const { admin } = (await primary.restored(first)).db;
    await expect(takeOverFrom(admin, primary.source)).rejects.toMatchObject({ reason: 'succession-unknown' });
    standby.archive({ to: primary.store });
    await sites.until(() => standby.backups.length > 0);
    await expect(takeOverFrom(admin, primary.source)).rejects.toMatchObject({ reason: 'primary-running' });
    expect(await takeOverFrom(admin, { ...primary.source, force: true })).toMatchObject({
      formerClusterId: standby.db.clusterId,
    });
    await sites.until(() => standby.marker?.role === 'demoted');
  }));

test('a takeover with the wrong endpoints or destination records nothing', () =>
  withPair(async ({ sites, primary, standby }) => {
    const { source } = primary;
    const replaces = primary.db.clusterId;
    for (const [{ db }, options, reason] of [
      [standby, source, 'not-primary'],
      [primary, source, 'no-origin'],
      [primary, { ...source, replaces }, 'same-cluster'],
      [sites.add(), { from: memoryStore(), replaces, force: true }, 'not-followed'],
    ] as const)
      await expect(takeOverFrom(db.admin, options)).rejects.toMatchObject({ reason });
    expect(recordsOf(primary)).toEqual([]);
  }));

test('a follower of a replaced primary is not healthy, and names the successor', () =>
  withPair(async ({ sites, primary, standby }) => {
    const other = sites.add();
    other.follow(primary);
    await other.reach((await primary.demote()).point.id);
    await standby.promote(primary);
    await sites.sleep(POLL_MS);
    expect((await other.db.admin.status()).standby).toMatchObject({
      state: 'stopped',
      problem: { message: expect.stringContaining(standby.db.clusterId) },
    });
  }));

test('a copy of the destination that receives no deletions shows an undo', () =>
  withPair(async ({ primary, standby }) => {
    await primary.demote();
    const earlier = [...primary.files];
    await undoDemotion(primary.db.admin, { to: primary.store });
    const from = memoryStore(new Map([...earlier, ...primary.files]));
    await expect(standby.promote(primary, { from })).rejects.toMatchObject({ reason: 'loss-not-accepted' });
  }));

test('a corrupt takeover closes nothing, and is reported', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    await standby.promote(primary, { ...disaster, force: true });
    primary.files.set(must(recordsOf(primary)[0], 'a record'), Buffer.from('{}'));
    const events = archive(primary);
    await primary.pointAfter({ a: '2' });
    expect(events).toEqual([{ event: 'warning', message: expect.stringContaining('corrupt') }]);
    const repeat = (force: boolean) =>
      takeOverFrom(standby.db.admin, { ...primary.source, id: standby.marker?.point?.id, force });
    await expect(repeat(false)).rejects.toMatchObject({ reason: 'succession-unknown' });
    await repeat(true);
    await sites.until(() => primary.marker?.role === 'demoted');
  }));

test.for(['before its last check', 'before its write'])(
  'a takeover that another overtakes %s is refused, and the former primary is closed',
  (moment) =>
    withPair(async ({ sites, primary, standby, archiver, first }) => {
      await archiver.stop();
      const { store } = primary;
      const { admin } = (await primary.restored(first)).db;
      const win = (force = true) => takeOverFrom(admin, { ...primary.source, force });
      const isEarly = moment === 'before its last check';
      const write: typeof store.write = (name, data) => win().then(() => store.write(name, data));
      const overtaken = isEarly ? { onWait: () => void win() } : { from: { ...store, write } };
      await expect(standby.promote(primary, { ...disaster, ...overtaken })).rejects.toMatchObject({
        reason: 'succession-conflict',
      });
      expect(standby.marker?.promotion).toBeUndefined();
      expect(recordsOf(primary)).toHaveLength(isEarly ? 1 : 2);
      primary.archive();
      await sites.until(() => primary.marker?.role === 'demoted');
      if (!isEarly) await expect(win(false)).rejects.toMatchObject({ reason: 'succession-unknown' });
      expect(await win()).toMatchObject({ changed: !isEarly });
    }),
);

test('a promotion records no takeover if the primary returns after the first check', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    const onWait = vi.fn();
    const from = { ...primary.store };
    from.files = async (directory, range) => {
      if (standby.marker?.role === 'promoting') {
        from.files = primary.store.files;
        primary.archive();
        await sites.sleep(1_000);
      }
      return primary.store.files(directory, range);
    };
    const files: typeof from.files = (directory, range) => from.files(directory, range);
    await expect(
      standby.promote(primary, { ...disaster, from: { ...from, files }, onWait }),
    ).rejects.toMatchObject({
      reason: 'primary-running',
      message: expect.stringContaining('still a closed standby'),
    });
    expect(onWait).toHaveBeenCalledExactlyOnceWith(17_000);
    expect(recordsOf(primary)).toEqual([]);
    standby.follow(primary);
    await standby.reach(await primary.pointAfter({ a: '2' }));
  }));

test('a takeover omits later writes only if it names its point, and a restore then names them', () =>
  withPair(async ({ primary, archiver, first }) => {
    const { admin } = (await primary.restored(first)).db;
    const last = await primary.pointAfter({ a: '2' });
    await archiver.stop();
    for (const options of [{}, { id: last }])
      await expect(takeOverFrom(admin, { ...primary.source, ...options })).rejects.toMatchObject({
        reason: 'avoidable-loss',
        message: expect.stringContaining(`--id ${first}`),
      });
    expect(await takeOverFrom(admin, { ...primary.source, id: first })).toMatchObject({ changed: true });
    expect(await takeOverFrom(admin, primary.source)).toMatchObject({ changed: false });
    const { id } = await admin.backup({ to: primary.store });
    const destination = memoryDestination(primary.files);
    const chosen = await choose(destination, {});
    expect(chosen.id).toBe(id);
    const [, timeline] = must(/--timeline (\w+)$/m.exec(chosen.notes) ?? undefined, 'a command');
    expect(await choose(destination, { timeline })).toMatchObject({ id: last });
  }));

test('later points without a write need no consent', () =>
  withPair(async ({ sites, primary, archiver, first }) => {
    await archiver.stop();
    const beating = primary.archive({ heartbeat: 600 });
    await sites.sleep(2_000);
    await beating.stop();
    expect(primary.points.at(-1)).not.toBe(first);
    const { admin } = (await primary.restored(first)).db;
    expect(await takeOverFrom(admin, primary.source)).toMatchObject({ changed: true });
  }));

test('an archiver that may not read the records warns, and continues', () =>
  withPair(async ({ primary, standby, archiver }) => {
    await archiver.stop();
    const { store } = primary;
    primary.store = { ...store, files: (name) => (name === 'succession' ? deny() : store.files(name)) };
    const events = archive(primary);
    await standby.reach(await primary.pointAfter({ a: '2' }));
    expect(events).toEqual([{ event: 'warning', message: expect.stringContaining('access denied') }]);
  }));

test('an archiver that signs obeys only a signed takeover', () =>
  withPair(async ({ sites, primary, standby, archiver }) => {
    await archiver.stop();
    const copy = new Map(primary.files);
    await standby.promote(primary, { ...disaster, force: true, from: memoryStore(copy) });
    for (const [name, bytes] of copy) primary.files.set(name, bytes);
    primary.archive({ signKey });
    await sites.sleep(POLL_MS);
    expect(await primary.values()).toEqual({ a: '1' });
    await expect(takeOverFrom(standby.db.admin, primary.source)).rejects.toMatchObject({
      reason: 'sign-key-needed',
    });
    await takeOverFrom(standby.db.admin, { ...primary.source, signKey });
    await sites.until(() => primary.marker?.role === 'demoted');
  }));

test('an archiver that fails at the new key of its successor first demotes its cluster, also if that starts late', () => {
  const sites = new Sites();
  const [primary, standby] = [sites.add(), sites.add()];
  const [plain, oldKey, newKey] = [primary.store, randomBytes(32), randomBytes(32)];
  return sites.run(async () => {
    primary.store = encryptedBackupStore(plain, [oldKey]);
    const archiver = primary.archive();
    standby.follow(primary);
    await standby.reach(await primary.pointAfter({ a: '1' }));
    await archiver.stop();
    await standby.promote(primary, disaster);
    standby.archive({ to: encryptedBackupStore(plain, [newKey, oldKey]) });
    await sites.until(() => standby.backups.length > 0);
    for (const store of primary.cluster.stores) store.crash();
    const failed = expect(primary.db.admin.follow({ to: primary.store })).rejects.toMatchObject({
      reason: 'wrong-key',
    });
    await sites.sleep(60_000);
    for (const store of primary.cluster.stores) store.start();
    await failed;
    expect(primary.marker?.role).toBe('demoted');
  });
});

test.for([true, false])(
  'a takeover warns if the former primary may lack its encryption key (%s)',
  (isRotated) => {
    const sites = new Sites();
    const [primary, standby] = [sites.add(), sites.add()];
    const [plain, oldKey, onWarning] = [primary.store, randomBytes(32), vi.fn()];
    return sites.run(async () => {
      primary.store = encryptedBackupStore(plain, [oldKey]);
      const archiver = primary.archive();
      standby.follow(primary);
      await standby.reach(await primary.pointAfter({ a: '1' }));
      await archiver.stop();
      const from = encryptedBackupStore(plain, isRotated ? [randomBytes(32), oldKey] : [oldKey]);
      await standby.promote(primary, { ...disaster, from, onWarning });
      expect(onWarning.mock.calls).toEqual(
        isRotated ? [[expect.stringContaining('older encryption key')]] : [],
      );
    });
  },
);

test('a switch needs neither a signing key, nor the encryption key of an earlier cancelled switch', () => {
  const sites = new Sites();
  const [primary, standby] = [sites.add(), sites.add()];
  const [plain, oldKey, newKey] = [primary.store, randomBytes(32), randomBytes(32)];
  return sites.run(async () => {
    primary.store = encryptedBackupStore(plain, [newKey]);
    primary.archive({ signKey });
    standby.follow(primary, { verifyKey: signKey });
    await standby.reach(await primary.pointAfter({ a: '1' }));
    const to = encryptedBackupStore(plain, [oldKey, newKey]);
    await demoteCluster(primary.db.admin, { to });
    for (const force of [false, true])
      await expect(undoDemotion(primary.db.admin, { to: plain, force })).rejects.toMatchObject({
        reason: 'wrong-key',
        message: expect.not.stringContaining('run it again'),
      });
    expect(primary.marker?.role).toBe('demoted');
    await undoDemotion(primary.db.admin, { to });
    await sites.sleep(POLL_MS);
    await standby.reach(await primary.pointAfter({ a: '2' }));
    await primary.demote();
    const onWarning = vi.fn();
    expect(await standby.promote(primary, { onWarning })).toMatchObject({
      isLossless: true,
    });
    expect(onWarning).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('--sign-key'));
    expect(await takeOverFrom(standby.db.admin, { ...primary.source, signKey })).toMatchObject({
      changed: true,
    });
  });
});

test('a promotion after a demotion by version 0.6.0 adds the note that its undo reads', () =>
  withPair(async ({ primary, standby }) => {
    const { files, db, store: to } = primary;
    await primary.demote();
    const name = must(recordsOf(primary)[0], 'a record');
    const { point, positionsSha256 } = JSON.parse(Buffer.from(must(files.get(name), name)).toString()).record;
    const note = `demotions/${createHash('sha256').update(db.clusterId).digest('hex').slice(0, 32)}`;
    files.delete(name);
    files.set(`${note}.json`, Buffer.from(JSON.stringify({ time: point.time, sha256: positionsSha256 })));
    expect(await standby.promote(primary)).toMatchObject({ isLossless: true });
    expect(files.has(`${note}-promoted.json`)).toBe(true);
    for (const each of recordsOf(primary)) files.delete(each);
    await expect(undoDemotion(db.admin, { to })).rejects.toThrow(standby.db.clusterId);
  }));

test.for([false, true])(
  'a promotion that is repeated at a later point links the timelines (explicit: %s)',
  (takeOver) =>
    withPair(async ({ sites, primary, standby, archiver, follower }) => {
      const { store, files } = primary;
      await Promise.all([archiver.stop(), follower.stop()]);
      primary.archive({ heartbeat: 600 });
      await primary.demote();
      const stop = new AbortController();
      const write: typeof store.write = (name, data) => store.write(name, data).then(() => stop.abort());
      await expect(
        standby.promote(primary, { takeOver, from: { ...store, write }, signal: stop.signal }),
      ).rejects.toThrow('unfinished');
      await sites.sleep(2_000);
      const { point } = await standby.promote(primary, { takeOver });
      const { id } = await standby.db.admin.backup({ to: store });
      expect(await choose(memoryDestination(files), {})).toEqual({
        id,
        notes: expect.stringContaining(new Date(point.time).toISOString()),
      });
    }),
);

test('a forced takeover warns that it cannot fence a cluster with another destination', () =>
  withPair(async ({ primary, standby, first }) => {
    await primary.demote();
    await standby.promote(primary);
    const onWarning = vi.fn();
    await takeOverFrom((await primary.restored(first)).db.admin, {
      ...primary.source,
      force: true,
      onWarning,
    });
    expect(onWarning).toHaveBeenCalledExactlyOnceWith(
      expect.stringContaining(`--replaces ${standby.db.clusterId}`),
    );
  }));
