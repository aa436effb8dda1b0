import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { PutObjectCommand } from '@aws-sdk/client-s3';
import { newS3Client } from '@flotilla/server/s3';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { runInProcess } from '../../../testing/run-in-process.ts';
import { emptyPage, refuse, S3Mock } from '../../../testing/s3-mock.ts';
import { removeBackup } from '../../backup/prune.ts';
import type { StoreOptions } from '../destination.ts';
import { withKeyFile } from '../keyed-destination.ts';
import { openBackupStore } from '../open-store.ts';

const MIB = 1024 * 1024;
const large = randomBytes(10 * MIB);

let mock: S3Mock;
beforeEach(async () => {
  mock = new S3Mock();
  for (const [name, value] of Object.entries(await mock.start())) vi.stubEnv(name, value);
  mock.objects.set('a/large', large);
});
afterEach(() => {
  mock.close();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

const open = (options?: StoreOptions) => openBackupStore('s3://bucket', options);

async function* dataOf(bytes: Uint8Array, failure?: Error): AsyncGenerator<Uint8Array> {
  yield bytes;
  if (failure === undefined) return;
  await vi.waitFor(
    () => expect(mock.requests.some(({ url }) => url?.includes('partNumber'))).toBe(true),
    60_000,
  );
  throw failure;
}

/** Makes each request take this long on the clock that limits the retries. */
function takeMsPerRequest(ms: number): void {
  vi.spyOn(performance, 'now').mockImplementation(() => mock.requests.length * ms);
}

test('a listing of a range has its first name but not its last, in S3 and in a directory', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const store of [await openBackupStore(directory), await openBackupStore('s3://bucket/prefix')]) {
    for (const name of ['09', '10', '11', '12', '13']) await store.write(`b/${name}`, dataOf(Buffer.of(1)));
    expect(await store.files('b', { from: 'b/11', to: 'b/13' })).toMatchObject([
      { name: 'b/11' },
      { name: 'b/12' },
    ]);
  }
  expect(mock.requests.at(-1)?.url).toContain('start-after=prefix%2Fb%2F1');
});

test('a read that is denied counts as absent only if a listing lacks the key, as older versions of Ceph require', async () => {
  const store = await open();
  const read = (name: string): Promise<Buffer> => buffer(store.read(name));
  mock.fault = ({ url = '' }, response) =>
    !url.includes('list-type=') && refuse(response, 403, 'AccessDenied');
  for (const name of ['a/absent', 'a/lar'])
    await expect(read(name)).rejects.toMatchObject({ code: 'ENOENT' });
  await expect(read('a/large')).rejects.toMatchObject({ reason: 'storage' });
  // The manifest of an unfinished backup is absent.
  mock.objects.set('20270102T224703.767Z-d316798d/shard-0000.records', large);
  expect(await runInProcess(['backup', 'list', 's3://bucket'])).toMatchObject({
    code: 0,
    out: expect.stringContaining('incomplete'),
  });
  mock.fault = ({ url = '' }, response) =>
    url.includes('list-type=') ? emptyPage(response, 'next') : refuse(response, 403, 'AccessDenied');
  await expect(read('a/large')).rejects.toMatchObject({ reason: 'storage' });
  mock.fault = (_, response) => refuse(response, 403, 'AccessDenied');
  await expect(read('a/absent')).rejects.toMatchObject({ reason: 'storage' });
});

test.for([undefined, 'PENDING', 'COMPLETED', 'REPLICA'])(
  'a file is a replica only if S3 says so: %s',
  async (status) => {
    mock.fault = (_, response) => {
      if (status !== undefined) response.setHeader('x-amz-replication-status', status);
      return false;
    };
    const store = await withKeyFile(await open(), undefined);
    expect(await store.isReplica?.('a/large')).toBe(status === 'REPLICA');
  },
);

