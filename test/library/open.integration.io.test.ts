import cluster from 'node:cluster';
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openRaft, type State } from '@flotilla/library';
import { type RunningStore, startStore } from '@flotilla/server';
import { loadConfig } from '@flotilla/server/config';
import { readLineage } from '@flotilla/wire';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { decodeChecksummed } from '../../packages/server/src/datadir/checksummed.ts';
import { Authority } from '../server/security/certificates.ts';
import { freePorts, occupy, removeDirectories, temporaryDirectory } from '../support/process/resources.ts';

const patient = { timeoutMs: 120_000 };
const eventually = { timeout: 120_000 };

afterEach(removeDirectories);

function book(state: State<string>, { seat, user }: { seat: string; user: string }): 'taken' | 'booked' {
  if (state.get(seat) !== undefined) return 'taken';
  state.put(seat, user);
  return 'booked';
}

async function peersOf(...ids: readonly string[]): Promise<Record<string, string>> {
  const first = await freePorts(ids.length);
  return Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${first + at}`]));
}

function store(data: string, events: unknown[] = []): Promise<RunningStore> {
  const flags = { id: 'a', data, listen: '127.0.0.1:0', bootstrap: 'a', shards: '1' };
  const { config } = loadConfig({ flags, environment: {}, file: undefined });
  const log = { log: (_level: string, _event: string, fields: object) => void events.push(fields) };
  return startStore(config, { log, onFatal: (reason) => expect.unreachable(reason) });
}

test('a single node needs only a directory, and keeps its state', async () => {
  const dataDir = temporaryDirectory();
  for (const expected of ['booked', 'taken']) {
    await using node = await openRaft({ dataDir, apply: book });
    expect(await node.propose({ seat: '12F', user: 'u1' }, patient)).toBe(expected);
    await expect(openRaft({ dataDir, apply: book })).rejects.toMatchObject({ problem: 'in-use' });
  }
  const initial = (): number[] => [];
  await expect(openRaft({ dataDir, initial, apply: (state) => state.length })).rejects.toThrow(
    'another kind of state',
  );
});

test('three nodes in one process replicate, replace a lost disk and leave the process as it was', async () => {
  const listeners = (): number[] => process.eventNames().map((name) => process.listenerCount(name));
  const sockets = (): string[] => process.getActiveResourcesInfo().filter((name) => name.startsWith('TCP'));
  const before = { listeners: listeners(), sockets: sockets() };
  const peers = await peersOf('a', 'b', 'c');
  const open = (id: string) =>
    openRaft({ id, peers, join: false, dataDir: temporaryDirectory(), apply: book });
  const [a, b, c] = [await open('a'), await open('b'), await open('c')];
  const results = await Promise.all(
    [a, b, c].map((node, at) => node.propose({ seat: '1A', user: `u${at}` }, patient)),
  );
  expect(results.toSorted()).toEqual(['booked', 'taken', 'taken']);
  await a.close();
  const again = await open('a');
  expect(await again.read((state) => state.get('1A'), patient)).toBe(`u${results.indexOf('booked')}`);
  await Promise.all([again, b, c].map((node) => node.close()));
  await Promise.all([again, b, c].map((node) => node.closed));
  expect(listeners()).toEqual(before.listeners);
  await vi.waitFor(() => expect(sockets()).toEqual(before.sockets), eventually);
});

test('a port in use is reported, and the directory stays usable', async () => {
  const port = await freePorts(1);
  const options = { dataDir: temporaryDirectory(), listen: `127.0.0.1:${port}`, apply: book };
  const server = await occupy(port);
  const message = expect.stringContaining('choose another port with listen');
  await expect(openRaft(options)).rejects.toMatchObject({ code: 'FLOTILLA_LISTEN', message });
  await new Promise((resolve) => server.close(resolve));
  await (await openRaft(options)).close();
});

test("a store and a node refuse each other's directories and connections", async () => {
  const [storeDir, nodeDir] = [temporaryDirectory(), temporaryDirectory()];
  const events: unknown[] = [];
  const running = await store(storeDir, events);
  await vi.waitFor(() => expect(running.node.readiness().ready).toBe(true), eventually);
  const peers = { ...(await peersOf('b')), a: running.address };
  const visitor = await openRaft({ id: 'b', peers, dataDir: temporaryDirectory(), apply: book });
  const message = expect.stringContaining('cannot be peers');
  await vi.waitFor(() => expect(events).toContainEqual(expect.objectContaining({ message })), eventually);
  await vi.waitFor(() => expect(visitor.status().problem).toContain('wrong-protocol'), eventually);
  await Promise.all([visitor.close(), running.stopNow()]);

  const node = await openRaft({ id: 'a', dataDir: nodeDir, apply: book });
  await node.propose({ seat: '1A', user: 'u1' }, patient);
  await node.close();
  const identities = (): string[] =>
    [storeDir, nodeDir].map((path) => readFileSync(join(path, 'identity.json'), 'utf8'));
  const before = identities();
  await expect(openRaft({ id: 'a', dataDir: storeDir, apply: book })).rejects.toThrow('belongs to a store');
  await expect(store(nodeDir)).rejects.toThrow('belongs to a node of flotilla/raft');
  await expect(openRaft({ id: 'b', dataDir: nodeDir, apply: book })).rejects.toMatchObject({
    problem: 'other-store',
  });
  expect(identities()).toEqual(before);
});

test('with TLS, only nodes with a certificate of the cluster are connected', async () => {
  const [authority, foreign] = [await Authority.make(), await Authority.make('another one')];
  const peers = await peersOf('a', 'b', 'c');
  const open = async (id: string, issuer: Authority, name = id) => {
    const tls = { ca: issuer.ca, ...(await issuer.issue([`flotilla://seats/store/${name}`])) };
    return openRaft({ id, peers, tls, join: false, dataDir: temporaryDirectory(), apply: book });
  };
  await expect(open('a', authority, 'b')).rejects.toThrow('flotilla://seats/store/a');
  await using a = await open('a', authority);
  await using b = await open('b', authority);
  const stranger = await open('c', foreign);
  await vi.waitFor(() => expect(a.status().problem).toMatch(/node c at .*certificate/), eventually);
  await stranger.close();
  await using c = await open('c', authority);
  await b.propose({ seat: '1A', user: 'u1' }, patient);
  expect(await c.read((state) => state.get('1A'), patient)).toBe('u1');
});

