// @module-tag release
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { objectStoreContract } from '../../../packages/ports/contract/object-store.ts';
import { ObjectStores } from '../../../packages/server/src/objects/object-stores.ts';
import { Cluster } from '../../support/process/cluster.ts';
import { Destination } from '../../support/process/destination.ts';
import { call } from '../../support/process/in-process.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { hasS3Server, startS3Server } from '../../support/process/s3-server.ts';
import { until } from '../../support/process/waits.ts';

// The commands of tiered storage, with a directory and with a real S3 server.

beforeAll(async () => {
  if (!hasS3Server) return;
  for (const [name, value] of Object.entries(await startS3Server('cold'))) vi.stubEnv(name, value);
  // After its first write, a new server delays the next one for longer than a request may take.
  const store = new ObjectStores().open('s3://cold');
  const put = () =>
    new Promise((resolve) => store.put('first', new Uint8Array(300), ({ ok }) => resolve(ok || undefined)));
  for (const _ of [1, 2]) await until('a write', put, 120_000);
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await endAll();
  removeDirectories();
});

describe.skipIf(!hasS3Server)('an S3 server', () => {
  let count = 0;
  objectStoreContract('s3', () => new ObjectStores().open(`s3://cold/contract ${count++}`));
});

const VALUE_BYTES = 1_000;
const records = ['logs/', 'mail/', 'users/'].flatMap((prefix) =>
  Array.from({ length: 20 }, (_, at) => ({
    key: `${prefix}${at}`,
    value: randomBytes(VALUE_BYTES / 2).toString('hex'),
  })),
);
const PREFIX_BYTES = 20 * VALUE_BYTES;

function recordsOf(dump: string): Map<string, string> {
  const lines = dump.trim().split('\n');
  return new Map(lines.map((line) => JSON.parse(line)).map(({ key, value }) => [key, value]));
}

describe.each(['directory', 's3'])('with the destination %s', (kind) => {
  test.skipIf(kind === 's3' && !hasS3Server)(
    'values are offloaded, read, recalled and verified',
    async () => {
      const destination = kind === 's3' ? 's3://cold/a b' : join(temporaryDirectory(), 'a b');
      const cluster = await Cluster.start({
        stores: kind === 's3' ? 3 : 1,
        args: ['--shards', '4'],
        env: { FLOTILLA_TIER_UPLOAD_TIMEOUT: '3s', FLOTILLA_TIER_RETENTION: '0s' },
      });
      const tier = async (...args: string[]) => (await cluster.json(['tier', ...args]))[0];
      const db = await connect({ endpoints: cluster.endpoints });
      await Promise.all(records.map(({ key, value }) => db.put(key, value)));
      const all = new Map(records.map(({ key, value }) => [key, value]));

      // The server creates an absent bucket, but not one with so short a name.
      const unusable = kind === 's3' ? 's3://x' : join(cluster.directory, 's1', 'identity.json', 'cold');
      expect(await cluster.run(['tier', 'init', unusable])).toMatchObject({
        code: 1,
        err: expect.stringContaining(`cannot use ${unusable}: cannot write `),
      });
      expect((await cluster.run(['tier', 'init', destination, '--plan'])).out).toMatch(/^plan: store cold/);
      expect(existsSync(destination)).toBe(false);
      expect((await cluster.run(['tier', 'status'])).out).toMatch(/^Tiering is off/);
      expect(await tier('init', `${destination}/`)).toMatchObject({ changed: true });
      expect(await tier('init', destination)).toMatchObject({ changed: false });

      await tier('set', 'logs/', '--after', '0s');
      await tier('set', 'mail/', '--after', '0s');
      expect((await tier('set', '', '--after', '30d'))?.message).toContain('offloaded 30 days after');
      expect(await tier('run', '--wait')).toMatchObject({ coldBytes: 2 * PREFIX_BYTES });
      const stored = await Destination.of(db);
      const offloadedBytes = await stored.bytes();
      // Hexadecimal text compresses to a little over half.
      expect(offloadedBytes).toBeLessThan(0.6 * 2 * PREFIX_BYTES);
      expect(recordsOf((await cluster.run(['dump', ''])).out)).toEqual(all);
      expect((await cluster.run(['verify'])).out).toContain('Cold values were not checked');
      expect((await cluster.run(['verify', '--cold'])).out).toMatch(/^Verified: 40 of 40 cold values/);
      const pages = cluster.endpoints.map(async (each) => (await fetch(`http://${each}/metrics`)).text());
      expect((await Promise.all(pages)).join('')).toMatch(/^flotilla_tier_cold_reads_total [1-9]/m);

      expect(await tier('recall', 'mail/', '--wait')).toMatchObject({ coldBytes: PREFIX_BYTES });
      await tier('unset', 'logs/');
      expect(await tier('status')).toMatchObject({
        destination,
        coldBytes: PREFIX_BYTES,
        rules: [
          { prefix: '', afterMs: 30 * 86_400_000 },
          { prefix: 'mail/', afterMs: null },
        ],
      });

      // Half of the destination is now unreferenced.
      await db.close();
      await tier('run', '--wait');
      expect(await stored.bytes()).toBeLessThanOrEqual((1.15 * offloadedBytes) / 2);
      await cluster.stop();
      const fromDisk = () => call(['dump', '--from-disk', join(cluster.directory, 's1')]);
      expect(recordsOf((await fromDisk()).out)).toEqual(all);

      const store = new ObjectStores().open(destination);
      for (const { name } of await stored.objects())
        await new Promise((resolve) => store.delete(name, resolve));
      const partial = await fromDisk();
      expect([partial.code, recordsOf(partial.out).size]).toEqual([2, 40]);
      expect(partial.err).toMatch(/omitted \d+ cold values?: .* is missing/);
      const [data, address = ''] = [join(cluster.directory, 's1'), cluster.endpoints[0]];
      const isRecovered = cluster.stores.length > 1;
      if (isRecovered)
        expect((await call(['recover', data, '--lost=s2,s3', '--accept-data-loss'])).out).toContain(
          'tier take-over',
        );
      const again = new Running(['store', '--id', 's1', '--listen', address, '--data', data]);
      await again.line(/ is ready/);
      const run = (...args: string[]) => call([...args, '--endpoints', address]);
      const failed = await (isRecovered ? run('tier', 'take-over') : run('verify', '--cold'));
      expect(failed).toMatchObject({ code: 2, out: expect.stringContaining('Failed: 0 of 20 cold values') });
      expect(failed.out).toContain('missing: logs/7 in ');
      expect(await run('tier', 'take-over')).toMatchObject({
        code: 0,
        out: expect.stringMatching(/^this cluster already owns/),
      });
      for (const args of [
        ['get', 'logs/7'],
        ['dump', ''],
        ['backup', 'create', temporaryDirectory()],
      ])
        expect(await run(...args)).toMatchObject({ code: 1, err: expect.stringContaining('/values/') });
      await again.stop();
    },
  );
});
