import { EMPTY_BYTES } from '@flotilla/base';
import { countChanges, openRestorePoint, readBackupPrefix } from '@flotilla/client';
import { ClientCore } from '@flotilla/client/core';
import { Op } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import { temporaryFile } from '../../../packages/cli/src/recovery/source/temporary-file.ts';
import { ArchiverRig } from '../../support/store/archiver-rig.ts';

vi.setConfig({ testTimeout: 120_000 });
afterEach(() => vi.restoreAllMocks());

test('the counts add up to the keys that each point restores, also while committed deletes are still intents', async () => {
  const rig = new ArchiverRig();
  const keys = Array.from({ length: 1_200 }, (_, at) => `k${at}`);
  // The rig runs its programs in steps of 20 ms, so a commit would otherwise never come just before a point.
  const { submit } = ClientCore.prototype;
  let commits = 0;
  vi.spyOn(ClientCore.prototype, 'submit').mockImplementation(function (this: ClientCore, operation) {
    const send = (): void => submit.call(this, operation);
    if ('op' in operation && operation.op === Op.commit) rig.cluster.world.time.set(commits++ % 20, send);
    else send();
  });
  let last = '';
  await rig.run(async () => {
    const archiver = rig.follow({ every: 100 });
    await rig.next('created');
    await rig.db.putMany(keys.map((key) => [key, ''] as const));
    const deleteAll = async (): Promise<void> => {
      while (keys.length > 0) {
        const own = keys.splice(0, 4);
        await rig.db.transaction(async (tx) => {
          for (const key of own) tx.delete(key);
        });
      }
    };
    await Promise.all(Array.from({ length: 20 }, deleteAll));
    last = await rig.pointAfter({ end: '' });
    await archiver.stop();
  });
  let [counted, withIntents] = [0, 0];
  const options = { prefix: EMPTY_BYTES, isWanted: () => true, onBlock: () => {} };
  for await (const { id, writes, deletes } of countChanges(rig.store, last, options)) {
    counted += writes - deletes;
    const source = await openRestorePoint(rig.store, id, { temporaryFile });
    let restored = 0;
    await readBackupPrefix(source, [EMPTY_BYTES], async ({ length }) => {
      restored += length;
    });
    expect(counted).toBe(restored);
    if (source.shards.reduce((sum, { records }) => sum + records, 0) !== restored) withIntents++;
  }
  expect(counted).toBe(1);
  expect(withIntents).toBeGreaterThan(0);
});
