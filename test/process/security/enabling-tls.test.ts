// @module-tag release
import { connect, type Db } from '@flotilla/client';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll, testedBinary } from '../../support/process/running.ts';
import { TlsTransition } from '../../support/process/tls-transition.ts';
import { until } from '../../support/process/waits.ts';

const TIMEOUT_MS = 300_000;
const UNAUTHENTICATED = { reason: 'unauthenticated' };
let transition: TlsTransition;

beforeEach(async () => {
  transition = await TlsTransition.start(testedBinary, connect, await freePorts(3));
}, TIMEOUT_MS);

afterEach(async () => {
  await endAll();
  removeDirectories();
});

const findingsOf = async (db: Db): Promise<string> => JSON.stringify((await db.admin.status()).problems);
const untilReported = (db: Db, pattern: RegExp): Promise<boolean> =>
  until(`a finding with ${pattern}`, async () => pattern.test(await findingsOf(db)));

test('a cluster enables TLS and disables it again, without a failed call', {
  timeout: TIMEOUT_MS,
}, async () => {
  await using plain = await transition.connect('plaintext');
  await transition.roll(plain, 'anonymous', ['s1']);
  await untilReported(plain, /without TLS: store s2 \(now\)(,| and) store s3 \(now\)/);
  // s1 relays this client to a leader without TLS.
  await using secure = await transition.connect('tls');
  await secure.put('early', 'client');
  await transition.roll(plain, 'anonymous', ['s2', 's3']);
  await plain.close();
  expect((await fetch(`http://${transition.cluster.endpoints[0]}/metrics`)).status).toBe(200);
  await untilReported(secure, /HTTP \/metrics from 127.0.0.1/);
  await untilReported(secure, /client or gateway from 127.0.0.1 \([^)]+ ago\)/);
  expect(await findingsOf(secure)).not.toMatch(/store s\d \(now\)/);

  await transition.roll(secure, 'tls');
  expect(await findingsOf(secure)).not.toContain('plaintext');
  await expect(fetch(`http://${transition.cluster.endpoints[0]}/metrics`)).rejects.toThrow();

  await transition.roll(secure, 'anonymous');
  await secure.close();
  await using again = await transition.connect('plaintext');
  await transition.roll(again, 'plaintext');
});

test('tokens and access control apply during the transition', { timeout: TIMEOUT_MS }, async () => {
  const { cluster, tls, token } = transition;
  await using db = await connect({ endpoints: cluster.endpoints, token, timeoutMs: 60_000 });
  await transition.roll(db, 'anonymous', ['s1']);
  await transition.roll(db, 'token', ['s2']);
  const [s1, s2] = cluster.endpoints as [string, string];
  await expect(connect({ endpoints: s1, tls })).rejects.toMatchObject(UNAUTHENTICATED);
  await expect(connect({ endpoints: s2 })).rejects.toMatchObject(UNAUTHENTICATED);

  await db.admin.auth.addUser('root', { roles: ['admin'], tokens: [token] });
  await db.admin.auth.enable();
  await until('a denial', async () => (await fetch(`http://${s1}/api/status`)).status === 401);
  await using root = await connect({ endpoints: s1, token });
  await untilReported(root, /client or gateway from 127.0.0.1 as user root/);
});

test('doctor names the setting if a store requires TLS too early', { timeout: TIMEOUT_MS }, async () => {
  await using plain = await transition.connect('plaintext');
  await plain.put('key', 'value');
  await transition.cluster.terminate('s1');
  transition.configure('s1', 'tls');
  await transition.cluster
    .store('s1')
    .spawn()
    .line(/listens on/);
  await untilReported(plain, /--allow-plaintext/);
  await transition.roll(plain, 'anonymous', ['s1']);
});
