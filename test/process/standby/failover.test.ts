// @module-tag release
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { must } from '@flotilla/base';
import type * as Client from '@flotilla/client';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { Application, outputOf } from '../../support/process/application.ts';
import { Bank } from '../../support/process/bank.ts';
import { lastingContents } from '../../support/process/contents.ts';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll, root } from '../../support/process/running.ts';
import { testedTarballs } from '../../support/process/tarballs.ts';
import { until } from '../../support/process/waits.ts';
import { Shop } from './shop.ts';
import { resync, type Site, startFollowing, startS3, startSecured, stepsOf, switchOver } from './site.ts';

// Follows `docs/operations/standby.md` and `docs/runbooks/failover.md` with the installed package, from the setup to the way back.

afterAll(async () => {
  await endAll();
  removeDirectories();
});

const PATIENCE_MS = 120_000;
/** The file is not part of the repository. */
const debianRecords = join(root, '..', 'shared', 'data', 'debian-packages.jsonl');

async function addUser(site: Site, name: string): Promise<string> {
  await site.run(`flotilla user add ${name} --role shop --new-token ${name}.token`);
  return readFileSync(site.pathOf(`${name}.token`), 'utf8').trim();
}

async function contentsOf(site: Site, prefix: string): Promise<Map<string, string>> {
  await using db = await site.connect();
  return await lastingContents(db, prefix);
}

async function idOf(site: Site): Promise<string> {
  await using db = await site.connect();
  return db.clusterId;
}