describe('a download', () => {
  const headers = (range = ''): Record<string, string> => ({
    'content-range': `${range.replace('=', ' ')}/${large.length}`,
  });

  test.each([
    ['is reset', (response: ServerResponse) => response.write('abc', () => response.destroy())],
    ['ends early', (response: ServerResponse) => response.end('abc')],
  ])('repeats a range whose body %s', async (_, send) => {
    const failing = new Set([`bytes=0-${MIB - 1}`, `bytes=${MIB}-${5 * MIB - 1}`]);
    mock.fault = ({ headers: { range = '' } }, response) => {
      if (!failing.delete(range)) return false;
      send(response.writeHead(206, headers(range)));
      return true;
    };
    expect((await buffer((await open()).read('a/large'))).equals(large)).toBe(true);
    expect([failing.size, mock.requests.length]).toEqual([0, 6]);
  });

  test.each([
    ['replaced', randomBytes(large.length)],
    ['shortened', large.subarray(0, 2 * MIB)],
    ['shortened to the part that was read', large.subarray(0, MIB)],
  ])('refuses an object that is %s', async (_, replacement) => {
    const chunks = (await open()).read('a/large')[Symbol.asyncIterator]();
    await chunks.next();
    mock.objects.set('a/large', replacement);
    await expect(chunks.next()).rejects.toMatchObject({
      reason: 'storage',
      message: expect.stringContaining('changed during the download'),
    });
  });

  test('refuses another range than it requested', async () => {
    mock.fault = (_, response) => Boolean(response.writeHead(206, headers('bytes=1-3')).end('abc'));
    await expect(buffer((await open()).read('a/large'))).rejects.toThrow('the server sent bytes 1-3/');
  });

  test('accepts an empty object, and a whole one from a server without ranges', async () => {
    mock.objects.set('a/empty', Buffer.alloc(0));
    const store = await open();
    expect(await buffer(store.read('a/empty'))).toHaveLength(0);
    mock.fault = (_, response) => Boolean(response.end(large));
    expect((await buffer(store.read('a/large'))).equals(large)).toBe(true);
  });

  test('reads 32 MiB ahead for all files together, and frees the share of an abandoned one', async () => {
    mock.objects.set('a/huge', Buffer.alloc(40 * MIB));
    const store = await open();
    const start = async (requests: number) => {
      mock.requests.length = 0;
      const chunks = store.read('a/huge')[Symbol.asyncIterator]();
      await chunks.next();
      const { value } = await chunks.next();
      await vi.waitFor(() => expect(mock.requests).toHaveLength(requests), 60_000);
      return { chunks, bytes: value.length };
    };
    const files = [await start(5), await start(5), await start(2)];
    expect(files.map(({ bytes }) => bytes / MIB)).toEqual([4, 4, 1]);
    await files[0]?.chunks.return?.();
    expect((await start(5)).bytes).toBe(4 * MIB);
  });

  test('that hangs ends with the signal', async () => {
    const stop = new AbortController();
    mock.fault = ({ headers: { range } }, response) => {
      response.writeHead(206, headers(range)).write('abc', () => setTimeout(() => stop.abort(), 20));
      return true;
    };
    const store = await open({ signal: stop.signal });
    await expect(buffer(store.read('a/large'))).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
  });
});

describe('an upload', () => {
  test('repeats each of its requests', async () => {
    mock.fault = (_, response) => mock.requests.length % 2 === 1 && refuse(response, 503, 'SlowDown');
    await (await open()).write('a/copy', dataOf(large));
    expect(mock.objects.get('a/copy')?.equals(large)).toBe(true);
  });

  test('reports the failure of its data or of a part, although the abort fails too', async () => {
    const store = await open();
    mock.fault = ({ method }, response) => method === 'DELETE' && refuse(response, 403, 'AccessDenied');
    await expect(store.write('a/b', dataOf(large, new Error('no quorum')))).rejects.toThrow('no quorum');
    mock.fault = ({ method }, response) =>
      method !== 'POST' && refuse(response, 403, method === 'PUT' ? 'QuotaExceeded' : 'AccessDenied');
    await expect(store.write('a/b', dataOf(large))).rejects.toThrow('QuotaExceeded');
    expect(mock.requests.filter(({ method }) => method === 'DELETE')).toHaveLength(2);
  });

  test('stops retrying at the signal, and is aborted', async () => {
    const stop = new AbortController();
    mock.fault = ({ method }, response) => {
      if (method !== 'PUT') return false;
      setTimeout(() => stop.abort(), 20);
      return refuse(response, 503, 'SlowDown');
    };
    const store = await open({ signal: stop.signal });
    await expect(store.write('a/b', dataOf(large))).rejects.toMatchObject({ code: 'FLOTILLA_ABORTED' });
    expect(mock.requests.at(-1)?.method).toBe('DELETE');
  });

  test('reaches a bucket with Object Lock once the variable asks for checksums', async () => {
    mock.fault = ({ method, headers }, response) =>
      method === 'PUT' && !headers['x-amz-checksum-crc32'] && refuse(response, 400, 'InvalidRequest');
    await expect((await open()).write('a/b', dataOf(randomBytes(5)))).rejects.toThrow('InvalidRequest');
    vi.stubEnv('AWS_REQUEST_CHECKSUM_CALCULATION', 'WHEN_SUPPORTED');
    for (const bytes of [randomBytes(5), large]) {
      await (await open()).write('a/b', dataOf(bytes));
      expect(mock.objects.get('a/b')?.equals(bytes)).toBe(true);
    }
  });
});

test('incomplete backups can be removed from a server that refuses to delete absent keys', async () => {
  for (const day of [1, 2]) mock.objects.set(`2020010${day}T000000.000Z-00000000/file`, Buffer.alloc(1));
  const result = await runInProcess(['backup', 'prune', 's3://bucket', '--keep', '1']);
  // No complete backup follows them.
  expect(result).toMatchObject({ code: 0, out: expect.stringContaining('removed 0 of 2') });
  for (const day of [1, 2]) await removeBackup(await open(), `2020010${day}T000000.000Z-00000000`);
  expect([...mock.objects.keys()]).toEqual(['a/large']);
  await expect((await openBackupStore('s3://absent')).delete('a/b')).rejects.toThrow('NoSuchBucket');
});

