import { generateKeyPairSync } from 'node:crypto';
import { must } from '@flotilla/base';
import {
  encryptedBackupStore,
  listRestorePoints,
  openRestorePoint,
  readBackupRevisions,
} from '@flotilla/client';
import { ClientCore, Journals, journalReads } from '@flotilla/client/core';
import { backupIds } from '@flotilla/client/internal/timelines';
import { hostTuning } from '@flotilla/host';
import { limits, MoveStep } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import { temporaryFile } from '../../../packages/cli/src/recovery/source/temporary-file.ts';
import { newPointName, type PointName } from '../../../packages/client/src/admin/backup/points/catalog.ts';
import { answerOf, finished } from '../../../packages/client/src/admin/backup/points/journal-calls.ts';
import { JournalTable } from '../../../packages/kv/src/backup/journal-table.ts';
import { MoveCalls } from '../../../packages/store/src/moves/move-calls.ts';
import { ArchiverRig, EVERY_MS } from '../../support/store/archiver-rig.ts';
import { memoryStore } from '../../support/store/memory-backup-store.ts';

afterEach(() => vi.restoreAllMocks());

test('points keep values of all sizes, deletions, expiry and roles, through the removal of a group', async () => {
  const rig = new ArchiverRig();
  const { db } = rig;
  const large = 'x'.repeat(limits.valueBytes);
  let [first, second] = ['', ''];
  await rig.run(async () => {
    await db.putMany({ kept: '0', deleted: '0' });
    rig.follow();
    await rig.next('created');
    await db.put('lease', 'held', { ttl: 3_000 });
    await db.put('session', 'open', { ttl: 600_000 });
    first = await rig.pointAfter({ large, empty: '' });
    await db.admin.leave([2]);
    await Promise.all(Array.from({ length: 100 }, () => db.increment('counter')));
    await db.deleteMany(['deleted', 'large']);
    await db.admin.auth.addUser('ada', { roles: ['admin'] });
    await rig.sleep(3_000);
    second = await rig.pointAfter({ last: '1' });
    expect((await db.admin.config()).groups).toHaveLength(1);
    for (const { journals } of rig.stats()) expect(journals?.bytes).toBeLessThan(4 * 4_096);
  });
  expect(rig.events.filter(({ event }) => event === 'created')).toHaveLength(1);
  const always = { kept: '0', session: 'open', empty: '' };
  expect(await rig.valuesAt(first)).toEqual({ ...always, deleted: '0', lease: 'held', large });
  expect(await rig.valuesAt(second)).toEqual({ ...always, counter: '100', last: '1' });
  expect((await openRestorePoint(rig.store, first, { temporaryFile })).auth).toBeUndefined();
  expect((await openRestorePoint(rig.store, second, { temporaryFile })).auth).toBeDefined();
});

test('an idle cluster stays quiesced and adds no file, and its last point stays current', async () => {
  const rig = new ArchiverRig();
  await rig.run(async () => {
    const { ended } = rig.follow({ fullEvery: 20_000 });
    await rig.next('created');
    await rig.pointAfter({ a: '1' });
    await rig.sleep(2 * hostTuning.quiesceMs);
    const names = [...rig.files.keys()];
    for (let second = 0; second < 90; second++) {
      await rig.sleep(1_000);
      for (const { quiesced, replicas } of rig.stats()) expect(quiesced).toBe(replicas);
    }
    expect([...rig.files.keys()]).toEqual(names);
    expect(Date.now() - rig.lastPointMs).toBeLessThan(3 * EVERY_MS);
    const { lastPointMs } = rig;
    const { lastRestorePointMs } = await rig.db.admin.status();
    expect([lastPointMs, rig.lastPointMs]).toContain(lastRestorePointMs);
    expect(await rig.pointAfter({ a: '2' })).not.toContain('gap');
    await rig.db.admin.unfollow();
    await expect(ended).rejects.toMatchObject({ reason: 'archiver-replaced' });
    await rig.pointAfter({ a: '3' });
    for (const { journals } of rig.stats()) expect(journals).toEqual({ bytes: 0, lastPointMs: undefined });
    expect((await rig.db.admin.status()).lastRestorePointMs).toBeUndefined();
  });
});

