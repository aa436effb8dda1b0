// @module-tag release
import { once } from 'node:events';
import { connect, type Db } from '@flotilla/client';
import { Gateway } from '@flotilla/gateway';
import { HttpGateway } from '@flotilla/gateway/http';
import { TlsIdentity } from '@flotilla/transport';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { SUBPROTOCOL } from '../../../packages/transport/src/ws/tuning.ts';
import { until } from '../../support/process/waits.ts';
import { Authority, type Issuer } from './certificates.ts';
import { SecureCluster } from './secure-cluster.ts';

// Each kind of credential is removed while it is in use on each path. All keys are on s3.

interface Credential {
  readonly tls: { readonly ca: string; readonly cert?: string; readonly key?: string };
  readonly token?: string;
}

/** Opens a path and uses it. The result checks that its access has ended. */
type Path = (credential: Credential, closes: string | undefined) => Promise<() => Promise<void>>;

const HOST = '127.0.0.1';
const DENIED = { code: 'FLOTILLA_PERMISSION_DENIED', retry: 'never' };
const [keptToken, sharedToken, userToken] = ['kept', 'shared', 'user'].map(
  (name) => `${name}-0123456789abcdef`,
) as [string, string, string];
// The CAs of a rotation have the same name.
const [authority, removed, removedRoot] = [
  await Authority.make(),
  await Authority.make(),
  await Authority.make(),
];
const { ca } = authority;
const allCas = `${ca}\n${removed.ca}\n${removedRoot.ca}`;
const cluster = new SecureCluster();
const opened = new AsyncDisposableStack();
let admin: Db;
let locks = 0;
/** The longest time that opening all paths has taken. A certificate must outlast it. */
let openingMs = 0;

const dial = (store: string, credential: Credential): Promise<Db> =>
  connect({ endpoints: cluster.addressOf(store), timeoutMs: 30_000, ...credential });

const client =
  (store: string): Path =>
  async (credential) => {
    const db = opened.use(await dial(store, credential));
    await db.put('app/a', '1');
    const watch = db.watch({ key: 'app/secret' });
    await watch.ready;
    const event = watch[Symbol.asyncIterator]()
      .next()
      .catch((error: unknown) => error);
    const mirror = await db.mirror({ prefix: 'app/' });
    const mirrorEnd = new Promise((resolve) => mirror.on('close', resolve));
    const snapshot = await db.snapshot({ prefix: 'app/' });
    const name = `lock/${locks++}`;
    const lock = await db.lock(name, { ttl: 4_000 });
    opened.use(await admin.lock(`${name}/held`, { ttl: 60_000 }));
    const waiter = db.lock(`${name}/held`, { ttl: 4_000 }).catch((error: unknown) => error);
    return async () => {
      expect(await event).toMatchObject(DENIED);
      expect(await mirrorEnd).toMatchObject(DENIED);
      await expect(db.get('app/secret')).rejects.toMatchObject(DENIED);
      await expect(db.delete('app/secret')).rejects.toMatchObject({ ...DENIED, outcome: 'not-applied' });
      await expect(db.transaction(async (tx) => tx.delete('app/secret'))).rejects.toMatchObject(DENIED);
      await expect(snapshot.get('app/a')).rejects.toMatchObject(DENIED);
      await expect(db.admin.status()).rejects.toMatchObject(DENIED);
      expect(await waiter).toMatchObject(DENIED);
      if (!lock.signal.aborted) await once(lock.signal, 'abort');
      expect(String(lock.signal.reason)).toContain('its renewal was denied (permission denied');
    };
  };

/** A gateway passes on the token of its caller, and shares its own certificate with a caller that has none. */
const gatewayOptions = ({ tls }: Credential) => ({
  host: HOST,
  port: 0,
  timeoutMs: 30_000,
  warn: () => {},
  connect: (token: string | undefined) => dial('s3', token === undefined ? { tls } : { tls: { ca }, token }),
});

const paths: Record<string, Path> = {
  native: client('s3'),
  relay: client('s1'),
  async HTTP(credential) {
    const gateway = await HttpGateway.start(gatewayOptions(credential));
    opened.defer(() => gateway.close());
    const authorization =
      credential.token === undefined ? {} : { authorization: `Bearer ${credential.token}` };
    const post = (name: string, key: string): Promise<Response> =>
      fetch(`http://${HOST}:${gateway.port}/v1/${name}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', ...authorization },
        body: JSON.stringify({ key }),
      });
    const stream = await post('watch', 'app/secret');
    expect(stream.status).toBe(200);
    const lines = stream.text();
    return async () => {
      expect((await lines).trim().split('\n').at(-1)).toContain('FLOTILLA_UNAUTHENTICATED');
      expect(await lines).not.toContain('app/secret');
      for (const name of ['get', 'delete']) expect((await post(name, 'app/secret')).status).toBe(401);
    };
  },
  async Redis(credential) {
    const gateway = await Gateway.start(gatewayOptions(credential));
    opened.defer(() => gateway.close());
    const password = credential.token === undefined ? {} : { password: credential.token };
    const redis = new Redis({ host: HOST, port: gateway.port, ...password });
    opened.defer(() => redis.disconnect());
    await redis.set('app/a', '1');
    return async () => {
      await expect(redis.get('app/secret')).rejects.toThrow(/^NOPERM/);
      await expect(redis.del('app/secret')).rejects.toThrow(/^NOPERM/);
    };
  },
  async console({ tls, token }, closes) {
    const socket = new WebSocket(`wss://${cluster.addressOf('s1')}/console/live`, SUBPROTOCOL, {
      ...tls,
      // A store's certificate has no host name.
      checkServerIdentity: (() => undefined) as never,
      headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    });
    opened.defer(() => socket.terminate());
    const closed = once(socket, 'close');
    await once(socket, 'message');
    return async () => expect(String((await closed)[1])).toBe(closes ?? 'permission denied');
  },
};

