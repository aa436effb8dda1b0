// @module-tag release
import { cpSync, existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openRaft, recoverRaft, restoreRaft, type State } from '@flotilla/library';
import { SegmentedLogStore } from '@flotilla/storage';
import { afterEach, expect, test, vi } from 'vitest';
import { filesOf } from '../../packages/storage/src/datadir/test-harness.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../support/process/resources.ts';

const patient = { timeoutMs: 120_000 };

afterEach(() => {
  vi.restoreAllMocks();
  removeDirectories();
});

function add(state: State<number>, amount: number): number {
  const sum = (state.get('sum') ?? 0) + amount;
  state.put('sum', sum);
  return sum;
}

async function threeNodes() {
  const port = await freePorts(3);
  const peers = { a: `127.0.0.1:${port}`, b: `127.0.0.1:${port + 1}`, c: `127.0.0.1:${port + 2}` };
  const of = (id: string) => ({
    id,
    peers,
    join: false,
    dataDir: temporaryDirectory(),
    applyVersion: 1,
    apply: add,
  });
  return { a: of('a'), b: of('b'), c: of('c'), peers };
}

function copyOf(dataDir: string): string {
  const copy = temporaryDirectory();
  cpSync(dataDir, copy, { recursive: true, filter: (path) => !/\.(sock|tmp|new)$/.test(path) });
  return copy;
}

test('dry runs rank the survivors, and recovery keeps an uncommitted command and fences the others', async () => {
  const options = await threeNodes();
  await using a = await openRaft(options.a);
  await using b = await openRaft(options.b);
  await using c = await openRaft(options.c);
  await b.transferLeadership('b', patient);
  await b.propose(1, patient);
  await a.read(() => {}, patient);
  await a.close();
  await b.propose(10, patient);
  await c.close();
  const uncommitted = expect(b.propose(100, patient)).rejects.toMatchObject({ outcome: 'unknown' });
  await b.close();
  await uncommitted;

  const files = filesOf(options.b.dataDir);
  for (const call of [recoverRaft, restoreRaft])
    await expect(Reflect.apply(call, undefined, [options.a, { dryRun: true }])).rejects.toThrow(
      'too many arguments',
    );
  const behind = await recoverRaft({ ...options.a, dryRun: true });
  const best = await recoverRaft({ ...options.b, dryRun: true });
  expect(filesOf(options.b.dataDir)).toEqual(files);
  expect([behind.appliedIndex, best.appliedIndex, best.newClusterId]).toEqual([1, 3, undefined]);
  expect(best.log?.lastIndex).toBeGreaterThan(behind.log?.lastIndex as number);
  expect(best.warnings).toEqual([expect.stringContaining('not known to be committed')]);

  expect(await recoverRaft(options.b)).toMatchObject(best);
  await using recovered = await openRaft(options.b);
  expect(await recovered.propose(0, patient)).toBe(111);
  for (const former of [options.a, options.c]) {
    await expect(openRaft(former).then(({ closed }) => closed)).rejects.toMatchObject({
      code: 'FLOTILLA_REMOVED',
    });
    await expect(openRaft(former)).rejects.toMatchObject({ problem: 'fenced' });
  }
  await using empty = await openRaft({ ...options.a, dataDir: temporaryDirectory(), join: true });
  await recovered.addMember('a', options.peers.a, patient);
  expect(await empty.propose(0, patient)).toBe(111);

  // A fenced directory keeps its data.
  const fenced = { ...options.c, peers: undefined };
  const { warnings } = await recoverRaft({ ...fenced, peers: { c: options.peers.c } });
  expect(warnings).toContainEqual(expect.stringContaining('already recovered'));
  await using alone = await openRaft(fenced);
  expect(await alone.propose(0, patient)).toBe(11);
});

test('while another node runs, only a copy is recovered, which dials its new peers', async () => {
  const production = await threeNodes();
  const peers = { a: production.peers.a, b: production.peers.b };
  await using a = await openRaft({ ...production.a, peers });
  await using b = await openRaft({ ...production.b, peers });
  await b.ready(patient);
  await a.propose(1, patient);
  await a.close();
  const files = filesOf(production.a.dataDir);
  for (const given of [peers, undefined])
    await expect(recoverRaft({ ...production.a, peers: given })).rejects.toThrow(
      `another node still answers (b at ${peers.b})`,
    );
  expect(filesOf(production.a.dataDir)).toEqual(files);
  const staging = await threeNodes();
  const options = { ...staging.a, dataDir: copyOf(production.a.dataDir) };
  await recoverRaft(options);
  // This node has no peers, so only a dial of the copy can connect the two.
  await using other = await openRaft({ ...staging.b, peers: undefined, listen: staging.peers.b });
  await other.ready(patient);
  await using copy = await openRaft(options);
  expect(
    await vi.waitUntil(() => /node b \((.*?)\)/.exec(copy.status().problem ?? '')?.[1], patient.timeoutMs),
  ).toBe(staging.peers.b);
});