test('an application outlasts a drill, a switch, a lost site and the way back with one configuration', {
  timeout: 1_200_000,
}, async () => {
  const installed = await new Application({}).install((await testedTarballs()).flotilla);
  installed.write('client.mjs', "export * from 'flotilla/client';");
  const client: typeof Client = await import(pathToFileURL(join(installed.directory, 'client.mjs')).href);
  const environment = { ...(await startS3()), DEST: 's3://bucket/shop' };
  const [east, west] = await Promise.all([startSecured(3, installed), startSecured(3, installed)]);
  const [toWest, toEast] = [stepsOf(east, west, environment), stepsOf(west, east, environment)];

  // Setting up
  await east.run('flotilla role add shop --prefix bank/ --prefix config/ --prefix flotilla/lock/');
  const [token, revoked] = [await addUser(east, 'shop'), await addUser(east, 'former')];
  const hasRecords = existsSync(debianRecords);
  await east.run(hasRecords ? `flotilla load '${debianRecords}'` : 'flotilla put package/bash 5');
  const packages = await contentsOf(east, 'package/');
  expect(packages.size).toBe(hasRecords ? 20_000 : 1);
  await using opener = await east.connect(token);
  const bank = await Bank.open(opener, { accounts: 20, pauseMs: 200 });
  let { follower } = await startFollowing(east, west, environment);
  const westArchiver = toEast('Setting up', 0);
  const [eastId, westId] = [await idOf(east), await idOf(west)];
  const ca = [east, west].map((site) => readFileSync(site.pathOf('certs/ca.crt'), 'utf8')).join('');
  const endpoints = [...east.cluster.endpoints, ...west.cluster.endpoints].join();
  const clusterId = `${eastId},${westId}`;
  const settings = {
    endpoints,
    clusterId,
    tls: { ca },
    token,
    wait: true,
    connectTimeoutMs: 2 * PATIENCE_MS,
    timeoutMs: 60_000,
  };
  const shop = new Shop(client.connect, settings, bank);
  const address = `127.0.0.1:${await freePorts(1)}`;
  writeFileSync(join(installed.directory, 'sites.crt'), ca);
  const gateway = installed.binary().spawn(['gateway', '--http', address, '--json'], {
    FLOTILLA_ENDPOINTS: endpoints,
    FLOTILLA_CLUSTER_ID: clusterId,
    FLOTILLA_TLS_CA: 'sites.crt',
  });
  await gateway.event('ready');

  const sessions: string[] = [];
  /** A write through the gateway must reach the watch and the mirror of the application. */
  const expectServing = async (mode: string, ...newSessions: string[]): Promise<void> => {
    sessions.push(...newSessions);
    await until(`a session ${mode}`, () => shop.sessions.length >= sessions.length, PATIENCE_MS);
    expect(shop.sessions.map((session) => session.clusterId)).toEqual(sessions);
    const put = async (): Promise<boolean> => {
      const response = await fetch(`http://${address}/v1/put`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
        body: JSON.stringify({ key: 'config/mode', value: mode }),
      });
      expect([200, 503], await response.text()).toContain(response.status);
      return response.ok;
    };
    await until(`the gateway ${mode}`, put, PATIENCE_MS);
    await until(`the change ${mode}`, () => shop.mode === mode && shop.watched.at(-1) === mode, PATIENCE_MS);
    await bank.more(5);
  };
  await expectServing('at the start', eastId);

  // A drill
  const temporary = await startSecured(1, installed);
  const toTemporary = stepsOf(east, temporary, environment);
  const beforeDrill = bank.acknowledged();
  toTemporary('Setting up', 2);
  await temporary.untilCurrent();
  expect(await outputOf(toTemporary('A drill', 0))).toContain('This is a drill');
  {
    await using db = await temporary.connect(token);
    expect(await bank.check(db, beforeDrill)).toEqual([]);
  }
  await temporary.cluster.stop();
  await expectServing('after the drill');

  // Each store must become ready while its shards are closed.
  for (const id of west.cluster.ids) {
    await west.cluster.terminate(id);
    await west.cluster.revive(id);
  }

  // A cancelled switch, and a planned one
  await outputOf(toWest('A planned switch', 1));
  await outputOf(toWest('Cancelling a switch', 0));
  await expectServing('after the undo', eastId);
  await expect(outputOf(toWest('A planned switch', 2))).rejects.toThrow(
    /^exit code 1.*loss: every write.*--accept-loss/s,
  );
  await switchOver(toWest, follower);
  await expectServing('after the switch', westId);
  // The former primary still has this user.
  await west.run('flotilla user remove former');
  follower = await resync(toEast);
  await east.untilCurrent();

  // A disaster, while a store of the standby is down
  const progress: { readonly time: number; readonly count: number }[] = [];
  const sampler = setInterval(
    () => progress.push({ count: bank.acknowledged().length, time: Date.now() }),
    20,
  );
  onTestFinished(() => clearInterval(sampler));
  await east.cluster.kill('s3');
  await bank.more(5);
  await east.untilCurrent();
  await westArchiver.stop('SIGKILL');
  await bank.more(5);
  await west.cluster.kill(...west.cluster.ids);
  const plan = await outputOf(toEast('A disaster', 0));
  const beforeDisaster = bank.acknowledged();
  const [, point, time = ''] = must(
    /^restore point: (\S+)\ndata as of: (\S+)/m.exec(plan) ?? undefined,
    plan,
  );
  expect(await outputOf(toEast('A disaster', 1))).toContain(`promoted at restore point ${point} `);
  await outputOf(follower);
  await expectServing('after the disaster', eastId);
  await expect(east.connect(revoked)).rejects.toMatchObject({ details: { reason: 'unauthenticated' } });
  const receipts = await contentsOf(east, 'bank/receipt/');
  const lost = beforeDisaster.filter((key) => !receipts.has(key));
  const atPoint = must(
    progress.findLast((sample) => sample.time < Date.parse(time)),
    'a sample',
  ).count;
  expect(lost.length).toBeGreaterThan(0);
  expect(beforeDisaster.slice(atPoint)).toEqual(expect.arrayContaining(lost));

  // The site returns.
  await Promise.all([east.cluster.revive('s3'), west.cluster.revive(...west.cluster.ids)]);
  const comparison = await toEast('Setting up', 0).line(/^ {2}diff /);
  await expect(west.run('flotilla status')).rejects.toThrow('demoted');
  const difference = await west.run(`${comparison} || [ $? = 1 ]\ntrue`, environment);
  for (const key of lost) expect(difference).toContain(`"${key}"`);
  expect(difference).not.toContain('package/');
  await expectServing('after the return');

  // The way back
  follower = await resync(toWest);
  await west.untilCurrent();
  await switchOver(toWest, follower);
  await expectServing('after the way back', westId);
  await resync(toEast);
  await east.untilCurrent();

  await bank.stop();
  await shop.stop();
  await using db = await west.connect(token);
  expect(
    await bank.check(
      db,
      bank.acknowledged().filter((key) => !lost.includes(key)),
    ),
  ).toEqual([]);
  expect(await contentsOf(west, 'package/')).toEqual(packages);
  const tokens = shop.sessions.map((session) => session.token);
  expect(tokens).toEqual([...new Set(tokens)].sort((left, right) => left - right));
});