test('a second archiver continues the chain of the first, and a long absence is a gap', async () => {
  const rig = new ArchiverRig();
  let id = '';
  await rig.run(async () => {
    const first = rig.follow();
    const backupId = await rig.next('created');
    await rig.pointAfter({ a: '1' });
    await expect(rig.follow({ to: memoryStore() }).ended).rejects.toMatchObject({
      reason: 'already-followed',
    });
    const second = rig.follow();
    expect(await rig.next('resumed')).toBe(backupId);
    await expect(first.ended).rejects.toMatchObject({ reason: 'archiver-replaced' });
    await rig.pointAfter({ b: '2' });
    await second.stop();
    await rig.db.put('c', '3');
    await rig.sleep(61_000);
    rig.follow();
    id = await rig.next('point');
    expect((await listRestorePoints(rig.store, backupId)).map(({ followsGap }) => followsGap)).toEqual([
      false,
      false,
      false,
      true,
    ]);
  });
  expect(await rig.valuesAt(id)).toEqual({ a: '1', b: '2', c: '3' });
});

test('points continue during a slow full backup, and after writes whose outcome was unknown', async () => {
  const rig = new ArchiverRig();
  let [isSlow, failures] = [false, 0];
  const write: typeof rig.store.write = async (name, data) => {
    while (isSlow && name.endsWith('.records')) await rig.sleep(100);
    await rig.store.write(name, data);
    if (name.includes('/point-') && failures-- > 0) throw new Error('connection reset');
  };
  let [old, during, after] = ['', '', ''];
  await rig.run(async () => {
    rig.follow({ to: { ...rig.store, write }, fullEvery: 10_000 });
    old = await rig.next('created');
    isSlow = true;
    await rig.sleep(10_000);
    await rig.pointAfter({ a: '1' });
    failures = 2;
    during = await rig.pointAfter({ b: '2' });
    isSlow = false;
    await rig.next('created');
    after = await rig.pointAfter({ c: '3' });
  });
  expect(during).toContain(old);
  expect(await rig.valuesAt(during)).toEqual({ a: '1', b: '2' });
  await rig.store.deleteDirectory(old);
  expect(await rig.valuesAt(after)).toEqual({ a: '1', b: '2', c: '3' });
});

test.each<[string, (rig: ArchiverRig, backupId: string) => Promise<unknown>]>([
  ['the removal of its backup', ({ store }, backupId) => store.deleteDirectory(backupId)],
  ['the removal of its manifest', ({ store }, backupId) => store.delete(`${backupId}/manifest.json`)],
  [
    'damage to its manifest',
    async ({ files }, backupId) => files.set(`${backupId}/manifest.json`, Uint8Array.of(0)),
  ],
  ['the loss of a data file', ({ store }, backupId) => store.delete(`${backupId}/shard-0001.records`)],
  ['the loss of its last point', ({ store, files }) => store.delete([...files.keys()].at(-1) as string)],
  [
    'a clone has added points',
    async ({ files }, backupId) => {
      let last: PointName | undefined;
      for (const time of [Date.now(), Date.now() + 1]) {
        last = newPointName(backupId, last, time, false);
        files.set(last.id, Uint8Array.of(0));
      }
    },
  ],
])('the archiver takes a new backup after %s', async (_, disturb) => {
  const rig = new ArchiverRig();
  let id = '';
  await rig.run(async () => {
    rig.follow();
    const backupId = await rig.next('created');
    await rig.pointAfter({ a: '1' });
    await Promise.all([rig.next('created'), disturb(rig, backupId)]);
    id = await rig.pointAfter({ b: '2' });
  });
  expect(await rig.valuesAt(id)).toEqual({ a: '1', b: '2' });
});

