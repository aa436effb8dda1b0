// @module-tag release
import { readFileSync, writeFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { HttpClient } from '../../support/process/http.ts';
import { call } from '../../support/process/in-process.ts';
import { HOST, startGateway } from '../../support/process/redis.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, Running, root } from '../../support/process/running.ts';
import { until } from '../../support/process/waits.ts';
import { RespClient } from '../gateway/resp-client.ts';
import { KEY_FILE, startFollowing, startSecured } from './site.ts';

vi.setConfig({ testTimeout: 600_000 });
afterEach(endAll);
afterAll(removeDirectories);

const PATIENCE_MS = 120_000;
const MODE = 'app/config/mode';

function startExample(env: Record<string, string>): Running {
  const args = ['--conditions=flotilla-source', join(root, 'examples/two-sites.ts')];
  return new Running(args, { file: process.execPath, env });
}

async function gatewayOf(endpoints: readonly string[], token: string, ...args: string[]) {
  const address = `${HOST}:${await freePorts(1)}`;
  const { port } = await startGateway(endpoints, `--http=${address}`, ...args);
  const readiness = async (): Promise<string> => (await fetch(`http://${address}/readyz`)).text();
  return {
    http: new HttpClient(`http://${address}`, { headers: { authorization: `Bearer ${token}` } }),
    socket: () => connectTcp(port, HOST),
    until: (text: RegExp) => until(`${text}`, async () => text.test(await readiness()), PATIENCE_MS),
  };
}

test("the guide's program, gateways and commands follow a switch and the loss of a site", async () => {
  const [first, second] = await Promise.all([startSecured(1), startSecured(1)]);
  await first.run(
    'flotilla role add app --prefix app/\nflotilla user add app --role app --new-token app.token',
  );
  const [tokenFile, ca] = [first.pathOf('app.token'), first.pathOf('both.crt')];
  const token = readFileSync(tokenFile, 'utf8').trim();
  writeFileSync(ca, [first, second].map((site) => readFileSync(site.pathOf('certs/ca.crt'))).join(''));
  const DEST = temporaryDirectory();
  const destination = `${DEST} --encryption-key ${KEY_FILE}`;
  const { archiver } = await startFollowing(first, second, { DEST });
  await using atFirst = await first.connect();
  await using atSecond = await second.connect();
  const endpoints = [...first.cluster.endpoints, ...second.cluster.endpoints];
  const ids = `${atFirst.clusterId},${atSecond.clusterId}`;
  const access = [`--tls-ca=${ca}`, `--token-file=${tokenFile}`, `--endpoints=${endpoints}`];
  const program = startExample({
    FLOTILLA_ENDPOINTS: endpoints.join(),
    FLOTILLA_CLUSTER_ID: ids,
    FLOTILLA_TLS_CA: ca,
    FLOTILLA_TOKEN_FILE: tokenFile,
  });
  const both = await gatewayOf(endpoints, token, `--tls-ca=${ca}`, `--cluster-id=${ids}`);
  const local = await gatewayOf(
    second.cluster.endpoints,
    token,
    `--tls-ca=${ca}`,
    `--token-file=${tokenFile}`,
    '--share-credentials',
  );
  const expectServing = async (mode: string): Promise<void> => {
    expect(await call(['put', MODE, mode, ...access, `--cluster-id=${ids}`, '--timeout=60s'])).toMatchObject({
      code: 0,
    });
    await program.line(new RegExp(`^mode: ${mode}`));
    await both.until(/^ready/);
    expect(JSON.stringify(await both.http.call('get', { key: MODE }))).toContain(mode);
    using redis = new RespClient(both.socket());
    expect(String(await redis.send(`auth ${token}`, `get ${MODE}`))).toContain(mode);
    const wrong = { headers: { authorization: 'Bearer wrong' } };
    expect(await both.http.send('get', { key: MODE }, wrong)).toMatchObject({ status: 401 });
  };
  const closed = (reason: string) => ({ error: { reason, retry: 'backoff' } });

  await expectServing('first');
  await local.until(/^not ready.*standby/);
  expect(await local.http.send('get', { key: MODE })).toMatchObject({ status: 503, ...closed('standby') });
  const watch = await both.http.watch({ key: MODE });
  const socket = both.socket();
  using idle = new RespClient(socket);
  await idle.send(`auth ${token}`);

  await first.run(`flotilla standby demote ${destination}`);
  expect(
    await until('the end of the watch', async () => (await watch.line()).error, PATIENCE_MS),
  ).toMatchObject(closed('demoted').error);
  await until('the end of the connection', async () => socket.readableEnded);
  await both.until(/^not ready.*demoted/);
  expect(await both.http.send('get', { key: MODE })).toMatchObject({ status: 503, ...closed('demoted') });
  using early = new RespClient(both.socket());
  expect(String(await early.send(`auth ${token}`))).toMatch(/TRYAGAIN.*demoted/);

  await second.run(`flotilla standby promote ${destination}`);
  await archiver.stop();
  await expectServing('second');
  await local.until(/^ready/);
  for (const given of [ids, ''])
    expect(await call(['standby', 'demote', DEST, ...access, `--cluster-id=${given}`])).toMatchObject({
      code: 1,
      err: expect.stringContaining('standby acts on one cluster'),
    });

  const { pid } = second.cluster.store('s1');
  process.kill(pid, 'SIGSTOP');
  try {
    await first.run(`flotilla standby demote ${destination} --undo --force`);
    await expectServing('third');
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  expect(program.out.filter((line) => line.startsWith('connecting'))).toEqual([
    'connecting again: demoted',
    'connecting again: replaced',
  ]);
});
