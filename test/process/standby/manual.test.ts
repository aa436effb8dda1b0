// @module-tag release
import { writeFileSync } from 'node:fs';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { outputOf } from '../../support/process/application.ts';
import { Bank } from '../../support/process/bank.ts';
import { lastingContents } from '../../support/process/contents.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import {
  FIRST_KEY,
  KEY_FILE,
  type Site,
  startFollowing,
  startS3,
  startSecured,
  stepsOf,
  switchOver,
} from './site.ts';

// Follows `docs/operations/standby.md` and `docs/runbooks/failover.md` with secured clusters of real processes.

vi.setConfig({ testTimeout: 600_000 });
afterEach(endAll);
afterAll(removeDirectories);

const DESTINATION = `"$DEST" --encryption-key ${KEY_FILE}`;
/** The transfers that meet a closed cluster end after this time. */
const TRANSFER_TIMEOUT_MS = 5_000;

test('after kill -9 of the whole primary, the promoted data equals a restore of the named point', async () => {
  const [primary, standby] = await Promise.all([startSecured(3), startSecured(1)]);
  await using db = await primary.connect(undefined, TRANSFER_TIMEOUT_MS);
  const bank = await Bank.open(db, { accounts: 20, pauseMs: 10 });
  bank.start(4);
  const environment = { DEST: temporaryDirectory() };
  const { archiver, step } = await startFollowing(primary, standby, environment);
  await bank.more(50);
  const required = bank.acknowledged();
  await standby.untilCurrent();
  await Promise.all([primary.cluster.kill(...primary.cluster.ids), archiver.stop('SIGKILL')]);

  const plan = await outputOf(step('A disaster', 0));
  expect(plan).toContain('loss: every write that the primary accepted after');
  const point = /^restore point: (\S+)/m.exec(plan)?.[1];
  const printed = plan.trimEnd().split('\n').at(-1) ?? '';
  expect(printed).toContain('--accept-loss --take-over');
  await expect(standby.run(printed.replace(/=\w+$/, `=${db.clusterId}`))).rejects.toThrow(db.clusterId);
  expect(await standby.run(printed)).toContain(`promoted at restore point ${point} `);
  expect(await outputOf(step('A disaster', 1))).toContain('nothing changed');
  await bank.stop();
  const copy = await startSecured(1);
  await copy.run(`flotilla restore ${DESTINATION} --id ${point}`, environment);
  await using promoted = await standby.connect();
  await using restored = await copy.connect();
  expect(await bank.check(promoted, required)).toEqual([]);
  const contents = await lastingContents(promoted);
  expect(contents.size).toBeGreaterThan(required.length);
  expect(contents).toEqual(await lastingContents(restored));
});

test('one follower outlasts a key rotation and pruning of a destination in S3', async () => {
  const environment = { ...(await startS3()), DEST: 's3://bucket/site-a' };
  const [primary, standby] = await Promise.all([startSecured(1), startSecured(1)]);
  await using db = await primary.connect();
  const bank = await Bank.open(db, { accounts: 20, pauseMs: 100 });
  bank.start(2);
  const pair = await startFollowing(primary, standby, environment);

  // The standby gets the new key too late, and must say so.
  const newKey = '2'.repeat(64);
  writeFileSync(primary.pathOf(KEY_FILE), `${newKey}\n${FIRST_KEY}`);
  await pair.archiver.stop();
  await bank.more(5);
  const archiver = pair.step('Setting up', 0);
  await archiver.line(/^created full backup/);
  await standby.untilStandby(({ state, problem }) => state === 'stopped' && problem?.reason === 'wrong-key');
  await expect(standby.run('flotilla status')).rejects.toThrow(/^exit code 2\nDegraded.*another key/s);
  writeFileSync(standby.pathOf(KEY_FILE), `${newKey}\n${FIRST_KEY}`);
  await standby.untilCurrent();

  const pruned = await primary.run(`flotilla backup prune ${DESTINATION} --keep 1`, environment);
  expect(pruned).toContain('removed 1 of 2 backups');
  for (const site of [primary, standby]) writeFileSync(site.pathOf(KEY_FILE), newKey);
  await standby.untilCurrent();
  await bank.stop();
  await switchOver(pair.step, pair.follower);
  await using promoted = await standby.connect();
  expect(await bank.check(promoted)).toEqual([]);
});

async function idOf(site: Site): Promise<string> {
  await using db = await site.connect();
  return db.clusterId;
}

test('the runbook closes no running primary, and undoes a mistaken drill and a mistaken takeover', async () => {
  const [primary, standby] = await Promise.all([startSecured(1), startSecured(1)]);
  const environment = {
    DEST: temporaryDirectory(),
    PRIMARY_ID: await idOf(primary),
    WRONG_ID: await idOf(standby),
  };
  await primary.run('flotilla put order 1');
  const { archiver, step } = await startFollowing(primary, standby, environment);
  const atWrongSite = stepsOf(standby, primary, environment);
  atWrongSite('Setting up', 0);
  const mistake = 'A mistaken promotion';

  expect(await outputOf(step('A disaster', 0))).toMatch(/^next: the primary is running.*drill$/m);
  await expect(outputOf(step('A disaster', 1))).rejects.toThrow('first stop or demote it');
  await expect(outputOf(atWrongSite('A disaster', 1))).rejects.toThrow('not a standby');
  await expect(outputOf(atWrongSite('A planned switch', 1))).rejects.toThrow('is a standby');
  await expect(outputOf(atWrongSite('The way back', 0))).rejects.toThrow('neither a standby nor demoted');
  for (const at of [0, 1, 2])
    await expect(outputOf(atWrongSite(mistake, at))).rejects.toThrow(environment.WRONG_ID);
  await primary.run('flotilla put order 2');

  expect(await outputOf(step('A drill', 0))).toContain('This is a drill');
  await outputOf(step(mistake, 0));
  expect(await outputOf(step(mistake, 2))).toContain('The resync is complete');

  // Without its archiver, the primary is silent although it serves.
  await archiver.stop();
  await outputOf(step('A disaster', 1));
  await primary.run('flotilla put order 3');
  await step('Setting up', 0).line(/demoted this cluster/);
  for (const at of [0, 1, 2]) await outputOf(step(mistake, at));
  step('Setting up', 2);
  await primary.run('flotilla put order 4');
  await standby.untilCurrent();
  const latest = await primary.run(`flotilla dump --from-backup ${DESTINATION}`, environment);
  expect(JSON.parse(latest)).toMatchObject({ key: 'order', value: '4' });
});
