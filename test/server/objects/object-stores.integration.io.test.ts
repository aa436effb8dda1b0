import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { ObjectResult, ObjectStore } from '@flotilla/ports';
import { objectStoreContract } from '@flotilla/ports/contract';
import { MemoryObjectStore } from '@flotilla/ports/testing';
import { NodeTimers } from '@flotilla/transport';
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { openBackupStore } from '../../../packages/cli/src/recovery/destination/open-store.ts';
import { emptyPage, refuse, S3Mock } from '../../../packages/cli/src/testing/s3-mock.ts';
import { ObjectStores } from '../../../packages/server/src/objects/object-stores.ts';
import { removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';

// `test/process/storage/tiering.test.ts` runs the contract against a real S3 server.

afterAll(removeDirectories);

/** A destination in which a cluster with the ID `a` has initialized tiering. */
function initialized(): string {
  const root = temporaryDirectory();
  mkdirSync(join(root, 'a'));
  return root;
}

objectStoreContract('memory', () => new MemoryObjectStore(new NodeTimers()));
objectStoreContract('directory', () => new ObjectStores().open(initialized()));

const read = (store: ObjectStore, name = 'a/b'): Promise<ObjectResult<Uint8Array>> =>
  new Promise((resolve) => store.read(name, 1, 2, resolve));

describe('a directory', () => {
  test('that is not mounted is an outage, and only a probe creates it', async () => {
    const root = temporaryDirectory();
    const store = new ObjectStores().open(root);
    const results = await Promise.all([
      read(store),
      new Promise((resolve) => store.put('a/b', new Uint8Array(1), resolve)),
      new Promise((resolve) => store.delete('a/b', resolve)),
      new Promise((resolve) => store.list('a/', '', resolve)),
    ]);
    for (const result of results) expect(result).toMatchObject({ kind: 'unavailable' });
    expect(readdirSync(root)).toEqual([]);
    await new Promise((resolve) => store.put('a/probes/1', new Uint8Array(1), resolve));
    expect(await read(store)).toMatchObject({ kind: 'missing' });
    await new Promise((resolve) => store.delete('a/probes/1', resolve));
    expect(readdirSync(root)).toEqual([]);
  });

  test('is ignored by Git, unless it has other files', async () => {
    const [own, project] = [initialized(), initialized()];
    writeFileSync(join(project, 'main.js'), '');
    for (const root of [own, project])
      await new Promise((resolve) => new ObjectStores().open(root).put('a/b', new Uint8Array(1), resolve));
    expect([own, project].map((root) => readdirSync(root).sort())).toEqual([
      ['.gitignore', 'a'],
      ['a', 'main.js'],
    ]);
  });

  test('is listed in pages, without temporary files, of which the abandoned ones are removed', async () => {
    const root = initialized();
    const store = new ObjectStores().open(root);
    const names = Array.from({ length: 1_001 }, (_, at) => `a/${1_000 + at}`);
    for (const name of [...names, 'a/0.new.tmp', 'a/0.old.tmp']) writeFileSync(join(root, name), '');
    utimesSync(join(root, 'a/0.old.tmp'), 0, 0);
    const list = (after: string) => new Promise((resolve) => store.list('a/', after, resolve));
    const objects = names.map((name) => ({ name, bytes: 0 }));
    expect(await list('')).toEqual({ ok: true, value: { objects: objects.slice(0, -1), more: true } });
    // The directory is read once for all pages.
    writeFileSync(join(root, 'a/later'), '');
    expect(await list('a/1999')).toEqual({ ok: true, value: { objects: objects.slice(-1), more: false } });
    rmSync(join(root, 'a/later'));
    expect(await list('a/1000')).toEqual({ ok: true, value: { objects: objects.slice(1), more: false } });
    expect(readdirSync(join(root, 'a')).filter((name) => name.endsWith('.tmp'))).toEqual(['0.new.tmp']);
  });

  test('that hangs leaves threads for the log, and its requests time out', async () => {
    const root = initialized();
    const pipe = join(root, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const store = new ObjectStores(100).open(root);
    const results = await Promise.all(Array.from({ length: 8 }, () => read(store, 'pipe')));
    for (const result of results) expect(result).toMatchObject({ kind: 'unavailable' });
    expect((await stat(root)).isDirectory()).toBe(true);
    closeSync(openSync(pipe, 'w'));
    await vi.waitFor(async () => expect(await read(store)).toMatchObject({ kind: 'missing' }), 60_000);
  });
});

describe('S3', () => {
  let mock: S3Mock;
  beforeEach(async () => {
    mock = new S3Mock();
    for (const [name, value] of Object.entries(await mock.start())) vi.stubEnv(name, value);
    mock.objects.set('cold/a/b', Buffer.from('abcd'));
  });
  afterEach(() => {
    mock.close();
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
  });
  const open = (stores = new ObjectStores()): ObjectStore => stores.open('s3://bucket/cold');

  test('makes one request for each read, on one connection', async () => {
    const store = open();
    for (const _ of [1, 2]) expect(await read(store)).toEqual({ ok: true, value: Uint8Array.of(98, 99) });
    expect(mock.requests).toHaveLength(2);
    expect(mock.requests[1]?.socket).toBe(mock.requests[0]?.socket);
  });

  test.each([
    [404, 'NoSuchKey', 'missing'],
    [404, 'NoSuchBucket', 'denied'],
    [403, 'SignatureDoesNotMatch', 'denied'],
    [400, 'RequestTimeout', 'unavailable'],
    [429, 'TooManyRequests', 'unavailable'],
    [503, 'SlowDown', 'unavailable'],
  ])('reports %i %s as %s', async (status, code, kind) => {
    mock.fault = (_, response) => refuse(response, status, code);
    const message = kind === 'missing' ? 'the object does not exist' : code;
    expect(await read(open())).toEqual({ ok: false, kind, message });
    expect(mock.requests).toHaveLength(kind === 'unavailable' ? 6 : 1);
  });

  test('reports a denied read as missing only if a listing lacks the key', async () => {
    mock.fault = ({ url = '' }, response) =>
      !url.includes('list-type=') && refuse(response, 403, 'AccessDenied');
    expect(await read(open(), 'a/absent')).toMatchObject({ kind: 'missing' });
    expect(await read(open())).toEqual({ ok: false, kind: 'denied', message: 'AccessDenied' });
    mock.fault = (_, response) => refuse(response, 403, 'AccessDenied');
    expect(await read(open(), 'a/absent')).toMatchObject({ kind: 'denied' });
  });

  test('repeats each kind of request after throttling and after a reset', async () => {
    mock.fault = (_, response) => {
      const attempt = mock.requests.length % 3;
      return attempt === 1 ? refuse(response, 503, 'SlowDown') : attempt === 2 && Boolean(response.destroy());
    };
    const store = open();
    expect([
      await new Promise((resolve) => store.put('a/c', Uint8Array.of(1, 2, 3), resolve)),
      await read(store, 'a/c'),
      await new Promise((resolve) => store.delete('a/b', resolve)),
      await new Promise((resolve) => store.list('a/', '', resolve)),
    ]).toMatchObject([
      { ok: true },
      { value: Uint8Array.of(2, 3) },
      { ok: true },
      { value: { objects: [{ name: 'a/c' }] } },
    ]);
    expect(mock.requests).toHaveLength(12);
  });

  test('continues a listing by its token alone', async () => {
    mock.fault = ({ url }, response) => !url?.includes('continuation-token=t') && emptyPage(response, 't');
    const list = (after: string, token?: string) =>
      new Promise((resolve) => open().list('a/', after, resolve, token));
    expect(await list('')).toEqual({ ok: true, value: { objects: [], more: true, token: 't' } });
    expect(await list('a/a', 't')).toEqual({
      ok: true,
      value: { objects: [{ name: 'a/b', bytes: 4 }], more: false },
    });
    expect(mock.requests[1]?.url).not.toContain('start-after');
  });

  describe('with credentials in a file', () => {
    let file: string;
    const rotate = (key: string): void =>
      writeFileSync(file, `[default]\naws_access_key_id=${key}\naws_secret_access_key=test\n`);
    const acceptOnly = (key: string, status: number, code: string): void => {
      mock.fault = ({ headers }, response) =>
        !headers.authorization?.includes(`=${key}/`) && refuse(response, status, code);
    };
    beforeEach(() => {
      file = join(temporaryDirectory(), 'credentials');
      vi.stubEnv('AWS_ACCESS_KEY_ID', undefined);
      vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file);
    });

    test.each([
      [400, 'ExpiredToken'],
      [403, 'InvalidAccessKeyId'],
      [403, 'AccessDenied'],
    ])('no read or backup fails when a rotation causes %i %s', async (status, code) => {
      rotate('old');
      const [store, backups] = [open(), await openBackupStore('s3://bucket')];
      await Promise.all([read(store), backups.directories()]);
      rotate('new');
      acceptOnly('new', status, code);
      const results = await Promise.all(Array.from({ length: 100 }, () => read(store)));
      expect(results.filter(({ ok }) => !ok)).toEqual([]);
      await backups.write('backup/file', Readable.from([Buffer.from('data')]));
      expect(mock.objects.get('backup/file')?.toString()).toBe('data');
    });

    test('the file may be absent or empty for a time, and is reloaded once a second', async () => {
      const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
      const store = open();
      expect(await read(store)).toMatchObject({ kind: 'unavailable' });
      rotate('old');
      expect(await read(store)).toMatchObject({ ok: true });
      writeFileSync(file, '');
      acceptOnly('new', 403, 'InvalidAccessKeyId');
      expect(await read(store)).toMatchObject({ kind: 'denied', message: 'InvalidAccessKeyId' });
      rotate('new');
      expect(await read(store)).toMatchObject({ kind: 'denied' });
      clock.mockReturnValue(1_000);
      expect(await read(store)).toMatchObject({ ok: true });
    });
  });

  test.each([
    ['another range', 'bytes 0-1/4', 'ab'],
    ['a short body', 'bytes 1-2/4', 'b'],
  ])('does not take %s for a lost object', async (_, range, body) => {
    mock.fault = (_request, response) =>
      Boolean(response.writeHead(206, { 'content-range': range }).end(body));
    expect(await read(open())).toMatchObject({ kind: 'unavailable' });
  });

  test('gives up on a body that hangs', async () => {
    mock.fault = (_, response) => response.writeHead(206, { 'content-range': 'bytes 1-2/4' }).write('b');
    expect(await read(open(new ObjectStores(200)))).toMatchObject({
      kind: 'unavailable',
      message: expect.stringContaining('no response within 200 ms'),
    });
  });

  test('closes the connection of a cancelled request, and does not call back', async () => {
    const stores = new ObjectStores();
    const done = vi.fn();
    await new Promise((resolve) => {
      mock.fault = (_, response) => {
        response.on('close', resolve);
        stores.close();
        return true;
      };
      open(stores).read('a/b', 1, 2, done);
    });
    expect(done).not.toHaveBeenCalled();
  });

  test('denies each request under a wrong setting', async () => {
    vi.stubEnv('FLOTILLA_S3_ADDRESSING', 'host');
    const message = expect.stringContaining('use path or virtual');
    expect(await read(open())).toEqual({ ok: false, kind: 'denied', message });
  });
});
