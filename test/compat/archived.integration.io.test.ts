import { connect, type Db, encryptedBackupStore } from '@flotilla/client';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { DirectoryStore } from '../../packages/cli/src/recovery/destination/directory-store.ts';
import { workingTree } from '../support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { settled } from '../support/process/shards.ts';
import {
  ARCHIVED_SINCE,
  type Archived,
  commitAtomic,
  commitTransaction,
  ENCRYPTION_KEY,
  encryptionFlag,
  PHASES,
  type Phase,
} from './fixture/archived.ts';
import { describeRecords } from './fixture/fixture.ts';
import { SHARDS } from './fixture/generate.ts';
import { expectMigrated, Stores, setClock } from './fixture/stores.ts';
import { readExpected, unpackFiles } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

let data: string;
let archive: string;

async function withStore(
  settings: Readonly<Record<string, string>>,
  work: (db: Db, address: string) => Promise<void>,
): Promise<void> {
  await using stores = new Stores();
  const { address } = await stores.start({ id: 's1', ...settings });
  await using db = await connect({ endpoints: address, timeoutMs: 30_000 });
  await work(db, address);
}

/** Repeats the requests of all phases up to `last`, which must leave the records as they were. */
async function expectIntact(db: Db, last: Phase, records: Archived['records']): Promise<void> {
  for (const phase of PHASES.slice(0, PHASES.indexOf(last) + 1)) {
    expect(await commitAtomic(db, `${phase}/atomic`), phase).toBe(true);
    expect(await commitTransaction(db, `${phase}/transaction`), phase).toBe(true);
    expect(await db.settle(`${phase}/atomic`)).toBe('applied');
    await expect(commitAtomic(db, `${phase}/atomic`, 2)).rejects.toMatchObject({
      code: 'FLOTILLA_REQUEST_ID_REUSED',
    });
    await expect(commitAtomic(db, `${phase}/cancelled`)).rejects.toMatchObject({
      code: 'FLOTILLA_REQUEST_CANCELLED',
    });
  }
  expect(await describeRecords(db)).toEqual(records);
}

function expectRestored({ phase, time, records }: Archived['points'][number]): Promise<void> {
  return withStore(
    { data: temporaryDirectory(), bootstrap: 's1', shards: `${SHARDS}` },
    async (db, address) => {
      await db.admin.join({ 1: ['s1'] });
      await settled(db);
      await workingTree.output(['restore', archive, '--at', time, encryptionFlag(), '--endpoints', address]);
      await expectIntact(db, phase, records);
    },
  );
}

describe.each(testedReleases(ARCHIVED_SINCE))('a store and its encrypted archive that %s left', (release) => {
  const { killedAtMs, records, points } = readExpected<Archived>(release, 'archived');

  beforeEach(() => {
    [data, archive] = [temporaryDirectory(), temporaryDirectory()];
    unpackFiles(release, 'archived', data);
    unpackFiles(release, 'archive', archive);
    setClock(killedAtMs + 10_000);
  });

  afterEach(() => {
    vi.restoreAllMocks();
    removeDirectories();
  });

  test('the compressed tables keep their records and receipts through a compaction', async () => {
    await withStore({ data }, async (db, address) => {
      await expectIntact(db, 'journal', records);
      await expectMigrated(db);
      await workingTree.output(['compact', 's1', '--endpoints', address]);
    });
    await withStore({ data }, (db) => expectIntact(db, 'journal', records));
  });

  test.each(points)('$phase needs the key, and restores its records and receipts', async (point) => {
    const verify = ['backup', 'verify', archive, '--at', point.time];
    expect(await workingTree.run(verify)).toMatchObject({
      code: 1,
      err: expect.stringContaining('encrypted'),
    });
    await workingTree.output([...verify, encryptionFlag()]);
    await expectRestored(point);
  });

  test('an archiver continues from the journals, without a new backup', async () => {
    const events: string[] = [];
    await withStore({ data }, async (db) => {
      const stop = new AbortController();
      await db.admin.follow({
        to: encryptedBackupStore(new DirectoryStore(archive), [ENCRYPTION_KEY]),
        every: 100,
        signal: stop.signal,
        onEvent({ event }) {
          if (event !== 'retrying') events.push(event);
          if (events.length === 2) stop.abort();
        },
      });
    });
    expect(events).toEqual(['resumed', 'point']);
    await expectRestored({ phase: 'journal', time: 'latest', records });
  });
});