describe('a listing', () => {
  test('continues after an empty page', async () => {
    mock.fault = ({ url }, response) => !url?.includes('continuation-token=t') && emptyPage(response, 't');
    expect(await (await open()).directories()).toEqual(['a']);
  });

  test.each(['', 'repeated'])('fails if it is truncated with the token "%s"', async (token) => {
    mock.fault = (_, response) => emptyPage(response, token);
    await expect((await open()).files('a')).rejects.toThrow('without a new continuation token');
  });
});

describe('a failing request', () => {
  const list = (...flags: string[]) => runInProcess(['backup', 'list', 's3://bucket', ...flags]);

  test('is retried for a minute, with progress', async () => {
    takeMsPerRequest(20_000);
    mock.fault = (_, response) => refuse(response, 503, 'SlowDown');
    const { code, err } = await list();
    expect([code, ...err.trimEnd().split('\n')]).toEqual([
      1,
      'warning: retrying a request to s3://bucket/ after 2 attempts: SlowDown',
      'warning: retrying a request to s3://bucket/ after 3 attempts: SlowDown',
      expect.stringContaining('cannot list s3://bucket/: SlowDown (4 attempts)'),
    ]);
  });

  test('gets AWS_MAX_ATTEMPTS attempts however long they take, and the cleanup after it gets one', async () => {
    takeMsPerRequest(100_000);
    vi.stubEnv('AWS_MAX_ATTEMPTS', '3');
    mock.fault = (_, response) => refuse(response, 500, 'InternalError');
    const store = await open();
    await expect(store.directories()).rejects.toThrow('(3 attempts)');
    await expect(store.delete('a/b')).rejects.toThrow('InternalError');
    expect(mock.requests).toHaveLength(4);
    vi.stubEnv('AWS_MAX_ATTEMPTS', '0');
    await expect(open()).rejects.toThrow('AWS_MAX_ATTEMPTS: "0" is not');
  });

  test('is retried for 5 s if the server has never answered', async () => {
    takeMsPerRequest(2_500);
    mock.fault = (_, response) => Boolean(response.destroy());
    expect((await list()).err).toMatch(/\(3 attempts\)\. Check .*AWS_ENDPOINT_URL/);
  });

  test.each([
    [403, 'InvalidAccessKeyId'],
    [403, 'SignatureDoesNotMatch'],
    [400, 'ExpiredToken'],
    [404, 'NoSuchBucket'],
  ])('ends at once with %i %s', async (status, name) => {
    mock.fault = (_, response) => refuse(response, status, name);
    expect(await list()).toMatchObject({ code: 1, err: expect.stringContaining(name) });
    expect(mock.requests.length).toBeLessThanOrEqual(2);
  });

  test('is not sent with an unknown addressing style', async () => {
    expect((await list('--s3-addressing', 'host')).err).toContain('use path or virtual');
    expect(mock.requests).toEqual([]);
  });
});

describe('the client', () => {
  /** The request of an upload, which is never sent. */
  async function upload(addressing?: string): Promise<{ url: string; hasChecksum: boolean }> {
    vi.stubEnv('AWS_REGION', 'eu-west-1');
    const client = newS3Client({ maxAttempts: 1 }, addressing);
    const handle = vi.fn().mockRejectedValue(new Error('not sent'));
    client.config.requestHandler = { handle };
    const command = new PutObjectCommand({ Bucket: 'bucket', Key: 'key', Body: 'data' });
    await expect(client.send(command)).rejects.toThrow('not sent');
    const { hostname, path, headers } = handle.mock.calls[0]?.[0] ?? {};
    return { url: hostname + path, hasChecksum: 'x-amz-checksum-crc32' in headers };
  }

  test('sends checksums to AWS, unless the variable says otherwise', async () => {
    vi.stubEnv('AWS_ENDPOINT_URL', undefined);
    expect(await upload()).toEqual({ url: 'bucket.s3.eu-west-1.amazonaws.com/key', hasChecksum: true });
    vi.stubEnv('AWS_REQUEST_CHECKSUM_CALCULATION', 'WHEN_REQUIRED');
    expect((await upload()).hasChecksum).toBe(false);
  });

  test('sends no checksum to the endpoint of a profile', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-s3-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, 'config'), '[default]\nendpoint_url = http://s3.test\n');
    vi.stubEnv('AWS_CONFIG_FILE', join(directory, 'config'));
    vi.stubEnv('AWS_ENDPOINT_URL', undefined);
    expect(await upload()).toEqual({ url: 'bucket.s3.test/key', hasChecksum: false });
  });

  test('addresses a custom endpoint by path, unless the variable or the flag says otherwise', async () => {
    vi.stubEnv('AWS_ENDPOINT_URL', 'http://s3.test');
    expect(await upload()).toEqual({ url: 's3.test/bucket/key', hasChecksum: false });
    vi.stubEnv('FLOTILLA_S3_ADDRESSING', 'virtual');
    expect((await upload()).url).toBe('bucket.s3.test/key');
    expect((await upload('path')).url).toBe('s3.test/bucket/key');
  });
});
