import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { releasedPackage } from '../../compat/released-package.ts';
import { PREVIOUS_RELEASE } from '../../compat/upgrade/origins.ts';
import { DepositCluster, fixRecoverAndRestore } from '../../support/process/deposit-cluster.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';

const released = join(releasedPackage(PREVIOUS_RELEASE), 'dist/bundle/esm/raft.js');
const current = '@flotilla/library';

afterEach(async () => {
  await endAll();
  removeDirectories();
});

test.each(['map', 'memory'] as const)(
  'a %s state lives from one node of the previous release to a restore on new machines',
  async (kind) => {
    const cluster = await DepositCluster.create(kind, released);
    await cluster.start('a', 'a');
    await cluster.deposit('a', 1);
    await cluster.stop('a');
    await cluster.start('a', 'abc');
    await cluster.grow('abc');

    cluster.code = { library: current };
    for (const id of 'abc') {
      await cluster.deposit('abc', 1);
      await cluster.restart(id, 'abc');
    }
    await fixRecoverAndRestore(cluster);
  },
);

test.each([
  { work: 'recovery', kind: 'map', markedSteps: 3 },
  { work: 'restore', kind: 'memory', markedSteps: 5 },
] as const)(
  'a $work that is killed at any step serves under no version, and can be repeated',
  async ({ work, kind, markedSteps }) => {
    const cluster = await DepositCluster.create(kind, work === 'recovery' ? released : current);
    const pathOf = (name: string): string => join(cluster.directory, name);
    const from = work === 'restore' ? pathOf('backup') : undefined;
    await Promise.all([cluster.start('a', 'ab'), cluster.start('b', 'ab')]);
    await cluster.deposit('ba', 1);
    if (from !== undefined) await cluster.call('a', 'backup', from);
    await cluster.loseDisk('b');
    await cluster.process('a').stop('SIGKILL');
    cpSync(pathOf('a'), pathOf('original'), { recursive: true, filter: (path) => !path.endsWith('.sock') });
    const { expected } = cluster;
    const identity = pathOf('a/identity.json');
    const storedId = (): string =>
      existsSync(identity) ? JSON.parse(readFileSync(identity, 'utf8')).clusterId : '';

    let refusals = 0;
    cluster.code = { library: current };
    for (let step = 1; ; step++) {
      rmSync(pathOf('a'), { recursive: true });
      if (from === undefined) cpSync(pathOf('original'), pathOf('a'), { recursive: true });
      const idBefore = storedId();
      const preload = `--import=${import.meta.resolve('../../support/process/crash-at-step.ts')}?${step}`;
      if (await cluster.recover('a', from === undefined ? {} : { from }, [preload]).catch(() => undefined))
        break;
      expect(await cluster.process('a').exit).toMatchObject({ signal: 'SIGKILL' });
      if (storedId() !== idBefore) {
        refusals++;
        cluster.code = { library: released };
        await expect(cluster.start('a', 'a')).rejects.toThrow('FLOTILLA_DATA_DIRECTORY');
        cluster.code = { library: current };
        await expect(cluster.start('a', 'a')).rejects.toThrow("problem: 'recovering'");
      }
      const { newClusterId } = await cluster.recover('a', from === undefined ? {} : { from });
      expect(newClusterId).toMatch(from === undefined ? /^library-\w+-r1-\w+$/ : /^library-\w+$/);
      await cluster.start('a', 'a');
      cluster.expected = expected;
      await cluster.deposit('a', 1);
      await cluster.stop('a');
    }
    expect(refusals).toBe(markedSteps);
  },
  900_000,
);
