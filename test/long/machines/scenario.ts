import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Db } from '@flotilla/client';
import { progress } from '../../../tools/bench/lib/program.ts';
import { Bank } from '../../support/process/bank.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { commandLine, flotilla, type Running, runShell } from '../../support/process/running.ts';
import { crashStore, readyPid } from '../../support/process/supervised.ts';
import { until } from '../../support/process/waits.ts';
import { attach, createBridge, disconnect, hostOf } from './network.ts';

const ENDPOINTS = [1, 2, 3].map((machine) => `${hostOf(machine)}:7401`).join();
const TIMEOUT_MS = 120_000;

function storesOf(machine: number): string[] {
  return ['', '.2', '.3'].map((suffix) => `s${machine}${suffix}`);
}

async function command(directory: string, line: string): Promise<void> {
  const env = {
    FLOTILLA_ENDPOINTS: ENDPOINTS,
    FLOTILLA_TLS_CA: 'certs/ca.crt',
    FLOTILLA_TLS_CERT: 'certs/admin.crt',
    FLOTILLA_TLS_KEY: 'certs/admin.key',
  };
  const timeout = line.startsWith('cert ') ? [] : [`--timeout=${TIMEOUT_MS}ms`];
  const { code, out, err } = await flotilla([...line.split(' '), ...timeout], {
    cwd: directory,
    env,
  });
  assert.equal(code, 0, `flotilla ${line}:\n${out}\n${err}`);
  progress(`flotilla ${line}`);
}

async function startMachine(directory: string, machine: number): Promise<Running> {
  const id = `s${machine}`;
  const settings = {
    id,
    node: `machine-${machine}`,
    processes: 3,
    memory: '1536MiB',
    listen: '0.0.0.0:7401',
    advertise: `${hostOf(machine)}:7401`,
    data: join(directory, id),
    join: ENDPOINTS,
    bootstrap: 's1,s2,s3',
    shards: 36,
    'tls-ca': join(directory, 'certs/ca.crt'),
    'tls-cert': join(directory, `certs/${id}.crt`),
    'tls-key': join(directory, `certs/${id}.key`),
  };
  const file = join(directory, `${id}.yaml`);
  writeFileSync(file, JSON.stringify(settings));
  const supervisor = runShell(
    `ip netns exec ${attach(machine)} ${commandLine(['store', '--config', file, '--json'])}`,
  );
  for (const store of storesOf(machine)) await readyPid(supervisor, store);
  return supervisor;
}

/** Reads every config that the cluster has had. */
async function checkPlacement({ admin }: Db): Promise<void> {
  const { number: last } = await admin.config();
  for (let number = 1; number <= last; number++) {
    const { controller, groups } = await admin.config(number);
    for (const { gid, replicas, change } of [controller, ...groups]) {
      // A new replica votes before the config lists it.
      const places = change === undefined ? replicas : [...replicas, change.add];
      const voters = [...new Set(places.map(({ storeId }) => storeId))];
      const machines = new Set(voters.map((id) => id.split('.')[0]));
      assert.equal(machines.size, voters.length, `config ${number} has group ${gid} on ${voters.join()}`);
    }
  }
  progress(`no group has two voters on one machine in ${last} configs`);
}

async function checkUsedMachines({ admin }: Db, machines: readonly number[]): Promise<void> {
  const { controller, groups } = await admin.config();
  const used = [controller, ...groups].flatMap(({ replicas }) => replicas.map(({ storeId }) => storeId));
  assert.deepEqual(new Set(used), new Set(machines.flatMap(storesOf)));
}

export async function runScenario(): Promise<void> {
  const directory = temporaryDirectory();
  const run = (line: string): Promise<void> => command(directory, line);
  const start = (machine: number): Promise<Running> => startMachine(directory, machine);
  const read = (name: string): Buffer => readFileSync(join(directory, 'certs', name));
  createBridge();
  for (const line of ['cert ca', 'cert store s1 s2 s3 s4 --processes 3', 'cert client admin'])
    await run(line);
  const [first, second, third] = await Promise.all([start(1), start(2), start(3)]);
  for (const line of ['scale', 'user add root --role admin --cert admin', 'auth enable']) await run(line);
  const tls = { ca: read('ca.crt'), cert: read('admin.crt'), key: read('admin.key') };
  await using db = await connect({ endpoints: ENDPOINTS, tls, timeoutMs: TIMEOUT_MS });
  await checkUsedMachines(db, [1, 2, 3]);
  const bank = await Bank.open(db, { accounts: 100, pauseMs: 100 });
  const audit = async (when: string): Promise<void> => {
    await bank.more(50);
    assert.equal(await bank.total(), bank.openingTotal);
    progress(`the total is exact ${when}`);
  };
  bank.start(4);
  await audit('at the start');

  const pids = await Promise.all(storesOf(1).map((id) => readyPid(first, id)));
  disconnect(1);
  first.signal('SIGSTOP');
  for (const pid of [...pids, first.pid]) process.kill(pid, 'SIGKILL');
  await audit('without machine 1');
  // The groups of this store have no quorum until its supervisor has restarted it.
  await crashStore(second, 's2.2');
  await audit('after a crash of s2.2');

  const fourth = await start(4);
  await run('scale --without machine-1');
  await checkUsedMachines(db, [2, 3, 4]);
  await audit('with machine 4');
  await bank.stop();
  assert.deepEqual(await bank.check(), []);
  progress(`${bank.acknowledged().length} transfers; errors: ${JSON.stringify([...bank.refusals])}`);
  await run(`forget ${storesOf(1).join(' ')}`);
  await until('a healthy cluster', async () => (await db.admin.status()).health === 'healthy', TIMEOUT_MS);
  await run('verify');
  await checkPlacement(db);
  await db.close();
  for (const { code } of await Promise.all([second, third, fourth].map((each) => each.stop())))
    assert.equal(code, 0);
}
