import type { ArchiveStore, TemporaryFile } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { withPair } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

test('a promotion downloads each point once', () =>
  withPair(async ({ primary, standby, follower }) => {
    await follower.stop();
    const ids: string[] = [];
    for (const a of '234') ids.push(await primary.pointAfter({ a }));
    const read = vi.fn(primary.store.read);
    await standby.promote(primary, { from: { ...primary.store, read }, acceptLoss: true, id: ids.at(-1) });
    expect(
      read.mock.calls
        .flat()
        .filter((name) => name.includes('/point-'))
        .sort(),
    ).toEqual(ids);
    expect(await standby.values()).toEqual({ a: '4' });
  }));

test.for([1, 3, 6])(
  'a promotion needs no space for its downloads, if write %i finds the disk full',
  (failing) =>
    withPair(async ({ primary, standby, follower }) => {
      await follower.stop();
      for (const a of '23') await primary.pointAfter({ a });
      let writes = 0;
      const temporaryFile = (): TemporaryFile => {
        const file = primary.source.temporaryFile();
        const write: TemporaryFile['write'] = (position, bytes) => {
          if (++writes === failing) throw new Error('no space');
          file.write(position, bytes);
        };
        return { ...file, write };
      };
      await standby.promote(primary, { temporaryFile, acceptLoss: true });
      expect(writes).toBeGreaterThan(failing);
      expect(await standby.values()).toEqual({ a: '3' });
    }),
);

test('a promotion never loses more than its plan', () =>
  withPair(async ({ primary, standby, follower, archiver }) => {
    await follower.stop();
    const id = await primary.pointAfter({ a: '2' });
    await archiver.stop();
    const onPlan = async (): Promise<void> => void primary.files.delete(id);
    await expect(standby.promote(primary, { onPlan, acceptLoss: true })).rejects.toMatchObject({
      reason: 'point-unreachable',
    });
  }));

test.for(['a gap', 'a stopped archiver'])(
  'the loss of a backup after %s needs the ID of the point',
  (cause) =>
    withPair(async ({ sites, primary, standby, first }) => {
      const { admin } = primary.db;
      await admin.unfollow();
      await admin.backup({ to: primary.store });
      expect((await standby.plan(primary)).laterBackup).toBeUndefined();
      await primary.db.put('a', '2');
      if (cause === 'a gap') {
        primary.archive();
        await sites.until(() => primary.backups.length === 2);
      } else await admin.backup({ to: primary.store });
      await expect(standby.promote(primary, { acceptLoss: true })).rejects.toMatchObject({
        reason: 'avoidable-loss',
        message: expect.stringContaining(`--id ${first}`),
      });
      await standby.promote(primary, { acceptLoss: true, id: first });
      expect(await standby.values()).toEqual({ a: '1' });
    }),
);

test('a new follower waits for an unreachable destination', () =>
  withPair(async ({ sites, primary, first }) => {
    const late = sites.add();
    const read: ArchiveStore['read'] = (name) => {
      if (late.events.length < 3)
        throw Object.assign(new Error('connection refused'), { code: 'ECONNREFUSED' });
      return primary.store.read(name);
    };
    late.follow(primary, { from: { ...primary.store, read } });
    await late.reach(first);
    expect(late.events[0]).toMatchObject({ event: 'retrying', message: expect.stringContaining('refused') });
  }));