test('a node on an older copy of its directory is refused, and learns the remedy', async () => {
  const peers = await peersOf('a', 'b');
  const [dataDir, original, copy] = [temporaryDirectory(), temporaryDirectory(), temporaryDirectory()];
  await using a = await openRaft({ id: 'a', peers, join: false, dataDir, apply: book });
  const recordedStart = (): number | undefined =>
    decodeChecksummed(readFileSync(join(dataDir, 'lineage')), 1, readLineage).peers[0]?.recorded?.start;
  for (const start of [1, 2]) {
    if (start === 2) cpSync(original, copy, { recursive: true });
    await using b = await openRaft({ id: 'b', peers, join: false, dataDir: original, apply: book });
    await b.propose({ seat: `${start}A`, user: 'u1' }, patient);
    // A node can commit before it has saved and announced its start.
    await expect.poll(recordedStart, eventually).toBe(start);
  }
  await using outdated = await openRaft({ id: 'b', peers, dataDir: copy, apply: book });
  await vi.waitFor(() => expect(outdated.status().problem).toContain('an older copy'), eventually);
  expect(a.status().members).toContainEqual(expect.objectContaining({ id: 'b', isConnected: false }));
});

test('a relative directory stays in use after the working directory has changed', async () => {
  const [original, first] = [process.cwd(), temporaryDirectory()];
  onTestFinished(() => process.chdir(original));
  process.chdir(first);
  const node = await openRaft({ dataDir: 'data', apply: book });
  process.chdir(temporaryDirectory());
  await node.propose({ seat: '1A', user: 'u1' }, patient);
  await node.close();
  await node.closed;
  await using again = await openRaft({ dataDir: join(first, 'data'), apply: book });
  expect(await again.read((state) => state.get('1A'), patient)).toBe('u1');
});

test('a logger that throws or rejects stops neither the node nor the process', async () => {
  const fail = (): never => {
    throw new Error('the log service is down');
  };
  // The test runner fails on an unhandled rejection.
  for (const log of [fail, async () => fail()]) {
    await using node = await openRaft({ dataDir: temporaryDirectory(), apply: book, log });
    expect(await node.propose({ seat: '1A', user: 'u1' }, patient)).toBe('booked');
  }
});

test('fake timers are refused, unless they advance by themselves', async () => {
  const options = { dataDir: temporaryDirectory(), apply: book };
  onTestFinished(() => void vi.useRealTimers());
  // Sinon also stops the clock of node:perf_hooks.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  vi.useFakeTimers();
  await expect(openRaft(options).finally(() => clock.mockRestore())).rejects.toThrow('under fake timers');
  vi.useRealTimers().useFakeTimers({ shouldAdvanceTime: true });
  await using node = await openRaft(options);
  expect(await node.propose({ seat: '1A', user: 'u1' }, patient)).toBe('booked');
});

