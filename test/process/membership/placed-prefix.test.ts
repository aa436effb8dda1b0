// @module-tag release
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { must } from '@flotilla/base';
import { connect } from '@flotilla/client';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

const regions = { s1: 'us', s2: 'us', s3: 'us', s4: 'eu', s5: 'eu', s6: 'eu', s7: 'eu' };
const PLACE = 'placement --prefix {eu}/ --regions eu';
/** In the keys, values and request IDs that are written after the placement. */
const MARK = 'Zq7xK2placed';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

/** Whether `inspect` finds the shard in the state and the mark in a log, and whether any file contains the mark. */
async function tracesIn(directory: string, shard: number): Promise<Record<string, boolean>> {
  const inspect = async (what: string, ...args: string[]): Promise<string> => {
    const { code, out, err } = await call(['inspect', what, directory, ...args, '--in-place']);
    expect(code, err).toBe(0);
    return out;
  };
  const replicas: { gid: number; shards: { shard: number; state: string }[] }[] = (
    await inspect('state', '--json')
  )
    .split('\n')
    .slice(1)
    .map((line) => JSON.parse(line));
  let logs = '';
  for (const { gid } of replicas) logs += await inspect('log', `${gid}`, '--keys', '--limit', '100000');
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((file) =>
    file.isFile(),
  );
  return {
    state: replicas.some(({ shards }) =>
      shards.some((each) => each.shard === shard && each.state !== 'absent'),
    ),
    log: logs.includes(MARK),
    files: files.some(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes(MARK)),
  };
}

test('a placed prefix stays in its region through scaling, a doubling, a lost store and self-repair', async () => {
  const cluster = await Cluster.bootstrap({ stores: 7, shards: 8, regions });
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await cluster.run(line.split(' '));
    expect(code, `${line}: ${err}`).toBe(0);
    return out;
  };
  await using operator = await connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  const { admin } = operator;
  await until(
    'all regions',
    async () => (await admin.config()).stores.filter(({ region }) => region).length === 7 || undefined,
  );
  await run('join 1=s1,s2,s3 --wait');
  await operator.put('{eu}/earlier', 'kept');

  const refusal = await cluster.run(PLACE.split(' '));
  const advised = [...refusal.err.matchAll(/^ +flotilla (.*)$/gm)].map(([, line = '']) =>
    line.replaceAll("'", ''),
  );
  expect([refusal.code, advised.pop()]).toEqual([1, `${PLACE} --join 2`]);
  for (const line of advised) await run(line);
  expect(await run(`${PLACE} --join 2 --plan`)).toContain('plan: prefix "{eu}/" must stay in eu, on group 2');
  expect(await run('placement')).not.toContain('{eu}/');
  expect(await run(`${PLACE} --join 2`)).toContain('prefix "{eu}/" is placed');
  expect(await run('placement')).toMatch(/^\{eu\}\/ +eu +\d +2 +placed$/m);

  await using db = await connect({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  let written = 0;
  const write = async (): Promise<void> => {
    const key = `{eu}/${MARK}${written++}`;
    await db.put(key, MARK);
    await db.transaction(async (tx) => tx.put(key, MARK), { applyOnce: true, requestId: key });
  };
  const duringWrites = async (work: Promise<unknown>): Promise<void> => {
    const ended = Promise.allSettled([work]);
    while ((await Promise.race([ended, sleep(100)])) === undefined) await write();
    await work;
    await write();
  };
  for (const line of ['scale --groups 4', 'shards double --from 8', 'scale --groups 2'])
    await duringWrites(run(line));

  const holders = async (): Promise<string[]> =>
    must(
      (await admin.config()).groups.find(({ gid }) => gid === 2),
      'group 2',
    ).replicas.map(({ storeId }) => storeId);
  const lost = cluster.store(must((await holders())[0], 'a voter'));
  await cluster.kill(lost.id);
  const moved = lost.binary.spawn(lost.args.map((arg) => (arg === 'eu' ? 'us' : arg)));
  expect((await moved.exit).code).toBe(70);
  expect(moved.err.join('\n')).toContain(`store ${lost.id} cannot move to region us`);
  await run('policy --replace-after 3s');
  await duringWrites(until('self-repair', async () => !(await holders()).includes(lost.id) || undefined));

  expect(await db.count({ prefix: '{eu}/' })).toBe(written + 1);
  const shard = must((await admin.placedPrefixes()).prefixes[0]?.shards[0], 'the placed shard');
  const [inside = ''] = await holders();
  await cluster.stop();
  expect(await tracesIn(cluster.store(inside).data, shard)).toEqual({ state: true, log: true, files: true });
  for (const id of ['s1', 's2', 's3'])
    expect(await tracesIn(cluster.store(id).data, shard), id).toEqual({
      state: false,
      log: false,
      files: false,
    });
}, 240_000);
