import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { Prng } from '@flotilla/base';
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { Bank } from '../../support/process/bank.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { health, pause, until } from '../../support/process/waits.ts';
import { firstSeed } from '../../support/seeds.ts';

// Takes backups of real stores during transfers, shard moves and kill -9, and restores each into a new cluster. The
// seed selects the victims, but not the exact moments at which they are killed.

const BACKUPS = 20;
/** Records of 1 KiB that make copies and moves take some time. */
const FILLERS = 3_000;
const KILL_DELAY_MS_MAX = 300;
/** Not a store, but the backup command itself. */
const COMMAND = 'command';
const random = new Prng(firstSeed);

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Adds and removes a group until the signal fires. Returns the number of these changes. */
async function moveShards(cluster: Cluster, signal: AbortSignal): Promise<number> {
  let changes = 0;
  for (; !signal.aborted; changes++) {
    const gid = String(3 + Math.floor(changes / 2));
    // Automatic placement refuses while one of the three stores is down.
    const change = changes % 2 === 0 ? ['join', gid, '--stores', cluster.ids.join(',')] : ['leave', gid];
    const { code, err } = await cluster.run([...change, '--wait', '--timeout', '2m']);
    expect(code, err).toBe(0);
  }
  return changes;
}

/** Returns the ID of the backup, unless the kill made it fail. */
async function backUp(
  cluster: Cluster,
  directory: string,
  options: readonly string[],
  victim: string | undefined,
): Promise<string | undefined> {
  const { length } = readdirSync(directory);
  const endpoints = cluster.endpoints.join(',');
  const command = new Running([
    'backup',
    'create',
    directory,
    '--json',
    '--endpoints',
    endpoints,
    ...options,
  ]);
  if (victim !== undefined) {
    await until(
      'the start of the backup',
      () => readdirSync(directory).length > length || !command.running || undefined,
    );
    await pause(random.below(KILL_DELAY_MS_MAX));
    if (victim === COMMAND) command.signal('SIGKILL');
    else await cluster.kill(victim);
  }
  const { code, signal } = await command.exit;
  await cluster.revive(...cluster.down);
  if (code === 0) return String((await command.event('created')).id);
  expect(victim, command.err.join('\n')).toBeDefined();
  if (signal === undefined) {
    const { error } = JSON.parse(command.err.at(-1) ?? '');
    expect(error.code, error.message).toMatch(/^FLOTILLA_(UNAVAILABLE|DEADLINE|REFUSED)$/);
    expect(readdirSync(directory)).toHaveLength(length);
  }
  return undefined;
}

async function checkRestored(
  bank: Bank,
  directory: string,
  id: string,
  required: readonly string[],
): Promise<void> {
  const restored = await Cluster.start({ stores: 1, args: ['--restore', directory, '--id', id] });
  {
    await using db = await connect({ endpoints: restored.endpoints, timeoutMs: 60_000 });
    expect(await bank.total(db), id).toBe(bank.openingTotal);
    expect(await bank.check(db, required), id).toEqual([]);
    expect(await Array.fromAsync(db.scan({ prefix: 'filler/' })), id).toHaveLength(FILLERS);
  }
  await restored.stop();
}

test('each backup restores exact balances, or fails clearly after a kill', {
  timeout: 1_200_000,
}, async () => {
  const directory = temporaryDirectory();
  const cluster = await Cluster.bootstrap({ stores: 3, shards: 8 });
  expect(await cluster.run(['join', '1', '2', '--wait'])).toMatchObject({ code: 0 });
  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await db.putMany(Array.from({ length: FILLERS }, (_, at) => [`filler/${at}`, randomBytes(1024)] as const));
  const bank = await Bank.open(db, { accounts: 100 });
  bank.start(8);
  const stop = new AbortController();

  /** By backup ID, the transfers that were acknowledged before it began. */
  const succeeded = new Map<string, readonly string[]>();
  const takeBackups = async (): Promise<void> => {
    for (let round = 0; round < BACKUPS; round++) {
      await bank.more(20);
      const required = bank.acknowledged();
      const store = cluster.ids[random.below(cluster.ids.length)];
      const victim = round % 2 === 0 ? undefined : round % 10 === 5 ? COMMAND : store;
      const id = await backUp(cluster, directory, round % 5 === 0 ? [] : ['--incremental'], victim);
      if (id !== undefined) succeeded.set(id, required);
      if (victim !== undefined) await health(cluster, 'Healthy');
    }
  };
  const [changes] = await Promise.all([
    moveShards(cluster, stop.signal),
    takeBackups().finally(() => stop.abort()),
  ]);
  await bank.stop();
  expect(await bank.check()).toEqual([]);
  expect(changes).toBeGreaterThan(1);
  await cluster.stop();

  // A command that is killed just after writing its manifest leaves a complete backup without reporting it.
  const { out } = await call(['backup', 'list', directory, '--json']);
  const listed: { id: string; state: string }[] = out.split('\n').map((line) => JSON.parse(line));
  const complete = listed.filter(({ state }) => state !== 'incomplete').map(({ id }) => id);
  expect(complete).toEqual(expect.arrayContaining([...succeeded.keys()]));
  for (const id of complete) await checkRestored(bank, directory, id, succeeded.get(id) ?? []);

  const withIntents = complete.filter((id) =>
    readdirSync(`${directory}/${id}`).some((name) => name.endsWith('.system')),
  );
  expect(withIntents).not.toEqual([]);
  console.log(
    `${complete.length} of ${BACKUPS} backups restored, ${withIntents.length} with open transactions; ` +
      `${bank.acknowledged().length} transfers, ${changes} joins and leaves`,
  );
});
