// Runs deposit-node.ts as real processes, and keeps the state that their acknowledged commands imply.
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import type { RecoveryOptions, RecoverySummary, ServiceStatus } from '@flotilla/library';
import type { Deposits, DepositTask } from './deposit-node.ts';
import { freePorts, temporaryDirectory } from './resources.ts';
import { Running } from './running.ts';
import { until } from './waits.ts';

const IDS = 'abcxyz';
const PATIENT = { timeoutMs: 120_000 };
const DEPOSITS = 10;

/** An ID is one letter, so a string lists several. */
export class DepositCluster {
  readonly directory: string = temporaryDirectory();
  /** The code of the processes that start from now on. */
  code: { readonly library: string; readonly applyVersion?: number };
  expected: Deposits = { sum: 0 };
  readonly #kind: DepositTask['kind'];
  readonly #port: number;
  readonly #processes = new Map<string, Running>();

  private constructor(kind: DepositTask['kind'], library: string, port: number) {
    this.#kind = kind;
    this.code = { library };
    this.#port = port;
  }

  static async create(kind: DepositTask['kind'], library: string): Promise<DepositCluster> {
    return new DepositCluster(kind, library, await freePorts(2 * IDS.length));
  }

  process(id: string): Running {
    return must(this.#processes.get(id), `the process of ${id}`);
  }

  /** Rejects with the output of a process that cannot open its node. */
  async start(id: string, peerIds: string, options: object = {}): Promise<void> {
    const peers = Object.fromEntries([...peerIds].map((peer) => [peer, this.#address(peer)]));
    await this.#spawn(
      id,
      { options: { peers, join: false, ...options }, port: this.#port + IDS.indexOf(id) },
      [],
    ).event('serving');
  }

  async recover(
    id: string,
    options: RecoveryOptions = {},
    flags: readonly string[] = [],
  ): Promise<RecoverySummary> {
    const running = this.#spawn(id, { options }, flags);
    const { summary } = await running.event('recovered');
    assert.equal((await running.exit).code, 0);
    return summary as RecoverySummary;
  }

  async stop(ids: string): Promise<void> {
    for (const id of ids)
      assert.equal((await this.process(id).stop()).code, 0, this.process(id).err.join('\n'));
  }

  async loseDisk(id: string): Promise<void> {
    await this.process(id).stop('SIGKILL');
    rmSync(join(this.directory, id), { recursive: true });
  }

  /** Adds the other nodes, which must be empty, to the cluster of the first. */
  async grow(ids: string): Promise<void> {
    for (const id of ids.slice(1)) {
      await this.start(id, ids, { join: true });
      await this.call(ids.charAt(0), 'addMember', id, this.#address(id), PATIENT);
    }
  }

  /** Restarts the node with the current code, and waits until it votes. */
  async restart(id: string, peerIds: string): Promise<void> {
    if (this.process(id).running) await this.stop(id);
    await this.start(id, peerIds, { join: true });
    await this.call(id, 'ready', PATIENT);
  }

  async usesVersion(id: string, version: number): Promise<void> {
    const isUsed = async (): Promise<boolean> =>
      (await this.call<ServiceStatus>(id, 'status')).applyVersion === version;
    await until(`version ${version} of apply`, isUsed, PATIENT.timeoutMs);
  }

  /** Makes deposits of 1.5 on each node, which must be credited as given. Then compares the state of each node. */
  async deposit(ids: string, credited: 1 | 1.5): Promise<void> {
    for (const id of ids) {
      const names = Array.from({ length: DEPOSITS }, (_, at) => `${this.expected.sum}-${at}`);
      const results = await Promise.all(names.map((name) => this.call(id, 'propose', [name, 1.5], PATIENT)));
      assert.deepEqual(results, Array(DEPOSITS).fill(credited));
      for (const name of names)
        this.expected = { ...this.expected, [name]: credited, sum: this.expected.sum + credited };
    }
    for (const id of ids) assert.deepEqual(await this.call(id, 'deposits'), this.expected);
  }

  async call<T>(id: string, ...request: readonly unknown[]): Promise<T> {
    const url = `http://127.0.0.1:${this.#port + IDS.indexOf(id)}`;
    const response = await fetch(url, {
      method: 'POST',
      body: JSON.stringify(request),
      headers: { connection: 'close' },
    });
    const { value, error } = (await response.json()) as { value: T; error?: string };
    if (error !== undefined) throw new Error(`${request[0]} on ${id}: ${error}`);
    return value;
  }

  #address(id: string): string {
    return `127.0.0.1:${this.#port + IDS.length + IDS.indexOf(id)}`;
  }

  #spawn(id: string, task: Pick<DepositTask, 'options' | 'port'>, flags: readonly string[]): Running {
    const { library, applyVersion } = this.code;
    const options = { id, dataDir: join(this.directory, id), applyVersion, ...task.options };
    const argument = JSON.stringify({ ...task, library, kind: this.#kind, options });
    const program = join(import.meta.dirname, 'deposit-node.ts');
    const running = new Running(['--conditions=flotilla-source', ...flags, program, argument], {
      file: process.execPath,
    });
    this.#processes.set(id, running);
    return running;
  }
}

/**
 * Takes the running nodes a, b and c through a bug fix in `apply`, a lost disk, a backup, the loss of two disks, a
 * recovery, and a restore on the new nodes x, y and z. Stops all nodes.
 */
export async function fixRecoverAndRestore(cluster: DepositCluster): Promise<void> {
  cluster.code = { ...cluster.code, applyVersion: 2 };
  for (const id of 'abc') {
    await cluster.deposit('abc', 1);
    await cluster.restart(id, 'abc');
  }
  await cluster.usesVersion('a', 2);
  await cluster.deposit('abc', 1.5);

  await cluster.loseDisk('b');
  await cluster.restart('b', 'abc');
  await cluster.deposit('abc', 1.5);

  const from = join(cluster.directory, 'deposits.backup');
  await cluster.call('b', 'backup', from, PATIENT);
  const backedUp = cluster.expected;
  await cluster.deposit('abc', 1.5);

  await cluster.stop('c');
  await assert.rejects(cluster.recover('c'), /another node still answers/);
  await cluster.restart('c', 'abc');
  await cluster.deposit('abc', 1.5);
  await Promise.all([cluster.loseDisk('a'), cluster.loseDisk('b')]);
  await cluster.stop('c');
  assert.deepEqual((await cluster.recover('c')).log?.members, ['a', 'b', 'c']);
  await cluster.restart('c', 'abc');
  await cluster.grow('cab');
  await cluster.deposit('abc', 1.5);
  await cluster.loseDisk('c');
  await cluster.deposit('ab', 1.5);
  await cluster.stop('ab');

  cluster.expected = backedUp;
  await cluster.recover('x', { from });
  await cluster.restart('x', 'xyz');
  await cluster.grow('xyz');
  await cluster.deposit('xyz', 1.5);
  await cluster.stop('xyz');
}
