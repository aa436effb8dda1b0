import { chmodSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectOptions, connect } from '@flotilla/client';
import type { LogFields } from '@flotilla/ports';
import { type RunningStore, startStore } from '@flotilla/server';
import { loadConfig } from '@flotilla/server/config';
import { until } from '@flotilla/transport/contract';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { call } from '../../support/process/in-process.ts';
import { freePorts } from '../../support/process/resources.ts';
import { Authority, type CertificateOptions } from './certificates.ts';

const token = 'the-first-token-of-this-cluster';
const nextToken = 'the-second-token-of-this-cluster';

let directory: string;
let authority: Authority;
let stores: RunningStore[];
let lines: { readonly store: string; readonly event: string; readonly fields: LogFields }[];

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-security-'));
  authority = await Authority.make();
  stores = [];
  lines = [];
  writeAtomically('ca.pem', authority.ca);
  writeAtomically('tokens', `# clients\n${token}\n`);
});

afterEach(async () => {
  await Promise.all(stores.map((store) => store.stopNow()));
  rmSync(directory, { recursive: true });
});

/** Replaces a file atomically, as certificate renewal should. */
function writeAtomically(name: string, text: string): string {
  const path = join(directory, name);
  writeFileSync(`${path}.new`, text, { mode: 0o600 });
  renameSync(`${path}.new`, path);
  return path;
}

async function certify(
  id: string,
  uri = `flotilla://c1/store/${id}`,
  options?: CertificateOptions,
): Promise<void> {
  const { cert, key } = await authority.issue([uri], options);
  writeAtomically(`${id}.key`, key);
  writeAtomically(`${id}.crt`, cert);
}

async function start(id: string, flags: Record<string, string> = {}, isSecure = true): Promise<RunningStore> {
  const secrets = {
    tlsCert: join(directory, `${id}.crt`),
    tlsKey: join(directory, `${id}.key`),
    tlsCa: join(directory, 'ca.pem'),
    tokenFile: join(directory, 'tokens'),
  };
  const given = {
    id,
    data: join(directory, id),
    listen: '127.0.0.1:0',
    bootstrap: 's1,s2',
    shards: '4',
    ...(isSecure ? secrets : {}),
    ...flags,
  };
  const { config } = loadConfig({ flags: given, environment: {}, file: undefined });
  const store = await startStore(config, {
    log: { log: (_level, event, fields) => lines.push({ store: id, event, fields }) },
    onFatal: (reason) => {
      throw new Error(reason);
    },
  });
  stores.push(store);
  return store;
}

const logged = (event: string, store = 's1') =>
  lines.filter((line) => line.event === event && line.store === store).map(({ fields }) => fields);

async function attempt(options: ConnectOptions): Promise<string> {
  try {
    await using db = await connect(options);
    await db.admin.status();
    return 'welcome';
  } catch (error) {
    const { code, message, details } = error as Error & { code: string; details: { reason?: string } };
    return `${code} ${details.reason}: ${message}`;
  }
}

