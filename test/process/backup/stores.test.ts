// @module-tag release
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { openBackupStore } from '../../../packages/cli/src/recovery/destination/open-store.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { hasS3Server, startS3Server } from '../../support/process/s3-server.ts';

// A directory and a real S3 server behave alike as backup stores.

beforeAll(async () => {
  if (!hasS3Server) return;
  for (const [name, value] of Object.entries(await startS3Server('backups'))) vi.stubEnv(name, value);
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await endAll();
  removeDirectories();
});

async function* chunksOf(bytes: Uint8Array, failure?: Error): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 100_000) yield bytes.subarray(at, at + 100_000);
  if (failure !== undefined) throw failure;
}

/** Above one part of an upload, and a multiple of the range of a download. */
const LARGE_BYTES = 12 * 1024 * 1024;

describe.each(['directory', 's3'])('the %s store', (kind) => {
  const each = test.skipIf(kind === 's3' && !hasS3Server);
  const open = (name: string) =>
    openBackupStore(kind === 's3' ? `s3://backups/a b/${name}/` : join(temporaryDirectory(), 'a b', name));

  each('reads what was written', async () => {
    const store = await open('sizes');
    for (const size of [0, 1, LARGE_BYTES]) {
      const bytes = randomBytes(size);
      await store.write(`one/${size}`, chunksOf(bytes));
      expect((await buffer(store.read(`one/${size}`))).equals(bytes)).toBe(true);
    }
  });

  each('leaves no file if the data fails', async () => {
    const store = await open('failures');
    for (const size of [10, LARGE_BYTES]) {
      const data = chunksOf(randomBytes(size), new Error('the source failed'));
      await expect(store.write('one/file', data)).rejects.toThrow('the source failed');
      await expect(buffer(store.read('one/file'))).rejects.toMatchObject({ code: 'ENOENT' });
      expect(await store.files('one')).toEqual([]);
    }
  });

  each('lists and deletes files and directories', async () => {
    const store = await open('listing');
    expect(await store.directories()).toEqual([]);
    for (const name of ['one/a', 'one/b', 'one2/a']) await store.write(name, chunksOf(randomBytes(5)));
    expect((await store.directories()).sort()).toEqual(['one', 'one2']);
    await store.delete('one/a');
    await store.delete('one/a');
    expect(await store.files('one')).toEqual([{ name: 'one/b', bytes: 5, modifiedAt: expect.any(Number) }]);
    await store.deleteDirectory('one');
    expect(await store.directories()).toEqual(['one2']);
  });
});

test.skipIf(!hasS3Server)('a missing bucket and a wrong key are reported with the location', async () => {
  const missing = await openBackupStore('s3://absent');
  await expect(missing.directories()).rejects.toThrow(/cannot list s3:\/\/absent\/: .*bucket/);
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'wrong');
  const denied = await openBackupStore('s3://backups');
  await expect(denied.write('one/a', chunksOf(randomBytes(5)))).rejects.toThrow(/cannot write .*signature/);
});

test.each(['', 's3://', 's3:/bucket', 's3:bucket', 'gs://bucket', 's3://bucket/../other'])(
  '"%s" is not a location',
  async (location) => {
    await expect(openBackupStore(location)).rejects.toThrow('use a directory or s3://BUCKET/PREFIX');
  },
);
