// @module-tag release
import { globSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../../support/process/cluster.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';

afterAll(async () => {
  await endAll();
  removeDirectories();
});

function refusal(text: string): object {
  return { code: 1, err: expect.stringContaining(text) };
}

test('restore --take-over fences the former primary, whose later writes stay in their own timeline', async () => {
  const [former, next] = await Promise.all([Cluster.start({ stores: 1 }), Cluster.start({ stores: 1 })]);
  const [dest, keys] = [temporaryDirectory(), temporaryDirectory()];
  await call(['cert', 'backup-key', '--dir', keys]);
  const sign = ['--sign-key', join(keys, 'backup-signing.key')];
  const onNext = (...args: string[]) => call([...args, '--endpoints', next.endpoints.join()]);
  const dump = async (...flags: string[]): Promise<string[]> => {
    const { out } = await call(['dump', '--from-backup', dest, ...flags]);
    return out.split('\n').map((line) => JSON.parse(line).key);
  };

  await former.json(['put', 'before', '1']);
  const follow = ['backup', 'follow', dest, '--every', '500ms', '--heartbeat', '10m', ...sign];
  const archiver = new Running([...follow, '--endpoints', former.endpoints.join()]);
  await archiver.line(/created full backup/);
  const [id = ''] = globSync('*', { cwd: dest }).sort();
  await former.json(['put', 'lost', '1']);
  await until('a point', async () => (await dump()).includes('lost'));

  expect(await onNext('restore', dest, '--force')).toMatchObject(refusal('needs --take-over'));
  const takeOver = ['restore', dest, '--take-over'];
  expect(await onNext(...takeOver, '--prefix', 'a')).toMatchObject(refusal('omit it with --prefix'));
  expect(await onNext(...takeOver)).toMatchObject(refusal('add --sign-key'));
  expect(await onNext(...takeOver, ...sign)).toMatchObject(refusal('a new sign of life'));
  expect(await onNext('count', '')).toMatchObject({ out: '0' });
  expect((await onNext('restore', dest, '--id', id)).err).toContain('has not fenced the former primary');
  for (const changed of [true, false])
    expect((await next.json([...takeOver, ...sign, '--id', id, '--force'])).at(-1)).toMatchObject({
      event: 'took-over',
      changed,
    });
  await archiver.line(/demoted/);
  await archiver.stop();

  await next.json(['put', 'new', '1']);
  await next.json(['backup', 'create', dest]);
  expect((await call(['backup', 'prune', dest, '--keep', '1'])).err).toContain(`backup ${id} is kept`);
  expect(await dump()).toEqual(['before', 'new']);
  expect(await dump('--timeline', id)).toEqual(['before', 'lost']);
  expect(await call(['backup', 'list', dest])).toMatchObject({
    out: expect.stringContaining('has taken over'),
    err: '',
  });
  expect((await call(['backup', 'verify', dest])).err).toContain('has taken over');
  expect((await call(['backup', 'history', dest, '--prefix', ''])).out).toContain('a former primary');

  const records = join(dest, 'succession');
  for (const name of readdirSync(records)) writeFileSync(join(records, name), '');
  expect((await call(['backup', 'list', dest])).err).toContain('a succession record is unusable');
  expect(await call(['backup', 'verify', dest])).toMatchObject(refusal('a succession record is unusable'));
  expect(await onNext('backup', 'create', dest)).toMatchObject({ code: 0 });
});