test('without an archiver, a journal that outgrows its share of the disk is dropped, and writes continue', async () => {
  const rig = new ArchiverRig({ stores: 1, groups: 5 });
  let id = '';
  await rig.run(async () => {
    const { stop } = rig.follow();
    await rig.next('created');
    await rig.pointAfter({ a: '1' });
    await stop();
    const { lastPointMs } = rig;
    for (let count = 0; count < 5; count++) await rig.db.put('a', new Uint8Array(1e6));
    expect(rig.stats()[0]?.journals?.bytes).toBeGreaterThan(5e6);
    rig.cluster.store('s1').freeBytes = hostTuning.diskLowBytes - 1;
    await rig.pointAfter({ a: '2' });
    expect(rig.stats()[0]?.journals).toEqual({ bytes: 0, lastPointMs });
    rig.follow();
    await rig.next('created');
    id = await rig.pointAfter({ b: '3' });
  });
  expect(await rig.valuesAt(id)).toEqual({ a: '2', b: '3' });
});

test('a corrupt, missing or foreign file fails the later points, and not the earlier ones', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const [signKey, otherKey] = [0, 1].map(() =>
    generateKeyPairSync('ml-dsa-44').privateKey.export({ type: 'pkcs8', format: 'pem' }),
  );
  const ids: string[] = [];
  await rig.run(async () => {
    rig.follow({ signKey });
    await rig.next('created');
    for (const a of '123') ids.push(await rig.pointAfter({ a }));
    rig.follow({ signKey: otherKey });
    await rig.next('created');
  });
  const [early, middle, late] = ids as [string, string, string];
  expect(await openRestorePoint(rig.store, late, { temporaryFile, verifyKey: signKey })).toMatchObject({
    signature: 'verified',
  });
  await expect(
    openRestorePoint(rig.store, late, { temporaryFile, verifyKey: otherKey }),
  ).rejects.toMatchObject({
    reason: 'bad-signature',
  });
  const file = must(rig.files.get(middle), 'a file');
  const flipped = [2, 100, 200, 300].map((at) => Uint8Array.from(file).with(at, ~(file[at] as number)));
  for (const bytes of [
    ...flipped,
    file.subarray(0, -1),
    new Uint8Array(),
    Buffer.concat([file, file]),
    rig.files.get(early),
    undefined,
  ]) {
    if (bytes === undefined) rig.files.delete(middle);
    else rig.files.set(middle, bytes);
    await expect(openRestorePoint(rig.store, late, { temporaryFile })).rejects.toMatchObject({
      reason: 'damaged',
    });
    expect(await rig.valuesAt(early)).toEqual({ a: '1' });
  }
});

test('a pause ends by itself, and a write before the confirmation discards the point', async () => {
  const rig = new ArchiverRig();
  const journals = new Journals(rig.cluster.addClient('archiver', 20_000).core);
  await rig.run(async () => {
    await answerOf(journals.open());
    const steps = journals.point();
    const pause = steps.next().value as (done: (answers: unknown) => void) => void;
    const answers = await new Promise(pause);
    await rig.db.put('a', '1', { timeout: 300 });
    const confirm = steps.next(answers).value as typeof pause;
    expect(steps.next(await new Promise(confirm)).value).toMatchObject({
      failure: { message: expect.stringContaining('was written') },
    });
  });
});

test('a point succeeds while a shard is frozen', async () => {
  const rig = new ArchiverRig();
  const journals = new Journals(rig.cluster.addClient('archiver', 20_000).core);
  // A freeze can begin and end between two points, so its reply to the target is delayed.
  const { step } = MoveCalls.prototype;
  vi.spyOn(MoveCalls.prototype, 'step').mockImplementation(function (this: MoveCalls, group, entry, done) {
    const late: typeof done = (...reply) => void rig.sleep(1_000).then(() => done(...reply));
    step.call(this, group, entry, entry.step === MoveStep.freeze ? late : done);
  });
  await rig.run(async () => {
    await answerOf(journals.open());
    const left = rig.db.admin.leave([2]);
    await rig.sleep(200);
    await answerOf(journals.survey());
    const { shards } = await answerOf(journals.point());
    expect(shards.filter(({ frozenBy }) => frozenBy !== 0)).not.toEqual([]);
    await left;
  });
});