test("errors of the directory name a remedy that needs none of the store's tools", async () => {
  const dataDir = temporaryDirectory();
  const message = expect.stringMatching(
    /The last resort is to rebuild the node\..* copies the state from them/,
  );
  const node = await openRaft({ dataDir, apply: book });
  await node.propose({ seat: '1A', user: 'u1' }, patient);
  rmSync(join(dataDir, 'wal'), { recursive: true });
  await expect(node.closed).rejects.toMatchObject({ code: 'FLOTILLA_NODE_FAILED', message });

  const file = join(dataDir, 'identity.json');
  writeFileSync(file, '{');
  await expect(openRaft({ dataDir, apply: book })).rejects.toMatchObject({
    problem: 'identity-damaged',
    message,
  });
  await expect(openRaft({ dataDir: join(file, 'data'), apply: book })).rejects.toMatchObject({
    code: 'FLOTILLA_NODE_FAILED',
    message: expect.stringContaining('Check the path'),
    cause: { code: 'ENOTDIR' },
  });
});

test('workers of node:cluster open nodes, and share neither a directory nor a port', async () => {
  const exec = join(import.meta.dirname, 'cluster-worker.ts');
  const open = async (options: object): Promise<unknown> => {
    cluster.setupPrimary({
      exec,
      execArgv: ['--conditions=flotilla-source'],
      args: [JSON.stringify(options)],
    });
    const worker = cluster.fork();
    onTestFinished(() => void worker.process.kill('SIGKILL'));
    return (await once(worker, 'message'))[0];
  };
  const [dataDir, listen] = [temporaryDirectory(), `127.0.0.1:${await freePorts(1)}`];
  expect(await open({ dataDir, listen })).toBe('opened');
  const refusals = await Promise.all([open({ dataDir }), open({ dataDir: temporaryDirectory(), listen })]);
  expect(refusals).toEqual(['FLOTILLA_DATA_DIRECTORY', 'FLOTILLA_LISTEN']);
});

test('a command that has failed stays failed after close and a fix of apply', async () => {
  const dataDir = temporaryDirectory();
  for (const seat of ['1A', '1B', '1C']) {
    const node = await openRaft({ dataDir, apply: (): never => expect.unreachable('a bug') });
    await expect(node.propose({ seat, user: 'u1' }, patient)).rejects.toMatchObject({
      outcome: 'not-applied',
    });
    await node.close();
    await using fixed = await openRaft({ dataDir, apply: book });
    expect(await fixed.propose({ seat, user: 'u2' }, patient)).toBe('booked');
  }
});

test('members that are opened without peers keep their addresses', async () => {
  const peers = await peersOf('a', 'b');
  const root = temporaryDirectory();
  for (const more of [{ peers, join: false }, {}, { electionMs: 601 }]) {
    const open = (id: string) =>
      openRaft({ id, dataDir: join(root, id), applyVersion: 1, apply: book, ...more });
    await using a = await open('a');
    await using b = await open('b');
    await Promise.all([a.ready(patient), b.ready(patient)]);
    expect(b.status().members.map(({ id, address }) => [id, address])).toEqual(Object.entries(peers));
  }
});

test('a running node changes its certificate and CA, and refuses unsuitable ones', async () => {
  const [former, next] = [await Authority.make(), await Authority.make('another one')];
  const peers = await peersOf('a', 'b');
  const tlsOf = async (issuer: Authority, name: string) => ({
    ca: issuer.ca,
    ...(await issuer.issue([`flotilla://${name}`])),
  });
  const open = async (id: string, issuer: Authority) => {
    const tls = await tlsOf(issuer, `seats/store/${id}`);
    return openRaft({
      id,
      peers,
      tls,
      join: false,
      dataDir: temporaryDirectory(),
      applyVersion: 1,
      apply: book,
    });
  };
  await using a = await open('a', former);
  a.setTls(await tlsOf(next, 'seats/store/a'));
  await expect(tlsOf(next, 'seats/store/b').then(a.setTls)).rejects.toThrow('flotilla://seats/store/a');
  await expect(tlsOf(next, 'other/store/a').then(a.setTls)).rejects.toThrow('use one for seats');
  await using b = await open('b', next);
  expect(await b.propose({ seat: '1A', user: 'u1' }, patient)).toBe('booked');
  await a.close();
  expect(a.metrics()).toMatchObject({ hasLeader: 0, connectedVoters: 1 });
});

test('a node that has not joined a cluster yet closes without an error', async () => {
  const node = await openRaft({ dataDir: temporaryDirectory(), join: true, apply: () => {} });
  await node.close();
  await expect(node.closed).resolves.toBeUndefined();
});
