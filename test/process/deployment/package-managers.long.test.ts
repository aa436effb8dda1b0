// Runs the commands of the installation guide with each package manager, and uses the package that they install.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { snippetsOf } from '../../../tools/tidy/doc-snippets.ts';
import { Application, workingTreeAsRepository } from '../../support/process/application.ts';
import { freePorts, removeDirectories, temporaryDirectory } from '../../support/process/resources.ts';
import { endAll, type Running, root } from '../../support/process/running.ts';
import { testedTarballs } from '../../support/process/tarballs.ts';
import { RespClient } from '../gateway/resp-client.ts';
import { Installation } from './installation.ts';

interface Route {
  /** The heading in the guide. */
  readonly section: string;
  /** The package manager's own npm package. */
  readonly manager: string;
  /** Installs from the lockfile, as the application's CI does. */
  readonly reinstall: string;
  readonly node?: string;
  /** Omits the lines that the package manager adds to a program's output. */
  readonly quiet?: Readonly<Record<string, string>>;
}

const routes: readonly Route[] = [
  { section: 'npm', manager: 'npm@11.21.3', reinstall: 'npm ci' },
  { section: 'npm', manager: 'npm@12.2.3', reinstall: 'npm ci' },
  { section: 'pnpm', manager: 'pnpm@12.32.0', reinstall: 'pnpm install --frozen-lockfile' },
  {
    section: 'Yarn',
    manager: 'yarn@1.22.22',
    reinstall: 'yarn install --frozen-lockfile',
    quiet: { YARN_SILENT: '1' },
  },
  {
    section: 'Yarn',
    manager: '@yarnpkg/cli-dist@4.19.0',
    reinstall: 'yarn install --immutable',
    node: 'yarn node',
  },
  { section: 'Bun', manager: 'bun@1.5.0', reinstall: 'bun install --frozen-lockfile' },
  { section: 'From git', manager: 'npm@11.21.3', reinstall: 'npm ci' },
  { section: 'From git', manager: 'npm@12.2.3', reinstall: 'npm ci --allow-git=root' },
];

const guide = readFileSync(join(root, 'docs/guide/getting-started.md'), 'utf8');
let tarballs: string;

beforeAll(async () => {
  tarballs = dirname((await testedTarballs()).flotilla);
});

afterAll(async () => {
  await endAll();
  removeDirectories();
});