test('a position from another history of the cluster cannot be continued', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const journals = new Journals(rig.cluster.addClient('archiver', 20_000).core);
  await rig.run(async () => {
    const { shards } = await answerOf(journals.open());
    await rig.db.put('a', '1');
    const [ranges = []] = journalReads(
      shards.map((each) => ({ ...each, checksum: 1 })),
      (await answerOf(journals.point())).shards,
    );
    expect((await finished(journals.read(ranges))).failure?.details).toEqual({ reason: 'journal-lost' });
  });
});

test('an archiver waits for the restore of a replacement cluster', async () => {
  const lost = new ArchiverRig({ stores: 1 });
  let id = '';
  await lost.run(async () => {
    lost.follow();
    await lost.next('created');
    id = await lost.pointAfter({ a: '1' });
  });
  const from = await openRestorePoint(lost.store, id, { temporaryFile });
  const rig = new ArchiverRig({ stores: 1, seed: 2 });
  await rig.run(async () => {
    rig.follow({ to: lost.store });
    await rig.sleep(5_000);
    expect(await backupIds(lost.store)).toHaveLength(1);
    await rig.db.admin.restore({ from });
    await rig.next('created');
    id = await rig.pointAfter({ b: '2' });
  });
  expect(await lost.valuesAt(id)).toEqual({ a: '1', b: '2' });
});

test('an unwritable destination fails at once, and leaves no journal', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  await rig.run(async () => {
    const to = { ...rig.store, write: () => Promise.reject(new Error('read-only')) };
    await expect(rig.follow({ to }).ended).rejects.toMatchObject({ reason: 'storage' });
    await rig.db.put('a', '1');
    await rig.sleep(500);
    expect(rig.stats()[0]?.journals?.bytes).toBe(0);
  });
});

test('a restart on an idle cluster needs the permission to write, but not to delete', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const deny = () => Promise.reject(new Error('access denied'));
  await rig.run(async () => {
    rig.follow();
    const backupId = await rig.next('created');
    const names = [...rig.files.keys()];
    const ended = Promise.race([rig.follow({ to: { ...rig.store, write: deny } }).ended, rig.sleep(5_000)]);
    await expect(ended).rejects.toMatchObject({ reason: 'storage' });
    expect(rig.events.map(({ event }) => event)).not.toContain('resumed');
    rig.follow();
    expect(await rig.next('resumed')).toBe(backupId);
    expect([...rig.files.keys()]).toEqual(names);
    rig.follow({ to: { ...rig.store, delete: deny } });
    expect(await rig.next('resumed')).toBe(backupId);
    expect(await rig.valuesAt(await rig.pointAfter({ a: '1' }))).toEqual({ a: '1' });
  });
});

test('a wrong destination fails at once, even while the cluster is unavailable', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  rig.cluster.store('s1').crash();
  await rig.run(async () => {
    const to = { ...rig.store, directories: () => Promise.reject(new Error('no such bucket')) };
    const ended = Promise.race([rig.follow({ to }).ended, rig.sleep(5_000)]);
    await expect(ended).rejects.toMatchObject({ reason: 'storage' });
  });
});

test('the clock of an archiver dates neither the points nor the metric', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  await rig.run(async () => {
    rig.follow();
    const backupId = await rig.next('created');
    for (const aheadMs of [3_600_000, 20_000, -3_600_000, 0]) {
      rig.aheadMs = aheadMs;
      await rig.db.put('a', `${aheadMs}`);
      await rig.sleep(3_000);
      expect(rig.lastPointMs).toBeLessThan(rig.trueTime + EVERY_MS);
      const { time } = must((await listRestorePoints(rig.store, backupId)).at(-1), 'a point');
      expect(Math.abs(rig.trueTime - time)).toBeLessThan(4_000);
    }
  });
});

