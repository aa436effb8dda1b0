// @module-tag release
import { chmodSync, chownSync, existsSync, lstatSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { entrypoint, healthcheck } from '../../../tools/deploy/dockerfile.ts';
import { outputOf } from '../../support/process/application.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running } from '../../support/process/running.ts';
import { hasS3Server, startS3Server } from '../../support/process/s3-server.ts';

// Builds the image contents with the same command as `deploy/Dockerfile` and runs them without a container
// engine.

const MB = 1_000_000;

const directory = temporaryDirectory();
const image = join(directory, 'image');

function assemble(...args: readonly string[]): Running {
  return new Running(['run', '-s', 'image', '--', ...args], { file: 'npm' });
}

beforeAll(() => outputOf(assemble(image)), 300_000);
afterAll(async () => {
  await endAll();
  removeDirectories();
});

function bytesIn(path: string): number {
  const found = lstatSync(path);
  if (!found.isDirectory()) return found.size;
  return readdirSync(path).reduce((sum, name) => sum + bytesIn(join(path, name)), 0);
}

test('the image adds less than 43 MB to Node.js and contains no build tools', () => {
  expect(bytesIn(image) - bytesIn(join(image, 'usr/local/bin/node'))).toBeLessThan(43 * MB);
  const packages = readdirSync(join(image, 'app', 'node_modules'));
  expect(packages).toContain('lmdb');
  for (const tool of ['node', `node-linux-${process.arch}`, 'typescript', 'vitest'])
    expect(packages).not.toContain(tool);
});

test('the image contains the licenses of Flotilla, its bundled libraries and Node.js', () => {
  const license = (name: string, file = 'LICENSE'): string =>
    readFileSync(join(image, 'usr/share/licenses', name, file), 'utf8');
  expect(license('flotilla', 'THIRD-PARTY-LICENSES.txt')).toContain('===== commander');
  expect(license('flotilla')).toContain('Apache License');
  expect(license('node')).toMatch(/^Node\.js is licensed for use as follows/);
});

test('an unknown architecture is refused before anything is written', async () => {
  const other = join(directory, 'other');
  const running = assemble(other, '--arch', 's390x');
  expect(await running.exit).toMatchObject({ code: 2 });
  expect(running.err).toContain('Usage: npm run image -- DIRECTORY [--arch amd64|arm64]');
  expect(existsSync(other)).toBe(false);
});

test('a program below /app can import the client', async () => {
  const program = "console.log(typeof (await import('@flotilla/client')).connect)";
  const options = { file: join(image, 'usr/local/bin/node'), cwd: join(image, 'app') };
  expect(await outputOf(new Running(['--input-type=module', '--eval', program], options))).toBe('function');
});

test('the image can load ffi-rs, whose absence a store would tolerate in silence', async () => {
  const options = { file: join(image, 'usr/local/bin/node'), cwd: join(image, 'app') };
  expect(await outputOf(new Running(['--print', "typeof require('ffi-rs').load"], options))).toBe('function');
});

test('the image has the manifests for `kubernetes init`', () => {
  expect(readdirSync(join(image, 'app/deploy/overlays'))).toContain('production');
});

test('the flotilla launcher refers to files that exist in the image', () => {
  const paths =
    readFileSync(join(image, 'usr', 'local', 'bin', 'flotilla'), 'utf8').match(/\/[\w./]+/g) ?? [];
  expect(paths).toEqual(['/usr/local/bin/node', '/app/dist/main.js']);
  for (const path of paths) expect(existsSync(join(image, path))).toBe(true);
});

test('a store runs from the image as an unprivileged user, passes its health check and exits 0', async () => {
  const uid = process.getuid?.() === 0 ? { uid: 65532 } : {};
  const data = join(directory, 'data');
  mkdirSync(data);
  chmodSync(directory, 0o755);
  if (uid.uid !== undefined) chownSync(data, uid.uid, uid.uid);
  const address = `127.0.0.1:${await freePorts(1)}`;
  const gatewayPort = await freePorts(1);
  /** Maps image paths to the local directory and replaces the default ports. */
  const localize = (words: readonly string[]): readonly string[] =>
    words.map((word) =>
      word
        .replace(/^(?=\/)/, image)
        .replace('127.0.0.1:7401', address)
        .replace(/\[6379, 7400\]/, `[${gatewayPort}]`),
    );
  const start = (command: readonly string[], args: readonly string[]): Running => {
    const [file = '', ...words] = localize(command);
    return new Running([...words, ...args], { file, cwd: '/', ...uid });
  };
  const health = (): Promise<unknown> => start(healthcheck, []).exit;
  expect(await health()).toMatchObject({ code: 1 });
  const settings = ['--id', 's1', '--bootstrap', 's1', '--data', data, '--listen', address];
  const store = start(entrypoint, ['store', ...settings]);
  await store.line(/^store s1 is ready/);
  expect(await health()).toMatchObject({ code: 0 });
  // The console's static assets are not compiler output and must be copied separately.
  expect((await fetch(`http://${address}/console`)).status).toBe(200);
  const gateway = start(entrypoint, [
    'gateway',
    `--listen=127.0.0.1:${gatewayPort}`,
    `--endpoints=${address}`,
  ]);
  await gateway.line(/^gateway is ready/);
  expect(await store.stop()).toEqual({ code: 0, signal: undefined });
  // As in a gateway's container, nothing listens on the store's port now.
  expect(await health()).toMatchObject({ code: 0 });
  expect(await gateway.stop()).toEqual({ code: 0, signal: undefined });
});

test.skipIf(!hasS3Server)('the image includes the S3 client', async () => {
  const [file = '', ...words] = entrypoint.map((path) => join(image, path));
  const env = await startS3Server('backups');
  const args = [...words, 'backup', 'prune', 's3://backups', '--keep', '1'];
  expect(await outputOf(new Running(args, { file, cwd: '/', env }))).toBe('removed 0 of 0 backups');
});
