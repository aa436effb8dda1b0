import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@flotilla/client';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { loadConfig } from '../../../packages/server/src/config/index.ts';
import { snippetsOf } from '../../../tools/tidy/doc-snippets.ts';
import { openDataset } from '../../compat/upgrade/dataset.ts';
import { outputOf } from '../../support/process/application.ts';
import { call } from '../../support/process/in-process.ts';
import { freePorts, removeDirectories } from '../../support/process/resources.ts';
import { endAll, Running, root } from '../../support/process/running.ts';
import { makeShellContext, runProgram, type ShellContext } from '../../support/process/shell.ts';
import { until } from '../../support/process/waits.ts';
import { expectRunbooksRun } from './runbooks.ts';

// Follows `docs/operations/production.md` on loopback. Neither systemd nor a container engine runs, so the tests
// start the commands that the unit and the Compose file describe.

interface ComposeService {
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly volumes: readonly { readonly source: string; readonly target: string }[];
  readonly healthcheck: { readonly test: readonly string[] };
}

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const has = (program: string): boolean => spawnSync(program, ['--version']).status === 0;

const guide = read('docs/operations/production.md');
const settings = read('deploy/systemd/store.yaml');
const withoutBootstrap = settings.replace(/^bootstrap:.*$/gm, '');
const unit = read('deploy/systemd/flotilla@.service');
const archiverUnit = read('deploy/systemd/flotilla-archiver.service');
/** The long suite waits for points at the default interval, and deletes the whole dataset. */
const isFullSize = process.env.FLOTILLA_FULL_SIZE === '1';
const INSTALLED = '/usr/local/bin/flotilla';

let port: number;
let shell: ShellContext;

beforeEach(async () => {
  port = await freePorts(4);
  shell = makeShellContext([1, 2, 3].map(address));
});
afterEach(endAll);
afterAll(removeDirectories);

function address(store: number): string {
  return `127.0.0.1:${port + store - 1}`;
}

function ownAddresses(text: string): string {
  return text
    .replace(/(?:10\.0\.0\.|\bs)([1-4]):7401/g, (_, store) => address(Number(store)))
    .replace(/127\.0\.0\.1:740([123])/g, (_, store) => address(Number(store)))
    .replaceAll(':740$n', () => `:$((${port - 1} + n))`);
}