test('a full backup completes although its journal is lost', async () => {
  const rig = new ArchiverRig({ stores: 1, groups: 5 });
  let isSlow = true;
  const write: typeof rig.store.write = async (name, data) => {
    while (isSlow && name.endsWith('.records')) await rig.sleep(100);
    await rig.store.write(name, data);
  };
  await rig.run(async () => {
    rig.cluster.store('s1').freeBytes = hostTuning.diskLowBytes - 1;
    rig.follow({ to: { ...rig.store, write }, every: 5_000 });
    await rig.sleep(1_000);
    const [first] = await backupIds(rig.store);
    for (let count = 0; count < 5; count++) await rig.db.put('a', new Uint8Array(1e6));
    await rig.sleep(6_000);
    isSlow = false;
    expect(await rig.next('created')).toBe(first);
    expect(await rig.next('created')).not.toBe(first);
  });
});

test('points continue while a full backup waits to start', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  let isSlow = false;
  const write: typeof rig.store.write = async (name, data) => {
    while (isSlow && name.endsWith('start.json')) await rig.sleep(100);
    await rig.store.write(name, data);
  };
  let [during, after] = ['', ''];
  await rig.run(async () => {
    rig.follow({ to: { ...rig.store, write }, fullEvery: 10_000 });
    await rig.next('created');
    await rig.pointAfter({ a: '0' });
    isSlow = true;
    await rig.sleep(10_000);
    await rig.pointAfter({ a: '1' });
    during = await rig.pointAfter({ b: '2' });
    isSlow = false;
    const backupId = await rig.next('created');
    after = await rig.pointAfter({ c: '3' });
    expect(after).toContain(backupId);
  });
  expect(await rig.valuesAt(during)).toEqual({ a: '1', b: '2' });
  expect(await rig.valuesAt(after)).toEqual({ a: '1', b: '2', c: '3' });
});

test('an old backup or an old copy of the destination does not let a second archiver take over', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  await rig.run(async () => {
    const other = memoryStore();
    await rig.db.admin.backup({ to: other });
    rig.follow();
    await rig.next('created');
    const copy = memoryStore(new Map(rig.files));
    for (const a of '1234') await rig.pointAfter({ a });
    for (const to of [other, copy])
      await expect(rig.follow({ to }).ended).rejects.toMatchObject({
        reason: 'already-followed',
      });
  });
});

test('the archiver of a clone waits while the destination has recent writes that the clone lacks', async () => {
  const original = new ArchiverRig({ stores: 1 });
  const to = encryptedBackupStore(original.store, [new Uint8Array(32)]);
  await original.run(async () => {
    original.follow({ to });
    const backupId = await original.next('created');
    const id = await original.pointAfter({ a: '1' });
    expect(await readBackupRevisions(to, id)).not.toEqual(await readBackupRevisions(to, backupId));
  });
  // The same seed gives the same cluster ID.
  const clone = new ArchiverRig({ stores: 1 });
  await clone.run(async () => {
    clone.follow({ to });
    await clone.sleep(290_000);
    expect(await backupIds(to)).toHaveLength(1);
    await clone.next('created');
  });
});

test('archived changes that have yet to be deleted do not count towards the limit', async () => {
  const rig = new ArchiverRig({ stores: 1, groups: 5 });
  await rig.run(async () => {
    rig.follow();
    const backupId = await rig.next('created');
    vi.spyOn(JournalTable.prototype, 'trim').mockReturnValue(0);
    for (let count = 0; count < 5; count++) await rig.db.put('a', new Uint8Array(1e6));
    const before = await rig.pointAfter({ a: '1' });
    rig.cluster.store('s1').freeBytes = hostTuning.diskLowBytes - 1;
    await rig.sleep(2_000);
    const after = await rig.pointAfter({ a: '2' });
    expect(after).not.toBe(before);
    expect(after).toContain(backupId);
  });
});

