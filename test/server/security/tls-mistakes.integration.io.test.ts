import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { type RunningStore, startStore } from '@flotilla/server';
import { loadConfig } from '@flotilla/server/config';
import { afterAll, expect, test } from 'vitest';
import { call } from '../../support/process/in-process.ts';
import { Authority, type CertificateOptions } from './certificates.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-tls-mistakes-'));
const file = (name: string): string => join(directory, name);
const [authority, other] = [await Authority.make(), await Authority.make('other')];
const stores: RunningStore[] = [];
writeFileSync(file('ca.crt'), authority.ca);
writeFileSync(file('other.crt'), other.ca);

async function issue(name: string, identity: string, options?: CertificateOptions): Promise<void> {
  const { cert, key } = await authority.issue([`flotilla://${identity}`], options);
  writeFileSync(file(`${name}.crt`), cert);
  writeFileSync(file(`${name}.key`), key);
}

async function start(id: string, certificate?: CertificateOptions): Promise<string> {
  if (certificate !== undefined) await issue(id, `c1/store/${id}`, certificate);
  const tls = certificate && { tlsCa: file('ca.crt'), tlsCert: file(`${id}.crt`), tlsKey: file(`${id}.key`) };
  const flags = { id, bootstrap: id, shards: '1', data: file(id), listen: '127.0.0.1:0', ...tls };
  const { config } = loadConfig({ flags, environment: {}, file: undefined });
  const store = await startStore(config, {
    log: { log: () => {} },
    onFatal: (reason) => expect.fail(reason),
  });
  stores.push(store);
  return store.address;
}

const silent = createServer((socket) => socket.once('data', () => socket.end()));
await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
const addresses: Record<string, string> = {
  secure: await start('s1', {}),
  expired: await start('s2', { days: -1 }),
  plain: await start('s3'),
  silent: `127.0.0.1:${(silent.address() as { port: number }).port}`,
};
await issue('web', 'c1/client/web');
await issue('old', 'c1/client/old', { days: -1 });
await issue('foreign', 'c2/client/web');

afterAll(async () => {
  silent.close();
  await Promise.all(stores.map((store) => store.stopNow()));
  rmSync(directory, { recursive: true });
});

test.each([
  ['secure,expired', 'status', 3, 'ADDRESS requires TLS: set --tls-ca or FLOTILLA_TLS_CA'],
  ['secure', 'gateway --listen 127.0.0.1:0', 3, 'ADDRESS requires TLS: set --tls-ca'],
  ['silent', 'status', 3, 'no store could be used (ADDRESS: the other end closed'],
  ['plain', 'status --tls-ca ca.crt', 3, 'ADDRESS does not use TLS: omit --tls-ca'],
  [
    'secure,silent',
    'status --tls-ca other.crt',
    3,
    'the certificate of ADDRESS was not issued by a CA in other.crt: set --tls-ca',
  ],
  [
    'expired',
    'status --tls-ca ca.crt',
    3,
    "ADDRESS: certificate has expired: check the clock of this machine, and renew the store's --tls-cert",
  ],
  ['secure', 'status --tls-ca ca.crt', 1, 'ADDRESS requires a credential: set --token-file'],
  [
    'secure',
    'status --tls-ca ca.crt --tls-cert old.crt --tls-key old.key',
    1,
    'ADDRESS refused --tls-cert old.crt: it expired',
  ],
  [
    'secure',
    'status --tls-ca ca.crt --tls-cert foreign.crt --tls-key foreign.key',
    3,
    'or set --tls-cert to a certificate of that cluster',
  ],
  ['secure', 'status --tls-ca web.key', 1, '--tls-ca web.key: the CA certificate is not in PEM form'],
  [
    'secure',
    'status --tls-ca ca.crt --tls-cert web.crt',
    1,
    '--tls-cert web.crt and --tls-key (not set): a certificate requires its key',
  ],
  [
    'secure',
    'status --tls-ca ca.crt --tls-cert web.crt --tls-key old.key',
    1,
    '--tls-key old.key and --tls-cert web.crt: the key cannot be used',
  ],
  [
    'secure',
    'status --tls-ca other.crt --tls-cert web.crt --tls-key web.key',
    1,
    '--tls-cert web.crt and --tls-ca other.crt: the certificate was not issued',
  ],
])('%s stores: %s', async (names, line, exitCode, message) => {
  const args = line.split(' ').map((word) => (/\.(crt|key)$/.test(word) ? file(word) : word));
  const endpoints = names.split(',').map((name) => addresses[name]);
  const { code, err } = await call([...args, '--timeout=60s', '--endpoints', endpoints.join()]);
  const text = err.replaceAll(`${directory}/`, '').replace(/127\.0\.0\.1:\d+/g, 'ADDRESS');
  expect([code, text]).toEqual([exitCode, expect.stringContaining(message)]);
  expect(text).not.toMatch(/ADDRESS.*ADDRESS|\n/);
});

test('the client blames its TLS settings, not the cluster, for an unknown CA', async () => {
  await expect(connect({ endpoints: addresses.secure as string, tls: { ca: other.ca } })).rejects.toThrow(
    /not issued by a trusted CA.*: check the TLS settings of this client/,
  );
});