test('the replay follows changes of the members', async () => {
  const options = await threeNodes();
  const peers = { a: options.peers.a, b: options.peers.b };
  await using a = await openRaft({ ...options.a, peers });
  await using b = await openRaft({ ...options.b, peers });
  await a.propose(1, patient);
  await b.ready(patient);
  await b.close();
  const older = copyOf(options.b.dataDir);
  await using again = await openRaft(options.b);
  await using c = await openRaft({ ...options.c, join: true });
  await a.addMember('c', options.peers.c, patient);
  await c.propose(10, patient);
  await c.removeMember('a', patient);
  await again.propose(100, patient);
  await Promise.all([a.close(), again.close(), c.close()]);

  // With the older state, the directory is as after a crash: all changes are only in the log.
  const dataDir = copyOf(options.b.dataDir);
  rmSync(join(dataDir, 'state/tables'), { recursive: true });
  cpSync(join(older, 'state/tables'), join(dataDir, 'state/tables'), { recursive: true });
  expect(await recoverRaft({ ...options.b, dataDir })).toMatchObject({
    appliedIndex: 3,
    log: { members: ['b', 'c'] },
  });
  await using recovered = await openRaft({ ...options.b, dataDir });
  expect(await recovered.propose(0, patient)).toBe(111);
});

test('a node that stopped as diverged can be chosen, and keeps the state that it had', async () => {
  const options = await threeNodes();
  let last = 0;
  const doubling = { ...options.c, apply: (state: State<number>, amount: number) => add(state, 2 * amount) };
  await using a = await openRaft(options.a);
  await using b = await openRaft(options.b);
  await using c = await openRaft({
    ...doubling,
    apply: (state: State<number>, amount: number) => (last = doubling.apply(state, amount)),
  });
  await c.ready(patient);
  while (c.status().role !== 'closed') await a.propose(1, patient);
  await expect(c.closed).rejects.toMatchObject({ code: 'FLOTILLA_DIVERGED' });
  await Promise.all([a.close(), b.close()]);

  const { warnings, appliedIndex } = await recoverRaft(doubling);
  expect(warnings).toEqual([expect.stringContaining('differs')]);
  expect(appliedIndex).toBeGreaterThanOrEqual(last / 2);
  await using recovered = await openRaft(doubling);
  expect(await recovered.propose(0, patient)).toBe(last);
});

test('mistakes are refused and change nothing, and an interrupted recovery can only be repeated', async () => {
  const options = { dataDir: temporaryDirectory(), applyVersion: 2, apply: add };
  const from = join(temporaryDirectory(), 'backup');
  await using node = await openRaft(options);
  await vi.waitUntil(() => node.status().applyVersion === 2, patient.timeoutMs);
  await node.backup(from, patient);
  await node.propose(1, patient);
  await expect(recoverRaft(options)).rejects.toMatchObject({ problem: 'in-use' });
  await node.close();

  const files = filesOf(options.dataDir);
  const missing = join(options.dataDir, 'missing');
  const mistakes: readonly [object, string][] = [
    [{ dryrun: true }, 'dryRun'],
    [{ 'dry-run': 'yes' }, 'dryRun'],
    [{ plan: true }, 'dryRun'],
    [{ port: 1 }, '"port" is not an option of recoverRaft'],
    [{ dryRun: '' }, 'dryRun must be'],
    [{ form: from }, 'from'],
    [{ from: '' }, 'from must be'],
    [{ from }, 'is not empty'],
    [{ id: 'other' }, 'belongs to node node'],
    [{ dataDir: missing }, 'holds no state'],
    [{ applyVersion: 1 }, 'applyVersion'],
    [{ initial: () => ({}) }, 'another kind of state'],
    [{ signal: AbortSignal.abort() }, 'aborted'],
  ];
  for (const [mistake, reason] of mistakes)
    await expect(recoverRaft({ ...options, ...mistake })).rejects.toThrow(reason);
  await expect(restoreRaft({ ...options, from: undefined as never })).rejects.toThrow('from is missing');
  await expect(restoreRaft({ ...options, from })).rejects.toThrow('is not empty');
  await expect(recoverRaft({ ...options, from: undefined as never })).rejects.toThrow(
    'from must be the path',
  );
  expect([filesOf(options.dataDir), existsSync(missing)]).toEqual([files, false]);

  vi.spyOn(SegmentedLogStore.prototype, 'commit').mockImplementationOnce((_writes, done) =>
    done(new Error('no space')),
  );
  await expect(recoverRaft(options)).rejects.toThrow('no space');
  await expect(openRaft(options)).rejects.toThrow('Call recoverRaft again, without from');
  await expect(recoverRaft({ ...options, from })).rejects.toThrow('is not empty');
  await recoverRaft(options);
  await using recovered = await openRaft(options);
  expect(await recovered.propose(0, patient)).toBe(1);
});

test.each(['data.mdb', '*.table'])(
  'a state with a corrupt %s is refused, without the advice to rebuild the node',
  async (name) => {
    const options = { dataDir: temporaryDirectory(), applyVersion: 1, apply: add };
    await using node = await openRaft(options);
    await node.propose(1, patient);
    await node.close();
    for (const path of globSync(join(options.dataDir, 'state/tables', name)))
      writeFileSync(path, readFileSync(path).fill(7, 0, 32));
    const { message } = await recoverRaft(options).catch((error) => error);
    expect(message).toContain('Use the directory of another node');
    expect(message).not.toMatch(/rebuil|away/);
  },
);