test.each([
  ['manifest.json', true],
  ['shard-0001.records', false],
])('after a lost reply to the write of %s, the backup is kept: %s', async (file, isKept) => {
  const rig = new ArchiverRig();
  let failed = '';
  const write: typeof rig.store.write = async (name, data) => {
    await rig.store.write(name, data);
    if (!name.endsWith(failed || file)) return;
    failed = name;
    throw new Error('connection reset');
  };
  await rig.run(async () => {
    await rig.db.put('a', '1');
    rig.follow({ to: { ...rig.store, write } });
    expect(await rig.next('created')).not.toBe(failed.split('/')[0]);
  });
  expect(failed).toContain(file);
  expect(rig.files.has(failed)).toBe(isKept);
});

test('a new encryption key starts one full backup, even of an idle cluster, and points continue meanwhile', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const [oldKey, newKey] = [new Uint8Array(32), new Uint8Array(32).fill(1)];
  let isSlow = true;
  const write: typeof rig.store.write = async (name, data) => {
    while (isSlow && name.endsWith('.records')) await rig.sleep(100);
    await rig.store.write(name, data);
  };
  const to = encryptedBackupStore({ ...rig.store, write }, [newKey, oldKey]);
  let id = '';
  await rig.run(async () => {
    rig.follow({ to: encryptedBackupStore(rig.store, [oldKey]) });
    const old = await rig.next('created');
    rig.follow({ to });
    await rig.sleep(2_000);
    expect(await backupIds(to)).toHaveLength(2);
    await rig.db.put('a', '1');
    expect(await rig.next('point')).toContain(old);
    isSlow = false;
    const created = await rig.next('created');
    rig.follow({ to });
    expect(await rig.next('resumed')).toBe(created);
    id = await rig.pointAfter({ b: '2' });
  });
  await openRestorePoint(encryptedBackupStore(rig.store, [newKey]), id, { temporaryFile });
});

test('an archiver outlasts an outage, and exits when another cluster has its endpoints', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const store = rig.cluster.store('s1');
  await rig.run(async () => {
    const { ended } = rig.follow();
    await rig.next('created');
    store.crash();
    await rig.sleep(10_000);
    store.start();
    await Promise.all([rig.db.put('a', '1'), rig.next('point')]);
    vi.spyOn(ClientCore.prototype, 'onWelcome').mockReturnValue({ refusal: 'wrong-cluster', reason: '' });
    store.crash();
    store.start();
    await expect(Promise.race([ended, rig.sleep(20_000)])).rejects.toMatchObject({
      code: 'FLOTILLA_CLUSTER_MISMATCH',
    });
  });
});

test('a backup whose first write fails leaves no directory', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  const write = async (name: string): Promise<void> => {
    rig.files.set(`${name}.tmp`, new Uint8Array());
    throw new Error('no space left');
  };
  await rig.run(() => expect(rig.follow({ to: { ...rig.store, write } }).ended).rejects.toThrow('no space'));
  expect(await backupIds(rig.store)).toEqual([]);
});

test('the last point of an idle cluster does not advance while the destination fails', async () => {
  const rig = new ArchiverRig({ stores: 1 });
  await rig.run(async () => {
    rig.follow();
    await rig.next('created');
    const files = vi.spyOn(rig.store, 'files').mockRejectedValue(new Error('no such bucket'));
    await rig.sleep(10 * EVERY_MS);
    expect(rig.events.at(-1)).toMatchObject({
      event: 'retrying',
      message: expect.stringContaining('no such bucket'),
    });
    expect(Date.now() - rig.lastPointMs).toBeGreaterThan(6 * EVERY_MS);
    files.mockRestore();
    await rig.sleep(8 * EVERY_MS);
    expect(Date.now() - rig.lastPointMs).toBeLessThan(3 * EVERY_MS);
  });
});