interface Kind {
  create(): Promise<Credential>;
  /** Resolves once all stores have applied the removal. */
  remove(credential: Credential): Promise<unknown>;
  /** What the stores log. The audit log records the changes of users. */
  readonly why?: string;
  /** The reason with which the stores close the connections, instead of denying their requests. */
  readonly closes?: string;
}

async function certificate(issuer: Issuer, name: string, days = 1): Promise<Credential> {
  await admin.admin.auth.addUser(name, { roles: ['admin'], certificates: [name] });
  await admin.admin.auth.enable();
  return { tls: { ca: allCas, ...(await issuer.issue([`flotilla://c1/client/${name}`], { days })) } };
}

// A shared token has access only until a later row enables access control.
const kinds: Record<string, Kind> = {
  'a shared token': {
    create: async () => ({ tls: { ca }, token: sharedToken }),
    remove: () => Promise.all(cluster.ids.map((id) => cluster.install(id, { tokens: keptToken }))),
    why: 'its token was removed from the token file',
  },
  "a user's token": {
    async create() {
      await admin.admin.auth.addUser('app', { roles: ['admin'], tokens: [userToken] });
      return { tls: { ca }, token: userToken };
    },
    remove: () => admin.admin.auth.revokeUser('app', { tokens: [userToken] }),
  },
  'a CA': {
    create: () => certificate(removed, 'old'),
    remove: () =>
      Promise.all(cluster.ids.map((id) => cluster.install(id, { ca: `${ca}\n${removedRoot.ca}` }))),
    why: 'its certificate is from a CA that is no longer trusted',
  },
  'the root of an intermediate CA': {
    create: async () => certificate(await removedRoot.throughIntermediate(), 'chained'),
    remove: () => Promise.all(cluster.ids.map((id) => cluster.install(id, { ca }))),
    closes: 'a CA has been removed, so the certificate must be verified again',
  },
  'a client certificate': {
    create: () => certificate(authority, 'web'),
    remove: () => admin.admin.auth.revokeUser('web', { certificates: ['web'] }),
  },
  'an expired certificate': {
    create: () => certificate(authority, 'brief', (4_000 + 3 * openingMs) / 86_400_000),
    remove: ({ tls }) =>
      until('the expiry', async () => Date.now() > new TlsIdentity(tls).expiresAtMs + 100, 120_000),
    why: 'its certificate has expired',
  },
};

beforeAll(async () => {
  await opened.use(cluster).start(authority, { ca: allCas, tokens: `${keptToken}\n${sharedToken}\n` });
  admin = opened.use(await cluster.operator(authority));
  await admin.admin.join({ 1: ['s3'] });
  await admin.put('app/secret', 'first');
}, 60_000);

afterAll(() => opened.disposeAsync());

describe.each(Object.entries(kinds))('%s', (_name, { create, remove, why, closes }) => {
  const checks = new Map<string, () => Promise<void>>();

  beforeAll(async () => {
    const credential = await create();
    const startMs = performance.now();
    await Promise.all(
      Object.entries(paths).map(async ([name, open]) => checks.set(name, await open(credential, closes))),
    );
    openingMs = Math.max(openingMs, performance.now() - startMs);
    await remove(credential);
    await admin.put('app/secret', 'written after the removal');
  }, 120_000);

  test.each(Object.keys(paths))('loses its access on the path: %s', (name) => checks.get(name)?.());

  if (why === undefined) return;
  test('is logged without a secret', () => {
    const ended = cluster.logged('access-ended').filter(({ fields }) => fields.why === why);
    expect(new Set(ended.map(({ store }) => store))).toContain('s1');
    expect(new Set(ended.map(({ store }) => store))).toContain('s3');
    expect(JSON.stringify(cluster.lines)).not.toContain('0123456789abcdef');
  });
});

test('other credentials and the links between the stores are not affected', async () => {
  expect((await admin.get('app/secret'))?.text()).toBe('written after the removal');
  expect(
    cluster.logged('access-ended').filter(({ fields }) => /store/.test(String(fields.identity))),
  ).toEqual([]);
});