/** A code block in this language under a heading, by default the last. */
function block(heading: string, language = 'sh', at = -1): string {
  const section = guide.split(/^##+ /m).find((text) => text.startsWith(`${heading}\n`));
  const code = snippetsOf(section ?? '', language).at(at)?.code;
  if (code === undefined) throw new Error(`the guide has no ${language} block under "${heading}"`);
  return code;
}

/** Runs commands in one shell, as if they were pasted, and stops at the first failure. */
function paste(...blocks: readonly string[]): Running {
  return new Running(['-euc', ownAddresses(blocks.join('\n'))], { file: 'bash', ...shell });
}

/** Runs the guide from the given commands, which start the stores or wait for them, to the application. */
async function expectSecuredCluster(start: string): Promise<void> {
  const setup = paste(
    `trap 'kill $(jobs -p); wait' EXIT`,
    start,
    block('4. Create the data groups'),
    block('5. Enable access control'),
    // Keeps the stores of this shell running until the test ends.
    'echo "pinned $FLOTILLA_CLUSTER_ID"; echo finished; sleep 600 & wait',
  );
  await setup.line(/^finished$/);
  expect(setup.out).toContainEqual(expect.stringMatching(/^Healthy: 3 stores up, 1 data group\b/));
  const program = ownAddresses(block('6. Connect an application', 'js'));
  const clusterId = /^cluster (\w+),/m.exec(setup.out.join('\n'))?.[1] ?? expect.fail('no cluster ID');
  expect(setup.out).toContain(`pinned ${clusterId}`);
  const pinnedTo = (id: string): ShellContext => ({
    ...shell,
    env: { ...shell.env, FLOTILLA_CLUSTER_ID: id },
  });
  await expect(runProgram(pinnedTo('another'), program)).rejects.toThrow('ClusterMismatchError');
  expect(await runProgram(pinnedTo(clusterId), program)).toEqual(["{ item: 'tea' }", 'denied']);

  const statusOfConsole = (options: string): Promise<string> =>
    outputOf(
      paste(
        `curl -so page -w '%{http_code}' --cacert certs/ca.crt ${options} https://${address(1)}/console/user`,
      ),
    );
  expect(await statusOfConsole('')).toBe('401');
  expect(await statusOfConsole('--user ":$(cat certs/shop.token)"')).toBe('403');
  expect(await statusOfConsole('--user ":$(cat certs/viewer.token)"')).toBe('200');
}

test('the guide quotes the settings, which are valid with and without the lines for bootstrap', () => {
  expect(block('With systemd', 'yaml')).toBe(settings.slice(settings.indexOf('\n\n') + 2));
  const load = (text: string) =>
    loadConfig({ flags: {}, environment: {}, file: { path: 's1.yaml', text } }).config;
  expect(load(settings)).toMatchObject({ id: 's1', insecure: false, bootstrap: ['s1', 's2', 's3'] });
  expect(load(withoutBootstrap)).toMatchObject({ bootstrap: [] });
  expect(unit).toContain(
    `StateDirectory=${load(settings).data.replace('/var/lib/', '').replace('s1', '%i')}\n`,
  );
});

test("the archiver's unit has the command and the variables of the guide", () => {
  const values = archiverUnit.match(/(?<=^(?:ExecStart|Environment)=)(?!MALLOC_).*/gm) ?? [];
  expect(values).toHaveLength(4);
  for (const value of values) expect(guide).toContain(value.replace(INSTALLED, 'flotilla'));
});

test("the archiver's unit restarts it without limit during an outage, but not after a final error", {
  tags: 'release',
}, async () => {
  const follow = [
    'backup',
    'follow',
    join(shell.cwd, 'backups'),
    '--endpoints',
    address(1),
    '--timeout',
    '200ms',
  ];
  expect((await call(follow)).code).toBe(3);
  const { code } = await call([...follow, '--encryption-key', join(shell.cwd, 'absent.key')]);
  expect(archiverUnit).toContain(`\nRestartPreventExitStatus=${code}\n`);
  expect(archiverUnit).toContain('\nStartLimitIntervalSec=0\n');
});

/** Starts a store with the unit's command and an edited copy of the settings. */
function startStore(store: number, text: string): Running {
  const ownPaths = (text: string): string =>
    text.replaceAll('/etc/flotilla', 'certs').replaceAll('/var/lib/flotilla', 'data');
  const command = /^ExecStart=(.*)$/m.exec(unit)?.[1]?.replace(INSTALLED, 'flotilla') ?? '';
  const edited = text.replace(/^id:.*?^node:.*?$/ms, (own) =>
    own.replace(/(?<=s|10\.0\.0\.|machine-)1\b/g, String(store)),
  );
  writeFileSync(join(shell.cwd, 'certs', `s${store}.yaml`), ownPaths(ownAddresses(edited)));
  return paste(`exec ${ownPaths(command).replace('%i', `s${store}`)}`);
}

test("the unit's command starts a secured cluster, on which the alerts' runbooks work", {
  tags: 'release',
  timeout: 600_000,
}, async () => {
  await outputOf(paste(block('2. Create certificates')));
  for (const store of [1, 2]) startStore(store, settings);
  const third = startStore(3, settings);
  await expectSecuredCluster(block('With systemd'));
  const credentials = snippetsOf(read('docs/runbooks/alerts.md'), 'sh')[0]?.code ?? '';
  const asAdmin = (...commands: readonly string[]): Running => paste(credentials, ...commands);
  const archiver = asAdmin(`trap 'kill $(jobs -p); wait' EXIT`, block('7. Record restore points'), 'wait');
  await archiver.line(/^verified backup/);

  await expectRunbooksRun(asAdmin, { id: 's3', address: address(3), running: third }, async () => {
    await outputOf(paste(block('Adding a store', 'sh', 0)));
    await startStore(4, withoutBootstrap).line(/ is ready/);
    return 's4';
  });
  await outputOf(asAdmin(block('Adding a store')));
});

/** Deletes keys of the secured cluster, and pastes the commands of the runbook. */
async function expectRunbookRestoresKeys(): Promise<void> {
  const certs = join(shell.cwd, 'certs');
  const [ca, cert, key] = [join(certs, 'ca.crt'), join(certs, 'admin.crt'), join(certs, 'admin.key')];
  const tls = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  await using db = await connect({ endpoints: address(1), tls, timeout: 60_000 });
  const orders = db.namespace('orders/');
  const contents = () => Array.fromAsync(orders.scan(), (record) => `${record.key}=${record.text()}`);
  const source = [join(shell.cwd, 'backups'), '--encryption-key', join(certs, 'backup-encryption.key')];
  const flags = [...source, '--endpoints', address(1), '--tls-ca', ca];
  const backUp = async (): Promise<string> =>
    JSON.parse(
      (await call(['backup', 'create', ...flags, '--tls-cert', cert, '--tls-key', key, '--json'])).out,
    ).id;
  const blocks = snippetsOf(read('docs/runbooks/keys-deleted.md'), 'sh').map(({ code }) => code);
  expect(blocks).toHaveLength(9);
  const [
    setup = '',
    history = '',
    time = '',
    plan = '',
    restore = '',
    reset = '',
    select = '',
    list = '',
    byId = '',
  ] = blocks;
  const historyWith = (pattern: RegExp): Promise<string> =>
    until(
      `a history like ${pattern}`,
      async () => pattern.exec(await outputOf(paste(setup, history)))?.[0],
      120_000,
    );

  await orders.deleteRange({ prefix: '' });
  const step = block('7. Record restore points');
  const archiver = paste(
    `trap 'kill $(jobs -p); wait' EXIT`,
    /^export .*/.exec(block('4. Create the data groups'))?.[0] ?? '',
    isFullSize ? step : step.replace('backup follow', 'backup follow --every 200ms'),
    'wait',
  );
  await archiver.line(/^verified backup/);
  const packages = [...openDataset(isFullSize ? undefined : 100).records];
  await orders.putMany(packages.map(([name, value]) => [name, JSON.stringify(value)] as const));
  await orders.putMany({ a: 'tea', b: 'rice' });
  const saved = await contents();
  await until(
    'a point with all records',
    async () => {
      const { out } = await call(['backup', 'history', ...source, '--prefix', 'orders/', '--json']);
      return (
        out.split('\n').reduce((sum, line) => sum + (JSON.parse(line).writes ?? 0), 0) === saved.length ||
        undefined
      );
    },
    120_000,
  );
  await orders.deleteRange({ prefix: '' });
  await orders.putMany({ b: 'newer', c: 'newer' });

  // Only the output of the runbook's command tells the time.
  const advice = await historyWith(
    new RegExp(`removed ${saved.length.toLocaleString('en-US')} keys.*\n.* --at \\S+`),
  );
  const choice = time.replace(/=.*/, `=${advice.split(' ').at(-1)}`);
  expect(await outputOf(paste(setup, choice, plan, restore))).toContain('would create orders/a');
  expect(await contents()).toEqual(['a=tea', 'b=newer', 'c=newer', ...saved.slice(2)]);
  await outputOf(paste(setup, choice, reset));
  expect(await contents()).toEqual(saved);
  await orders.deleteRange({ prefix: '' });
  await outputOf(paste(setup, choice, select));
  expect(await contents()).toEqual(saved.filter((line) => line.includes('tea')));
  await archiver.stop('SIGTERM');

  await orders.deleteRange({ prefix: '' });
  await orders.putMany({ a: 'tea', b: 'rice' });
  const id = await backUp();
  await orders.deleteRange({ prefix: '' });
  await backUp();
  await outputOf(paste(setup, list, byId.replace(/^ID=.*/, `ID=${id}`)));
  expect(await contents()).toEqual(['a=tea', 'b=rice']);
  await orders.delete('b');

  const asShop = [
    'restore',
    ...flags,
    '--token-file',
    join(shell.cwd, 'certs/shop.token'),
    '--id',
    id,
    '--prefix',
    'orders/',
  ];
  expect((await call([...asShop, '--to-prefix', 'other/', '--json'])).err).toContain(
    'FLOTILLA_PERMISSION_DENIED',
  );
  expect((await call(asShop)).err).toContain('which this user may not all read');
  expect(await call([...asShop, '--keep-request-ids'])).toMatchObject({ code: 0 });
  expect(await contents()).toEqual(['a=tea', 'b=rice']);
}

test('the commands for one machine start a secured cluster, where the runbook restores deleted keys', {
  tags: 'release',
  timeout: 600_000,
}, async () => {
  await expectSecuredCluster(`${block('2. Create certificates')}${block('On one machine')}`);
  await expectRunbookRestoresKeys();
});

test.skipIf(!has('systemd-analyze'))('systemd accepts the units without a warning', () => {
  const verify = (text: string): object => {
    const path = join(shell.cwd, 'flotilla@s1.service');
    // The check requires the program to exist.
    writeFileSync(path, text.replace(INSTALLED, join(shell.cwd, 'bin', 'flotilla')));
    return spawnSync('systemd-analyze', ['verify', '--man=no', path], { encoding: 'utf8' });
  };
  expect(verify(unit)).toMatchObject({ status: 0, stderr: '' });
  expect(verify(archiverUnit)).toMatchObject({ status: 0, stderr: '' });
  expect(verify(read('deploy/systemd/flotilla-standby.service'))).toMatchObject({ status: 0, stderr: '' });
  expect(verify(unit.replace('Restart=', 'Restar='))).toMatchObject({
    stderr: expect.stringContaining('Restar'),
  });
});

test.skipIf(!has('docker-compose'))(
  'Compose accepts the file, whose stores pass their health check',
  async () => {
    cpSync(join(root, 'deploy', 'compose'), shell.cwd, { recursive: true });
    const [preparation = ''] = block('With Docker Compose').split(/^BOOTSTRAP=/m);
    await outputOf(paste(block('2. Create certificates'), preparation));
    // `config` needs no engine. The socket does not exist, so that no engine can be reached by accident.
    const env = { PATH: process.env.PATH, DOCKER_HOST: `unix://${shell.cwd}/none`, BOOTSTRAP: 's1,s2,s3' };
    const json = execFileSync('docker-compose', ['config', '--format=json'], {
      cwd: shell.cwd,
      env,
      encoding: 'utf8',
    });
    const services: readonly ComposeService[] = Object.values(JSON.parse(json).services);
    expect(services).toHaveLength(3);

    await Promise.all(
      services.map(async ({ command, environment, volumes, healthcheck }, at) => {
        const onHost = (value: string): string =>
          volumes.find(({ target }) => target === value)?.source ??
          ownAddresses(value).replace('0.0.0.0:7401', address(at + 1));
        const env = Object.fromEntries(
          Object.entries(environment).map(([name, value]) => [name, onHost(value)]),
        );
        await new Running(command, { env }).line(/ is ready/);
        const check = healthcheck.test
          .slice(2)
          .map((word) => word.replace('127.0.0.1:7401', address(at + 1)));
        await outputOf(new Running(check, { file: process.execPath, env }));
      }),
    );
  },
);