async function commandsOf(section: string): Promise<readonly string[]> {
  const text = guide.split(/^#+ /m).find((part) => part.startsWith(`${section}\n`)) ?? '';
  let code = snippetsOf(text, 'sh')[0]?.code ?? '';
  const checkout = 'git+file:///path/to/checkout';
  if (code.includes(checkout)) code = code.replace(checkout, await workingTreeAsRepository());
  return code.replace('/path/to/dist', tarballs).trim().split('\n');
}

/** An empty project on a machine with this package manager, which has its default settings. */
async function projectWith({ manager, quiet }: Route): Promise<Application> {
  const tools = new Application({});
  tools.write('package.json', JSON.stringify({ allowScripts: { bun: true, pnpm: true } }));
  await tools.install(manager);
  const cache = temporaryDirectory();
  const application = new Application({
    PATH: [join(tools.directory, 'node_modules/.bin'), dirname(process.execPath), '/usr/bin', '/bin'].join(
      delimiter,
    ),
    YARN_GLOBAL_FOLDER: cache,
    XDG_CACHE_HOME: cache,
    BUN_INSTALL_CACHE_DIR: cache,
    YARN_ENABLE_TELEMETRY: '0',
    DO_NOT_TRACK: '1',
    // npx would print its own notices and warnings.
    npm_config_loglevel: 'error',
    npm_config_audit: 'false',
    ...quiet,
  });
  expect(
    await application.run(
      'sh',
      '-c',
      `${manager.includes('yarn') ? 'yarn' : manager.split('@')[0]} --version`,
    ),
  ).toBe(manager.split('@').at(-1));
  return application;
}

async function expectDataCommandsWork(installed: Installation): Promise<void> {
  installed.application.write(
    'records.jsonl',
    (await installed.flotilla('dump greeting')).replace('greeting', 'copy'),
  );
  await installed.flotilla('load records.jsonl');
  expect(await installed.flotilla('get copy')).toBe('hello');
  // A merge runs in a worker thread.
  await installed.flotilla('compact s1');
  // The command lasts until a watchdog that cannot load has been reported.
  await installed.flotilla('lock job sleep 3');
}

async function expectServersWork(installed: Installation, port: number): Promise<void> {
  expect((await fetch(`http://127.0.0.1:${port}/console/main.js`)).status).toBe(200);
  // A worker thread parses a large body.
  const body = JSON.stringify({ key: 'large', value: 'x'.repeat(900_000) });
  const put = await fetch(`http://127.0.0.1:${port + 1}/v1/put`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  expect(put.status).toBe(200);

  const listen = await freePorts(1);
  const gateway = installed.start(`gateway --listen 127.0.0.1:${listen}`);
  await gateway.line(/^gateway is ready/);
  using redis = new RespClient(listen);
  expect(await redis.call(['EVAL', "return redis.call('incr', KEYS[1])", '1', 'visits'])).toBe(':1');
  await installed.interrupt(gateway);
}

/** The command that `dev` prints must work in a shell that the package manager has not started. */
async function expectRestartWorks(installed: Installation, dev: Running): Promise<void> {
  const { stores } = await dev.event('ready');
  for (const { pid } of stores as readonly { readonly pid: number }[]) process.kill(pid, 'SIGKILL');
  const store = installed.startLine(String((await dev.event('store-ended')).command));
  await store.line(/^store s1 is ready/);
  expect(await installed.flotilla('get greeting --timeout 60s')).toBe('hello');
  await installed.interrupt(store);
}

async function expectOfflineCommandsWork(installed: Installation): Promise<void> {
  expect(await installed.flotilla('inspect state .flotilla/s1')).toContain('s1');
  await installed.flotilla(
    'kubernetes init production --namespace shop --image registry.example/flotilla --backup s3://backups/shop',
    /^warning: no S3 key was given/,
  );
  expect(existsSync(join(installed.application.directory, 'production/deploy/base/kustomization.yaml'))).toBe(
    true,
  );
  expect(await installed.flotilla('sim --seed 7 --seeds 2 --workers 2 --seconds 1 --progress off')).toMatch(
    /^seed 8 /m,
  );
}

async function expectProcessesWork(installed: Installation): Promise<void> {
  const machine = installed.start(
    `store --id m1 --bootstrap m1 --shards 2 --data machine --listen ${await freePorts(2)} --processes 2`,
  );
  for (const id of ['m1', 'm1.2']) await machine.line(new RegExp(`^store ${id} is ready`));
  await installed.interrupt(machine);
}

test('each section of the guide that installs the package has a route', () => {
  const sections = guide
    .split(/^#+ /m)
    .filter((part) => snippetsOf(part, 'sh').some(({ code }) => code.includes('/path/to/')));
  expect(new Set(sections.map((part) => part.split('\n')[0]))).toEqual(
    new Set(routes.map(({ section }) => section)),
  );
});

test.for(routes)('$section with $manager', { timeout: 1_200_000 }, async (route) => {
  const [install = '', start = '', ...others] = await commandsOf(route.section);
  expect([start, others]).toEqual([expect.stringMatching(/ flotilla dev$/), []]);
  const application = await projectWith(route);
  await application.run('sh', '-c', install);
  for (const name of ['node_modules', '.pnp.cjs', '.yarn'])
    rmSync(join(application.directory, name), { recursive: true, force: true });
  await application.run('sh', '-c', route.reinstall);
  expect(existsSync(join(application.directory, '.pnp.cjs'))).toBe(route.node === 'yarn node');

  const port = await freePorts(2);
  const commands = { flotilla: start.replace(/ dev$/, ''), node: route.node ?? 'node' };
  const installed = new Installation(application, commands, port);
  const dev = installed.startLine(`${start} --stores 1 --port ${port} --http-port ${port + 1} --json`);
  await dev.event('ready');
  await installed.expectBasicsWork();
  await expectDataCommandsWork(installed);
  await expectServersWork(installed, port);
  await expectRestartWorks(installed, dev);
  await installed.interrupt(dev);
  await expectOfflineCommandsWork(installed);
  await expectProcessesWork(installed);
});
