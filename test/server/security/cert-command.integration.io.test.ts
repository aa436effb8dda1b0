import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, connect, createServer, type TLSSocket, type TlsOptions } from 'node:tls';
import { provenName, TlsIdentity } from '@flotilla/transport';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';

let directory: string;
beforeEach(() => {
  const parent = mkdtempSync(join(tmpdir(), 'flotilla-cert-'));
  directory = join(parent, 'certs');
  return () => rmSync(parent, { recursive: true });
});

const cert = (line: string) => runInProcess(['cert', ...line.split(' '), '--dir', directory]);
const read = (name: string): string => readFileSync(join(directory, name), 'utf8');

async function issue(caFlag = '--algorithm=ecdsa'): Promise<void> {
  for (const line of [
    `ca --cluster=shop ${caFlag}`,
    'store s1 --hosts=localhost,127.0.0.1,::1',
    'client web',
  ])
    expect(await cert(line)).toMatchObject({ code: 0, err: '' });
}

function optionsOf(name: string, postQuantum?: 'require'): TlsIdentity['options'] {
  return new TlsIdentity({
    ca: read('ca.crt'),
    cert: read(`${name}.crt`),
    key: read(`${name}.key`),
    postQuantum,
  }).options;
}

/** Completes a mutual handshake on loopback. */
async function handshake(serverOptions: TlsOptions, clientOptions: ConnectionOptions) {
  const server = createServer({ ...serverOptions, requestCert: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect({
    ...clientOptions,
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
  });
  onTestFinished(() => {
    client.end();
    server.close();
  });
  const [[accepted]] = await Promise.all([once(server, 'secureConnection'), once(client, 'secureConnect')]);
  return {
    group: (client.getEphemeralKeyInfo() as { name?: string }).name,
    names: [provenName(client), provenName(accepted as TLSSocket)],
    keyType: client.getPeerX509Certificate()?.publicKey.asymmetricKeyType,
  };
}

test.each([
  ['ecdsa', 'ec'],
  ['ml-dsa', 'ml-dsa-65'],
])(
  '%s certificates authenticate both ends, which choose a post-quantum key exchange',
  async (algorithm, keyType) => {
    await issue(`--algorithm=${algorithm}`);
    expect(await handshake(optionsOf('s1'), optionsOf('web'))).toEqual({
      group: 'X25519MLKEM768',
      keyType,
      names: [
        { cluster: 'shop', role: 'store', id: 's1' },
        { cluster: 'shop', role: 'client', id: 'web' },
      ],
    });
  },
);

test('a classical key exchange is accepted unless either end requires a post-quantum one', async () => {
  await issue();
  const classical = (name: string) => ({ ...optionsOf(name), ecdhCurve: 'X25519' });
  expect((await handshake(optionsOf('s1'), classical('web'))).group).toBe('X25519');
  expect(
    (await handshake(optionsOf('s1'), { ...optionsOf('web'), ecdhCurve: 'X25519:X25519MLKEM768' })).group,
  ).toBe('X25519MLKEM768');
  await expect(handshake(optionsOf('s1', 'require'), classical('web'))).rejects.toThrow('handshake failure');
  await expect(handshake(classical('s1'), optionsOf('web', 'require'))).rejects.toThrow('handshake failure');
});

test('only the owner can read the directory and the keys', async () => {
  await issue();
  await cert('backup-key');
  const modes = ['.', 'ca.key', 's1.key', 'backup-signing.key'].map(
    (name) => statSync(join(directory, name)).mode & 0o777,
  );
  expect(modes).toEqual([0o700, 0o600, 0o600, 0o600]);
});

test('renewal keeps the key and the names, and ends with the CA at the latest', async () => {
  await issue('--days=500');
  const [key, before] = [read('s1.key'), new X509Certificate(read('s1.crt'))];
  await cert('renew s1 --days=900');
  const after = new X509Certificate(read('s1.crt'));
  expect([read('s1.key'), after.subjectAltName]).toEqual([key, before.subjectAltName]);
  expect(after.validTo).toBe(new X509Certificate(read('ca.crt')).validTo);
});

test('a new CA of another cluster renews nothing', async () => {
  await issue();
  await cert('client guest --cluster=other');
  expect((await cert('renew guest')).code).toBe(0);
  for (const name of ['ca.crt', 'ca.key']) rmSync(join(directory, name));
  await cert('ca');
  const before = read('s1.crt');
  expect((await cert('renew s1')).err).toContain('create the new CA again, with --cluster shop');
  expect(read('s1.crt')).toBe(before);
});

test('certificates of an old and a new CA with one name work together', async () => {
  await issue();
  const old = read('ca.crt');
  for (const name of ['ca.crt', 'ca.key']) rmSync(join(directory, name));
  expect((await cert('renew s1')).err).toMatch(/set --dir .* For a new CA, run flotilla cert ca first/);
  await cert('ca --cluster=shop');
  writeFileSync(join(directory, 'ca.crt'), old + read('ca.crt'));
  expect((await cert('renew s1')).code).toBe(0);
  expect((await handshake(optionsOf('s1'), optionsOf('web'))).names).toMatchObject([
    { id: 's1' },
    { id: 'web' },
  ]);
});

test('signing with the older CA of a rotation causes a warning', async () => {
  await issue();
  const next = join(directory, 'new');
  await runInProcess(['cert', 'ca', '--cluster=shop', '--dir', next]);
  writeFileSync(join(directory, 'ca.crt'), read('ca.crt') + read('new/ca.crt'));
  for (const line of ['renew s1', 'client app'])
    expect(await cert(line)).toMatchObject({ code: 0, err: expect.stringContaining('has a newer CA') });
  writeFileSync(join(directory, 'ca.key'), read('new/ca.key'));
  writeFileSync(
    join(directory, 'unrelated.crt'),
    '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n',
  );
  expect(await cert('renew s1')).toMatchObject({
    code: 0,
    err: expect.stringMatching(/^warning: another CA has signed app\.crt and web\.crt\. Before[^\n]*\n?$/),
  });
  expect(await cert('renew app web')).toMatchObject({ code: 0, err: '' });
});

test('a post-quantum CA does not renew a classical key', async () => {
  await issue();
  for (const name of ['ca.crt', 'ca.key']) rmSync(join(directory, name));
  await cert('ca --cluster=shop --algorithm=ml-dsa');
  const before = read('s1.crt');
  expect(await cert('renew s1')).toMatchObject({ code: 1, err: expect.stringContaining('cert store s1') });
  expect(read('s1.crt')).toBe(before);
});

test('a rejected command changes no file', async () => {
  await issue();
  await cert('backup-key');
  const contents = () => readdirSync(directory).map(read);
  const before = contents();
  expect(read('.gitignore')).toBe('*\n');
  for (const [line, message] of Object.entries({
    ca: 'ca.key already exists',
    'backup-key': 'backup-signing.key already exists',
    'store s2 s1': 's1.key already exists',
    'client ca': 'ca.key already exists',
    'renew s1 ca': 'cannot be renewed',
    'renew s1 s9': 's9.key',
    'client ../web': 'is not a name',
    store: 'needs one or more names',
    'store s2 --hosts=a:7401': 'without a port',
    'store s2 --algorithm=ml-dsa': 'not an option of cert store',
    'store s2 --days=0': 'from 1 to',
  }))
    expect(await cert(line), line).toMatchObject({ code: 1, err: expect.stringContaining(message) });
  expect(contents()).toEqual(before);
});

test.each([
  ['needs TLS', ['status', '--endpoints=127.0.0.1:0', '--tls-post-quantum=require']],
  ['needs TLS', ['store', '--id=s1', '--data=unused', '--listen=127.0.0.1:0', '--tls-post-quantum=require']],
  ['neither prefer nor require', ['status', '--endpoints=127.0.0.1:0', '--tls-post-quantum=on']],
])('the post-quantum setting is never ignored: %s, %j', async (message, words) => {
  expect(await runInProcess(words)).toMatchObject({ code: 1, err: expect.stringContaining(message) });
});
