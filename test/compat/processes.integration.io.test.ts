// @module-tag release
import { connect } from '@flotilla/client';
import { afterEach, expect, test, vi } from 'vitest';
import { workingTree } from '../support/process/checkout.ts';
import { removeDirectories, temporaryDirectory } from '../support/process/resources.ts';
import { endAll } from '../support/process/running.ts';
import { describeRecords } from './fixture/fixture.ts';
import { PROCESSES_SINCE, STORE_IDS, type Supervised, startProcesses } from './fixture/processes.ts';
import { expectMigrated, setClock } from './fixture/stores.ts';
import { readExpected, unpackFiles } from './recorded-files.ts';
import { testedReleases } from './releases.ts';

afterEach(async () => {
  await endAll();
  vi.restoreAllMocks();
  removeDirectories();
});

/** Sets the clock of this process, and returns the NODE_OPTIONS that do the same in another. */
function setClocks(wallMs: number): string {
  const script = `const { now } = Date; Date.now = () => now() + ${wallMs - Date.now()};`;
  setClock(wallMs);
  return `--import=data:text/javascript,${encodeURIComponent(script)}`;
}

test.each(testedReleases(PROCESSES_SINCE))(
  'the stores that --processes of %s left after SIGKILL keep their identities and records',
  async (release) => {
    const data = temporaryDirectory();
    unpackFiles(release, 'processes', data);
    const { killedAtMs, clusterId, records } = readExpected<Supervised>(release, 'processes');
    const env = { NODE_OPTIONS: setClocks(killedAtMs + 60_000) };
    const { supervisor, address } = await startProcesses((args) => workingTree.spawn(args, env), data);

    await using db = await connect({ endpoints: address, clusterId, timeout: 60_000 });
    expect(await describeRecords(db)).toEqual(records);
    await expectMigrated(db);
    const { stores } = await db.admin.status();
    expect(stores.map(({ storeId, node }) => [storeId, node])).toEqual(
      STORE_IDS.map((id) => [id, 'node-s1']),
    );
    expect(await db.deleteMany(Object.keys(records))).toEqual({ deleted: Object.keys(records).length });
    expect(await supervisor.stop()).toEqual({ code: 0, signal: undefined });
  },
);