describe('a cluster with TLS and tokens', () => {
  test('bootstraps over mutual TLS and serves clients with a token or a certificate', async () => {
    await Promise.all([certify('s1'), certify('s2')]);
    const first = await start('s1');
    const second = await start('s2', { join: first.address });
    await until(() => first.node.readiness().ready && second.node.readiness().ready);
    const endpoints = [first.address, second.address];
    const { ca } = authority;
    await using db = await connect({ endpoints, tls: { ca }, token });
    await db.admin.join({ 1: ['s1', 's2'] });
    await db.put('kept', 'secret');
    const issued = await authority.issue(['flotilla://c1/client/shop']);
    expect(await attempt({ endpoints, tls: { ca: Buffer.from(ca), ...issued } })).toBe('welcome');
    const fromWindows = (pem: string) => Buffer.from(`\uFEFF${pem}\n`.replaceAll('\n', '\r\n'));
    const saved = { ca: fromWindows(ca), cert: fromWindows(issued.cert), key: fromWindows(issued.key) };
    expect(await attempt({ endpoints, tls: saved })).toBe('welcome');

    const without = await attempt({ endpoints, tls: { ca } });
    expect(without).toMatch(
      /^FLOTILLA_REFUSED unauthenticated: .*authentication requires a token, or a certificate/,
    );
    const wrong = await attempt({ endpoints: first.address, tls: { ca }, token: nextToken });
    expect(wrong).toMatch(/^FLOTILLA_REFUSED unauthenticated: .*the token is not valid or has been revoked/);
    const other = await authority.issue(['flotilla://c2/client/shop']);
    expect(await attempt({ endpoints: first.address, tls: { ca, ...other } })).toMatch(
      /requires flotilla:\/\/c2/,
    );
    expect(await attempt({ endpoints, token })).toMatch(/^FLOTILLA_UNAVAILABLE .*it may require TLS/);
  });

  test.each(['its disk', 'the grant'])(
    '`wait` outlasts a first store that has missed a token, by losing %s',
    { tags: 'release' },
    async (lost) => {
      await Promise.all(['s1', 's2', 's3'].map((id) => certify(id)));
      const port = await freePorts(3);
      const endpoints = [0, 1, 2].map((at) => `127.0.0.1:${port + at}`);
      const boot = (at: number): Promise<RunningStore> =>
        start(`s${at + 1}`, { bootstrap: 's1,s2,s3', listen: `${endpoints[at]}`, join: endpoints.join() });
      const stop = (count: number) => Promise.all(stores.splice(0, count).map((store) => store.stopNow()));
      for (const at of [0, 1, 2]) await boot(at);
      await until(() => stores.every(({ node }) => node.readiness().ready));
      const options = { endpoints, tls: { ca: authority.ca }, timeout: 60_000 };
      await using db = await connect({ ...options, token });
      await db.admin.join({ 1: ['s1', 's2', 's3'] });
      await db.put('kept', 'secret');
      await db.admin.auth.addUser('root', { roles: ['admin'], tokens: [token] });
      await db.admin.auth.enable();
      await stop(1);
      await db.admin.auth.addUser('shop', { roles: ['admin'], tokens: [nextToken] });
      await stop(2);
      if (lost === 'its disk') rmSync(join(directory, 's1'), { recursive: true });

      await boot(0);
      expect(await attempt({ ...options, token: nextToken })).toMatch(
        /^FLOTILLA_UNAVAILABLE .*credential is unknown, but store s1 has not/,
      );
      const connecting = connect({ ...options, token: nextToken, wait: true });
      for (const at of [1, 2]) await boot(at);
      await using shop = await connecting;
      expect((await shop.get('kept'))?.text()).toBe('secret');
    },
  );

  test("a store does not start with another store's certificate", async () => {
    await certify('s1', 'flotilla://c1/store/s2');
    await expect(start('s1')).rejects.toThrow(
      'the certificate identifies store s2, but this is store s1: it needs the URI flotilla://c1/store/s1',
    );
    await certify('s1', 'flotilla://c1/client/s1');
    await expect(start('s1')).rejects.toThrow('identifies client s1');
    await expect(start('s1', { tlsKey: join(directory, 'nowhere') })).rejects.toThrow(
      /nowhere: no such file or directory/,
    );
  });

  test('a new store with peers does not start with a certificate that they would reject', async () => {
    await certify('s1', undefined, { usage: 'serverAuth' });
    await expect(start('s1')).rejects.toThrow(/s1\.crt.* for a TLS client \(INVALID_PURPOSE\): reissue/);
    await certify('s1', undefined, { usage: 'clientAuth' });
    await expect(start('s1')).rejects.toThrow('for a TLS server (INVALID_PURPOSE)');
    const root = authority;
    authority = await Authority.make('intermediate', 365, root);
    await certify('s1');
    writeAtomically('ca.pem', authority.ca);
    await expect(start('s1')).rejects.toThrow(/UNABLE_TO_GET_ISSUER_CERT.*self-signed root/);
    writeAtomically('ca.pem', `${authority.ca}\n${root.ca}`);
    await start('s1');
  });

  test('a single store or a member runs with a certificate for servers only, and reports it', async () => {
    await certify('s1', undefined, { usage: 'serverAuth' });
    for (const flags of [{ bootstrap: 's1' }, { bootstrap: '', join: `127.0.0.1:${await freePorts(1)}` }]) {
      const store = await start('s1', flags);
      await until(() => store.node.readiness().ready);
      const db = await connect({ endpoints: store.address, tls: { ca: authority.ca }, token });
      expect((await db.admin.status()).problems).toContainEqual(
        expect.objectContaining({ severity: 'advice', evidence: expect.stringContaining('INVALID_PURPOSE') }),
      );
      await db.close();
      await stores.pop()?.stopNow();
    }
    expect(logged('certificate-unusable')).toHaveLength(2);
  });

  test('doctor reports each certificate of the stores and of the command that expires soon', async () => {
    const root = await Authority.make('root', 12);
    authority = await Authority.make('intermediate', 9, root);
    const issue = async (name: string, uri: string, days: number): Promise<string[]> => {
      const { cert, key } = await authority.issue([uri], { days });
      const paths = [
        writeAtomically(`${name}.crt`, `${cert}\n${authority.ca}`),
        writeAtomically(`${name}.key`, key),
      ];
      return [
        `--tls-cert=${paths[0]}`,
        `--tls-key=${paths[1]}`,
        `--tls-ca=${writeAtomically('ca.pem', root.ca)}`,
      ];
    };
    await issue('s1', 'flotilla://c1/store/s1', 5);
    const flags = await issue('web', 'flotilla://c1/client/web', 3);
    const store = await start('s1', { bootstrap: 's1' });
    await until(() => store.node.readiness().ready);
    const { code, out } = await call(['doctor', `--endpoints=${store.address}`, ...flags]);
    expect(out.match(/^the .*certificate .*/gim)?.map((line) => line.toLowerCase())).toEqual([
      expect.stringContaining('certificate of store s1 expires in 5 days'),
      expect.stringContaining('"cn=intermediate" of store s1 expires in 9 days'),
      expect.stringContaining('"cn=root" of store s1 expires in 12 days'),
      expect.stringContaining('certificate of this command expires in 3 days'),
      expect.stringContaining('"cn=intermediate" of this command expires in 9 days'),
      expect.stringContaining('"cn=root" of this command expires in 12 days'),
    ]);
    expect(code).toBe(2);
  });

  test('probes and metrics need no credentials, but other routes do', async () => {
    await certify('s1');
    const store = await start('s1', { bootstrap: 's1' });
    await until(() => store.node.readiness().ready);
    const get = (path: string, headers: Record<string, string> = {}) =>
      new Promise<number | undefined>((resolve, reject) => {
        // Like a Kubernetes probe: TLS without certificate verification.
        const outgoing = request(`https://${store.address}${path}`, {
          rejectUnauthorized: false,
          headers,
          agent: false,
        });
        outgoing.on('response', (response) => {
          response.resume();
          response.on('end', () => resolve(response.statusCode));
        });
        outgoing.on('error', reject).end();
      });
    for (const path of ['/livez', '/readyz', '/metrics'])
      expect([path, await get(path)]).toEqual([path, 200]);
    expect(await get('/api/status')).toBe(401);
    expect(await get('/nowhere')).toBe(401);
    expect(await get('/api/status', { authorization: `Bearer ${token}` })).toBe(200);
  });

  test('does not read an unexpected request body to its end', async () => {
    const store = await start('s1', { bootstrap: 's1' }, false);
    const [host, port] = store.address.split(':') as [string, string];
    const stream = connectTcp(Number(port), host);
    stream.on('error', () => {});
    stream.write(`POST /readyz HTTP/1.1\r\nHost: x\r\nContent-Length: ${2 ** 30}\r\n\r\n`);
    const body = setInterval(() => stream.write(new Uint8Array(65_536)), 1);
    await new Promise((resolve) => stream.on('close', resolve));
    clearInterval(body);
    // The response is not checked, because the reset may discard it.
    expect(stream.bytesWritten).toBeLessThan(2 ** 28);
  });

  test('reloads certificates and tokens without a restart', async () => {
    await certify('s1', undefined, { days: 13.9 });
    const store = await start('s1', { bootstrap: 's1' });
    await until(() => store.node.readiness().ready);
    expect(logged('certificate-expires')).toMatchObject([{ daysLeft: 13 }]);
    const [endpoints, tls] = [store.address, { ca: authority.ca }];
    await using early = await connect({ endpoints, tls, token });

    // The key is replaced before its certificate. The mismatched pair must not be loaded.
    const { cert, key } = await authority.issue(['flotilla://c1/store/s1']);
    writeAtomically('s1.key', key);
    await until(() => logged('secrets-not-reloaded').length > 0);
    expect(await attempt({ endpoints, tls, token })).toBe('welcome');
    expect((await early.admin.status()).stores).toHaveLength(1);
    writeAtomically('s1.crt', cert);
    writeAtomically('tokens', `${nextToken}\n`);
    await until(() => logged('secrets-reloaded').length === 2);
    expect(await attempt({ endpoints, tls, token: nextToken })).toBe('welcome');
    expect(await attempt({ endpoints, tls, token })).toMatch(/unauthenticated/);
    await expect(early.admin.status()).rejects.toMatchObject({ code: 'FLOTILLA_PERMISSION_DENIED' });
  });

  test('reports files that are cut off, until they are whole', async () => {
    await certify('s1');
    const store = await start('s1', { bootstrap: 's1' });
    await until(() => store.node.readiness().ready);
    await using db = await connect({ endpoints: store.address, tls: { ca: authority.ca }, token });
    const refusals = async () =>
      (await db.admin.status()).problems.filter(({ what }) => what.includes('reload'));
    writeAtomically('tokens', token.slice(0, -1));
    writeAtomically('ca.pem', `${authority.ca}\n${authority.ca.slice(0, 100)}`);
    await until(() => new Set(logged('secrets-not-reloaded').map(({ why }) => why)).size === 2);
    expect(await refusals()).toMatchObject(
      ['certificate, key or CA', 'token file'].map((subject) => ({
        severity: 'warning',
        what: `store s1 refuses to reload its ${subject}, but would use it after a restart`,
        evidence: expect.stringContaining('write all of it'),
      })),
    );
    writeAtomically('tokens', token);
    writeAtomically('ca.pem', authority.ca);
    await until(() => logged('secrets-reloaded').length === 2);
    expect(await refusals()).toEqual([]);
  });

  test('warns about world-readable secrets, but not about a certificate with 14 days left', async () => {
    await certify('s1', undefined, { days: 14.1 });
    chmodSync(join(directory, 's1.key'), 0o644);
    const { node } = await start('s1', { bootstrap: 's1' });
    expect(logged('secret-exposed')).toMatchObject([{ path: join(directory, 's1.key') }]);
    expect(node.stats().findings?.get('secret-exposed')).toBe(1);
    chmodSync(join(directory, 's1.key'), 0o600);
    expect(node.stats().findings?.has('secret-exposed')).toBe(false);
    expect(logged('certificate-expires')).toEqual([]);
  });
});
