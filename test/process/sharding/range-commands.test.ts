import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { SPLIT_BYTES_DEFAULT } from '@flotilla/wire/internal/extent';
import { afterAll, expect, test } from 'vitest';
import { runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, flotilla } from '../../support/process/running.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

test('a local cluster with ranges is split, listed and restored, and keeps its layout', async () => {
  let cluster = await Cluster.start({ stores: 1, args: ['--layout', 'range'] });
  const command = async (line: string): Promise<string> => {
    const { code, out, err } = await runInProcess([
      ...line.split(' '),
      '--endpoints',
      cluster.endpoints.join(),
    ]);
    expect(code, `${line}: ${err}${out}`).toBe(0);
    return out.trim();
  };
  const bounds = async (): Promise<unknown[]> =>
    (await command('shards --json')).split('\n').map((line) => {
      const { from, fromHex, modulus, keys } = JSON.parse(line);
      return [from ?? fromHex, modulus, keys];
    });
  await command('put users/zoe 1');
  expect(await command('shards split --at users/m')).toBe(
    'a shard starts at "users/m"; the cluster has 2 shards',
  );
  expect(await command('shards split --at users/m')).toMatch(/^nothing to do/);
  await command('shards split --at ff --hex');
  await command('shards spread events/ --shards 2');
  expect(await command('shards cancel')).toBe('no split is open');
  const expected = [
    ['', 1, 0],
    ['events/', 2, 0],
    ['events/', 2, 0],
    ['events0', 1, 0],
    ['users/m', 1, 1],
    ['ff', 1, 0],
  ];
  expect(await bounds()).toEqual(expected);
  await command('move 0 1');
  expect(await command('shards')).toMatch(/^ +0 .* pinned$/m);
  expect(await command('unpin 0')).toMatch(/^shard 0 is no longer pinned/);
  expect(await command('unpin --all')).toBe('no shard is pinned');
  expect(await command('policy')).toContain(`split on\nsplit-size ${SPLIT_BYTES_DEFAULT / 2 ** 20}MiB`);
  await command('policy --split off --split-size 1MiB');
  expect(await command('policy')).toContain('split off\nsplit-size 1MiB');

  const [bundle, backups] = [join(temporaryDirectory(), 'bundle.gz'), temporaryDirectory()];
  await command(`debug bundle --out ${bundle}`);
  const text = gunzipSync(readFileSync(bundle)).toString();
  expect(text).toContain('"layout": "range"');
  for (const form of ['utf8', 'hex'] as const)
    expect(text).not.toContain(Buffer.from('users/m').toString(form));

  await command(`backup create ${backups}`);
  await cluster.stop();
  const refused = await flotilla([
    'dev',
    '--dir',
    cluster.directory,
    `--port=${cluster.port}`,
    '--stores=1',
    '--layout=hash',
  ]);
  expect(refused.err).toContain('belongs to a cluster with the range layout, which cannot change');
  cluster = await Cluster.start({ stores: 1, args: ['--restore', backups] });
  expect(await bounds()).toEqual(expected);

  await command('shards split --at users/t');
  const spread = await runInProcess([
    'shards',
    'spread',
    'users/',
    '--shards=2',
    '--endpoints',
    cluster.endpoints.join(),
  ]);
  expect(spread.err).toContain('the middle of the prefix keeps 1 ordered range,');
});

test.each([
  ['dev --layout range --shards 8', 'starts with one shard'],
  ['dev --layout ranges', 'hash, range'],
  ['shards split users/m', 'needs --at KEY'],
  ['shards split --at a --plan', '--plan is an option of shards double'],
  ['shards split --at a --no-wait', '--no-wait is an option of shards double'],
  ['shards --at a', '--at is an option of shards split'],
  ['shards spread events/', 'needs a prefix and a count'],
  ['shards double 64', 'takes no argument'],
  ['unpin', 'needs a shard or --all'],
  ['unpin 3 --all', 'but not both'],
  ['shards merge', 'unknown action'],
])('%s is refused', async (line, message) => {
  expect((await runInProcess(line.split(' '))).err).toContain(message);
});
